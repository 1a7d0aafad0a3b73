role_webhooks = declare_dependency(
  link_with: static_library('role_webhooks', 'courier.c', 'expiry_notices.c', 'missed_notices.c', 'pin_notices.c',
    include_directories: inc, dependencies: service),
  include_directories: inc, dependencies: service)
