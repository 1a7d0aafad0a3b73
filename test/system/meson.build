# Tests of whole processes and real servers, in one folder for each feature.  Their helpers are in support/.
pinfold_next = executable('pinfold_next', bin_main, tables_next, dependencies: [cli, allocator])
servers_env = {
  'PYTHONPATH': ':'.join([meson.current_source_dir() / 'support', meson.project_source_root() / 'test/compat']),
  'PYTHONDONTWRITEBYTECODE': '1',
  'BUILD_ROOT': meson.project_build_root(),
  'PINFOLD_PROGRAM': pinfold.full_path(),
  'PINFOLD_NEXT': pinfold_next.full_path(),
  'FAKE_KUBO_SERVER': fake_kubo_server.full_path(),
  'SKEW_CLOCK': skew_clock.full_path(),
  'FAIL_WRITES': fail_writes.full_path(),
  'SETTINGS_TABLE': settings_table.full_path(),
  'BUS_CONTRACT': bus_contract.full_path(),
}
# Tests that call `make` use build/, so they exist only there.
is_default_build = meson.project_build_root() == meson.project_source_root() / 'build'

# Each folder adds its tests by name.  Only `run` is required.
#   run       the file, and the classes or cases that it runs
#   suites    its suites beside `system`; see docs/development/testing.md
#   needs     the programs that it starts, beside pinfold, the fake Kubo and the two clocks
#   timeout   in seconds
#   priority  a long test starts early
#   alone     it needs the whole machine, and runs last
system_tests = {}
subdir('access')
subdir('apis')
subdir('billing')
subdir('cli')
subdir('cluster')
subdir('console')
subdir('database')
subdir('downloads')
subdir('gateway')
subdir('go_peer')
subdir('install')
subdir('integrity')
subdir('migration')
subdir('monitoring')
subdir('nodes')
subdir('offsite')
subdir('pins')
subdir('recovery')
subdir('sites')
subdir('uploads')

foreach name, t : system_tests
  suites = t.get('suites', [])
  alone = t.get('alone', false)
  test('system/' + name, test_python, args: t['run'], env: servers_env,
    depends: [pinfold, fake_kubo_server, skew_clock, sim_clock] + t.get('needs', []),
    suite: 'soak' in suites ? suites : ['system'] + suites, timeout: t.get('timeout', 900),
    priority: alone ? -1 : t.get('priority', 0), is_parallel: not alone)
endforeach
