#!/usr/bin/env python3
"""mutations.py -- does the simulation notice when a rule of the design is undone?

    test/sim/mutations.py [--seeds N] [NAME...]

Takes each rule out of a copy of the sources, one at a time, and runs the test or the scenario
that tells of it, if there is one, or the simulation, from seed 1 until a seed fails.  A rule that can be
taken out without any of N seeds (1,000) noticing is either not needed or not tested, and fails
the run.  What is to notice must itself pass first: a test that always fails notices nothing.
"""
import argparse
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent

# The scenario that tells of a rule; without one all is left to chance.
SCENARIOS = {
    "renewal": "renewal",
    "repetition": "repeated",
    "wake": "unheard",
    "rebuilt": "lost-row",
    "confirm": "silent-loss",
    "excess": "excess",
    "weights": "even-fill",
}

# The test that tells of a rule which takes a rare schedule: seeds would meet it by luck alone, or
# what goes wrong is mended soon by another rule.
TESTS = {
    "halves": ["src/model/model_copy_test"],
    "fallback": ["src/store/store_fallback_test"],
    "look": ["test/contract/store/store_loose_test"],
    "answer": ["test/contract/role/worker_contract"],
    "hint": ["src/reconcile/reconcile_reconcile_test"],
    "surplus": ["src/reconcile/reconcile_unexplained_test"],
    "totals": ["test/contract/role/reconciler_counts_contract"],
    "doubts": ["test/sim/races_test"],
    "anchor": ["test/contract/role/worker_removals_contract"],
    "repair-quota": ["test/contract/role/worker_limits_contract"],
    **{name: ["test/contract/role/worker_deliveries_contract"] for name in ("grant-overrun", "grant-start", "pin-lock")},
    **{f"claim-{name}": ["test/contract/role/worker_claim_contract"] for name in (
        "stored", "order", "advance", "stop", "unpin", "gc", "watch", "behind", "return", "full", "race", "name")},
    **{f"claim-{name}": ["src/service/claim_rules_test"] for name in ("restoring", "first")},
    "claim-directory": ["src/service/recovery_test"],
    "floor": ["test/contract/store/store_loose_test"],
    "derive-first": ["test/sim/races_test", "a_change_elsewhere_wins_over_a_report"],
    "count-first": ["test/contract/store/store_loose_test"],
    "record-floor": ["test/sim/races_test", "a_change_elsewhere_wins_over_a_report"],
    "row-behind": ["test/sim/races_test", "a_loss_*"],
    "memo-age": ["test/sim/races_test", "a_late_*"],
    "wake-kept": ["test/sim/races_test", "a_kill_*"],
    "covered": ["test/sim/races_test", "a_kill_while_*"],
    "rows-owed": ["test/sim/races_test", "reports_may_*"],
    "reminder": ["test/contract/role/deferred_contract"],
    "peers-changed": ["test/contract/role/deferred_contract"],
    "lane-guard": ["test/contract/role/lanes_contract"],
    "lane-room": ["test/contract/role/lanes_contract"],
    "lane-turns": ["test/contract/role/lanes_contract"],
    "lane-learns": ["test/contract/role/lanes_contract"],
    "lane-walk": ["test/contract/role/lanes_contract"],
    "lane-wake": ["test/contract/role/lanes_contract"],
    "ends": ["test/contract/store/store_loose_test"],
    "forgotten": ["test/contract/role/reconciler_burials_contract"],
    "stream": ["test/contract/kubo_curl_test"],
    "durable": ["src/store/rocksdb/store_committer_test"],
}

# Programs that a test starts, by the variable that names them.
HELPERS = {"stream": {"FAKE_KUBO_SERVER": "test/lib/fake_kubo_server"}}

SIM = "test/sim/pinfold-sim"
TEST_S = 120  # what one test may take
GATE_S = 900  # and the test of the gate, which starts Kubo
SEED_S = 20   # and one seed; a schedule without end is a failure as well

# Precedes a mutated file, so that it builds with the usual flags and the rest comes from ccache.
NO_WARNINGS = "".join(f'#pragma GCC diagnostic ignored "-W{name}"\n' for name in [
    "logical-op", "type-limits", "unused-but-set-variable", "unused-function", "unused-parameter", "unused-variable"])

