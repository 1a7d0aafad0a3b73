# The API from outside, over a store in memory with an instant worker.
api_probe = executable('api_probe', 'api_probe.c', dependencies: [api, store_mem, failing_store, threads])

foreach t : ['psa', 'v1', 'operator', 'request_log', 'failing_store', 'streams']
  test('api/' + t, find_program('python3'), args: files(t + '_test.py'), depends: api_probe,
    env: {'API_PROBE': api_probe.full_path(), 'PYTHONDONTWRITEBYTECODE': '1'},
    suite: ['contract'] + {'streams': ['more'], 'v1': ['slow']}.get(t, []), timeout: 120)
endforeach
