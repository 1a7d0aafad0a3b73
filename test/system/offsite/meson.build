# The off-site copy.
system_tests += {
  'offsite_access': {'run': [files('offsite_bucket_test.py'), 'Access', 'DroppedParts', 'Requests'],
    'suites': ['once', 'more']},
  'offsite_pauses': {'run': [files('offsite_bucket_test.py'), 'Pauses'], 'suites': ['once', 'more']},
  'offsite_timeouts': {'run': [files('offsite_bucket_test.py'), 'Timeouts'], 'suites': ['once', 'full']},
  'offsite_locks': {'run': [files('offsite_lock_test.py'), 'R2', 'Google', 'Versions'], 'suites': ['once', 'more']},
  'offsite_move': {'run': [files('offsite_move_test.py'), 'Whole', 'Rehearsal', 'Merge'], 'suites': ['once', 'more']},
  'offsite_retries': {'run': [files('offsite_retries_test.py'), 'Retries'], 'suites': ['once', 'more']},
  'offsite_retries_remote': {'run': [files('offsite_retries_test.py'), 'RemoteRetries'], 'suites': ['once', 'full']},
  'offsite': {'run': [files('offsite_test.py'), 'Basics'], 'suites': ['once']},
  'offsite_rclone': {'run': [files('offsite_test.py'), 'Rclone'], 'suites': ['once', 'full']},
  'offsite_recovery': {'run': [files('offsite_test.py'), 'Repair', 'FireDrill'], 'suites': ['once', 'more']},
  'offsite_rules': {'run': [files('offsite_test.py'), 'Rules'], 'suites': ['once', 'more']},
  'offsite_seaweedfs': {'run': [files('offsite_test.py'), 'SeaweedFS'], 'suites': ['once', 'full']},
  'offsite_undo': {'run': [files('offsite_test.py'), 'Undo'], 'suites': ['once', 'more']},
  'offsite_comparison': {'run': [files('offsite_trust_test.py'), 'Comparison', 'Writers'], 'suites': ['once', 'more']},
  'offsite_havoc': {'run': [files('offsite_trust_test.py'), 'Havoc', 'Quota'], 'suites': ['once', 'more']},
}
