# Installing and starting Pinfold, and the examples of the manual.
system_tests += {
  'manual': {'run': [files('manual_test.py')], 'suites': ['more'], 'timeout': 300, 'priority': 15},
  'readiness': {'run': [files('readiness_test.py')], 'suites': ['more'], 'timeout': 300},
}
test('run', find_program('run_test.py'), args: meson.project_source_root(), suite: 'system')
if is_default_build
  test('quick_start', find_program('quick_start_test.py'), args: meson.project_source_root(),
    depends: [pinfold, fake_kubo_server], env: servers_env, suite: 'system', timeout: 1500)
  system_tests += {'install': {'run': [files('install_test.py')], 'needs': [libpinfold_static], 'timeout': 300}}
endif
