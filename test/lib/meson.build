# Stand-ins for what Pinfold talks to, and what several tests share.
test_inc = include_directories('..')

fake_kubo = declare_dependency(
  link_with: static_library('fake_kubo', 'fake_kubo.c', 'fake_kubo_call.c', 'fake_kubo_node.c',
    include_directories: test_inc, dependencies: kubo),
  include_directories: test_inc, dependencies: kubo)

test('fake_kubo', executable('fake_kubo_test', 'fake_kubo_test.c',
  dependencies: [fake_kubo, cmocka]), suite: 'unit')

# A node over HTTP, for load tests and misbehaviour.
fake_kubo_server = executable('fake_kubo_server', 'fake_kubo_server.c', 'fake_kubo_rpc.c', 'fake_blocks.c',
  include_directories: test_inc, dependencies: fake_kubo)

kubo_server = declare_dependency(
  link_with: static_library('kubo_server', 'kubo_server.c', 'fake_blocks.c',
    include_directories: test_inc, dependencies: [kubo, cmocka]),
  include_directories: test_inc, dependencies: kubo)

temp_dir = declare_dependency(
  link_with: static_library('temp_dir', 'temp_dir.c', include_directories: test_inc),
  include_directories: test_inc)

skew_clock = shared_library('skew_clock', 'skew_clock.c',
  override_options: ['b_sanitize=none', 'b_lundef=false'])
sim_clock = shared_library('sim_clock', 'sim_clock.c', dependencies: threads,
  override_options: ['b_sanitize=none', 'b_lundef=false'])
fail_writes = shared_library('fail_writes', 'fail_writes.c',
  override_options: ['b_sanitize=none', 'b_lundef=false'])

# Of a back end whose calls fail on purpose.
failing_store = declare_dependency(
  link_with: static_library('failing_store', 'failing_store.c',
    include_directories: test_inc, dependencies: store),
  include_directories: test_inc, dependencies: store)

fake_scylla = declare_dependency(
  link_with: static_library('fake_scylla', 'fake_scylla.c',
    include_directories: test_inc, dependencies: cmocka),
  include_directories: test_inc)

our_client = executable('our_client', 'our_client.c', dependencies: [cql, json])
store_rows = executable('store_rows', 'store_rows.c', dependencies: [store_scylla, json])
add_nodes = executable('add_nodes', 'add_nodes.c', dependencies: store_scylla)
bloom_keys = executable('bloom_keys', 'bloom_keys.c', dependencies: store_scylla)

# A program with this has tables of a later version.
tables_next = files('tables_next.c')

wire = declare_dependency(
  link_with: static_library('wire', 'wire.c', include_directories: test_inc, dependencies: remote),
  include_directories: test_inc, dependencies: remote)

settings_table = executable('settings_table', 'settings_table.c', dependencies: interop)
