# Whole processes and real servers; what these need is installed by the scripts in tools/.
test('kubo_nodes', executable('kubo_nodes_test', 'kubo_nodes_test.c', dependencies: [kubo, cmocka]),
  env: {'KUBO_TOOL': meson.project_source_root() / 'tools' / 'kubo'},
  suite: ['system', 'more'], timeout: 180)
test('cli', find_program('cli_test.py'), args: pinfold, suite: ['system', 'more'], timeout: 240)
test('live', find_program('live_test.py'), args: pinfold, suite: ['system', 'more'], timeout: 120)
test('run', find_program('run_test.py'), args: meson.project_source_root(), suite: 'system')

# One file a story; servers.py starts and stops what they need.
stories = {'kubo_keeps': 600, 'last_copy': 300, 'manual': 300, 'kill9': 600, 'unfetchable': 300,
           'newcomer': 300, 'hostile': 600, 'idle': 300, 'wrong_ways': 300, 'drift': 300, 'copies': 300,
           'metrics': 300, 'kubo_tls': 300, 'peers': 300, 'options': 300, 'cluster': 600,
           'upload': 300, 'topologies': 400, 'ipfs_cluster_api': 300}
later_stories = ['cluster', 'idle', 'kill9', 'kubo_keeps', 'kubo_tls', 'manual', 'newcomer', 'options', 'topologies',
                 'wrong_ways']
pinfold_next = executable('pinfold_next', bin_main, tables_next, dependencies: [cli, allocator])
servers_env = {'PINFOLD_PROGRAM': pinfold.full_path(), 'PYTHONDONTWRITEBYTECODE': '1',
               'FAKE_KUBO_SERVER': fake_kubo_server.full_path(), 'PINFOLD_NEXT': pinfold_next.full_path()}
foreach t, seconds : stories
  test('system/' + t, find_program('python3'), args: files(t + '_test.py'),
    depends: [pinfold, pinfold_next, fake_kubo_server], env: servers_env,
    suite: ['system'] + (t == 'hostile' ? ['full'] : []) + (t in later_stories ? ['more'] : []), timeout: seconds,
    priority: seconds >= 600 ? 20 : 15)
endforeach
foreach t : ['advice', 'grants', 'outage', 'restore', 'schema']
  test('system/database_' + t, find_program('python3'), args: files('database_' + t + '_test.py'),
    depends: [pinfold, fake_kubo_server], env: servers_env, suite: ['system', 'once'] + (t == 'outage' ? [] : ['more']),
    timeout: 400)
endforeach
test('system/readiness', find_program('python3'), args: files('readiness_test.py'),
  depends: [pinfold, fake_kubo_server], env: servers_env, suite: ['system', 'more'], timeout: 300)
foreach name, classes : {'cql_requests': ['CqlRequests', 'RealClock'], 'cql_requests_at_scale': ['Sweep', 'ManyNodes', 'Model'],
    'cql_requests_one_server': ['OneServer'], 'cql_requests_two_servers': ['TwoServers']}
  test('system/' + name, find_program('python3'), args: [files('cql_requests_test.py'), classes],
    depends: [pinfold, fake_kubo_server, add_nodes, sim_clock], env: servers_env, timeout: 300,
    suite: ['system', 'once'] + (name == 'cql_requests' ? [] : ['more']))
endforeach
test('system/cql_requests_long_fetch', find_program('python3'), args: [files('cql_requests_test.py'), 'LongFetch'],
  depends: [pinfold, fake_kubo_server, sim_clock], env: servers_env, suite: ['system', 'once', 'full'], timeout: 600)
test('system/back_pressure', test_python, args: files('back_pressure_test.py'),
  depends: [pinfold, fake_kubo_server, sim_clock], env: servers_env, suite: ['system', 'once'], timeout: 300)
test('system/cluster_load', find_program('python3'),
  args: [files('cluster_load_test.py'), 'FrozenNode', 'UnreportedFetch', 'SplitBatch', 'Backlog', 'LoadOnce', 'MergedWrites'],
  depends: [pinfold, fake_kubo_server, sim_clock], env: servers_env, suite: ['system', 'more'], timeout: 300)
test('system/unwritten_index', find_program('python3'), args: [files('cluster_load_test.py'), 'UnwrittenIndex'],
  depends: [pinfold, fake_kubo_server], env: servers_env, suite: ['system', 'once', 'full'], timeout: 300)
test('system/long_freeze', find_program('python3'), args: [files('cluster_load_test.py'), 'LongFreeze'],
  depends: [pinfold, fake_kubo_server], env: servers_env, suite: ['system', 'once', 'full'], timeout: 300)
