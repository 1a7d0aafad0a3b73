# Keys, roles, sign-in, tenants and the audit log.
system_tests += {
  'access': {'run': [files('access_test.py')], 'timeout': 1500},
  'audit_records': {'run': [files('audit_records_test.py')], 'suites': ['once', 'more']},
  'audit': {'run': [files('audit_test.py'), 'Audit'], 'timeout': 1500},
  'audit_on_cassandra': {'run': [files('audit_test.py'), 'OnCassandra'], 'suites': ['once', 'full'], 'timeout': 1500},
  'auth_server': {'run': [files('auth_server_test.py')], 'timeout': 300},
  'every_route': {'run': [files('every_route_test.py')], 'timeout': 300},
  'grants': {'run': [files('grants_test.py')]},
  'identity_servers': {'run': [files('identity_servers_test.py')], 'suites': ['once', 'full'], 'timeout': 1500},
  'oidc': {'run': [files('oidc_test.py')], 'timeout': 1500},
  'providers': {'run': [files('providers_test.py')], 'suites': ['more']},
  'shared_keyspace': {'run': [files('shared_keyspace_test.py')], 'suites': ['once', 'more']},
  'tenants': {'run': [files('tenants_test.py')], 'suites': ['once', 'more']},
  'wallet': {'run': [files('wallet_test.py')], 'timeout': 1500},
}
