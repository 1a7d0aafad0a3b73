planning_needs = [service]
planning = declare_dependency(
  link_with: static_library('planning',
    'amendments.c',
    'batch.c',
    'bury.c',
    'deferring.c',
    'entries.c',
    'guard.c',
    'held_back.c',
    'loss_check.c',
    'node_views.c',
    'outcome.c',
    'overdue.c',
    'replaced.c',
    'picture.c',
    'replan.c',
    'replan_role.c',
    'replan_trace.c',
    'reservations.c',
    'restore_hold.c',
    'shortage.c',
    'spent_wakes.c',
    'throttle.c',
    'unplaced.c',
    'waits.c',
    'wanted.c',
    include_directories: inc, dependencies: planning_needs),
  include_directories: inc, dependencies: planning_needs)

foreach t : ['batch', 'deferring', 'guard', 'held_back', 'picture', 'reservations', 'shortage', 'throttle', 'unplaced']
  test('planning/' + t, executable(t.underscorify() + '_test', t + '_test.c',
    dependencies: [planning, store_mem, cmocka]), suite: 'unit')
endforeach
