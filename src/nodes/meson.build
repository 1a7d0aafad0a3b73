nodes = declare_dependency(
  link_with: static_library('nodes', 'batch.c', 'checkup.c', 'client.c', 'gaps.c', 'idle.c', 'local.c', 'nodes.c',
    'pool.c', 'sharers.c', 'slots.c', 'twin_blocks.c', 'verdicts.c', 'visitors.c',
    include_directories: inc, dependencies: role),
  include_directories: inc, dependencies: role)

test('nodes/slots', executable('slots_test', 'slots_test.c', dependencies: [nodes, cmocka]), suite: 'unit')
test('nodes/verdicts', executable('verdicts_test', 'verdicts_test.c', dependencies: [nodes, cmocka]), suite: 'unit')
test('nodes/visitors', executable('visitors_test', 'visitors_test.c', dependencies: [nodes, cmocka]), suite: 'unit')
