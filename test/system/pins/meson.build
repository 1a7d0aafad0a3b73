# Creating, changing and removing pins.
system_tests += {
  'copies': {'run': [files('copies_test.py')], 'timeout': 300, 'priority': 15},
  'deliveries': {'run': [files('deliveries_test.py'), 'Limits', 'Gateways', 'Turns', 'Damage', 'ThroughWorker'],
    'suites': ['once', 'more']},
  'gate': {'run': [files('gate_test.py')]},
  'origins': {'run': [files('origins_test.py'), 'Replies', 'Lists'], 'suites': ['once']},
  'origins_large': {'run': [files('origins_test.py'), 'LargeFile'], 'suites': ['once', 'full']},
  'origins_neighbours': {'run': [files('origins_test.py'), 'Neighbours'], 'suites': ['once', 'more']},
  'origins_real': {'run': [files('origins_test.py'), 'Operating', 'RealGateways'], 'suites': ['once', 'more']},
  'pin_names': {'run': [files('pin_names_test.py')], 'suites': ['once', 'more']},
  'settings': {'run': [files('settings_test.py')], 'suites': ['more'], 'needs': [settings_table], 'timeout': 300},
  'takedown': {'run': [files('takedown_test.py')], 'suites': ['more']},
  'undo_entries': {'run': [files('undo_entries_test.py')], 'suites': ['once', 'more']},
  'undo': {'run': [files('undo_test.py'), 'Removals', 'Replacements']},
  'undo_offline': {'run': [files('undo_test.py'), 'Offline'], 'suites': ['once', 'more']},
  'unfetchable': {'run': [files('unfetchable_test.py')], 'timeout': 300, 'priority': 15},
}
