nodes_contract = executable('nodes_contract', 'nodes_contract.c', 'scripted_kubo.c', dependencies: remote_rig)
foreach kind : ['local', 'remote', 'relayed']
  test('nodes/' + kind, nodes_contract, args: kind, env: {'FAKE_KUBO_SERVER': fake_kubo_server.full_path()},
    suite: ['contract', 'threads'], timeout: 300)
endforeach
