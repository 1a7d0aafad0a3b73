reconcile = declare_dependency(
  link_with: static_library('reconcile',
    'demand.c', 'drain.c', 'placement.c', 'reconcile.c', 'request_cost.c', 'reserve.c', 'retry.c',
    'shortlist.c', 'sweep_cost.c', 'unexplained.c', 'weights.c',
    include_directories: inc, dependencies: [model, cc.find_library('m')]),
  include_directories: inc, dependencies: model)

foreach t : ['drain', 'placement', 'reconcile', 'reconcile_world', 'request_cost', 'reserve', 'retry', 'shortlist',
  'sweep_cost', 'unexplained', 'weights']
  test('reconcile/' + t,
    executable('reconcile_' + t + '_test', t + '_test.c', dependencies: [reconcile, cmocka]),
    suite: t in ['reconcile_world', 'shortlist'] ? ['unit', 'slow'] : ['unit'])
endforeach
