fakescylla = { 'FAKESCYLLA': meson.project_source_root() / 'test/lib/fakescylla' }

sees_writes = '-Wl,--wrap=cql_prepare' # for real_nodes.c
backend_contract = executable('backend_contract', 'backend_contract.c', 'real_nodes.c', link_args: sees_writes,
  dependencies: [store_mem, store_rocksdb, store_scylla, fake_scylla, temp_dir, cmocka])
test('backend_contract_mem', backend_contract, args: 'mem', suite: 'contract')
test('backend_contract_rocksdb', backend_contract, args: 'rocksdb', suite: ['contract', 'no-tsan'], timeout: 120)
test('backend_contract_scylla', backend_contract, args: 'scylla', env: fakescylla,
  suite: ['contract', 'cql', 'once'], timeout: 300, priority: 28)

# What store.h promises, over each kind of back end.
store_fixture = declare_dependency(
  link_args: sees_writes,
  link_with: static_library('store_fixture', 'store_fixture.c', 'real_nodes.c',
    dependencies: [store, store_mem, store_rocksdb, store_scylla, fake_scylla, temp_dir, cmocka]),
  dependencies: [store, store_mem, store_rocksdb, store_scylla, fake_scylla, temp_dir, cmocka])

store_contracts = [backend_contract]
full_if_sanitized = get_option('b_sanitize') == 'none' ? [] : ['full']
slow_on_scylla = ['care', 'damage_index', 'failure', 'list', 'list_all', 'orphans', 'queue', 'scan']
have_threads = ['change', 'list', 'queue'] # over a cluster the others only wait for answers
foreach t : ['audit', 'care', 'change', 'documents', 'event_log', 'failure', 'damage_index', 'list', 'list_all', 'orphans', 'queue', 'recount', 'scan', 'state']
  exe = executable('store_' + t + '_contract', 'store_' + t + '_contract.c',
    dependencies: [store_fixture, failing_store, threads] + (t in ['audit', 'documents'] ? [service] : [])
      + (t == 'damage_index' ? [role_attention] : []))
  store_contracts += exe
  foreach kind : ['mem', 'loose', 'rocksdb']
    test('store_' + t + '/' + kind, exe, args: kind, timeout: 120,
      suite: ['contract'] + (kind == 'rocksdb' ? ['no-tsan'] : []) + (kind == 'rocksdb' or t in ['care', 'scan'] ? ['slow'] : []))
  endforeach
  # system/cassandra and system/cassandra_contracts run these against a real node.
  test('store_' + t + '/scylla', exe, args: 'scylla', timeout: 600, env: fakescylla,
    priority: 28, suite: ['contract', 'cql'] + (t in slow_on_scylla ? ['asan'] : full_if_sanitized)
      + (t in have_threads ? [] : ['no-tsan']))
endforeach

test('real_nodes', executable('real_nodes_test', 'real_nodes_test.c', dependencies: store_fixture),
  env: fakescylla, suite: ['contract', 'cql'])
test('store_loose', executable('store_loose_test', 'store_loose_test.c',
  dependencies: [store, store_mem, cmocka]), suite: 'contract')
test('scylla_tables', executable('scylla_tables_test', 'scylla_tables_test.c', tables_next,
  dependencies: [store_scylla, fake_scylla, cmocka, threads]), env: fakescylla, suite: ['contract', 'cql'], timeout: 300)
test('scylla_leases', executable('scylla_leases_test', 'scylla_leases_test.c', link_args: '-Wl,--wrap=clock_init_system',
  dependencies: [store_scylla, fake_scylla, cmocka, threads]), env: fakescylla, suite: ['contract', 'cql'], timeout: 120)
test('scylla_faults', executable('scylla_faults_test', 'scylla_faults_test.c',
  dependencies: [store, store_scylla, fake_scylla, cmocka, threads]), env: fakescylla, suite: ['contract', 'cql'], timeout: 120)
test('scylla_merged', executable('scylla_merged_test', 'scylla_merged_test.c',
  dependencies: [store_scylla, fake_scylla, cmocka]), env: fakescylla, suite: ['contract', 'cql'], timeout: 120)
test('scylla_ranges', executable('scylla_ranges_test', 'scylla_ranges_test.c',
  dependencies: [store, store_scylla, fake_scylla, cmocka]), env: fakescylla,
  suite: ['contract', 'cql', 'no-tsan', 'full'], timeout: 120)
store_stripes = executable('store_stripes_contract', 'store_stripes_contract.c', dependencies: store_fixture)
store_contracts += store_stripes
test('store_stripes/scylla', store_stripes, args: 'scylla', env: fakescylla, suite: ['contract', 'cql', 'no-tsan'], timeout: 120)
log_stripes = executable('store_log_stripes_contract', 'store_log_stripes_contract.c', 'written_ranges.c', dependencies: store_fixture)
store_contracts += log_stripes
test('store_log_stripes/scylla', log_stripes, args: 'scylla', env: fakescylla, suite: ['contract', 'cql', 'no-tsan'], timeout: 120)
test('scylla_logs', executable('scylla_logs_test', 'scylla_logs_test.c', 'written_ranges.c', dependencies: [store_fixture, service]),
  env: fakescylla, suite: ['contract', 'cql', 'no-tsan', 'more'], timeout: 300)
test('scylla_stripes', executable('scylla_stripes_test', 'scylla_stripes_test.c',
  dependencies: [store, store_scylla, fake_scylla, cmocka]), env: fakescylla, suite: ['contract', 'cql'], timeout: 120)
test('scylla_costs', executable('scylla_costs_test', 'scylla_costs_test.c',
  dependencies: [store, store_scylla, fake_scylla, cmocka]), env: fakescylla, suite: ['contract', 'cql'], timeout: 120)
scylla_deleted = executable('scylla_deleted_test', 'scylla_deleted_test.c',
  dependencies: [store, store_scylla, fake_scylla, cmocka])
test('scylla_deleted', scylla_deleted, env: fakescylla, suite: ['contract', 'cql', 'no-tsan', 'full'], timeout: 300)
test('scylla_deleted/timeouts', scylla_deleted, args: 'timeouts', env: fakescylla,
  suite: ['contract', 'cql', 'no-tsan', 'full'], timeout: 300)
test('cluster_sites', executable('cluster_sites_test', 'cluster_sites_test.c',
  dependencies: [cli, fake_scylla, cmocka]), env: fakescylla, suite: ['contract', 'cql'], timeout: 120)
