role_billing = declare_dependency(
  link_with: static_library('role_billing', 'calculator.c', 'collection.c', 'emitter.c', 'evm.c', 'evm_node.c',
    'evm_scan.c', 'external.c', 'follow.c', 'matching.c', 'provider.c', 'stripe.c', 'stripe_api.c',
    'stripe_customer.c', 'stripe_money.c',
    include_directories: inc, dependencies: [service, grpc]),
  include_directories: inc, dependencies: [service, grpc])
