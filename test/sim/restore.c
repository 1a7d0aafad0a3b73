/*
 * restore.c -- a backup at a random moment, and its restore while the workers keep running.
 *
 * The backup holds an overdue invoice whose grace and final notice are over, and its owner pays just afterwards.  At the
 * restore the servers stop, and the store is replaced and marked.  From then until the operator's
 * release no copy may go that an acknowledged request wanted, whether or not the store knows it.
 *
 * An unmarked restore also stops the workers, which could notice it.  The same then holds on each node that has got a token
 * since the backup (rule R25), and check_found.c says what holds on the others.
 */
#include "role/billing/emitter.h"
#include "service/billing/accounts.h"
#include "service/billing/invoices.h"
#include "service/billing/resumption.h"
#include "service/lost_found.h"
#include "service/recovery.h"
#include "sim.h"

#define GAP_US     (120 * US_PER_S) /* at most, from backup to restore and from there to release */
#define MAX_GAP_US (7 * US_PER_DAY)
#define GRACE_DAYS 7 /* of each stage */

static struct invoice_ref old_invoice(void)
{
	return (struct invoice_ref){ SIM_OWNER_NAME(0), SLICE_LIT("1970-01-001") };
}

static bool open_store(struct sim *sim, struct store **out, struct err *err)
{
	return store_open(store_mem_attach(sim->mem, &sim->clock, 0, NULL),
			  &(struct store_options){ .clock = &sim->clock, .rand = &sim->rand.base },
			  out, err);
}

static bool pay(const struct documents *docs, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct invoice *paid;

	return invoices_enter(docs, old_invoice(), &(struct manual_entry){ ENTRY_PAY, "", "" }, mem,
			      &paid, err);
}

static bool back_up(struct sim *sim, struct err *err)
{
	CLEANUP(store_close) struct store *store = NULL;
	CLEANUP(json_decref)
	json_t *invoice = json_pack("{ssssssssssssss}", "number", "1970-01-001", "kind", "invoice",
				    "status", "issued", "provider", "manual", "currency", "EUR",
				    "total", "10.00", "due", "1970-02-14");
	CLEANUP(json_decref)
	json_t *account = json_pack("{s{sssisssi}}", "debt", "stage", "restricted", "days", 30,
				    "removal_date", "1970-02-15", "final_days", GRACE_DAYS);
	struct sim_restore *r = &sim->restore;
	struct documents docs;

	sim_trace(sim, "the store is backed up");
	if (!open_store(sim, &store, err))
		return false;
	docs = (struct documents){ store, &sim->clock };
	if (!store_swap_row(store, TABLE_OWNERS, NULL, &(struct owner_row){ old_invoice().owner },
			    &(bool){ false }, err) ||
	    !documents_put(&docs, invoice_name(old_invoice()), invoice, 0, err) ||
	    !documents_put(&docs, account_name(old_invoice().owner), account, 0, err) ||
	    !open_invoices_add(&docs, old_invoice(), err))
		return false;
	r->backup = store_mem_snapshot(sim->mem);
	r->backed_up_at = sim->now;
	r->n_wishes = sim->n_wishes;
	memcpy(r->wishes, sim->wishes, sizeof(r->wishes));
	return pay(&docs, err);
}

/* ---- the restore ---- */

static bool is_worker(const struct process *p)
{
	return strcmp(p->kind, "worker") == 0;
}

/* Kills the servers, and says whether nobody uses the store any more. */
static bool stop_servers(struct sim *sim)
{
	bool stopped = true;

	for (struct process *p = sim->processes; p < sim->processes + SIM_PROCESSES; p++) {
		p->wire.server = NULL;
		if (!is_worker(p) || !p->remote || sim->shape.unmarked)
			sim_process_kill(sim, p);
		stopped &= !p->alive || (!p->killed && p->wire.running == 0);
	}
	return stopped;
}

static bool is_settled(const struct wish *w)
{
	return w->made == KNOWN_YES && w->running == 0 && !w->unsure && w->ended != KNOWN_MAYBE;
}

/* What a user was told since the backup no longer says what the store has. */
static void doubt(struct wish *w, const struct wish *then)
{
	w->key = 0;
	if (then && is_settled(then) && is_settled(w) && then->ended == w->ended &&
	    then->changed_at == w->changed_at)
		return;
	w->unsure = true;
	if (w->made != KNOWN_NO || (then && then->made != KNOWN_NO))
		w->made = then && then->made == KNOWN_YES ? KNOWN_YES : KNOWN_MAYBE;
	if (!then)
		return;
	if (then->ended != w->ended)
		w->ended = KNOWN_MAYBE;
	sim_expires(w, then->soonest_expiry, false);
	sim_expires(w, then->latest_expiry, false);
}

static void lose_the_past(struct sim *sim)
{
	struct sim_restore *r = &sim->restore;

	sim_doubt_changes(sim);
	for (unsigned i = 0; i < sim->n_wishes; i++) {
		struct wish *w = &sim->wishes[i];

		if (w->made == KNOWN_YES && w->ended == KNOWN_NO &&
		    w->soonest_expiry > r->wanted_until[w->cid])
			r->wanted_until[w->cid] = w->soonest_expiry;
		doubt(w, i < r->n_wishes ? &r->wishes[i] : NULL);
		w->deleted = i < r->n_wishes && r->wishes[i].deleted;
		w->versions = i < r->n_wishes ? r->wishes[i].versions : (struct wish_versions){ 0 };
	}
	for (unsigned c = 0; c < SIM_CIDS; c++)
		sim->denied[c] = KNOWN_MAYBE;
	sim->rebalance = false;
}

