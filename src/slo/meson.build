slo = declare_dependency(
  link_with: static_library('slo', 'slo.c', 'slo_tracker.c', include_directories: inc, dependencies: [base, threads]),
  include_directories: inc, dependencies: [base, threads])

test('slo', executable('slo_test', 'slo_test.c', dependencies: [slo, cmocka]), suite: 'unit')
