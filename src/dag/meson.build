dag_needs = [base, model, dependency('libcrypto', version: '>=3')]
dag_needs += [dependency('jansson'), dependency('nettle')]
dag = declare_dependency(
  link_with: static_library('dag',
    'block_hash.c',
    'block_links.c',
    'build.c',
    'build_directory.c',
    'build_file.c',
    'build_tree.c',
    'car_blocks.c',
    'dag_pb.c',
    'frontier.c',
    'open_links.c',
    'protobuf_wire.c',
    'survey.c',
    'unixfs.c',
    'walk.c',
    include_directories: inc, dependencies: dag_needs),
  include_directories: inc, dependencies: dag_needs)

test('dag/walk', executable('dag_walk_test', 'walk_test.c', dependencies: [dag, cmocka]), suite: 'unit')
test('dag/block_links', executable('block_links_test', 'block_links_test.c', dependencies: [dag, cmocka]), suite: 'unit')
test('dag/build', executable('dag_build_test', 'build_test.c', dependencies: [dag, cmocka]), suite: 'unit')
test('dag/car_blocks', executable('car_blocks_test', 'car_blocks_test.c', dependencies: [dag, cmocka]), suite: 'unit')
test('dag/frontier', executable('frontier_test', 'frontier_test.c', dependencies: [dag, cmocka]), suite: 'unit')
