reconcile = declare_dependency(
  link_with: static_library('reconcile',
    'demand.c', 'drain.c', 'placement.c', 'reconcile.c', 'reserve.c', 'retry.c',
    include_directories: inc, dependencies: model),
  include_directories: inc, dependencies: model)

foreach t : ['drain', 'placement', 'reconcile', 'reconcile_world', 'reserve', 'retry']
  test('reconcile/' + t,
    executable('reconcile_' + t + '_test', t + '_test.c', dependencies: [reconcile, cmocka]),
    suite: 'unit')
endforeach
