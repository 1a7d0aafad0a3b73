# Moving pins and stores to Pinfold.
system_tests += {
  'migrate_cluster': {'run': [files('migrate_cluster_test.py')], 'suites': ['once', 'full'], 'timeout': 1200},
  'migrate': {'run': [files('migrate_test.py'), 'Ownership', 'Content', 'Transport', 'Lists', 'PinningServices'],
    'suites': ['more'], 'timeout': 1200},
  'migrate_placement': {'run': [files('migrate_test.py'), 'Placement', 'Namesakes'], 'timeout': 1200},
  'migrate_resume': {'run': [files('migrate_test.py'), 'Resume'], 'suites': ['once', 'more'], 'timeout': 1200},
  'move_scale': {'run': [files('move_scale_test.py'), 'Move'], 'suites': ['once', 'full'], 'timeout': 3600,
    'alone': true},
}
