offsite_needs = [backup, dag, dependency('expat'), dependency('libargon2')]
offsite = declare_dependency(
  link_with: static_library('offsite',
    'archive.c', 'archive_file.c', 'manifest.c', 'marks.c', 'parts.c', 'sealed_store.c', 'verify.c',
    'objects.c', 'objects_directory.c', 'objects_s3.c', 's3_call.c', 's3_reply.c', 's3_request.c', 's3_retry.c',
    include_directories: inc, dependencies: offsite_needs),
  include_directories: inc, dependencies: offsite_needs)

foreach t : ['names', 'objects', 's3', 'sealed_store', 'verify']
  test('offsite/' + t, executable('offsite_' + t + '_test', t + '_test.c', dependencies: [offsite, cmocka]), suite: 'unit')
endforeach
