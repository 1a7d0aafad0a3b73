# Downloads through the API and the command line.
system_tests += {
  'download': {'run': [files('download_test.py'), 'Basics'], 'suites': ['once']},
  'download_faults': {'run': [files('download_test.py'), 'Faults'], 'suites': ['once', 'full']},
  'partial_reads': {'run': [files('partial_reads_test.py'), 'Damaged', 'Reported'], 'suites': ['once', 'more']},
  'partial_reads_remote': {'run': [files('partial_reads_test.py'), 'RemoteDamaged', 'RemoteReported'],
    'suites': ['once', 'full']},
  'reader': {'run': [files('reader_test.py'), 'TwoCopies'], 'suites': ['once']},
  'reader_any_block': {'run': [files('reader_test.py'), 'AnyBlock'], 'suites': ['once', 'more']},
  'reader_proxies': {'run': [files('reader_test.py'), 'Proxies'], 'suites': ['once', 'full']},
  'reader_shapes': {'run': [files('reader_test.py'), 'Shapes'], 'suites': ['once', 'full']},
  'verified_download': {'run': [files('verified_download_test.py'), 'Damage', 'GatewayDamage', 'Trees', 'Sessions'],
    'suites': ['once', 'more']},
  'verified_download_remote': {'run': [files('verified_download_test.py'), 'RemoteDamage'], 'suites': ['once', 'full']},
}