test('system/slo', find_program('python3'), args: files('slo_test.py'),
  depends: [pinfold, fake_kubo_server], env: servers_env, suite: ['system', 'more'], timeout: 300)
test('system/billing', find_program('python3'), args: files('billing_test.py'),
  depends: [pinfold, fake_kubo_server, skew_clock], env: servers_env + {'SKEW_CLOCK': skew_clock.full_path()},
  suite: 'system', timeout: 300)
foreach name, t : {
  'gate': ['gate_test.py', [], []],
  'follow': ['follow_test.py', ['Names'], ['once', 'more']],
  'publish': ['publish_test.py', ['Versions'], []],
  'publish_rules': ['publish_test.py', ['Rules'], ['more']],
  'publish_mishaps': ['publish_test.py', ['Mishaps'], ['once', 'more']],
  'publish_records': ['publish_test.py', ['Records', 'Isolated'], ['once', 'more']],
  'publish_folders': ['publish_folders_test.py', [], ['once', 'more']],
  'publish_cluster': ['publish_test.py', ['Cluster'], ['more']],
  'attention_offsite': ['attention_test.py', ['Offsite'], ['once', 'more']],
  'attention_sites': ['attention_test.py', ['Sites'], ['once', 'more']],
  'follow_sizes': ['follow_test.py', ['Sizes'], ['once']],
  'follow_crossings': ['follow_test.py', ['Crossings'], ['once', 'full']],
  'webhooks': ['webhooks_test.py', [], ['more']],
  'webhooks_signed': ['webhooks_test.py', ['Webhooks.test_events_are_signed_and_reach_only_their_owner'], ['once']],
  'payments_stripe': ['payments_test.py', ['Stripe.test_a_signed_webhook_makes_it_ask_stripe'], ['once']],
  'payments': ['payments_test.py', ['Stripe', 'OwnProviders', 'Debt'], ['more']],
  'stripe_mock': ['payments_test.py', ['StripeMock'], ['once', 'full']],
  'charging': ['charging_test.py', ['Operator'], ['more']],
  'collecting': ['charging_test.py', ['AtStripe', 'OnChain', 'Removal', 'Restored'], ['once', 'full']],
  'billing_faults': ['billing_faults_test.py', ['Removal', 'Charges', 'Collection'], ['once', 'full']],
  'books': ['books_test.py', ['Usage', 'Corrections'], ['more']],
  'books_providers': ['books_test.py', ['Served', 'StripeAmounts', 'Transfers', 'Notices'], ['once', 'full']],
  'last_mile': ['last_mile_test.py', ['AtStripe', 'Unbilled'], ['once', 'more']],
  'mail_delivery': ['mail_test.py', ['Delivery'], ['once', 'more']],
  'mail': ['mail_test.py', ['Mail'], ['once', 'full']],
  'billing_mix': ['billing_mix_test.py', ['Mix'], ['once', 'full']],
  'billing_cluster': ['billing_cluster_test.py', ['TwoServers', 'Mail', 'Upgrading', 'Removal'], ['once', 'full']],
  'evm': ['evm_test.py', [], ['once', 'full']],
  'node_credentials': ['node_refusals_test.py', ['Credentials'], ['once', 'more']],
  'node_proxies': ['node_refusals_test.py', ['BehindProxies'], ['once', 'full']],
  'node_uploads': ['node_setups_test.py', ['Uploads', 'NoNode'], ['once', 'more']],
  'node_clones': ['node_setups_test.py', ['Clones', 'RefilledClone'], ['once', 'more']],
  'node_checks': ['node_checks_test.py', ['Checks'], ['once', 'more']],
  'node_checks_restarts': ['node_checks_test.py', ['Restarts'], ['once', 'full']],
  'node_checks_crossings': ['node_checks_test.py', ['Crossings'], ['once', 'full']],
  'node_checks_shared_blocks': ['node_checks_test.py', ['SharedBlocks', 'OneUrl'], ['once', 'more']],
  'node_names': ['node_names_test.py', ['Embedded', 'Remote'], ['once', 'full']],
  'node_relay': ['node_relay_test.py', ['Relay'], ['once', 'more']],
  'node_relay_swarms': ['node_relay_test.py', ['OtherSwarm'], ['once', 'full']],
  'node_relay_large': ['node_relay_test.py', ['LargeFile'], ['once', 'full']],
  'upload_quota': ['upload_quota_test.py', ['Credit', 'Concurrent'], ['more']],
  'upload_refused': ['upload_quota_test.py', ['Refused', 'RefusedBesideAnEntry', 'RefusedRemotely'], ['more']],
  'upload_links': ['upload_links_test.py', ['Links'], ['once']],
  'upload_links_servers': ['upload_links_test.py', ['Servers'], ['once', 'more']],
  'pin_names': ['pin_names_test.py', [], ['once', 'more']],
  'origins': ['origins_test.py', ['Replies', 'Lists'], ['once']],
  'origins_real': ['origins_test.py', ['Operating', 'RealGateways'], ['once', 'more']],
  'origins_neighbours': ['origins_test.py', ['Neighbours'], ['once', 'more']],
  'deliveries': ['deliveries_test.py', ['Limits', 'Gateways', 'Turns', 'Damage'], ['once', 'more']],
  'origins_large': ['origins_test.py', ['LargeFile'], ['once', 'full']],
  'offsite': ['offsite_test.py', ['Basics'], ['once']],
  'kubo_tool': ['kubo_tool_test.py', [], ['once', 'more']],
  'offsite_rules': ['offsite_test.py', ['Rules'], ['once', 'more']],
  'offsite_recovery': ['offsite_test.py', ['Repair', 'FireDrill'], ['once', 'more']],
  'offsite_retries': ['offsite_retries_test.py', ['Retries'], ['once', 'more']],
  'offsite_retries_remote': ['offsite_retries_test.py', ['RemoteRetries'], ['once', 'full']],
  'offsite_access': ['offsite_bucket_test.py', ['Access', 'DroppedParts', 'Requests'], ['once', 'more']],
  'offsite_pauses': ['offsite_bucket_test.py', ['Pauses'], ['once', 'more']],
  'offsite_timeouts': ['offsite_bucket_test.py', ['Timeouts'], ['once', 'full']],
  'offsite_comparison': ['offsite_trust_test.py', ['Comparison', 'Writers'], ['once', 'more']],
  'offsite_havoc': ['offsite_trust_test.py', ['Havoc', 'Quota'], ['once', 'more']],
  'offsite_previous_release': ['offsite_trust_test.py', ['PreviousRelease'], ['once', 'full']],
  'offsite_move': ['offsite_move_test.py', ['Whole', 'Rehearsal', 'Merge'], ['once', 'more']],
  'offsite_move_previous_release': ['offsite_move_test.py', ['BesideThePreviousRelease'], ['once', 'full']],
  'offsite_undo': ['offsite_test.py', ['Undo'], ['once', 'more']],
  'offsite_rclone': ['offsite_test.py', ['Rclone'], ['once', 'full']],
  'offsite_seaweedfs': ['offsite_test.py', ['SeaweedFS'], ['once', 'full']],
  'interrupted': ['interrupted_test.py', [], ['once', 'more']],
  'restore': ['restore_test.py', ['Workers', 'Billing'], ['more']],
  'lost_found': ['lost_found_test.py', ['Rollback', 'Restore'], ['more']],
  'lost_found_uploads': ['lost_found_test.py', ['Uploads'], ['once']],
  'undo': ['undo_test.py', ['Removals', 'Replacements'], []],
  'takedown': ['takedown_test.py', [], ['more']],
  'undo_entries': ['undo_entries_test.py', [], ['once', 'more']],
  'undo_offline': ['undo_test.py', ['Offline'], ['once', 'more']],
  'losses': ['losses_test.py', [], ['more']],
  'scrub': ['scrub_test.py', ['Embedded'], ['once', 'more']],
  'scrub_background': ['scrub_test.py', ['Embedded.test_two_damaged_copies_complete_each_other_in_the_background'], ['once']],
  'scrub_remote': ['scrub_test.py', ['Remote'], ['once', 'full']],
  'shared_copies': ['shared_copies_test.py', ['Embedded', 'Remote', 'OverNats'], ['once', 'more']],
  'scrub_oldest': ['scrub_test.py', ['Oldest'], ['once', 'full']],
  'intact_collection': ['intact_test.py', ['Collection'], ['once', 'full']],
  'intact_removals': ['intact_test.py', ['Removals'], ['once', 'full']],
  'intact_checks': ['intact_test.py', ['Checks'], ['once', 'full']],
  'intact_repairs': ['intact_test.py', ['Repairs', 'Pebble'], ['once', 'full']],
  'intact_remote': ['intact_test.py', ['RemoteRemovals', 'RemoteRepairs', 'RemoteChecks', 'OldWorker'], ['once', 'full']],
  'full_disk': ['scrub_test.py', ['FullDisk', 'FullRemoteDisk'], ['once', 'full']],
  'fetch_limits': ['fetch_limits_test.py', ['Collections', 'Placement'], ['once', 'more']],
  'fetch_limits_collection': ['fetch_limits_test.py', ['Collections.test_a_failed_pin_keeps_its_blocks_until_a_collection_is_forced'], ['once']],
  'fetch_limits_remote': ['fetch_limits_test.py', ['RemoteCollections', 'RemotePlacement'], ['once', 'full']],
  'fetch_limits_disks': ['fetch_limits_test.py', ['SmallDisks', 'RemoteSmallDisks'], ['once', 'full']],
  'fetch_limits_larger_disks': ['fetch_limits_test.py', ['LargerDisks', 'RemoteLargerDisks'], ['once', 'full']],
  'node_errors_uploads': ['node_errors_test.py', ['EachCommand.test_add', 'EachCommand.test_bad_input_is_the_clients_fault'], ['once']],
  'node_errors_commands': ['node_errors_test.py', ['EachCommand'], ['once', 'more']],
  'node_errors_hangs': ['node_errors_test.py', ['Hangs'], ['once', 'more']],
  'node_errors_hangs_remote': ['node_errors_test.py', ['RemoteHangs'], ['once', 'full']],
  'node_errors_repositories': ['node_errors_test.py', ['Repositories'], ['once', 'more']],
  'node_errors_remote': ['node_errors_test.py', ['RemoteEachCommand', 'RemoteRepositories'], ['once', 'full']],
  'node_errors_disks': ['node_errors_test.py', ['Disks', 'RemoteDisks'], ['once', 'full']],
  'builder_forms': ['builder_test.py', ['Forms'], ['once']],
  'builder_limits': ['builder_test.py', ['Boundaries', 'Fallbacks'], ['once', 'more']],
  'builder_seeded': ['builder_test.py', ['Seeded'], ['once', 'full']],
  'push': ['push_test.py', ['Push'], ['more']],
  'push_faults': ['push_test.py', ['Faults'], ['more']],
  'push_remote': ['push_test.py', ['RemoteFaults', 'RemoteReadBack'], ['full']],
  'push_old_worker': ['push_test.py', ['OldWorkerFaults'], ['once', 'full']],
  'push_disks': ['push_test.py', ['FullNode', 'RemoteFullNode', 'OldWorkerFullNode'], ['once', 'full']],
  'read_back': ['push_test.py', ['ReadBack'], ['once', 'more']],
  'new_version': ['new_version_test.py', ['NewVersion'], []],
  'new_version_cluster': ['new_version_test.py', ['OnCluster'], ['once', 'more']],
  'new_version_limits': ['new_version_test.py', ['Limits', 'Transfers'], ['more']],
  'upload_crossings': ['upload_crossings_test.py', [], ['once', 'full']],
  'new_version_old_server': ['new_version_test.py', ['OldServer'], ['once', 'full']],
  'outside_errors': ['outside_errors_test.py', [], ['once', 'more']],
  'nginx': ['balancers_test.py', ['BehindNginx', 'SmallBodyLimit'], ['more']],
  'haproxy': ['balancers_test.py', ['BehindHaproxy'], ['once', 'full']],
  'several_machines': ['several_machines_test.py', ['Readiness', 'Limits', 'Clocks', 'Workers'], ['more']],
  'availability': ['availability_test.py', [], ['once', 'more']],
  'system_view': ['system_view_test.py', [], ['once', 'more']],
  'run_cluster': ['run_cluster_test.py', [], ['once', 'more']],
  'production_cluster': ['production_cluster_test.py', [], ['once', 'full']],
  'wrong_clock': ['wrong_clock_test.py', [], ['more']],
}
  test('system/' + name, test_python, args: [files(t[0]), t[1]], depends: [pinfold, fake_kubo_server, skew_clock],
    env: servers_env + {'SKEW_CLOCK': skew_clock.full_path()}, suite: ['system'] + t[2], timeout: 900)
