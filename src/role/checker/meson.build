role_checker = declare_dependency(
  link_with: static_library('role_checker', 'checker.c', 'schedule.c', include_directories: inc, dependencies: nodes),
  include_directories: inc, dependencies: nodes)

test('role/checker/schedule', executable('check_schedule_test', 'schedule_test.c', dependencies: [role_checker, cmocka]),
  suite: 'unit')
