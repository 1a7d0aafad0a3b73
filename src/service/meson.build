service_needs = [base, model, json, bus, store, reconcile, auth, billing, crypto, curl]
service = declare_dependency(
  link_with: static_library('service',
    'access/access.c',
    'access/discovery.c',
    'access/members.c',
    'access/oidc.c',
    'access/opa.c',
    'access/policies.c',
    'access/second_factor.c',
    'access/sessions.c',
    'access/wallet.c',
    'adoption.c',
    'audit/audit.c',
    'audit/chains.c',
    'audit/personal.c',
    'audit/record.c',
    'audit/search.c',
    'audit/verify.c',
    'billing/invoices.c',
    'billing/prices.c',
    'billing/usage.c',
    'bindings.c',
    'cache.c',
    'deny.c',
    'documents.c',
    'events.c',
    'fetch.c',
    'forgotten.c',
    'instance.c',
    'keys.c',
    'number_setting.c',
    'members.c',
    'op_log.c',
    'owners.c',
    'peer_copies.c',
    'peers.c',
    'pins/pin_ask.c',
    'pins/pin_fold.c',
    'pins/pin_guard.c',
    'pins/pin_list.c',
    'pins/pin_verb.c',
    'pins/pins.c',
    'restored.c',
    'secrets.c',
    'slo.c',
    'slo_tracker.c',
    include_directories: inc, dependencies: service_needs),
  include_directories: inc, dependencies: service_needs)

foreach t : ['events', 'forgotten', 'instance', 'keys', 'members', 'op_log', 'owners', 'peer_copies', 'peers', 'slo']
  test('service/' + t, executable(t.underscorify() + '_test', t + '_test.c',
    dependencies: [service, store_mem, cmocka, threads]), suite: 'unit')
endforeach

foreach t : ['pins/pin_ask', 'pins/pin_fold', 'pins/pin_verb', 'pins/pins']
  test('service/' + t, executable(t.underscorify() + '_test', t + '_test.c',
    dependencies: [service, store_mem, cmocka, threads]), suite: 'unit')
endforeach
