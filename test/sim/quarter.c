/*
 * sim-quarter SEED -- three months of billing in the simulated world, for quarter_test.py.
 *
 * Reads a JSON array of {price, owner} and {account, owner} from stdin, and prints one JSON object: what the users had
 * asked for at the end of each burst of activity, the raw usage events, and the invoices.  In a burst
 * the bus loses, repeats and reorders messages, the store fails, and processes are killed.  Between
 * bursts the clock steps ahead by days, and within some it steps back.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/log.h"
#include "role/billing/calculator.h"
#include "service/billing/accounts.h"
#include "service/billing/invoices.h"
#include "service/billing/prices.h"
#include "service/billing/rollups.h"
#include "sim.h"
#include "store/usage_log.h"

#define FIRST_DAY 22280 /* 2031-01-01 */
#define DAYS      90
#define CIDS      (SIM_CIDS - 3) /* those that can be fetched */

static const struct sim_fault faults = { .unknown = 2000,
					 .late = 2000,
					 .lost = 2000,
					 .fail = 2000,
					 .drop = 100000,
					 .repeat = 300000,
					 .call = 30000,
					 .delay_us = 5 * US_PER_S };

struct quarter {
	struct sim *sim;
	struct role_fiber *rf;
	struct documents docs;
	struct pins *pins;
	struct arena *mem;
	int64_t latest_us; /* that the wall clock has shown */
	struct err err;
};

static void check(struct quarter *q, bool ok)
{
	if (ok)
		return;
	fprintf(stderr, "sim-quarter: %s%s\n", q->err.text, q->sim->violation);
	exit(1);
}

static int64_t below(struct quarter *q, int64_t n)
{
	return (int64_t)rand_below(&q->sim->rand.base, (uint64_t)n);
}

static uint64_t size_of(unsigned cid)
{
	return cid == 0 ? UINT64_C(1) << 60 : UINT64_C(123456789012) * cid * cid * cid + cid;
}

static void pass(struct quarter *q, int64_t us)
{
	const int64_t until = q->sim->now + us;

	while (q->sim->now < until)
		check(q, sim_wait(q->rf, until));
	if (sim_wall(q->sim) > q->latest_us)
		q->latest_us = sim_wall(q->sim);
}

/* The first two pins share the CID of 1 EiB. */
static void act(struct quarter *q)
{
	struct sim *sim = q->sim;
	struct wish *w = sim->n_wishes > 1 ? &sim->wishes[below(q, sim->n_wishes)] : NULL;
	const int32_t copies = 1 + (int32_t)below(q, 3);
	const int64_t choice = below(q, 4);

	if (!w || w->ended == KNOWN_YES || choice == 0) {
		w = sim_new_wish(sim, sim->n_wishes % SIM_OWNERS, w ? (unsigned)below(q, CIDS) : 0);
		w->asked.rf_min = w->asked.rf_max = copies;
		w->now = w->asked;
		sim_ask(sim, q->pins, w, q->mem);
	} else if (choice == 1) {
		sim_end(sim, q->pins, w, q->mem);
	} else {
		sim_revise(sim, q->pins, w, &(struct wish_set){ copies, copies }, q->mem);
	}
}

static bool is_settled(struct quarter *q)
{
	for (const struct wish *w = q->sim->wishes; w < q->sim->wishes + q->sim->n_wishes; w++) {
		const struct owner_pin *row;

		check(q, store_find(q->docs.store, SIM_OWNER_NAME(w->owner), w->id, q->mem, &row,
				    &q->err));
		if (usage_level_of(row).copies != (w->ended == KNOWN_YES ? 0 : w->now.rf_min))
			return false;
	}
	return true;
}

static const char *id_text(struct quarter *q, const struct ulid *id)
{
	return hex_text(SLICE_OF(id->bytes, sizeof(id->bytes)), q->mem);
}

