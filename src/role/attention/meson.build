attention_needs = [nodes, backup, slo]
role_attention = declare_dependency(
  link_with: static_library('role_attention',
    'attention.c',
    'backlog.c',
    'check_billing.c',
    'check_gateway.c',
    'check_jobs.c', 'check_mail.c',
    'check_nodes.c',
    'check_offsite.c', 'check_owners.c',
    'check_pins.c',
    'check_service.c',
    'codes.c',
    'findings.c', 'garbage.c', 'objectives.c',
    include_directories: inc, dependencies: attention_needs),
  include_directories: inc, dependencies: attention_needs)

foreach t : ['backlog', 'findings', 'objectives']
  test('role/attention/' + t, executable('attention_' + t + '_test', t + '_test.c',
    dependencies: [role_attention, cmocka]), suite: 'unit')
endforeach
