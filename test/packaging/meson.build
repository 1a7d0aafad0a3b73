test('packaging/metadata', find_program('python3'), args: files('metadata_test.py'), suite: ['system', 'once'])
test('packaging/tools', find_program('python3'), args: files('tools_test.py'), suite: ['system', 'once'])
foreach name, story : {'packages': 'Packages', 'fresh_clone': 'FreshClone', 'debian13': 'Debian13'}
  test('packaging/' + name, find_program('python3'), args: [files('packages_test.py'), story],
    env: servers_env,
    suite: ['system', 'once', 'full'], timeout: 3600)
endforeach
test('packaging/peer', find_program('python3'), args: [files('peer_test.py'), 'PeerPackage'],
  env: servers_env,
  suite: ['system', 'once', 'full'], timeout: 3600)
# Without a core of its own, the emulated guest misses the images' health checks.
test('packaging/engine', find_program('python3'), args: files('engine_test.py'), depends: pinfold,
  env: servers_env,
  suite: ['system', 'once', 'full'], timeout: 3600, is_parallel: false, priority: -1)
