# role_thread.c is compiled here, so that the ThreadSanitizer stage need not build the whole server.
remote_rig_needs = [remote, service, store_mem, bus, kubo_server, cmocka, threads]
remote_rig = declare_dependency(
  link_with: static_library('remote_rig', 'rig.c', '../../../src/server/runtime/role_thread.c',
    include_directories: test_inc, dependencies: remote_rig_needs),
  include_directories: test_inc, dependencies: remote_rig_needs)

foreach t : ['cluster']
  test('remote/' + t, executable('remote_' + t + '_test', t + '_test.c', dependencies: remote_rig),
    env: {'FAKE_KUBO_SERVER': fake_kubo_server.full_path()}, depends: fake_kubo_server,
    suite: ['contract', 'threads'], timeout: 300)
endforeach
