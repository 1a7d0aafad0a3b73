roles = declare_dependency(
  link_with: static_library('roles', 'roles.c', include_directories: test_inc,
    dependencies: [role, service, store_mem, failing_store, bus, fake_kubo, wire, cmocka]),
  include_directories: test_inc,
  dependencies: [role, service, store_mem, failing_store, bus, fake_kubo, wire])

much_in_one_thread = ['reconciler_burials', 'room', 'worker_compare', 'worker_strays']
slow_under_asan = ['deny', 'reconciler', 'reconciler_counts', 'reconciler_peers', 'shared_copies', 'worker', 'worker_claim', 'worker_confirm',
  'worker_nodes', 'worker_removals', 'worker_scrub']
foreach t : ['deferred', 'deny', 'embedded_path', 'lanes', 'placing', 'planner', 'reconciler', 'reconciler_burials', 'reconciler_counts',
  'reconciler_orders', 'reconciler_peers', 'room', 'roster', 'shared_copies', 'ttl', 'worker', 'worker_claim', 'worker_compare', 'worker_confirm',
  'undo', 'worker_deliveries', 'worker_faults', 'worker_holders', 'worker_limits', 'worker_nodes', 'worker_probes', 'worker_protect', 'worker_reports',
  'worker_removals', 'worker_retries', 'worker_room', 'worker_scrub', 'worker_sizes', 'worker_space', 'worker_strays']
  test('role/' + t + '_contract', executable(t + '_contract', t + '_contract.c',
    dependencies: [roles, cmocka, threads]), timeout: 120,
    suite: ['contract'] + (t in much_in_one_thread ? ['no-tsan', 'slow', 'more'] : []) + (t in slow_under_asan ? ['slow'] : []))
endforeach
# It looks a name up: the C library does so on threads that ThreadSanitizer does not know.
test('role/worker_origins_contract', executable('worker_origins_contract',
  'worker_origins_contract.c', dependencies: [roles, cmocka, threads]),
  suite: ['contract', 'no-tsan'], timeout: 120)
test('role/node_pool_contract', executable('node_pool_contract', 'node_pool_contract.c',
  dependencies: [roles, nodes, cmocka, threads]), suite: 'contract')
