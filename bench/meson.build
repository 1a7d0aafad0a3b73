# Programs that measure; built with the rest, run by hand or by load tests.
executable('kubo_calls', 'kubo_calls.c', dependencies: kubo)
executable('store_bench', 'store_bench.c', dependencies: [store_rocksdb, temp_dir])
executable('api_calls', 'api_calls.c', dependencies: [api, store_mem])
executable('load', 'load.c', 'load_options.c', dependencies: [base, load])
executable('fill', 'fill.c', dependencies: [load, store, store_rocksdb])
executable('planning', 'planning.c', dependencies: reconcile)
executable('sweep', 'sweep.c', dependencies: [role, store_rocksdb, bus])
cql_null = executable('cql_null', 'cql_null.c', 'listener.c', dependencies: cql)
if allocator.length() > 0 # which counts what is allocated
  cql_load = executable('cql_load', 'cql_load.c', dependencies: [cql, load, allocator])
  test('cql_null', find_program('python3'), args: [files('cql_null_test.py'), cql_load, cql_null], suite: ['contract', 'cql'])
endif
executable('month_close', 'month_close.c', dependencies: [role_billing, store_rocksdb])
executable('rollup', 'rollup.c', dependencies: [service, store_rocksdb])
executable('pinfold_unmetered', bin_main, 'unmetered.c', link_args: '-Wl,--wrap=usage_writes',
  dependencies: [cli, allocator], build_by_default: false)
