cql_rig = declare_dependency(
  link_with: static_library('cql_rig', 'rig.c', dependencies: [cql, fake_scylla, temp_dir, cmocka]),
  include_directories: '.', dependencies: [cql, fake_scylla, temp_dir, cmocka, threads])

foreach t : ['batch', 'faults', 'hosts', 'retries', 'frozen', 'routes', 'session', 'tls']
  test('cql_' + t, executable('cql_' + t + '_test', t + '_test.c', dependencies: cql_rig,
    link_args: {'hosts': ['-Wl,--wrap=getaddrinfo'], 'faults': ['-Wl,--wrap=uv_now']}.get(t, [])),
    env: { 'FAKESCYLLA': meson.project_source_root() / 'test/lib/fakescylla' }, timeout: 240,
    suite: ['contract', 'cql'] + (t == 'routes' ? ['more'] : []))
endforeach
test('cql_example', find_program('example_test.py'),
  args: [cql_example, files('../../../examples/cql.c'), meson.project_source_root() / 'test/lib/fakescylla'], suite: ['contract', 'cql'])
test('cql_ports', find_program('ports_test.py'),
  args: [meson.project_source_root() / 'test/lib/fakescylla'], suite: ['contract', 'cql', 'once'], timeout: 120)
