# Crashes, backups, restores and wrong clocks.
system_tests += {
  'backup': {'run': [files('backup_test.py'), 'Backups']},
  'backup_as_root': {'run': [files('backup_test.py'), 'AsRoot'], 'suites': ['once', 'full']},
  'backup_manual': {'run': [files('backup_test.py'), 'Manual'], 'suites': ['more']},
  'backup_on_cassandra': {'run': [files('backup_test.py'), 'ManualOnCassandra'], 'suites': ['once', 'full']},
  'claims': {'run': [files('claims_test.py')], 'suites': ['once']},
  'claims_soak': {'run': [files('claims_soak_test.py'), 'Embedded'], 'suites': ['soak'], 'timeout': 5400},
  'claims_soak_on_cassandra': {'run': [files('claims_soak_test.py'), 'OnCassandra'], 'suites': ['soak'], 'timeout': 5400},
  'kill9': {'run': [files('kill9_test.py')], 'suites': ['more'], 'timeout': 600, 'priority': 20},
  'kill9_200': {'run': [files('kill9_test.py'), '200'], 'suites': ['soak'], 'timeout': 7200},
  'kill9_5': {'run': [files('kill9_test.py'), '5'], 'suites': ['once'], 'timeout': 600, 'priority': 20},
  'lost_found': {'run': [files('lost_found_test.py'), 'Rollback', 'Restore'], 'suites': ['more']},
  'lost_found_uploads': {'run': [files('lost_found_test.py'), 'Uploads'], 'suites': ['once']},
  'restore': {'run': [files('restore_test.py'), 'Workers', 'Billing'], 'suites': ['more']},
  'restore_access': {'run': [files('restore_access_test.py')], 'suites': ['once']},
  'wrong_clock': {'run': [files('wrong_clock_test.py')], 'suites': ['more']},
}
