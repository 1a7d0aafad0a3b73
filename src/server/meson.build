server_needs = [config, api, role_auth, role_billing, role_follows, role_webhooks, remote, store_mem, store_rocksdb, store_scylla]
server = declare_dependency(
  link_with: static_library('server',
    'added_nodes.c',
    'attention_thread.c',
    'auth_server.c',
    'billing_bus.c',
    'billing_metrics.c',
    'billing_server.c',
    'billing_threads.c',
    'clones.c',
    'counting.c',
    'failure_tally.c',
    'follow_threads.c',
    'identity.c',
    'membership.c',
    'nodes.c',
    'policies.c',
    'process_metrics.c',
    'runtime/role_thread.c',
    'scylla/cluster_cql.c',
    'scylla/cluster_sites.c',
    'scylla/cluster_store.c',
    'server.c',
    'runtime/server_file.c',
    'stopping.c',
    'summaries.c',
    'timekeeper.c',
    'tracing_env.c',
    'webhook_rules.c',
    'worker_metrics.c',
    'worker_process.c',
    include_directories: inc, dependencies: server_needs),
  include_directories: inc, dependencies: server_needs)

foreach t : ['added_nodes', 'failure_tally', 'runtime/role_thread', 'runtime/server_file', 'scylla/cluster_cql', 'webhook_rules']
  test('server/' + t, executable(t.underscorify() + '_test', t + '_test.c',
    dependencies: [server, cmocka]), suite: 'unit')
endforeach
