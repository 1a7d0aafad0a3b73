curl = dependency('libcurl', version: '>=7.87')
jansson = dependency('jansson')

kubo = declare_dependency(
  link_with: static_library('kubo',
    'address.c', 'classify.c', 'dag_reader.c', 'kubo.c', 'kubo_curl.c', 'lines.c', 'reply.c', 'request.c', 'route.c', 'transfer.c',
    'import_build.c', 'process.c', 'self_tests.c', 'transfer_export.c', 'usual_reply.c',
    'exchange.c', 'exchange_reply.c', 'gateway_address.c', 'gateway_call.c', 'import_profile.c', 'local_http.c', 'probes.c', 'transfer_trace.c',
    include_directories: inc, dependencies: [base, model, dag, tracing, http_client, curl, jansson, llhttp, dependency('libcrypto')]),
  include_directories: inc, dependencies: [base, model, dag, tracing, http_client, curl, jansson, llhttp, dependency('libcrypto')])

foreach t : ['address', 'classify', 'dag_reader', 'gateway_call', 'import_build', 'import_profile', 'lines', 'process', 'reply', 'request', 'self_tests', 'usual_reply']
  test('kubo/' + t, executable('kubo_' + t + '_test', t + '_test.c', dependencies: [kubo, cmocka]),
    suite: 'unit')
endforeach
