# libpinfold and ipfs-cluster-scylla.
system_tests += {
  'go_commands': {'run': [files('go_peer_test.py'), 'Commands'], 'suites': ['once', 'full'], 'timeout': 1200},
  'go_faults': {'run': [files('go_peer_test.py'), 'Faults'], 'suites': ['once', 'full'], 'timeout': 1200},
  'go_housekeeping': {'run': [files('go_peer_test.py'), 'Housekeeping', 'HousekeepingAfterRestore'],
    'suites': ['once', 'more'], 'timeout': 1200},
  'go_outages': {'run': [files('go_peer_test.py'), 'Outages'], 'suites': ['once', 'full'], 'timeout': 1200},
  'go_peers': {'run': [files('go_peer_test.py'), 'Peers'], 'suites': ['once', 'full'], 'timeout': 1200},
  'go_requests': {'run': [files('go_peer_test.py'), 'Requests'], 'suites': ['once', 'full'], 'timeout': 1200},
  'go_state': {'run': [files('go_peer_test.py'), 'State'], 'suites': ['once', 'full'], 'timeout': 1200},
  'go_move': {'run': [files('go_switch_test.py'), 'Move'], 'suites': ['once', 'more'], 'timeout': 1200},
  'go_move_from_stock': {'run': [files('go_switch_test.py'), 'MoveFromStockPeers'], 'suites': ['once', 'full'],
    'timeout': 1200},
  'go_state_section': {'run': [files('go_switch_test.py'), 'StateSection'], 'suites': ['once', 'full'],
    'timeout': 1200},
}
if is_default_build
  test('system/go_checks', test_python, args: files('go_checks_test.py'), env: servers_env,
    depends: [pinfold, libpinfold, libpinfold_static], suite: ['style', 'go'], timeout: 900)
endif
