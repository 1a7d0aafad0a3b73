# Reading and writing of ipfs-cluster's pins is generated from the description of the message.
protoc_c = find_program('protoc-c')
cluster_pin_pb = custom_target('cluster_pin_pb',
  input: 'cluster_pin.proto',
  output: ['cluster_pin.pb-c.c', 'cluster_pin.pb-c.h'],
  command: [protoc_c, '--proto_path=@CURRENT_SOURCE_DIR@', '--c_out=@OUTDIR@', '@INPUT@'])
protobuf_c = dependency('libprotobuf-c')

model = declare_dependency(
  link_with: static_library('model',
    'casefold.c',
    'cid.c',
    'cid_ref.c',
    'cluster_pin.c',
    cluster_pin_pb,
    'copy.c',
    'decimal.c',
    'deny_key.c',
    'duration.c',
    'excerpt.c',
    'ipns.c',
    'multiaddr.c',
    'multiaddr_value.c',
    'multibase.c',
    'multihash.c',
    'origin_filter.c',
    'origin_rank.c',
    'peer_id.c',
    'pin.c',
    'request.c',
  'root_block.c',
    'time_text.c',
    'ulid.c',
    'utf8.c',
    'varint.c',
    'version.c',
    include_directories: inc, dependencies: [base, protobuf_c]),
  include_directories: inc, dependencies: [base, protobuf_c])

foreach t : [
  'casefold',
  'cid',
  'cluster_pin',
  'copy',
  'duration',
  'excerpt',
  'ipns',
  'multiaddr',
  'multibase',
  'origin_filter',
  'origin_rank',
  'peer_id',
  'pin',
  'request',
  'request_model',
  'root_block',
  'time_text',
  'ulid',
  'utf8',
  'varint',
]
  test('model/' + t, executable('model_' + t + '_test', t + '_test.c', dependencies: [model, cmocka]),
    suite: 'unit')
endforeach