endforeach
foreach name, t : {
  'backup': [['Backups'], []],
  'backup_manual': [['Manual'], ['more']],
  'backup_as_root': [['AsRoot'], ['once', 'full']],
  'backup_on_cassandra': [['ManualOnCassandra'], ['once', 'full']],
}
  test('system/' + name, test_python, args: [files('backup_test.py'), t[0]], depends: [pinfold, fake_kubo_server],
    env: servers_env + {'PYTHONPATH': meson.project_source_root() / 'test/compat'}, suite: ['system'] + t[1],
    timeout: 900)
endforeach
foreach name, suites : {'Content': ['more'], 'Service': ['once', 'more'], 'Owners': ['once', 'more'], 'Audiences': [],
                        'Money': ['once', 'full'], 'Database': ['once', 'more'], 'Nodes': ['once', 'more'],
                        'Jobs': ['once', 'more'], 'Servers': ['once', 'more'], 'Objectives': ['once', 'more'],
                        'NodeRestarts': ['once', 'full'], 'Visitors': ['once', 'more'], 'LongJobs': ['once', 'more']}
  test('system/attention_' + name.to_lower(), test_python, args: [files('attention_test.py'), name],
    depends: [pinfold, fake_kubo_server, skew_clock, sim_clock, fail_writes], suite: ['system'] + suites, timeout: 900,
    env: servers_env + {'SKEW_CLOCK': skew_clock.full_path(), 'FAIL_WRITES': fail_writes.full_path()})
