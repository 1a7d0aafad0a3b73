# Followed names and published sites.
system_tests += {
  'follow': {'run': [files('follow_test.py'), 'Names'], 'suites': ['once', 'more']},
  'follow_crossings': {'run': [files('follow_test.py'), 'Crossings'], 'suites': ['once', 'full']},
  'follow_sizes': {'run': [files('follow_test.py'), 'Sizes'], 'suites': ['once']},
  'publish_folders': {'run': [files('publish_folders_test.py')], 'suites': ['once', 'more']},
  'publish': {'run': [files('publish_test.py'), 'Versions']},
  'publish_cluster': {'run': [files('publish_test.py'), 'Cluster'], 'suites': ['more']},
  'publish_mishaps': {'run': [files('publish_test.py'), 'Mishaps'], 'suites': ['once', 'more']},
  'publish_records': {'run': [files('publish_test.py'), 'Records', 'Isolated'], 'suites': ['once', 'more']},
  'publish_rules': {'run': [files('publish_test.py'), 'Rules'], 'suites': ['more']},
  'website': {'run': [files('website_test.py'), 'Website'], 'suites': ['once', 'full']},
}
