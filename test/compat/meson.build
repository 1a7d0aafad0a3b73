# What each release stored and offered.  The keyspace of the first is opened by system/cassandra.
document_kinds = executable('document_kinds', 'document_kinds.c', dependencies: store_rocksdb)
compat_env = servers_env + {'OUR_CLIENT': our_client.full_path(), 'DOCUMENT_KINDS': document_kinds.full_path()}
test('compat', find_program('python3'), args: files('compat_test.py'), depends: [pinfold, skew_clock],
  env: compat_env, suite: ['contract', 'no-tsan'], timeout: 300)
# Each case loads its store anew.  So CI runs only some cases of the larger stores.
replies = ['-k', 'audit_chains']
older = ['contract', 'asan', 'no-tsan']
foreach name, t : {
  'rocksdb': ['RocksDb', older],
  'scylla': ['SimulatedScylla', older + ['cql']],
  'cassandra': ['Cassandra', ['system', 'once', 'full']],
  'eafb001b_rocksdb': ['ThirdRocksDb', older],
  'eafb001b_scylla': ['ThirdSimulatedScylla', older + ['cql']],
  'eafb001b_cassandra': ['ThirdCassandra', ['system', 'once', 'full']],
  'ab974c57_rocksdb': ['FourthRocksDb', older],
  'ab974c57_scylla': [['FourthSimulatedScylla', replies, '-k', 'damage', '-k', 'queued_mail'], older + ['cql']],
  'ab974c57_scylla_all': ['FourthSimulatedScylla', ['contract', 'cql', 'once', 'full']],
  'ab974c57_cassandra': ['FourthCassandra', ['system', 'once', 'full']],
  '30357931_rocksdb': [['FifthRocksDb', replies, '-k', 'sites', '-k', 'cancelled'], older],
  '30357931_rocksdb_all': ['FifthRocksDb', ['system', 'once', 'more']],
  '30357931_scylla': [['FifthSimulatedScylla', replies], older + ['cql']],
  '30357931_scylla_all': ['FifthSimulatedScylla', ['contract', 'cql', 'once', 'full']],
  '30357931_cassandra': ['FifthCassandra', ['system', 'once', 'full']],
  'b68b5379_rocksdb': [['SixthRocksDb', replies], ['system', 'once']],
  'b68b5379_rocksdb_all': ['SixthRocksDb', ['system', 'once', 'more']],
  'b68b5379_scylla': [['SixthSimulatedScylla', replies], ['contract', 'cql', 'once']],
  'b68b5379_scylla_all': ['SixthSimulatedScylla', ['contract', 'cql', 'once', 'full']],
  'b68b5379_cassandra': ['SixthCassandra', ['system', 'once', 'full']],
  'unfinished_scylla': [['UnfinishedSimulatedScylla', replies], ['contract', 'cql', 'once']],
  'unfinished_scylla_all': ['UnfinishedSimulatedScylla', ['contract', 'cql', 'once', 'full']],
  'unfinished_cassandra': ['UnfinishedCassandra', ['system', 'once', 'full']],
}
  test('compat/documents_' + name, test_python, args: [files('documents_test.py'), t[0]],
    depends: [pinfold, fake_kubo_server, skew_clock, our_client, document_kinds], env: compat_env,
    suite: t[1], timeout: 1800, priority: 20)
endforeach
test('compat/striped_logs', test_python, args: files('striped_logs_test.py'), env: compat_env,
  depends: [pinfold, fake_kubo_server, skew_clock, our_client], suite: ['system', 'once', 'full'], timeout: 900)
foreach name, t : {
  'merge': ['Merge', ['contract', 'no-tsan', 'slow']],
  'to_rocksdb': ['ToRocksDb', ['contract', 'once', 'more']],
  'to_scylla': ['ToSimulatedScylla', ['contract', 'cql', 'once', 'full']],
  'to_cassandra': ['ToCassandra', ['system', 'once', 'full']],
}
  test('compat/move_' + name, test_python, args: [files('move_test.py'), t[0]],
    depends: [pinfold, fake_kubo_server, skew_clock], env: compat_env, suite: t[1], timeout: 1200)
endforeach
test('compat/peer', test_python, args: files('peer_test.py'), depends: [pinfold, our_client], env: compat_env,
  suite: ['system', 'once', 'more'], timeout: 1200)
foreach class, tier : {'Newest': 'more', 'Older': 'full'}
  test('compat/keyspace_kill_' + class.to_lower(), test_python, args: [files('keyspace_kill_test.py'), class],
    depends: [pinfold, skew_clock, our_client], env: compat_env, suite: ['system', 'once', tier], timeout: 1800)
endforeach
upgrade_kill = executable('upgrade_kill_test', 'upgrade_kill_test.c', dependencies: rocksdb_fixture)
foreach commit : ['3bd99b8', '430903fe', 'eafb001b', 'ab974c57', '30357931', 'b68b5379']
  test('compat/upgrade_kill_' + commit, upgrade_kill, args: files('released' / commit / 'rocksdb.tar.gz'),
    suite: ['fault', commit == 'b68b5379' ? 'more' : 'full'], timeout: 300)
endforeach
