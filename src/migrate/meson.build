migrate_needs = [service, interop, json, kubo, crypto]
migrate = declare_dependency(
  link_with: static_library('migrate',
    'accounts.c',
    'adopt.c',
    'export.c',
    'holders.c',
    'move.c',
    'move_documents.c',
    'move_rows.c',
    'move_rules.c',
    'namesakes.c',
    'peer_map.c',
    'row_json.c',
    'shards.c',
    'wire.c',
    'writer.c',
    include_directories: inc, dependencies: migrate_needs),
  include_directories: inc, dependencies: migrate_needs)

foreach t : ['move_rules', 'peer_map', 'wire']
  test('migrate/' + t, executable('migrate_' + t + '_test', t + '_test.c', dependencies: [migrate, cmocka]),
    suite: 'unit')
endforeach