# name: (what is undone, file, the code, what stands there instead)
MUTATIONS = {
    "renewal": ("R2: an expiry ends a request although it was renewed meanwhile", "src/model/request.c",
                "return end->judged_rev >= newest->rev && revision_covers(end, newest);", "return newest != NULL;"),
    "revised": ("R2: the replicas of a change are not taken over", "src/service/pins/pin_ask.c",
                "pin_settings_merge(&base, &ask.settings, ask.given, mem),",
                "pin_settings_merge(&base, &ask.settings, ask.given & (old ? ~ASK_REPLICAS : ~0), mem),"),
    "concurrent": ("R2: of two concurrent changes only the newer one counts", "src/model/revision.c",
                   "if (covers_all(newest, facts, n))", "if (covers_all(newest, facts, n) || n > 0)"),
    "repetition": ("R2: a call that may have been done is repeated under another id", "src/service/op_log.c",
                   "claimed, maybe_done ? &next : NULL, &done,", "claimed, maybe_done && !claimed ? &next : NULL, &done,"),
    "ends": ("R2: what has ended loses its end before the rest is removed", "src/store/view.c",
             "f.kind == FACT_END ? last : out);", "f.kind == FACT_END && !last ? last : out);"),
    "forgotten": ("R2: a call is repeated although what it made may have ended and gone", "src/service/pins/pin_fold.c",
                  "version_next(0, item->now_us, 0) < f->group->forgotten_below);",
                  "f->group->forgotten_below == UINT64_MAX);"),
    "fence": ("R4: a state counts whatever generation it answers", "src/model/copy.h",
              "return c->state_gen == c->gen ? (enum copy_state)c->state : COPY_QUEUED;",
              "return c->stamp > 0 ? (enum copy_state)c->state : COPY_QUEUED;"),
    "halves": ("R4: an older desired half replaces a newer one", "src/model/copy.c",
               "if (from->gen > was.gen) {", "if (from->gen > 0 && from->gen != was.gen) {"),
    "look": ("R9: nobody looks again after writing", "src/store/change_cluster.c",
             "if (creates_cid(c, t) || is_alone(t, &seen[i], part_to_verify(c, t))) {", "if (t) {"),
    "wake": ("R10: no wake row is written before a change", "src/store/change_cluster.c",
             "if (first && c->call->first)", "if (first && c->call->first && c->n == 0)"),
    "derive-first": ("R9: derived rows are written before the second read", "src/store/change_cluster.c",
                     "verify(c, changed, &n, err) && derive(c, changed, n, &nothing, err)",
                     "derive(c, changed, n, &nothing, err) && verify(c, changed, &n, err)"),
    "count-first": ("R3: a pin is listed and counted before its records are stored", "src/store/change_cluster.c",
                    "!write_all(c->store, truth, err) || !write_usage_first(c->store, &out, err)",
                    "!write_usage_first(c->store, &out, err) || !write_all(c->store, truth, err)"),
    "record-floor": ("R9: a record does not raise the floor", "src/store/change_cluster.c",
                     "bool adds_record = t->change.n_facts > 0 && t->view.n_facts > 0;", "bool adds_record = false;"),
    "row-behind": ("R4: a row that is still on its way is not overwritten", "src/store/change.c",
                   "(how->cluster && row_is_behind(d, k)) || d->anew;", "d->anew;"),
    "memo-age": ("R10: a memo is used after its wake row was due", "src/store/store.h",
                 "return now_us < wake->due_at - WAKE_MARGIN_US;", "return true;"),
    "wake-kept": ("R10: a wake row is deleted although rows are deferred", "src/planning/replan.c",
                  "if (!look->woken_done && !out->keep) {", "if (!look->woken_done) {"),
    "covered": ("R10: a report on a settled copy gets no wake row", "src/planning/replan.c",
                "cover_change(look, view, now_us, mem, out);", ""),
    "rows-owed": ("R3: the rows of deferred reports are never written", "src/store/change_cluster.c",
                  "t->memo ? &t->memo->derived : &t->view", "&t->view"),
    "reminder": ("R1: a lost assignment is not repeated when its deferred rows are written", "src/planning/replan.c",
                 "for (size_t i = 0; look->owed && i < p->n_copies; i++) {", "for (size_t i = 0; false; i++) {"),
    "peers-changed": ("R10: a wake row is deleted although a walk may have missed its copy", "src/planning/spent_wakes.c",
                      "\tclear(&spent->sealed);\n\tpthread_mutex_lock(", "\tpthread_mutex_lock("),
    "weights": ("placement ignores the capacity and the fill of a node", "src/reconcile/weights.c",
                "if (!is_measured(peer))", "if (peer)"),
    "lane-guard": ("R22: each lane has an unpin guard of its own", "src/planning/replan.c",
                   "if (!options->role)", "if (true)"),
    "lane-room": ("R22: each lane reserves room for itself", "src/planning/replan.c",
                  "\tr->policy = *options->policy;\n",
                  "\tr->policy = *options->policy;\n"
                  "\tr->options.reservations = reservations_new(options->store, options->clock);\n"
                  "\tr->options.views = node_views_new();\n"),
    "lane-turns": ("R22: hints and reports are taken in the order in which they came", "src/bus/local/cid_queue.c",
                   "map_ensure(&q->owners, msg->owner,", 'map_ensure(&q->owners, SLICE_LIT(""),'),
    "lane-learns": ("R22: lanes keep their view of the nodes when a walk begins", "src/planning/node_views.c",
                    "\tcached_release(TAKE(views->view));\n", ""),
    "lane-walk": ("R22: a walk overtakes a pass that does not know the node's state", "src/planning/node_views.c",
                  "found |= pass->epoch < epoch;", ""),
    "lane-wake": ("R22: a lane deletes a wake row although the nodes changed during its pass", "src/planning/spent_wakes.c",
                  "if (epoch == node_views_epoch(spent->views))", "if (true)"),
    "last-look": ("a worker unpins without asking whether somebody wants it again", "src/role/worker/machine_remove.c",
                  " if (m->event->yes) {\n\t\t/* It is set", " if (m->event->yes || !t->copy.desired) {\n\t\t/* It is set"),
    "confirm": ("R11: a stored `pinned` counts without confirmation", "src/role/coordinator/cluster.c",
                "if (is_confirmed(check, c))", "if (is_confirmed(check, c) || c->desired)"),
    "read": ("R11: a copy becomes the only one without being read", "src/role/worker/confirm.c",
             ".check = n == 1 ? CONFIRM_WHOLE : CONFIRM_PIN,", ".check = CONFIRM_PIN,"),
    "adopted": ("a pin that a user made himself is taken for ours", "src/role/worker/machine_remove.c",
                "if (found_our_pin(m) || m->view->policy->take_adopted)", "if (t)"),
    "probe": ("a pin is added without a look whether it is there", "src/role/worker/machine_probe.c",
              " if (has_ordered_pin(t))\n\t\tafter_finding(", " if (has_ordered_pin(t) && t->attempt.fetched)\n\t\tafter_finding("),
    "answer": ("R4: an older state is told as that of a newer generation", "src/role/worker/machine_order.c",
               "report(t, m, copy_state(&t->copy));", "report(t, m, (enum copy_state)t->copy.state);"),
    "claim-fork": ("R25: a token that the store never issued starts no restore mode", "src/service/claim_rules.c",
                   "if (!is_issued && t->counter >= record->seen.counter)", "if (false)"),
    "claim-stored": ("R25: a token is pinned without being stored", "src/service/claim_rules.c",
                     "\tclaim_tokens_add(&record->issued, next);\n", ""),
    "claim-order": ("R25: the newest token is unpinned instead of the last one", "src/role/worker/claim.c",
                    "&c->seen.at[c->seen.n - 1]", "&c->seen.at[0]"),
    "claim-advance": ("R25: the token does not advance", "src/role/worker/claim.c",
                      " || node_mono_us(node) >= c->write_at", ""),
    "claim-stop": ("R25: a clean stop leaves an ordinary token", "src/role/worker/claim.c",
                   "c->is_releasing ? 0 : ", ""),
    "claim-unpin": ("R25: a worker unpins without reading the claim", "src/role/worker/claim.c",
                    "\tif (!c->has_ended) {", "\tif (!c->has_ended && !is_granted(node)) {"),
    "claim-gc": ("R25: a worker collects whatever the claim says", "src/role/worker/gc.c",
                 "claim = claim_check(node);", "claim = CLAIM_GRANTED;"),
    "claim-watch": ("R25: after a crash nothing waits", "src/service/claim_rules.h",
                    "#define CLAIM_CRASH_INTERVALS   2", "#define CLAIM_CRASH_INTERVALS 0"),
    "claim-behind": ("R25: a node that went back is not checked", "src/role/worker/claim.c",
                     "\tinventory_repeat(node);\n", ""),
    "claim-restoring": ("R25: restore mode writes tokens", "src/service/claim_rules.c",
                        "if (holds->restored_at > 0) {", "if (false) {"),
    "claim-resume": ("R25: a resumed store takes a claim that still advances", "src/service/claim_rules.h",
                     "#define CLAIM_RESTORE_INTERVALS 3", "#define CLAIM_RESTORE_INTERVALS 0"),
    "claim-return": ("R25: a claim stands still while its node is down", "src/role/worker/identity.c",
                     "\tclaim_restart_watch(node);\n", ""),
    "claim-full": ("R25: a full node must take a token before it may unpin", "src/role/worker/claim.c",
                   "(c->has_written || node_cannot_write(node))", "c->seen.at[0].counter == c->next.counter"),
    "claim-race": ("R25: two writers of one token do not notice each other", "src/role/worker/claim.c",
                   "\tif (done->outcome == KUBO_NOT_PINNED && !c->is_releasing)\n\t\treturn list(node, err);\n\tif (done->outcome != KUBO_OK) {",
                   "\tif (done->outcome != KUBO_OK && done->outcome != KUBO_NOT_PINNED) {"),
    "claim-name": ("R25: a tenant's pin counts as a claim", "src/role/worker/claim.c",
                   "pin_name_is(w->pin_name, PIN_NAME_CLAIM, pin->name) &&", ""),
    "claim-first": ("R25: a new worker takes a node without listing its claims", "src/service/claim_rules.c",
                    "(!sight->is_holder || is_unknown || went_back)", "false"),
    "claim-directory": ("R25: a copied directory starts no restore mode", "src/service/recovery.c",
                        "if (was.row && mark == 0) {", "if (false) {"),
    "hint": ("R1: an assignment that nobody reports on is not sent again", "src/reconcile/reconcile.c",
             "\ts->publish[s->plan.n_publish++] = c->peer_no;\n\tif (comes_back)", "\tif (comes_back)"),
    "rebuilt": ("R3: derived rows that are wrong are found and left", "src/store/check.c",
                "return dry_run || out.n == 0 || store->ops->write(",
                "return dry_run || now_us > 0 || store->ops->write("),
    "totals": ("R3: a sweep does not recount the totals", "src/role/reconciler/sweep.c",
               "sw->sweeping_totals = true;", "sw->sweeping_totals = false;"),
    "doubts": ("R3: totals that are in doubt are not recounted", "src/store/totals_keeper.c",
               "if (!slot_is_in(slot, shards) || claims_find(claims, slot))", "if (true)"),
    "anchor": ("a DAG is unpinned on the strength of an anchor that was removed", "src/role/worker/machine_probe.c",
               "t->pin.anchored = false;", ""),
    "stream": ("R5: a stream that ends is taken for a pin", "src/kubo/transfer.c",
               "|= ends_it || has_no_lines", "|= true || ends_it || has_no_lines"),
    "durable": ("R6: what is not synced yet is told as durable", "src/store/rocksdb/committer.c",
                "*ok = (mark & ((UINT64_C(1) << END_BITS) - 1)) <= c->durable;", "*ok = true;"),
    "restore": ("R13: a restored store unpins what a lost request may want", "src/service/holds.c",
                "h->restored_at = restored_at;", "h->restored_at = 0;"),
    "unexplained": ("R17: a pin that no record explains is removed", "src/reconcile/unexplained.c",
                    "if (is_wanted_by_tenant(records) || ", "if (copy || "),
    "surplus": ("R17: a surplus copy of a wanted CID goes into lost+found", "src/reconcile/unexplained.c",
                "if (is_wanted_by_tenant(records) || ", "if ("),
    "debt": ("R13: billing goes on after a restore", "src/service/holds.c",
             "h->billing_paused = true;", "h->billing_paused = false;"),
    "number": ("a worker's number is not checked against its peer id", "src/role/coordinator/claims.c",
               "*current = n == 1 && slice_eq(row->peer_id, peer_id);", "*current = true;"),
    "lost": ("R14: a copy on a dead node still counts", "src/reconcile/step.h",
             "(spot->peer->health == HEALTH_DEAD && spot->peer->wish != PLACE_PAUSED));", "false);"),
    "damaged": ("R14: a pin that Kubo lists ends the damage", "src/role/worker/machine_probe.c",
                "\t} else if (task_is_damaged(t)) {\n\t\tmachine_enter(t, m, TASK_SCREENING, TASK_ASK);",
                "\t} else if (task_is_damaged(t)) {\n\t\tmachine_ask_size(t, m);"),
    "root-order": ("R15: an order for the DAG stops the root block from counting", "src/model/copy_status.c",
                   "if (copy_counts_for(before, PIN_DIRECT))", "if (copy_counts_for(before, PIN_RECURSIVE))"),
    "root-report": ("R15: the fetch of a DAG stops the root block from counting", "src/role/worker/machine_actions.c",
                    "is_unfinished && t->pin.holds_root && !task_is_damaged(t);", "false;"),
    "excess": ("R14: copies beyond every maximum stay", "src/reconcile/reconcile.c", "give_up_excess(s);", ""),
    "fallback": ("R14: copies outside a request's zones are charged only below its minimum", "src/store/fallback.c",
                 "return own.pinned >= most_copies(r);", "return (int32_t)own.pinned >= r->revision->rf_min;"),
    "room": ("R20: a fetch goes on past its node's room", "src/role/worker/limits.c",
             "room_stops(room, &fetch) &&", "room_stops(room, &fetch) && false &&"),
    "grant-quota": ("R20: a delivery goes on past the quota", "src/role/worker/limits.c",
                    "news->dag_bytes + bytes > ALLOWANCE_MARGIN_MIN &&", "false &&"),
    "grant-room": ("R20: a delivery goes on past its node's room", "src/role/worker/limits.c",
                   "return room_stops(room, &fetch);", "return false;"),
    "grant-start": ("R20: a delivery starts on a node without room", "src/role/worker/limits.c",
                    "return is_online_fetch(t) || room_admits(", "return true || room_admits("),
    "grant-overrun": ("R15: each of an owner's deliveries gets the whole margin of its quota", "src/role/worker/limits.c",
                      "news->next_bytes == 0 && quota_refuses(node, t)", "false"),
    "grant-ignored": ("R20: the relay imports more than it was granted", "src/role/relay/intake.c",
                      "!is_granted(in, block->data.len) &&", "false &&"),
    "pin-lock": ("R5: a task adds a pin beside an upload", "src/role/worker/uploaded.c",
                 "if (blocks(u, removes) &&", "if (false && blocks(u, removes) &&"),
    "allowance": ("R20: the first owner's quota limits every pin of a CID", "src/service/allowance.c",
                  "i < n && out->bytes < needed;", "i < n && out->bytes < needed && last_owner.len == 0;"),
    "repair-quota": ("R20: the quota also limits content that was complete", "src/service/allowance.c",
                     "was_large |= use.had_content &&", "was_large |= false &&"),
    "floor": ("derived rows of a larger view are dated no higher", "src/store/derive.c",
              "return top.version == version && top.n == 1;", "return top.version >= version;"),
}


