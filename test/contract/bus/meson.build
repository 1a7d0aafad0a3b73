bus_contract = executable('bus_contract', 'bus_contract.c', 'through_nats.c', dependencies: [bus, cmocka])
test('bus/local_contract', bus_contract, args: 'local', suite: 'contract') # on NATS: system/nats