endforeach
test('system/settings', test_python, args: files('settings_test.py'), depends: [pinfold, fake_kubo_server, settings_table],
  env: servers_env + {'SETTINGS_TABLE': settings_table.full_path()}, suite: ['system', 'more'], timeout: 300)
foreach name, t : {
  'cli_faults': [['Table', 'Retries'], ['once']],
  'cli_faults_generated': [['Pins', 'Content', 'Nodes', 'Access', 'Billing', 'Recovery', 'Offsite'], ['once', 'more']],
  'cli_faults_released': [['AccessOnRelease'], ['once', 'full']],
}
  test('system/' + name, find_program('python3'), args: [files('cli_faults_test.py'), t[0]],
    depends: [pinfold, fake_kubo_server, skew_clock], env: servers_env + {'SKEW_CLOCK': skew_clock.full_path()},
    suite: ['system'] + t[1], timeout: 1500)
endforeach
foreach t : ['auth_server', 'every_route']
  test('system/' + t, test_python, args: files(t + '_test.py'),
    depends: [pinfold, fake_kubo_server], env: servers_env, suite: 'system', timeout: 300)
endforeach
foreach name, t : {
  'access': ['access_test.py', [], []],
  'cli_tasks': ['cli_tasks_test.py', [], ['once', 'more']],
  'cli_readers': ['cli_readers_test.py', [], ['once', 'more']],
  'cli_terminal': ['cli_terminal_test.py', [], ['more']],
  'console_routes': ['console_routes_test.py', ['Routes'], ['once']],
  'console_routes_on_cluster': ['console_routes_test.py', ['OnCluster'], ['once', 'full']],
  'console': ['console_test.py', [], []],
  'oidc': ['oidc_test.py', [], []],
  'wallet': ['wallet_test.py', [], []],
  'audit': ['audit_test.py', ['Audit'], []],
  'audit_on_cassandra': ['audit_test.py', ['OnCassandra'], ['once', 'full']],
  'identity_servers': ['identity_servers_test.py', [], ['once', 'full']],
}
  test('system/' + name, find_program('python3'), args: [files(t[0]), t[1]],
    depends: [pinfold, fake_kubo_server], env: servers_env, suite: ['system'] + t[2], timeout: 1500)