def gate_mutations():
    """One for each guard of each operation in the table of the gate."""
    path = "src/service/pins/gate.c"
    rows = re.findall(r"(\[GATE_(\w+)\] = ([\w| ]+),)", (ROOT / path).read_text())
    if not rows:
        sys.exit(f"mutations: {path} has no table of guards")
    return {f"gate-{operation}-{guard}".lower(): (f"R12: {operation.lower()} does not check {guard}", path,
                                                  row, row.replace(guard, "0"))
            for row, operation, guards in rows for guard in guards.split(" | ")}


GATE = gate_mutations()
MUTATIONS |= GATE


def mutated(tree, name):
    """The file that the mutation is in, its text, and that text without the rule."""
    _, path, old, new = MUTATIONS[name]
    text = (tree / path).read_text()
    if text.count(old) != 1:
        sys.exit(f"mutations: {path} has {text.count(old)} places of {name!r}, not one")
    return tree / path, text, NO_WARNINGS + text.replace(old, new)


def run(command, seconds, env=None):
    """What the program says that went wrong, or None."""
    try:
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=seconds, env=os.environ | (env or {}))
    except subprocess.TimeoutExpired:
        return f"no end after {seconds} s"
    if done.returncode == 0:
        return None
    said = [line for line in done.stdout.splitlines() if "FAILED" in line or line.startswith(("seed ", "FAIL: "))]
    return said[0].strip() if said else f"ended with {done.returncode}"


