lz4 = dependency('liblz4')

cql = declare_dependency(
  link_with: static_library('cql',
    'agreement.c', 'certificates.c', 'compress.c', 'conn.c', 'control.c', 'counters.c', 'dispatch.c', 'feature.c', 'frame.c', 'handshake.c', 'hosts.c', 'joined.c', 'peers.c',
    'protocol.c', 'request.c', 'response.c', 'retry.c', 'ring.c', 'routes.c', 'session.c', 'streams.c',
    'survey.c', 'tablets.c', 'text.c', 'token.c', 'trace.c', 'value.c', 'wire.c',
    include_directories: inc, dependencies: [base, model, net, lz4]),
  include_directories: inc, dependencies: [base, model, net])

foreach t : ['compress', 'handshake', 'request', 'response', 'retry', 'ring', 'streams', 'tablets', 'text', 'token', 'value']
  test('cql/' + t, executable('cql_' + t + '_test', t + '_test.c', dependencies: [cql, cmocka]),
    suite: 'unit')
endforeach
