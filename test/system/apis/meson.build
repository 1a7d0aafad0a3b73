# The APIs beside /v1, hostile clients, and what application developers use.
system_tests += {
  'developers_browser': {'run': [files('developers_browser_test.py')], 'suites': ['once', 'full'], 'timeout': 1800},
  'developers': {'run': [files('developers_test.py')], 'suites': ['once', 'full'], 'timeout': 1800},
  'grpc': {'run': [files('grpc_test.py')], 'timeout': 300},
  'hostile': {'run': [files('hostile_test.py')], 'suites': ['full'], 'timeout': 600, 'priority': 20},
  'idle': {'run': [files('idle_test.py')], 'suites': ['more'], 'timeout': 300, 'priority': 15},
  'ipfs_cluster_api': {'run': [files('ipfs_cluster_api_test.py')], 'timeout': 300, 'priority': 15},
  'ipfs_cluster_ctl': {'run': [files('ipfs_cluster_ctl_test.py'), 'Ctl'], 'suites': ['once', 'full'], 'timeout': 1200},
  'ipfs_proxy': {'run': [files('ipfs_proxy_test.py'), 'Commands', 'Content'], 'suites': ['full'], 'timeout': 1200},
  'ipfs_proxy_original': {'run': [files('ipfs_proxy_test.py'), 'BesideTheOriginal'], 'suites': ['once', 'full'],
    'timeout': 1200},
  'psa_suite': {'run': [files('psa_suite_test.py'), 'PsaSuite'], 'suites': ['once'], 'timeout': 600, 'priority': 25},
  'psa_suite_in_a_cluster': {'run': [files('psa_suite_test.py'), 'InACluster'], 'suites': ['once', 'full'],
    'timeout': 600, 'priority': 25},
  'webhooks': {'run': [files('webhooks_test.py')], 'suites': ['more']},
  'webhooks_signed': {'run': [files('webhooks_test.py'), 'Webhooks.test_events_are_signed_and_reach_only_their_owner'],
    'suites': ['once']},
}