endforeach
foreach name, t : {
  'console_browser': ['console_browser_test.py', []],
  'console_tenant': ['console_tenant_test.py', ['Tenant']],
  'console_tenant_on_cluster': ['console_tenant_test.py', ['OnCluster', '-k', 'content', '-k', 'events', '-k', 'replaced']],
  'console_files': ['console_files_test.py', ['Files']],
  'console_files_on_cluster': ['console_files_test.py', ['OnCluster', '-k', 'removed', '-k', 'sign_in']],
  'developers': ['developers_test.py', []],
  'developers_browser': ['developers_browser_test.py', []],
  'upload_widgets': ['upload_widgets_test.py', []],
  'console_operator': ['console_operator_test.py', []],
  'console_unfinished': ['console_unfinished_test.py', []],
  'console_scale': ['console_scale_test.py', []],
}
  test('system/' + name, test_python, args: [files(t[0]), t[1]], depends: [pinfold, fake_kubo_server, skew_clock],
    env: servers_env + {'SKEW_CLOCK': skew_clock.full_path()}, suite: ['system', 'once', 'full'], timeout: 1800)
endforeach
test('system/console_in_a_browser', test_python, args: [files('console_browser_test.py'), 'Pages', '-k', 'test_system', '-k', 'dropped_file'],
  depends: pinfold, env: servers_env, suite: ['system', 'once', 'more'], timeout: 600)
foreach name, suites : {'audit_records': ['once', 'more'], 'grants': [], 'providers': ['more'],
  'shared_keyspace': ['once', 'more'], 'tenants': ['once', 'more']}
  test('system/' + name, test_python, args: files(name + '_test.py'),
    depends: [pinfold, fake_kubo_server], env: servers_env, suite: ['system'] + suites, timeout: 900)
endforeach
test('system/grpc', test_python, args: files('grpc_test.py'),
  depends: [pinfold, fake_kubo_server], env: servers_env, suite: 'system', timeout: 300)
test('system/remote_worker', test_python, args: files('remote_worker_test.py'),
  depends: [pinfold, fake_kubo_server], env: servers_env, suite: 'system', timeout: 600)
