subdir('api')
subdir('bus')
subdir('cql')
subdir('http')
subdir('remote')
subdir('nodes')
subdir('role')
subdir('store')

foreach t : ['kubo_contract', 'kubo_curl_test']
  test(t, executable(t, t + '.c', dependencies: [fake_kubo, kubo_server, cmocka, threads]),
    env: {'FAKE_KUBO_SERVER': fake_kubo_server.full_path()}, depends: fake_kubo_server,
    suite: 'contract')
endforeach

test('http_client_contract', executable('http_client_contract', 'http_client_contract.c',
  dependencies: [role_billing, role_webhooks, store_mem, cmocka, threads]), suite: 'contract')
