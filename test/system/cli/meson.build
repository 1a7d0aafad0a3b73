# The command line and its inputs.
system_tests += {
  'cli_faults': {'run': [files('cli_faults_test.py'), 'Table', 'Retries'], 'suites': ['once'], 'timeout': 1500},
  'cli_faults_generated': {'run': [files('cli_faults_test.py'), 'Pins', 'Content', 'Nodes', 'Access', 'Billing',
    'Recovery', 'Offsite'], 'suites': ['once', 'more'], 'timeout': 1500},
  'cli_readers': {'run': [files('cli_readers_test.py')], 'suites': ['once', 'more'], 'timeout': 1500},
  'cli_tasks': {'run': [files('cli_tasks_test.py')], 'suites': ['once', 'more'], 'timeout': 1500},
  'cli_terminal': {'run': [files('cli_terminal_test.py')], 'suites': ['more'], 'timeout': 1500},
  'inputs': {'run': [files('inputs_test.py')], 'timeout': 1200},
  'newcomer': {'run': [files('newcomer_test.py')], 'suites': ['more'], 'timeout': 300, 'priority': 15},
  'options': {'run': [files('options_test.py')], 'suites': ['more'], 'timeout': 300, 'priority': 15},
  'plain_http': {'run': [files('plain_http_test.py')], 'timeout': 300},
  'cli_protocol': {'run': [files('protocol_test.py')], 'timeout': 300},
  'wrong_ways': {'run': [files('wrong_ways_test.py')], 'suites': ['more'], 'timeout': 300, 'priority': 15},
}
test('cli', find_program('cli_test.py'), args: pinfold, env: servers_env, suite: ['system', 'more'], timeout: 240)
test('live', find_program('live_test.py'), args: pinfold, env: servers_env, suite: ['system', 'more'], timeout: 120)
