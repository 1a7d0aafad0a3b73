role_relay = declare_dependency(
  link_with: static_library('role_relay', 'delivery.c', 'from_nodes.c', 'from_outside.c', 'gateway_fetch.c',
    'gateways.c', 'intake.c', 'plan.c', 'relay.c', 'search.c',
    include_directories: inc, dependencies: [content, offsite]),
  include_directories: inc, dependencies: [content, offsite])

test('role/relay/plan', executable('relay_plan_test', 'plan_test.c', dependencies: [role_relay, cmocka]), suite: 'unit')
