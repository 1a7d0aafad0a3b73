# The IPFS gateway.
system_tests += {
  'gateway_blocks': {'run': [files('gateway_blocks_test.py'), 'Children', 'Stored', 'ManyNodes'],
    'suites': ['once', 'more']},
  'gateway_browser': {'run': [files('gateway_browser_test.py')], 'suites': ['once', 'full']},
  'gateway_cache': {'run': [files('gateway_cache_test.py'), 'Cache'], 'suites': ['more']},
  'gateway_clients': {'run': [files('gateway_clients_test.py')], 'suites': ['once', 'full']},
  'gateway_default': {'run': [files('gateway_default_test.py')]},
  'gateway_later': {'run': [files('gateway_later_test.py')], 'suites': ['once']},
  'gateway_origins': {'run': [files('gateway_origins_test.py')], 'suites': ['once']},
  'gateway_same': {'run': [files('gateway_same_test.py')], 'suites': ['once']},
  'gateway_sites': {'run': [files('gateway_sites_test.py'), 'Sites'], 'suites': ['once', 'more']},
  'gateway': {'run': [files('gateway_test.py'), 'Serving', 'Configured'], 'suites': ['once']},
  'gateway_faults': {'run': [files('gateway_test.py'), 'Faults', 'Busy'], 'suites': ['once', 'full']},
  'gateway_older_kubo': {'run': [files('gateway_test.py'), 'OlderKubo'], 'suites': ['once', 'full']},
}
