billing_needs = [base, model, json, crypto, auth]
billing = declare_dependency(
  link_with: static_library('billing', 'account_codec.c', 'amount.c', 'debt.c', 'invoice_codec.c', 'invoice.c', 'ledger.c',
    'money.c', 'money_fields.c', 'price.c', 'price_history.c', 'stripe_units.c', 'transfer.c',
    include_directories: inc, dependencies: billing_needs),
  include_directories: inc, dependencies: billing_needs)

foreach t : ['debt', 'ledger', 'money', 'price']
  test('billing/' + t, executable('billing_' + t + '_test', t + '_test.c', dependencies: [billing, cmocka]),
    suite: 'unit')
endforeach
