http_client_needs = [base, model, dependency('libcurl', version: '>=7.87')]
http_client = declare_dependency(
  link_with: static_library('http_client', 'fetch.c', 'retry.c', 'smtp.c', 'transport.c',
    include_directories: inc, dependencies: http_client_needs),
  include_directories: inc, dependencies: http_client_needs)

foreach t : ['retry', 'smtp']
  test('http_client/' + t, executable('http_client_' + t + '_test', t + '_test.c',
    dependencies: [http_client, cmocka]), suite: 'unit')
endforeach