static json_t *burst(struct quarter *q)
{
	struct sim *sim = q->sim;
	const int64_t back_us = below(q, 4) == 0 ? below(q, 2 * US_PER_H) : 0;
	const int64_t begin_us = sim_wall(sim) - back_us;
	json_t *pins = json_object();

	for (int i = 0; i < 4; i++) {
		act(q); /* without faults, so that its outcome is known */
		sim->fault = faults;
		pass(q, below(q, 8 * US_PER_S));
		sim_process_kill(sim, &sim->processes[1 + below(q, SIM_PROCESSES - 1)]);
		sim->fault = (struct sim_fault){ .delay_us = US_PER_S };
		sim->wall_off -= i == 1 ? back_us : 0;
	}
	while (store_mem_late(sim->mem) > 0)
		store_mem_land_late(sim->mem, 0);
	sim->wall_off += back_us;
	do
		pass(q, 130 * US_PER_S);
	while (!is_settled(q));
	for (const struct wish *w = sim->wishes; w < sim->wishes + sim->n_wishes; w++)
		if (w->ended != KNOWN_YES)
			json_object_set_new(pins, id_text(q, &w->id),
					    json_pack("[sIi]", SIM_OWNER_NAME(w->owner).ptr,
						      (json_int_t)size_of(w->cid), w->now.rf_min));
	return json_pack("{sIsIso}", "begin", (json_int_t)begin_us, "end", (json_int_t)q->latest_us,
			 "pins", pins);
}

static void ignore_invoice(void *ctx UNUSED, const struct invoice *invoice UNUSED)
{
}

/* The calculator keeps nothing in memory, so a store call that fails is as good as a kill. */
static void calculate(struct quarter *q)
{
	const atomic_bool stopping = false;
	const struct billing_role role = { q->docs,
					   { &(struct billing_settings){ 0 } },
					   .stopping = &stopping,
					   .invoice_changed = ignore_invoice };

	q->sim->fault = (struct sim_fault){ .unknown = 30000, .lost = 10000, .fail = 2000 };
	while (!calculator_step(&role, &(int64_t){ 0 }, &q->err))
		check(q, q->err.code == ERR_TIMEOUT || q->err.code == ERR_UNAVAILABLE);
	q->sim->fault = (struct sim_fault){ 0 };
}

static void set_prices(struct quarter *q)
{
	CLEANUP(json_decref) json_t *items = json_loadf(stdin, 0, NULL);

	for (size_t i = 0; i < json_array_size(items); i++) {
		json_t *item = json_array_get(items, i), *price = json_object_get(item, "price");
		struct price_change change = { price };
		int64_t day;

		if (!price) {
			check(q, accounts_change(&q->docs, doc_text(item, "owner"),
						 json_object_get(item, "account"), &q->err));
			continue;
		}
		check(q,
		      prices_add(&q->docs, &change, &q->err) &&
			      day_parse(doc_text(price, "effective"), "effective", &day, &q->err) &&
			      (doc_text(item, "owner").len == 0 ||
			       prices_assign(&q->docs, doc_text(item, "owner"),
					     doc_text(price, "name"), day, &q->err)));
		json_decref(change.previous);
	}
}

static json_t *events_of(struct quarter *q, struct slice owner)
{
	struct event_query query = { usage_stream(owner, q->mem), .until_us = 2 * q->latest_us,
				     .limit = 1000000 };
	json_t *list = json_array();

	for (; query.shard < USAGE_SHARDS; query.shard++) {
		const struct event_row **rows;
		size_t n;

		check(q, store_events(q->docs.store, &query, q->mem, &rows, &n, &q->err));
		for (size_t i = 0; i < n; i++)
			json_array_append_new(list, json_pack("[Iss]", (json_int_t)rows[i]->at,
							      id_text(q, &rows[i]->id),
							      hex_text(rows[i]->body, q->mem)));
	}
	return list;
}

static json_t *report_of(struct quarter *q, struct slice owner)
{
	json_t *invoices = json_object(), *rollups = json_array();
	struct ledger ledger;
	struct day_usage *days;

	check(q, invoices_read(&q->docs, owner, q->mem, &ledger, &q->err) &&
			 rollups_days(&q->docs, owner, FIRST_DAY, FIRST_DAY + DAYS - 1, q->mem,
				      &days, &q->err));
	for (size_t i = 0; i < ledger.n; i++)
		json_object_set_new(invoices, ledger.at[i].number,
				    invoice_view(&ledger.at[i], usage_today(&q->docs), true));
	for (int i = 0; i < DAYS; i++)
		json_array_append_new(
			rollups, json_pack("[ss]", decimal_text(days[i].byte_seconds[0], 0, q->mem),
					   decimal_text(days[i].byte_seconds[1], 0, q->mem)));
	return json_pack("{sososo}", "events", events_of(q, owner), "invoices", invoices, "rollups",
			 rollups);
}

