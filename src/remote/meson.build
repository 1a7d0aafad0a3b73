remote_needs = [role, nodes, grpc, crypto]
remote = declare_dependency(
  link_with: static_library('remote',
    'agent/agent.c',
    'agent/remote_cluster.c',
    'agent/tunnels.c',
    'agent/uplink.c',
    'hub/fleet.c',
    'hub/hub.c',
    'hub/member_service.c',
    'hub/mesh.c',
    'hub/orders.c',
    'hub/remote_nodes.c',
    'hub/worker_calls.c',
    'hub/worker_service.c',
    'outbox.c',
    'protocol.c',
    include_directories: inc, dependencies: remote_needs),
  include_directories: inc, dependencies: remote_needs)
