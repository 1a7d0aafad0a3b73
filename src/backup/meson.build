backup_needs = [service, crypto, interop]
backup = declare_dependency(
  link_with: static_library('backup', 'receiver.c', 'sender.c',
    include_directories: inc, dependencies: backup_needs),
  include_directories: inc, dependencies: backup_needs)

test('backup/receiver', executable('backup_receiver_test', 'receiver_test.c',
  dependencies: [backup, cmocka]), suite: 'unit')
