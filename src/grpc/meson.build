grpc_needs = [base, model, json, net, proto, dependency('libcurl')]
grpc = declare_dependency(
  link_with: static_library('grpc',
    'channel.c', 'client.c', 'connect.c', 'health.c', 'message_json.c', 'reflection.c', 'server.c', 'wire.c',
    include_directories: inc, dependencies: grpc_needs),
  include_directories: inc, dependencies: grpc_needs)

test('grpc/grpc', executable('grpc_test', 'grpc_test.c', dependencies: [grpc, cmocka]), suite: 'unit')
test('grpc/connect', executable('grpc_connect_test', 'connect_test.c', dependencies: [grpc, cmocka]), suite: 'unit')
