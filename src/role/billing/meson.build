role_billing = declare_dependency(
  link_with: static_library('role_billing', 'calculator.c', 'collection.c', 'courier.c', 'emitter.c', 'evm.c',
    'expiry_notices.c', 'external.c', 'pin_notices.c', 'provider.c', 'stripe.c',
    include_directories: inc, dependencies: [service, grpc]),
  include_directories: inc, dependencies: [service, grpc])
