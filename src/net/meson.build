# Debian 12 has llhttp as C source (node-llhttp).  That version needs strict mode, because the default
# one splits headers at a lone CR.  Its warnings are not ours.  From version 9 on it is always strict.
llhttp_prefix = get_option('llhttp_prefix')
if import('fs').exists(llhttp_prefix / 'llhttp/llhttp.c')
  llhttp_inc = include_directories(llhttp_prefix / 'include/llhttp', is_system: true)
  llhttp = declare_dependency(
    link_with: static_library('llhttp',
      llhttp_prefix / 'llhttp/llhttp.c', llhttp_prefix / 'llhttp/api.c', llhttp_prefix / 'llhttp/http.c',
      include_directories: llhttp_inc, c_args: ['-DLLHTTP_STRICT_MODE=1', '-w']),
    compile_args: ['-DLLHTTP_STRICT_MODE=1'], include_directories: llhttp_inc)
else
  llhttp = dependency('libllhttp', version: '>=9',
    not_found_message: 'llhttp is missing: install libllhttp-dev, or run tools/setup')
endif

http1 = declare_dependency( # without sockets: what the fuzz target needs
  link_with: static_library('http1', 'http.c', 'http1.c', 'url.c',
    include_directories: inc, dependencies: [base, llhttp]),
  include_directories: inc, dependencies: [base, llhttp])

net_needs = [base, http1, threads, dependency('libuv'), dependency('openssl'), dependency('libnghttp2')]
net = declare_dependency(
  link_with: static_library('net',
    'conn.c', 'conn_write.c', 'deadline.c', 'exchange.c', 'http2.c', 'http2_write.c', 'http_server.c', 'mailbox.c',
    'peer_table.c', 'readiness.c', 'receipt.c', 'socket_stats.c', 'tls.c',
    include_directories: inc,
    dependencies: net_needs),
  include_directories: inc,
  dependencies: net_needs)

foreach t : ['deadline', 'http1', 'peer_table', 'url']
  test('net/' + t, executable('net_' + t + '_test', t + '_test.c', dependencies: [net, cmocka]),
    suite: 'unit')
endforeach
