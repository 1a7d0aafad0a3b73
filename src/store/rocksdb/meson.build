rocksdb = cc.find_library('rocksdb')

store_rocksdb = declare_dependency(
  link_with: static_library('store_rocksdb',
    'committer.c', 'current.c', 'database.c', 'dir_file.c', 'directory.c', 'directory_logs.c', 'log_file.c',
    'store_rocksdb.c', 'synced.c', 'upgrade.c',
    include_directories: inc, dependencies: [store_kv, rocksdb]),
  include_directories: inc, dependencies: [store_kv, rocksdb])

foreach t : ['committer', 'log_file']
  test('store/' + t, executable('store_' + t + '_test', t + '_test.c',
    dependencies: [store_rocksdb, threads, cmocka]), suite: t == 'log_file' ? ['unit', 'slow'] : ['unit'])
endforeach
