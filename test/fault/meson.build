# Broken disks, kills: slower than the others.
rocksdb_fixture = declare_dependency(
  link_with: static_library('rocksdb_fixture', 'rocksdb_fixture.c',
    dependencies: [store_rocksdb, temp_dir, cmocka]),
  dependencies: [store_rocksdb, temp_dir, cmocka])
foreach t : ['damage', 'directory', 'kill']
  test('rocksdb_' + t, executable('rocksdb_' + t + '_test', 'rocksdb_' + t + '_test.c',
    dependencies: rocksdb_fixture), suite: t == 'damage' ? ['fault', 'full'] : ['fault'], timeout: 300)
endforeach
test('rocksdb_disk', find_program('full_disk.sh'),
  args: [executable('rocksdb_disk_test', 'rocksdb_disk_test.c', dependencies: rocksdb_fixture), fail_writes],
  suite: ['fault', 'more'], timeout: 120)
test('full_disk', find_program('python3'), args: files('full_disk_test.py'),
  depends: [pinfold, fake_kubo_server, fail_writes], suite: 'fault', timeout: 300,
  env: {'PINFOLD_PROGRAM': pinfold.full_path(), 'FAKE_KUBO_SERVER': fake_kubo_server.full_path(),
        'FAIL_WRITES': fail_writes.full_path(), 'PYTHONDONTWRITEBYTECODE': '1'})