def build(tree, programs):
    """What keeps them from being built, or None."""
    done = subprocess.run(["tools/build", "release", *programs], cwd=tree, stdout=subprocess.PIPE,
                          text=True)
    return done.stdout[-2000:] if done.returncode != 0 else None


def judge(tree, name, seeds):
    """What is said by the test, the scenario or the seeds that are to notice the mutation."""
    program, *args = ["pinfold"] if name in GATE else TESTS.get(name, [SIM])
    helpers = {"SKEW_CLOCK": "test/lib/libskew_clock.so"} if name in GATE else HELPERS.get(name, {})
    wrong = build(tree, [program, *helpers.values()])
    if wrong:
        sys.exit(f"mutations: {name!r} does not build:\n{wrong}")
    if name in GATE:
        return run([tree / "tools/test-python", tree / "test/system/pins/gate_test.py", "--failfast"], GATE_S)
    if name in TESTS:
        return run([tree / "build" / program, *args], TEST_S,
                   {variable: str(tree / "build" / path) for variable, path in helpers.items()})
    told = ["--scenario", SCENARIOS[name]] if name in SCENARIOS else []
    return run([tree / "build" / program, "--count", str(seeds), "--first", *told], seeds * SEED_S)


def must_pass(tree, names):
    """Every program passes as it is; of the simulation some seeds."""
    for name in [name for name in names if name not in GATE] + [name for name in names if name in GATE][:1]:
        said = judge(tree, name, 5)
        if said:
            sys.exit(f"mutations: what is to notice {name!r} fails without it: {said}")


