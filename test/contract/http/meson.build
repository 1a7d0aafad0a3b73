# The HTTP server from outside: Python's sockets against a small application.
http_probe = executable('http_probe', 'http_probe.c', dependencies: [net])

foreach t : ['chaos', 'limits', 'replies', 'tls']
  test('http/' + t, find_program('python3'), args: files(t + '_test.py'), depends: http_probe,
    env: {'HTTP_PROBE': http_probe.full_path(), 'PYTHONDONTWRITEBYTECODE': '1'},
    suite: t == 'limits' ? ['contract', 'more'] : ['contract'], timeout: 120)
endforeach
test('http/http2', test_python, args: files('http2_test.py'), depends: http_probe,
  env: {'HTTP_PROBE': http_probe.full_path(), 'PYTHONDONTWRITEBYTECODE': '1'},
  suite: 'contract', timeout: 120)
