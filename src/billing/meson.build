billing_needs = [base, model, json, crypto, auth, dependency('libidn2')]
billing = declare_dependency(
  link_with: static_library('billing', 'account_codec.c', 'account_patch.c', 'amount.c', 'credit_note.c', 'debt.c',
    'email_address.c',
    'invoice.c', 'invoice_codec.c', 'invoice_page.c', 'ledger.c', 'letters.c', 'money.c', 'money_fields.c', 'price.c',
    'price_history.c', 'stripe_units.c', 'traffic_price.c', 'transfer.c', 'warned.c',
    include_directories: inc, dependencies: billing_needs),
  include_directories: inc, dependencies: billing_needs)

foreach t : ['debt', 'email_address', 'ledger', 'money', 'price', 'traffic_price', 'warned']
  test('billing/' + t, executable('billing_' + t + '_test', t + '_test.c', dependencies: [billing, cmocka]),
    suite: 'unit')
endforeach
test('billing/letters', executable('billing_letters_test', 'letters_test.c', dependencies: [billing, cmocka]),
  args: files('letters_test.txt'), suite: 'unit')