def main():
    args = argparse.ArgumentParser(description=__doc__.split("\n\n")[0])
    args.add_argument("--seeds", type=int, default=1000)
    args.add_argument("names", nargs="*", metavar="NAME")
    args.add_argument("--places", action="store_true",
                      help="only see that each rule is still where it is to be taken out")
    args = args.parse_args()
    if args.places:
        for name in MUTATIONS:
            mutated(ROOT, name)
        return False
    survived = 0
    with tempfile.TemporaryDirectory(prefix="pinfold-mutations-") as tmp:
        tree = pathlib.Path(tmp) / "tree"
        shutil.copytree(ROOT, tree, ignore=lambda folder, names: [
            name for name in names if folder == str(ROOT) and name.startswith(("build", ".git"))])
        names = args.names or list(MUTATIONS)
        must_pass(tree, names)
        for name in names:
            source, text, without = mutated(tree, name)
            source.write_text(without)
            said = judge(tree, name, args.seeds)
            source.write_text(text)
            survived += said is None
            said = said or f"NOT NOTICED by {args.seeds} seeds"
            print(f"{name:11} {MUTATIONS[name][0]}: {said}", flush=True)
    print(f"{len(names) - survived} passed, {survived} failed")
    return survived > 0


if __name__ == "__main__":
    sys.exit(main())