/* Pays a part of the oldest open invoice, or too much, and appends [owner, amount] to `payments`. */
static void pay(struct quarter *q, struct slice owner, json_t *payments)
{
	struct manual_entry entry = { ENTRY_PAY, .reference = "" };
	struct invoice *invoice;
	struct ledger ledger;
	size_t i = 0;

	check(q, invoices_read(&q->docs, owner, q->mem, &ledger, &q->err));
	while (i < ledger.n && ledger.at[i].standing.balance == 0)
		i++;
	if (i == ledger.n)
		return;
	invoice = &ledger.at[i];
	entry.amount = amount_text(amount_round_up(invoice->total / 8 * (1 + below(q, 3)) + 1,
						   invoice->decimals),
				   invoice->decimals, q->mem);
	check(q,
	      invoices_enter(&q->docs, invoice_ref_of(invoice), &entry, q->mem, &invoice, &q->err));
	json_array_append_new(payments, json_pack("[ss]", invoice->owner, entry.amount));
}

static void story(struct role_fiber *rf)
{
	struct sim *sim = rf->process->sim;
	struct quarter q = { sim,
			     rf,
			     { rf->process->store, &rf->process->clock },
			     sim_pins_new(rf->process),
			     arena_new() };
	json_t *bursts = json_array(), *owners = json_object(), *payments = json_array(), *fills;
	CLEANUP(json_decref) json_t *report = NULL;

	sim->wall_off = FIRST_DAY * US_PER_DAY + 3 * US_PER_H - sim->now;
	for (unsigned c = 0; c < CIDS; c++)
		fake_kubo_content(sim->kubos, sim->texts[c], size_of(c), 1);
	for (unsigned n = 0; n < SIM_NODES; n++)
		fake_kubo_knobs(sim->kubos, n)->capacity_bytes = UINT64_C(3) << 60;
	check(&q, usage_open(&q.docs, &q.err));
	set_prices(&q);
	pass(&q, 210 * US_PER_S); /* a worker may start late */
	while (usage_today(&q.docs) < FIRST_DAY + DAYS + 3) {
		json_array_append_new(bursts, burst(&q));
		calculate(&q);
		for (unsigned owner = 0; owner < SIM_OWNERS; owner++)
			pay(&q, SIM_OWNER_NAME(owner), payments);
		sim->wall_off += 3 * US_PER_H + below(&q, 8 * US_PER_DAY);
	}
	calculate(&q);
	for (unsigned owner = 0; owner < SIM_OWNERS; owner++)
		json_object_set_new(owners, (const char *)SIM_OWNER_NAME(owner).ptr,
				    report_of(&q, SIM_OWNER_NAME(owner)));
	check(&q,
	      documents_list(&q.docs, (struct doc_name){ DOCUMENT_CLUSTER_FILL, SLICE_LIT("all") },
			     1000, &fills, &q.err));
	report = json_pack("{sosososo}", "payments", payments, "bursts", bursts, "owners", owners,
			   "fills", fills);
	json_dumpf(report, stdout, JSON_COMPACT);
	pins_free(q.pins);
	arena_free(q.mem);
	sim->told = true;
}

int main(int argc, char **argv)
{
	static struct sim sim;
	const uint64_t seed = argc > 1 ? strtoull(argv[1], NULL, 10) : 1;
	const struct sim_scenario quarter = { "quarter", "", { .serial = seed % 3 == 0 }, story };

	log_setup(LOG_ERROR, LOG_LOGFMT);
	if (sim_run(&sim, seed, &quarter, false))
		return 0;
	fprintf(stderr, "sim-quarter: %s\n", sim.violation);
	return 1;
}
