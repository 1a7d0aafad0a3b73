billing_needs = [base, model, json, crypto, auth]
billing = declare_dependency(
  link_with: static_library('billing', 'debt.c', 'money.c', 'price.c', 'stripe_units.c',
    include_directories: inc, dependencies: billing_needs),
  include_directories: inc, dependencies: billing_needs)

foreach t : ['debt', 'money', 'price']
  test('billing/' + t, executable('billing_' + t + '_test', t + '_test.c', dependencies: [billing, cmocka]),
    suite: 'unit')
endforeach
