role_follows = declare_dependency(
  link_with: static_library('role_follows', 'follower.c', 'resolver.c',
    include_directories: inc, dependencies: content),
  include_directories: inc, dependencies: content)

test('role/follows/follower', executable('follower_test', 'follower_test.c',
  dependencies: [role_follows, store_mem, cmocka, threads]), suite: 'unit')
