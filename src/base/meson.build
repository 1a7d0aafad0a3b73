nettle = dependency('nettle')
unistring = cc.find_library('unistring', has_headers: 'unistr.h')
base_needs = [threads, nettle, unistring]

base = declare_dependency(
  link_with: static_library('base',
    'alloc.c', 'arena.c', 'backoff.c', 'buf.c', 'ca_bundle.c', 'cache.c', 'clock.c', 'counted.c', 'size_text.c',
    'dir.c', 'err.c', 'fair_lru.c', 'hex.c', 'jobs.c', 'log.c', 'loopback.c', 'map.c', 'metrics.c', 'metrics_table.c',
    'nearest.c',
    'overlap.c', 'percent.c', 'rand.c', 'single_flight.c', 'text_input.c', 'thread_cache.c', 'wakeup.c', 'work_queue.c',
    include_directories: inc, dependencies: base_needs),
  include_directories: inc, dependencies: base_needs)

foreach t : ['alloc', 'arena', 'backoff', 'buf', 'cache', 'counted', 'fair_lru', 'hex', 'jobs', 'leb128', 'log', 'loopback', 'map',
             'metrics', 'nearest', 'overlap', 'percent', 'single_flight', 'size_text', 'text_input', 'thread_cache', 'wakeup', 'work_queue']
  test('base/' + t, executable('base_' + t + '_test', t + '_test.c', dependencies: [base, cmocka]),
    suite: 'unit')
endforeach
