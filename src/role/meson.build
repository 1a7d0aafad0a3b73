# Reads answers of name servers; the questions themselves are the C library's.
resolv = meson.get_compiler('c').find_library('resolv')

role_needs = [planning, interop, json, kubo, resolv]
role = declare_dependency(
  link_with: static_library('role',
    'coordinator/claims.c',
    'coordinator/cluster.c',
    'coordinator/cluster_ops.c',
    'coordinator/peer_cache.c',
    'planner/planner.c',
    'reconciler/bucket_events.c',
    'reconciler/known_peer.c',
    'reconciler/prefix_counts.c',
    'reconciler/recount.c',
    'reconciler/reconciler.c',
    'reconciler/replacer.c',
    'reconciler/report_lane.c',
    'reconciler/shared_orders.c',
    'reconciler/spread.c',
    'reconciler/recent_drift.c',
    'reconciler/sweep.c',
    'reconciler/sweep_count.c',
    'reconciler/sweep_orders.c',
    'reconciler/walk.c',
    'ttl/ttl.c',
    'worker/carry.c',
    'worker/auto_gc.c',
  'worker/claim.c',
  'worker/holders.c',
  'worker/room_ledger.c',
  'worker/store_ids.c',
    'worker/confirm.c',
    'worker/contest.c',
    'worker/deliveries.c',
    'worker/denied.c',
    'worker/direct_pins.c',
    'worker/dnsaddr.c',
    'worker/empty_block.c',
    'worker/faults.c',
    'worker/fetch_room.c',
    'worker/hash_set.c',
    'worker/hash_trust.c',
    'worker/foreign.c',
    'worker/gc.c',
    'worker/identity.c',
    'worker/inventory.c',
    'worker/known_sizes.c',
    'worker/limits.c',
    'worker/machine.c',
    'worker/machine_actions.c',
    'worker/machine_fetch.c',
    'worker/machine_hold.c',
    'worker/machine_order.c',
    'worker/machine_probe.c',
    'worker/machine_remove.c',
    'worker/machine_repair.c',
    'worker/machine_running.c',
    'worker/measure.c',
    'worker/moves.c',
    'worker/origins.c',
    'worker/owner_bounds.c',
    'worker/partial.c',
    'worker/past_removals.c',
    'worker/pin_name.c',
    'worker/pin_sample.c',
    'worker/protect.c',
    'worker/queue.c',
    'worker/read_queue.c',
    'worker/repair.c',
    'worker/scrub.c',
    'worker/sharing.c',
    'worker/sources.c',
    'worker/space.c',
    'worker/resolve.c',
    'worker/sync.c',
    'worker/task.c',
    'worker/turn.c',
    'worker/unfinished.c',
    'worker/unpin.c',
    'worker/uploaded.c',
    'worker/verify.c',
    'worker/watch.c',
    'worker/worker.c',
    include_directories: inc, dependencies: role_needs),
  include_directories: inc, dependencies: role_needs)

foreach t : ['coordinator/cluster', 'reconciler/known_peer',
  'reconciler/recent_drift', 'reconciler/recount', 'reconciler/shared_orders', 'reconciler/spread', 'reconciler/sweep_orders']
  test('role/' + t, executable(t.underscorify() + '_test', t + '_test.c',
    dependencies: [role, store_mem, cmocka]), suite: 'unit')
endforeach

foreach t : ['worker/fetch_room', 'worker/hash_set', 'worker/hash_trust', 'worker/pin_name', 'worker/pin_sample', 'worker/read_queue', 'worker/task', 'worker/turn',
  'worker/unfinished']
  test('role/' + t, executable(t.underscorify() + '_test', t + '_test.c',
    dependencies: [role, cmocka]), suite: 'unit')
endforeach
test('role/worker/machine', executable('worker_machine_test', 'worker/machine_test.c', dependencies: [role, cmocka]),
  env: {'ARCHITECTURE': meson.project_source_root() / 'docs/development/architecture.md'}, suite: 'unit')
# The C library looks names up on threads of its own, which ThreadSanitizer does not know.
test('role/worker/resolve', executable('worker_resolve_test', 'worker/resolve_test.c',
  dependencies: [role, cmocka]), suite: ['unit', 'no-tsan'])

subdir('auth')
subdir('billing')
subdir('webhooks')
