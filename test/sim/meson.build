# The whole system in one thread from one seed; sim.h tells how.
sim_world = declare_dependency(
  link_with: static_library('sim_world',
    'check.c', 'check_deleted.c', 'check_found.c', 'check_lists.c', 'check_settings.c', 'check_usage.c', 'check_whole.c', 'fiber.c', 'limits.c', 'operator.c', 'process.c',
    'restore.c', 'sim.c', 'sim_bus.c', 'sim_cluster.c', 'sim_kubo.c', 'sim_merge.c', 'sim_relay.c', 'twin.c', 'users.c', 'world.c',
    include_directories: test_inc, dependencies: [role, service, store, store_mem, fake_kubo, bus, wire, role_billing, role_relay]),
  link_args: '-Wl,--wrap=gateway_fetch,--wrap=gateways_configured,--wrap=archive_read,--wrap=offsite_record_serves'
    + ',--wrap=node_import_put,--wrap=block_read,--wrap=root_has_block',
  include_directories: test_inc, dependencies: [role, service, store, store_mem, fake_kubo, bus, wire, role_billing, role_relay, allocator])
pinfold_sim = executable('pinfold-sim', 'main.c', 'scenarios.c', 'check_tenants.c', dependencies: sim_world,
  link_args: '-Wl,--wrap=shortlist_step')

test('sim quarter', find_program('quarter_test.py'),
  args: [executable('sim-quarter', 'quarter.c', dependencies: [sim_world, role_billing]),
         get_option('b_sanitize') != 'none' ? '1' : '3'],
  suite: 'sim', timeout: 300)

test('sim races', executable('races_test', 'races_test.c', 'pair.c', dependencies: [sim_world, cmocka]),
  suite: ['sim', 'no-tsan', 'more'], timeout: 600)

test('sim settings races',
  executable('settings_races_test', 'settings_races_test.c', 'pair.c', dependencies: [sim_world, migrate, cmocka]),
  suite: ['sim', 'no-tsan', 'more'], timeout: 600)

test('sim goes the same way twice', pinfold_sim, args: ['--count', '3', '--twice'],
  suite: 'sim', timeout: 300)
# Sanitizers are slow and see the same code.
sanitized = get_option('b_sanitize') != 'none'
foreach name : ['two-owners', 'drain', 'silent-loss', 'dead-peer', 'ttl', 'renewal', 'unheard', 'unassigned',
  'repeated', 'lost-row', 'cancel', 'foreign-pins',
  'unfetchable', 'deny', 'all-damaged', 'damaged-witness', 'unnoticed-rot', 'old-kubo',
  'lost-node', 'survivor', 'allow-fewer',
  'narrowing', 'neighbours', 'excess', 'even-fill']
  test('sim scenario ' + name, pinfold_sim, args: ['--scenario', name, '--count', sanitized ? '1' : '5'],
    suite: name in ['unfetchable', 'even-fill'] ? ['sim', 'more'] : ['sim'], timeout: 300)
endforeach
# 1,000 seeds, of which `make test` runs 30 and `make test-more` 70.
foreach part : [[1, 30, []], [31, 70, 'more'], [101, 300, 'full'], [401, 300, 'full'], [701, 300, 'full']]
  from = part[0]
  seeds = sanitized ? 5 : part[1]
  test('sim from seed @0@'.format(from), pinfold_sim,
    args: ['--from', from.to_string(), '--count', seeds.to_string()],
    suite: ['sim', part[2]], timeout: 900, priority: 10)
endforeach
test('sim reports a stray below a tombstone', pinfold_sim, args: ['--restore', '--seed', '287'], suite: 'sim',
  timeout: 300)
test('sim fetches a failed entry for a tenant after a clock jump', pinfold_sim, args: ['--seed', '3776'], suite: 'sim',
  timeout: 300)
test('sim charges the only copy, found on a paused node', pinfold_sim, args: ['--seed', '5296'], suite: 'sim',
  timeout: 300)
test('sim charges a root that a recursive pin does not pay for', pinfold_sim, args: ['--seed', '188'], suite: 'sim',
  timeout: 300)
test('sim counts a root whose removal was refused', pinfold_sim, args: ['--seed', '388'], suite: 'sim', timeout: 300)
test('sim charges a direct pin of a raw block on a draining node', pinfold_sim, args: ['--seed', '2532'],
  suite: ['sim', 'more'], timeout: 300)
test('sim resumes a fetch whose full node has restarted', pinfold_sim, args: ['--seed', '1897'], suite: ['sim', 'more'],
  timeout: 300)
test('sim shares the copies of a replacement with another pin', pinfold_sim, args: ['--seed', '2790'],
  suite: ['sim', 'more'], timeout: 300)
test('sim drops a fetch whose order a rollback has lost', pinfold_sim, args: ['--seed', '1444'],
  suite: ['sim', 'more'], timeout: 300)
test('sim reduces a kept DAG to the root that is wanted', pinfold_sim, args: ['--seed', '1622'],
  suite: ['sim', 'more'], timeout: 300)
test('sim repeats a first measurement that has failed', pinfold_sim, args: ['--seed', '2233'],
  suite: ['sim', 'more'], timeout: 300)
test('sim keeps a removal beside an edit on the same server', pinfold_sim, args: ['--seed', '2589'], suite: 'sim',
  timeout: 300)
test('sim keeps an edit after a late one with a wrong clock', pinfold_sim, args: ['--seed', '1620'],
  suite: ['sim', 'more'], timeout: 300)
test('sim limits fetches on a node with two workers', pinfold_sim, args: ['--seed', '2269'],
  suite: ['sim', 'more'], timeout: 300)
test('sim charges a DAG that is held behind a direct order', pinfold_sim, args: ['--seed', '68'], suite: 'sim', timeout: 300)
test('sim keeps the root of an entry on a draining node', pinfold_sim, args: ['--seed', '6848'],
  suite: ['sim', 'more'], timeout: 300)
test('sim records a root whose order a rollback has lost', pinfold_sim, args: ['--seed', '812'],
  suite: ['sim', 'more'], timeout: 300)
test('sim does not pin a removed root again for an old order', pinfold_sim, args: ['--seed', '8673'],
  suite: ['sim', 'more'], timeout: 300)
test('sim narrows a failing copy that is kept for a direct pin', pinfold_sim, args: ['--seed', '2065'],
  suite: ['sim', 'more'], timeout: 300)
test('sim measures a node that a second worker fills too', pinfold_sim, args: ['--seed', '596'], suite: ['sim', 'more'],
  timeout: 300)
test('sim restores', pinfold_sim, args: ['--restore', '--count', '3000', '--jobs', '2'], suite: 'soak',
  timeout: 0, is_parallel: false)
# 100,000 seeds on two cores.
test('sim soak', pinfold_sim, args: ['--count', '100000', '--jobs', '2'], suite: 'soak',
  timeout: 0, is_parallel: false)
# Does it notice when a rule is taken out?
test('sim mutations have their places', find_program('mutations.py'), args: ['--places'],
  suite: 'style')
test('sim mutations', find_program('mutations.py'), suite: 'soak', timeout: 0)
