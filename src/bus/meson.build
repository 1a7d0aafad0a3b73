bus_needs = [base, model, json, threads, dependency('libnats'), dependency('libcrypto')]
bus = declare_dependency(
  link_with: static_library('bus', 'bus.c', 'bus_json.c', 'events.c', 'local/bus_local.c', 'local/cid_queue.c',
    'local/message.c', 'nats/admin.c', 'nats/connection.c', 'nats/greeting.c',
    'nats/link.c', 'nats/streams.c',
    include_directories: inc, dependencies: bus_needs),
  dependencies: bus_needs)

test('bus/local', executable('bus_local_test', 'local/bus_local_test.c', dependencies: [bus, cmocka]),
  suite: 'unit')
test('bus/cid_queue', executable('bus_cid_queue_test', 'local/cid_queue_test.c', dependencies: [bus, cmocka]),
  suite: 'unit')
test('bus/json', executable('bus_json_test', 'bus_json_test.c', dependencies: [bus, cmocka]),
  suite: 'unit')
test('bus/events', executable('bus_events_test', 'events_test.c',
  dependencies: [bus, store, store_mem, cmocka]), suite: 'unit')
test('bus/nats_link', executable('bus_nats_link_test', 'nats/link_test.c', dependencies: [bus, cmocka]),
  suite: ['unit', 'no-tsan'])
