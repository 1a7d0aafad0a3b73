http_client_needs = [base, model, dependency('libcurl', version: '>=7.87')]
http_client = declare_dependency(
  link_with: static_library('http_client', 'fetch.c', 'retry.c', 'transport.c',
    include_directories: inc, dependencies: http_client_needs),
  include_directories: inc, dependencies: http_client_needs)

test('http_client/retry', executable('http_client_retry_test', 'retry_test.c',
  dependencies: [http_client, cmocka]), suite: 'unit')
