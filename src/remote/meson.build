remote_needs = [role, nodes, grpc, crypto]
remote = declare_dependency(
  link_with: static_library('remote',
    'agent/agent.c',
    'agent/order_log.c',
    'agent/remote_cluster.c',
    'agent/tunnels.c',
    'agent/uplink.c',
    'hub/fleet.c',
    'hub/hub.c',
    'hub/member_service.c',
    'hub/mesh.c',
    'hub/orders.c',
    'hub/remote_nodes.c',
    'hub/worker_access.c',
    'hub/worker_calls.c',
    'hub/worker_service.c',
    'outbox.c',
    'protocol.c',
    include_directories: inc, dependencies: remote_needs),
  include_directories: inc, dependencies: remote_needs)

foreach t : ['agent/order_log', 'outbox', 'protocol']
  test('remote/' + t, executable('remote_' + t.underscorify() + '_test', t + '_test.c',
    dependencies: [remote, cmocka]), suite: ['unit', 'threads'])
endforeach
test('remote/fleet', executable('remote_fleet_test', 'hub/fleet_test.c',
  dependencies: [remote, cmocka],
  link_args: '-Wl,--wrap=http_token_wake,--wrap=http_token_release'), suite: ['unit', 'threads'])
