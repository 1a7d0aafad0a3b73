role_offsite = declare_dependency(
  link_with: static_library('role_offsite',
    'census.c', 'compare.c', 'export.c', 'inspect.c', 'keeper.c', 'lead.c', 'mark.c', 'orphans.c', 'plan.c', 'probe.c', 'sample.c', 'scan.c', 'surplus.c', 'tally.c', 'upkeep.c', 'visit.c', 'writer.c',
    include_directories: inc, dependencies: [content, offsite]),
  include_directories: inc, dependencies: [content, offsite])

foreach t : ['mark', 'plan']
  test('role/offsite/' + t, executable('offsite_' + t + '_test', t + '_test.c', dependencies: [role_offsite, cmocka]), suite: 'unit')
endforeach
