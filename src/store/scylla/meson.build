store_scylla = declare_dependency(
  link_with: static_library('store_scylla',
    'advice.c',
    'capacity.c',
    'grants.c',
    'keyspace.c',
    'layout.c',
    'loading.c',
    'merge.c',
    'notes.c',
    'quorum_probe.c',
    'raw.c',
    'reading.c',
    'spread.c',
    'statements.c',
    'store_scylla.c',
    'stripe_table.c',
    'stripes.c',
    'swap.c',
    'tables.c',
    'tables_newest.c',
    'tombstone_gc.c',
    'tombstones.c',
    'totals.c',
    'upgrade.c',
    'upgrade_copy.c',
    'upgrade_lease.c',
    include_directories: inc, dependencies: [store_schema, cql]),
  include_directories: inc, dependencies: [store_schema, cql, cc.find_library('m')])

foreach t : ['capacity', 'grants', 'layout', 'tables', 'totals']
  test('store/' + t, executable('store_' + t + '_test', t + '_test.c',
    dependencies: [store_scylla, cmocka]), suite: 'unit')
endforeach
