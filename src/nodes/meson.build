nodes = declare_dependency(
  link_with: static_library('nodes', 'client.c', 'local.c', 'nodes.c', 'pool.c',
    include_directories: inc, dependencies: role),
  include_directories: inc, dependencies: role)
