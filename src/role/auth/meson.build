role_auth = declare_dependency(
  link_with: static_library('role_auth', 'auth_client.c', 'auth_service.c', 'auth_wire.c',
    include_directories: inc, dependencies: [service, grpc]),
  include_directories: inc, dependencies: [service, grpc])
