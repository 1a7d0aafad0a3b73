role_webhooks = declare_dependency(
  link_with: static_library('role_webhooks', 'courier.c', 'delivery.c', 'expiry_notices.c', 'mailer.c',
    'missed_notices.c', 'pin_notices.c', 'warnings.c',
    include_directories: inc, dependencies: service),
  include_directories: inc, dependencies: service)