test('system/nats', test_python, args: [files('nats_test.py'), 'Bus'], depends: [pinfold, fake_kubo_server, bus_contract, sim_clock],
  env: servers_env + {'BUS_CONTRACT': bus_contract.full_path()}, suite: 'system', timeout: 600)
test('system/nats_recent', test_python, args: [files('nats_test.py'), 'RecentServer'], depends: [pinfold, fake_kubo_server],
  env: servers_env, suite: ['system', 'once', 'full'], timeout: 1200)
foreach name, t : {'many_servers': ['WithoutNats', []], 'crashes': ['Crashes', ['once', 'more']],
                   'crashes_behind_nginx': ['CrashesBehindNginx', ['once', 'full']],
                   'partitions': ['Partitions', ['once', 'full']]}
  test('system/' + name, test_python, args: [files('many_servers_test.py'), t[0]],
    depends: [pinfold, fake_kubo_server, skew_clock], env: servers_env + {'SKEW_CLOCK': skew_clock.full_path()},
    suite: ['system'] + t[1], timeout: 1200, priority: name == 'partitions' ? -1 : 25,
    is_parallel: name != 'partitions')
endforeach
test('system/tracing', test_python, args: files('tracing_test.py'),
  depends: [pinfold, fake_kubo_server], env: servers_env, suite: 'system', timeout: 300)
test('system/prometheus', test_python, args: [files('prometheus_test.py'), 'ShortLimits'],
  depends: [pinfold, fake_kubo_server], env: servers_env, suite: ['system', 'once', 'more'], timeout: 600)
test('system/prometheus_cluster', test_python, args: [files('prometheus_test.py'), 'SeveralServers'],
  depends: [pinfold, fake_kubo_server], env: servers_env, suite: ['system', 'once', 'full'], timeout: 900)
test('system/prometheus_real_limits', test_python, args: [files('prometheus_test.py'), 'RealLimits', 'RealKubo'],
  depends: [pinfold, fake_kubo_server], env: servers_env, suite: ['system', 'once', 'full'], timeout: 900)
foreach name, t : {
  'inputs': ['inputs_test.py', [], []],
  'operations': ['operations_test.py', ['Operations'], ['more']],
  'operations_large': ['operations_test.py', ['Large'], ['once', 'full']],
  'migrate_placement': ['migrate_test.py', ['Placement'], []],
  'migrate': ['migrate_test.py', ['Ownership', 'Content', 'Transport', 'Lists', 'PinningServices'], ['more']],
  'migrate_resume': ['migrate_test.py', ['Resume'], ['once', 'more']],
  'migrate_cluster': ['migrate_cluster_test.py', [], ['once', 'full']],
  'kubo_current': ['kubo_versions_test.py', ['Current'], ['once', 'more']],
  'kubo_oldest': ['kubo_versions_test.py', ['Oldest'], ['once', 'full']],
  'go_state': ['go_peer_test.py', ['State'], ['once', 'full']],
  'go_peers': ['go_peer_test.py', ['Peers'], ['once', 'full']],
  'ipfs_proxy': ['ipfs_proxy_test.py', ['Commands', 'Content'], ['full']],
  'ipfs_proxy_original': ['ipfs_proxy_test.py', ['BesideTheOriginal'], ['once', 'full']],
  'go_outages': ['go_peer_test.py', ['Outages'], ['once', 'full']],
  'go_faults': ['go_peer_test.py', ['Faults'], ['once', 'full']],
  'go_commands': ['go_peer_test.py', ['Commands'], ['once', 'full']],
  'go_requests': ['go_peer_test.py', ['Requests'], ['once', 'full']],
  'go_housekeeping': ['go_peer_test.py', ['Housekeeping', 'HousekeepingAfterRestore'], ['once', 'more']],
  'go_move': ['go_switch_test.py', ['Move'], ['once', 'more']],
  'go_move_previous': ['go_switch_test.py', ['MoveBesideThePreviousRelease'], ['once', 'full']],
  'go_state_section': ['go_switch_test.py', ['StateSection'], ['once', 'full']],
  'ipfs_cluster_ctl': ['ipfs_cluster_ctl_test.py', ['Ctl'], ['once', 'full']],
}
  test('system/' + name, find_program('python3'), args: [files(t[0]), t[1]],
    depends: [pinfold, fake_kubo_server, skew_clock], env: servers_env, suite: ['system'] + t[2], timeout: 1200)
endforeach
foreach name, t : {
  'hangs_import': ['EachCommand.test_dag_import', 'more'],
  'hangs_gateway': ['Gateway', 'more'],
  'hangs_each_command': ['EachCommand', 'full'],
  'hangs_healthy_hour': ['Healthy', 'full'],
}
  test('system/' + name, test_python, args: [files('hangs_test.py'), t[0]],
    depends: [pinfold, sim_clock], env: servers_env, suite: ['system', 'once', t[1]], timeout: 1800)
