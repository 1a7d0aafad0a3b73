billing = declare_dependency(
  link_with: static_library('billing', 'money.c', 'price.c',
    include_directories: inc, dependencies: [base, model, json, crypto]),
  include_directories: inc, dependencies: [base, model, json, crypto])

test('billing/money', executable('money_test', 'money_test.c', dependencies: [billing, cmocka]),
  suite: 'unit')