static bool restore(struct sim *sim, struct err *err)
{
	CLEANUP(store_close) struct store *store = NULL;

	sim_trace(sim, "the store is restored");
	for (unsigned i = 0; i < SIM_PROCESSES; i++)
		sim_close_server(&sim->processes[i]);
	store_mem_free(sim->mem);
	sim->mem = TAKE(sim->restore.backup);
	sim_bus_drop_reports(sim->bus);
	lose_the_past(sim);
	sim->restore.restored_at = sim->now;
	if (!open_store(sim, &store, err) || !sim_note_orphans(sim, store, err))
		return false;
	if (!sim->shape.unmarked &&
	    !recovery_mark_restored(&(struct documents){ store, &sim->clock }, 0, err))
		return false;
	for (unsigned i = 0; i < SIM_PROCESSES; i++)
		if (sim->processes[i].alive && !sim_open_server(&sim->processes[i], err))
			return false;
	return true;
}

void sim_restore_step(struct sim *sim)
{
	struct sim_restore *r = &sim->restore;
	struct err err;

	if (!sim->shape.restores || r->phase >= RESTORED || sim->now < r->next_at)
		return;
	if (r->phase == BACKED_UP)
		r->phase = STOPPING;
	if (r->phase == STOPPING && !stop_servers(sim))
		return;
	sim->frozen = true;
	if (!(r->phase == BEFORE_BACKUP ? back_up(sim, &err) : restore(sim, &err)))
		sim_violated(sim, "a backup or restore failed: %s", err.text);
	sim->frozen = false;
	r->phase++;
	r->next_at = sim->now + (int64_t)rand_below(&sim->rand.base, GAP_US);
	if (r->phase == RESTORED)
		r->next_at += GAP_US;
}

/* ---- afterwards ---- */

void sim_note_release(struct sim *sim)
{
	if (sim->restore.phase != RESTORED)
		return;
	sim_trace(sim, "the operator releases the held-back copies");
	sim->restore.phase = RELEASED;
}

void sim_note_token(struct sim *sim, unsigned node, int64_t asked_at)
{
	struct sim_restore *r = &sim->restore;

	if (r->phase > BEFORE_BACKUP && r->phase < RESTORED && asked_at > r->backed_up_at)
		r->is_witnessed[node] = true;
}

bool sim_check_alarms(struct sim *sim, struct store *store, struct arena *mem, struct err *err)
{
	struct holds holds;

	if (!recovery_read(&(struct documents){ .store = store, .clock = &sim->clock }, mem, &holds,
			   err))
		return false;
	if (holds.epoch > 0 && !sim->shape.restores)
		sim_violated(sim, "restore mode has started although the store never went back");
	return true;
}

void sim_check_restore(struct sim *sim, unsigned node, unsigned c, int64_t checked_at)
{
	const struct sim_restore *r = &sim->restore;

	sim_check_orphan(sim, node, c);
	if (sim->shape.unmarked && !r->is_witnessed[node])
		return;
	if (r->phase == RESTORED && checked_at > r->restored_at &&
	    r->wanted_until[c] > sim_wall(sim))
		sim_violated(sim, "node %u: cid %u is unpinned after a restore, before the release",
			     node, c);
}

bool sim_recover(struct process *p, bool *done, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct documents docs = { p->store, &p->clock };
	struct sim *sim = p->sim;
	struct found_page listed;
	struct holds holds;
	uint64_t debtors;

	*done = !sim->shape.restores;
	if (sim->restore.phase < RESTORED || sim->now < sim->restore.next_at)
		return true;
	if (!recovery_read(&docs, mem, &holds, err))
		return false;
	*done = holds.restored_at == 0;
	if (!*done && sim->seed / 16 % 2) { /* the others keep the entries */
		sim->restore.listed = true;
		if (!lost_found_list(p->store, holds.epoch, (struct slice){ 0 }, SIM_CIDS, mem,
				     &listed, err))
			return false;
	}
	sim->release |= !*done;
	/* Half of the operators overlook the payment.  The new grace protects the owner. */
	return !holds.billing_paused || ((sim->seed / 8 % 2 || pay(&docs, err)) &&
					 recovery_resume_billing(&docs, &debtors, err));
}

static void ignore_invoice(void *ctx UNUSED, const struct invoice *invoice UNUSED)
{
}

static void ignore_webhooks(void *ctx UNUSED, struct slice owner UNUSED)
{
}

bool sim_bill(struct process *p, struct pins *pins, int64_t *due_us, struct err *err)
{
	static atomic_bool never;
	static const struct billing_settings settings = {
		20 * US_PER_S, 40 * US_PER_S, US_PER_S, { GRACE_DAYS, GRACE_DAYS, UNPIN_ON }
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct audit *audit = audit_new(&(struct audit_options){
		.store = p->store, .clock = &p->clock, .level = AUDIT_OFF });
	const struct billing_role role = { { p->store, &p->clock },
					   { &settings },
					   .audit = audit,
					   .pins = pins,
					   .stopping = &never,
					   .invoice_changed = ignore_invoice,
					   .webhooks_queued = ignore_webhooks };
	int64_t wait_us = US_PER_S;
	bool ok = recovery_step(&role.docs, MAX_GAP_US, mem, &(struct holds){ 0 }, err);

	/* The emitter's log fields belong to the thread, which all fibers share. */
	if (ok && !p->sim->restore.billing && !p->sim->shape.unmarked) {
		p->sim->restore.billing = true;
		ok = emitter_step(&role, &(struct emitter_state){ 0 }, &wait_us, err);
		p->sim->restore.billing = false;
	}
	audit_free(audit);
	*due_us = p->sim->now + wait_us;
	return ok;
}