endforeach
foreach name, t : {
  'upload_inputs': [['Inputs', 'Reply'], ['more']],
  'upload_queue': [['Crowded'], ['once', 'full']],
  'upload_through_worker': [['ThroughWorker'], ['once', 'full']],
  'upload_trees': [['Trees'], ['once', 'full']],
}
  test('system/' + name, test_python, args: [files('upload_inputs_test.py'), t[0]],
    depends: [pinfold, sim_clock], env: servers_env, suite: ['system'] + t[1], timeout: 600)
endforeach
foreach name, t : {
  'download': ['download_test.py', ['Basics'], ['once']],
  'download_faults': ['download_test.py', ['Faults'], ['once', 'full']],
  'download_old_worker': ['download_test.py', ['OldWorker'], ['once', 'full']],
  'verified_download': ['verified_download_test.py', ['Damage', 'GatewayDamage', 'Trees', 'Sessions'], ['once', 'more']],
  'verified_download_remote': ['verified_download_test.py', ['RemoteDamage', 'EarlierReleases'], ['once', 'full']],
  'partial_reads': ['partial_reads_test.py', ['Damaged', 'Reported'], ['once', 'more']],
  'partial_reads_remote': ['partial_reads_test.py', ['RemoteDamaged', 'RemoteReported'], ['once', 'full']],
  'partial_reads_old_worker': ['partial_reads_test.py', ['OldDamaged', 'OldUnfinished'], ['once', 'full']],
  'gateway': ['gateway_test.py', ['Serving', 'Configured'], ['once']],
  'gateway_blocks': ['gateway_blocks_test.py', ['Children', 'Stored', 'ManyNodes'], ['once', 'more']],
  'gateway_sites': ['gateway_sites_test.py', ['Sites'], ['once', 'more']],
  'gateway_cache': ['gateway_cache_test.py', ['Cache'], ['more']],
  'gateway_default': ['gateway_default_test.py', [], []],
  'traffic': ['traffic_test.py', ['Metering'], ['once']],
  'traffic_servers': ['traffic_test.py', ['Servers'], ['once', 'more']],
  'gateway_clients': ['gateway_clients_test.py', [], ['once', 'full']],
  'gateway_older_kubo': ['gateway_test.py', ['OlderKubo'], ['once', 'full']],
  'gateway_faults': ['gateway_test.py', ['Faults', 'Busy'], ['once', 'full']],
  'website': ['website_test.py', ['Website'], ['once', 'full']],
  'gateway_browser': ['gateway_browser_test.py', [], ['once', 'full']],
}
  test('system/' + name, test_python, args: [files(t[0]), t[1]],
    depends: [pinfold, fake_kubo_server, sim_clock], env: servers_env, suite: ['system'] + t[2], timeout: 900)
endforeach
test('system/four_kubos', find_program('python3'), args: [files('four_kubos_test.py'), 'FourKubos'],
  depends: pinfold, env: servers_env, suite: ['system', 'once', 'more'], timeout: 900, priority: 20)
foreach name, story : {'psa_suite': 'PsaSuite', 'psa_suite_in_a_cluster': 'InACluster'}
  test('system/' + name, find_program('python3'), args: [files('psa_suite_test.py'), story],
    depends: [pinfold, fake_kubo_server], env: servers_env, timeout: 600, priority: 25,
    suite: ['system', 'once'] + (story == 'InACluster' ? ['full'] : []))
endforeach
# Clients that others wrote; the one in Rust takes minutes to build.
test('system/referees', find_program('python3'), args: [files('referees_test.py'), 'Python', 'Go'],
  depends: pinfold, env: servers_env, suite: ['system', 'once', 'full'], timeout: 300)
test('system/referee_in_rust', find_program('python3'), args: [files('referees_test.py'), 'Rust'],
  depends: pinfold, env: servers_env, suite: 'soak', timeout: 1800)
# On real nodes.  All tests that need only one share that of system/cassandra; three need the whole machine.
cassandra_env = servers_env + {'BUILD_ROOT': meson.project_build_root(), 'SKEW_CLOCK': skew_clock.full_path(),
                               'PYTHONPATH': meson.project_source_root() / 'test/compat'}
test('system/cassandra', find_program('python3'), args: [files('cassandra_test.py'), 'Short'],
  depends: [pinfold, pinfold_next, our_client, store_rows, store_contracts, scylla_deleted], env: cassandra_env, suite: ['system', 'once', 'full'], timeout: 900,
  priority: 30)
