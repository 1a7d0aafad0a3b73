records_needs = [base, model, json, auth, billing]
records = declare_dependency(
  link_with: static_library('records', 'follow_record.c', 'job_record.c', 'upload_link_record.c', 'open_invoice_record.c', 'scrub_record.c',
    'claim_record.c', 'refusal_record.c',
    'offsite_record.c', 'traffic_record.c', 'transfer_record.c', 'unbilled_record.c', 'value_fields.c', 'webhook_record.c',
    include_directories: inc, dependencies: records_needs),
  include_directories: inc, dependencies: records_needs)

test('records/traffic_record', executable('traffic_record_test', 'traffic_record_test.c',
  dependencies: [records, cmocka]), suite: 'unit')
test('records/records', executable('records_test', 'records_test.c', dependencies: [records, cmocka]),
  suite: 'unit')
test('records/upload_link_record', executable('upload_link_record_test', 'upload_link_record_test.c',
  dependencies: [records, cmocka]), suite: 'unit')
