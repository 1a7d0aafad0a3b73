# The tables and what every back end shares of them; the back ends; what the rows mean.
store_schema = declare_dependency(
  link_with: static_library('store_schema', 'document_fields.c', 'document_kinds.c', 'locks.c', 'memos.c',
    'row_pack.c', 'schema.c', 'shard.c', 'siphash.c', 'write_merger.c',
    include_directories: inc, dependencies: [base, model, records, threads]),
  include_directories: inc, dependencies: [base, model, records, threads])

subdir('kv')
subdir('mem')
subdir('rocksdb')
subdir('scylla')

store = declare_dependency(
  link_with: static_library('store',
    'change.c',
    'change_cluster.c',
    'change_memos.c',
    'check.c',
    'check_all.c',
    'copy_row.c',
    'created.c',
    'derive.c',
    'event_log.c',
    'event_weeks.c',
    'filter.c',
    'damage_index.c',
    'key_check.c',
    'kept.c',
    'list.c',
    'list_all.c',
    'metered.c',
    'orphans.c',
    'queue.c',
    'recount.c',
    'recount_claims.c',
    'registry.c',
    'requests.c',
    'departures.c',
    'roster.c',
    'scan.c',
    'shares.c',
    'shown.c',
    'fallback.c',
    'state.c',
    'state_entry.c',
    'store.c',
    'totals_keeper.c',
    'totals_walk.c',
    'usage_log.c',
    'view.c',
    include_directories: inc, dependencies: [store_schema, tracing, threads]),
  include_directories: inc, dependencies: [store_schema, tracing, threads])

foreach t : ['document_kinds', 'row_pack', 'schema']
  test('store/' + t, executable('store_' + t + '_test', t + '_test.c',
    dependencies: [store_kv, cmocka]), suite: 'unit')
endforeach
foreach t : ['copy_row', 'created', 'cursor', 'memos', 'metered', 'shares', 'shown', 'fallback', 'siphash', 'write_merger']
  test('store/' + t, executable('store_' + t + '_test', t + '_test.c',
    dependencies: [store, cmocka]), suite: 'unit')
endforeach
test('store/shard', executable('store_shard_test', 'shard_test.c',
  dependencies: [store, store_mem, cmocka]), suite: 'unit')
test('store/roster', executable('store_roster_test', 'roster_test.c',
  dependencies: [store, store_mem, cmocka, threads]), suite: 'unit')
test('store/stripes', executable('store_stripes_test', 'scylla/stripes_test.c',
  dependencies: [store, store_scylla, cmocka]), suite: 'unit', timeout: 180)
test('store/key_spread', executable('store_key_spread_test', 'scylla/key_spread_test.c',
  dependencies: [store, store_mem, store_scylla, cmocka]), suite: ['unit', 'slow'], timeout: 180)
