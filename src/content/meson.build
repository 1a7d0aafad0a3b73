content = declare_dependency(
  link_with: static_library('content', 'names.c', 'resolve.c', 'root_pin.c', 'upload.c', include_directories: inc, dependencies: nodes),
  include_directories: inc, dependencies: nodes)
