role_relay = declare_dependency(
  link_with: static_library('role_relay', 'delivery.c', 'plan.c', 'relay.c', include_directories: inc, dependencies: content),
  include_directories: inc, dependencies: content)

test('role/relay/plan', executable('relay_plan_test', 'plan_test.c', dependencies: [role_relay, cmocka]), suite: 'unit')