test('system/cassandra_changes', find_program('python3'), args: [files('cassandra_test.py'), 'Short.test_contract_of_changes'],
  depends: [pinfold, our_client, store_rows, store_contracts], env: cassandra_env, suite: ['system', 'once', 'more'], timeout: 600)
test('system/cassandra_contracts', find_program('python3'), args: [files('cassandra_test.py'), 'Slow'],
  depends: [pinfold, our_client, store_rows, store_contracts], env: cassandra_env, suite: ['system', 'once', 'full'], timeout: 1200,
  priority: 30)
test('system/cassandra_upgrade', find_program('python3'), args: [files('cassandra_test.py'), 'SlowUpgrade'],
  depends: [pinfold, pinfold_next, our_client, skew_clock], env: cassandra_env, suite: ['system', 'once', 'full'], timeout: 1200)
test('system/schema_upgrade', find_program('python3'), args: [files('cassandra_test.py'), 'Simulated'],
  depends: [pinfold, pinfold_next, our_client, skew_clock], env: cassandra_env, suite: ['system', 'once'], timeout: 300)
test('system/cassandra_bloom', find_program('python3'), args: [files('cassandra_test.py'), 'Bloom'],
  depends: [pinfold, bloom_keys], env: cassandra_env, suite: ['system', 'once', 'full'], timeout: 900)
# `make test-scylla` runs own_cluster_test.py against a user's cluster; this runs it against one Cassandra node.
own_cluster_needs = [pinfold, fake_kubo_server, store_contracts]
alias_target('own-cluster', own_cluster_needs)
test('system/own_cluster', find_program('python3'), args: files('own_cluster_test.py'),
  depends: own_cluster_needs, env: cassandra_env, suite: 'soak', timeout: 3600)
test('system/cassandra_foreign', find_program('python3'), args: [files('cassandra_test.py'), 'Foreign'],
  depends: [pinfold, our_client, store_rows], env: cassandra_env, suite: ['system', 'once', 'full'], timeout: 900)
test('system/cassandra_long', find_program('python3'), args: [files('cassandra_test.py'), 'Long'],
  depends: [pinfold, pinfold_next, our_client, store_rows, store_contracts, scylla_deleted], env: cassandra_env, suite: 'soak', timeout: 3600)
test('system/faults', find_program('python3'), args: [files('faults_test.py'), 'Short', 'Centres'],
  depends: [pinfold, fake_kubo_server, skew_clock], env: cassandra_env, suite: ['system', 'once', 'full'], timeout: 1500,
  is_parallel: false, priority: -1)
test('system/faults_simulated', find_program('python3'), args: [files('faults_test.py'), 'Simulated'],
  depends: [pinfold, fake_kubo_server], env: servers_env, suite: ['system', 'once', 'full'], timeout: 900)
test('system/faults_long', find_program('python3'), args: [files('faults_test.py'), 'Long', 'Clocks'],
  depends: [pinfold, fake_kubo_server, skew_clock], env: cassandra_env, suite: 'soak', timeout: 14400)
test('system/four_kubos_on_cassandra', find_program('python3'), args: [files('four_kubos_test.py'), 'OnCassandra'],
  depends: pinfold, env: cassandra_env, suite: ['system', 'once', 'full'], timeout: 900, is_parallel: false, priority: -1)
test('system/kill9_5', find_program('python3'), args: [files('kill9_test.py'), '5'],
  depends: [pinfold, fake_kubo_server], env: servers_env, suite: ['system', 'once'], timeout: 600, priority: 20)
test('system/cluster_soak', test_python, args: files('cluster_soak_test.py') + ['Soak'], depends: pinfold, env: servers_env,
  suite: 'soak', timeout: 10800)
test('system/move_scale', test_python, args: files('move_scale_test.py') + ['Move'], depends: [pinfold, fake_kubo_server],
  env: cassandra_env, suite: ['system', 'once', 'full'], timeout: 3600, is_parallel: false, priority: -1)
test('system/kill9_200', find_program('python3'), args: [files('kill9_test.py'), '200'],
  depends: [pinfold, fake_kubo_server], env: servers_env, suite: 'soak', timeout: 7200)
if meson.project_build_root() == meson.project_source_root() / 'build' # where the README says it is
  test('quick_start', find_program('quick_start_test.py'), args: meson.project_source_root(),
    depends: [pinfold, fake_kubo_server], env: servers_env, suite: 'system', timeout: 1500)
  test('system/go_checks', find_program('python3'), args: files('go_checks_test.py'),
    depends: [pinfold, libpinfold, libpinfold_static], env: servers_env, suite: ['system', 'once'], timeout: 900)
  test('system/install', find_program('python3'), args: files('install_test.py'),
    depends: [pinfold, libpinfold_static], env: servers_env, suite: 'system', timeout: 300)
endif
