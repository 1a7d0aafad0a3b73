content_needs = [nodes, interop, dag, dependency('zlib')]
content = declare_dependency(
  link_with: static_library('content',
    'block_source.c',
    'block_stream.c',
    'byte_range.c',
    'dag_lookup.c',
    'dag_path.c',
    'denied_blocks.c',
    'download.c',
    'download_car.c',
    'download_entries.c',
    'download_kubo.c',
    'download_path_car.c',
    'download_walk.c',
    'fair_cache.c',
    'forward.c',
    'holders.c',
    'import_settings.c',
    'leaf_stream.c',
    'links.c',
    'memo.c',
    'missing.c',
    'names.c',
    'node_copy.c',
    'precheck.c',
    'published.c',
    'push.c',
    'resolve.c',
    'root_pin.c',
    'rotten_blocks.c',
    'stored.c',
    'targets.c',
    'traffic_meter.c',
    'upload.c',
    'upload_feed.c',
    'upload_finish.c',
    include_directories: inc, dependencies: content_needs),
  include_directories: inc, dependencies: content_needs)

test('content/byte_range', executable('byte_range_test', 'byte_range_test.c', dependencies: [content, cmocka]), suite: 'unit')
test('content/fair_cache', executable('fair_cache_test', 'fair_cache_test.c', dependencies: [content, cmocka]), suite: 'unit')
test('content/holders', executable('holders_test', 'holders_test.c', dependencies: [content, cmocka]), suite: 'unit')
test('content/links', executable('links_test', 'links_test.c', dependencies: [content, cmocka]), suite: 'unit')
test('content/traffic_meter', executable('traffic_meter_test', 'traffic_meter_test.c',
  dependencies: [content, store_mem, cmocka]), suite: 'unit')
test('content/lag', executable('lag_test', 'lag_test.c', dependencies: [base, cmocka]), suite: 'unit')
