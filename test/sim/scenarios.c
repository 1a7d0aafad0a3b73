/* scenarios.c -- stories with one user and no faults but those they tell of; only the schedule
 * is left to chance.  After each the world has to come to rest and agree, as after all runs. */
#include "role/worker/pin_name.h"
#include "service/op_log.h"
#include "sim.h"
#include "store/derive.h"

#define CLEAN 8 /* the CID that no user of a node pinned himself, and that can be fetched */
#define OWN   0 /* pinned recursively by the user of node 0 */
#define BLOCK 4 /* pinned directly by the user of node 0 */
#define MANY  300
#define NEVER 11 /* nobody has it, and nobody will */

#define FILL_BATCH     20
#define FILL_PIN_BYTES UINT64_C(10000000)

struct story {
	struct sim *sim;
	struct role_fiber *rf;
	struct pins *pins;
	struct arena *mem;
};

static struct story begin(struct role_fiber *rf)
{
	return (struct story){ .sim = rf->process->sim,
			       .rf = rf,
			       .pins = sim_pins_new(rf->process),
			       .mem = arena_new() };
}

static void end(struct story *s)
{
	pins_free(s->pins);
	arena_free(s->mem);
	s->sim->told = true;
}

/* ---- what is told -------------------------------------------------------------------- */

static void pass(struct story *s, int64_t us)
{
	int64_t until = s->sim->now + us;

	while (s->sim->now < until && sim_wait(s->rf, until))
		;
}

static struct wish *ask(struct story *s, unsigned owner, unsigned cid, int32_t replicas,
			int64_t for_us)
{
	struct wish *w = sim_new_wish(s->sim, owner, cid);

	w->asked.rf_min = w->asked.rf_max = replicas;
	w->now = w->asked;
	if (for_us > 0)
		w->asked_expiry = sim_wall(s->sim) + for_us;
	sim_expires(w, w->asked_expiry, true);
	sim_ask(s->sim, s->pins, w, s->mem);
	if (w->made != KNOWN_YES)
		sim_violated(s->sim, "a pin cannot be made");
	return w;
}

static void give_up(struct story *s, struct wish *w)
{
	sim_end(s->sim, s->pins, w, s->mem);
	if (w->ended != KNOWN_YES)
		sim_violated(s->sim, "a pin cannot be ended");
}

static void wish_for(struct story *s, unsigned node, enum peer_wish wish)
{
	struct err err = { 0 };

	if (!sim_set_wish(s->rf->process, node, wish, s->mem, &err))
		sim_violated(s->sim, "an operator's word is not taken: %s", err.text);
}

/* ---- what is seen --------------------------------------------------------------------- */

static bool holds(const struct story *s, unsigned node, unsigned cid)
{
	const struct kubo_pin *pin = fake_kubo_pin(s->sim->kubos, node, s->sim->texts[cid]);

	return pin && pin_name_is_ours(SIM_PIN_NAME, pin->name);
}

static int copies(const struct story *s, unsigned cid)
{
	int n = 0;

	for (unsigned node = 0; node < SIM_NODES; node++)
		n += holds(s, node, cid);
	return n;
}

static unsigned first_holder(const struct story *s, unsigned cid)
{
	unsigned node = 0;

	while (node < SIM_NODES - 1 && !holds(s, node, cid))
		node++;
	return node;
}

static void expect_copies(struct story *s, unsigned cid, int n, int64_t within_us)
{
	int64_t until = s->sim->now + within_us;

	while (copies(s, cid) != n && s->sim->now < until && !s->sim->violation[0])
		pass(s, US_PER_S / 4);
	if (copies(s, cid) != n)
		sim_violated(s->sim, "cid %u: %d copies, not %d, after %lld s", cid, copies(s, cid),
			     n, (long long)(within_us / US_PER_S));
}

static void expect(struct story *s, bool so, const char *what)
{
	if (!so)
		sim_violated(s->sim, "not so: %s", what);
}

/* All peers are there: one may have joined late. */
static void everybody(struct story *s)
{
	pass(s, 210 * US_PER_S);
}

/* ---- the stories ------------------------------------------------------------------------ */

static void two_owners(struct role_fiber *rf)
{
	struct story s = begin(rf);
	struct wish *ada, *bob;

	everybody(&s);
	ada = ask(&s, 0, CLEAN, 1, 0);
	bob = ask(&s, 1, CLEAN, 1, 0);
	expect_copies(&s, CLEAN, 1, US_PER_MIN);
	give_up(&s, ada);
	pass(&s, 5 * US_PER_MIN);
	expect_copies(&s, CLEAN, 1, 0);
	give_up(&s, bob);
	expect_copies(&s, CLEAN, 0, US_PER_MIN);
	end(&s);
}

static void drain(struct role_fiber *rf)
{
	struct story s = begin(rf);
	unsigned node;

	everybody(&s);
	ask(&s, 0, CLEAN, 2, 0);
	expect_copies(&s, CLEAN, 2, US_PER_MIN);
	node = first_holder(&s, CLEAN);
	wish_for(&s, node, PEER_DRAINING);
	for (int i = 0; i < 300 && holds(&s, node, CLEAN); i++)
		pass(&s, US_PER_S);
	expect(&s, !holds(&s, node, CLEAN), "a drained peer has no copy");
	expect_copies(&s, CLEAN, 2, 0);
	wish_for(&s, node, PEER_ACTIVE);
	pass(&s, 5 * US_PER_MIN);
	expect(&s, !holds(&s, node, CLEAN), "nothing moves back of itself");
	end(&s);
}

/* Each holder in turn loses its pin just before the other copy becomes surplus. */
static void silent_loss(struct role_fiber *rf)
{
	struct story s = begin(rf);

	everybody(&s);
	ask(&s, 1, CLEAN, 1, 0);
	for (unsigned round = 0; round < 4; round++) {
		struct wish *w = ask(&s, 0, CLEAN, 2, 0);
		unsigned node;

		expect_copies(&s, CLEAN, 2, US_PER_MIN);
		pass(&s, 2 * US_PER_MIN);
		node = first_holder(&s, CLEAN);
		if (round % 2 == 1) /* after a violation there may be no holder */
			while (++node < SIM_NODES && !holds(&s, node, CLEAN))
				;
		sim_lose_pin(s.sim, node % SIM_NODES, CLEAN);
		give_up(&s, w);
		pass(&s, 10 * US_PER_MIN);
		expect_copies(&s, CLEAN, 1, 0);
	}
	end(&s);
}

static void dead_peer(struct role_fiber *rf)
{
	struct story s = begin(rf);
	unsigned node;

	everybody(&s);
	ask(&s, 0, CLEAN, 2, 0);
	expect_copies(&s, CLEAN, 2, US_PER_MIN);
	node = first_holder(&s, CLEAN);
	fake_kubo_restart(s.sim->kubos, node, 20 * US_PER_MIN);
	expect_copies(&s, CLEAN, 3, 5 * US_PER_MIN);  /* the dead one's is still on its disk */
	expect_copies(&s, CLEAN, 2, 40 * US_PER_MIN); /* it is back */
	end(&s);
}

static void time_to_live(struct role_fiber *rf)
{
	struct story s = begin(rf);
	struct wish *w;

	everybody(&s);
	w = ask(&s, 0, CLEAN, 1, 10 * US_PER_MIN);
	expect_copies(&s, CLEAN, 1, US_PER_MIN);
	pass(&s, w->asked_expiry - US_PER_S - sim_wall(s.sim));
	expect_copies(&s, CLEAN, 1, 0); /* never early */
	expect_copies(&s, CLEAN, 0, SIM_EXPIRING_US + 10 * US_PER_S);
	w = ask(&s, 0, CLEAN, 1, 5 * US_PER_MIN);
	expect_copies(&s, CLEAN, 1, US_PER_MIN);
	sim_renew(s.sim, s.pins, w, sim_wall(s.sim) + US_PER_DAY, s.mem);
	pass(&s, 20 * US_PER_MIN);
	expect_copies(&s, CLEAN, 1, 0);
	end(&s);
}

/* In the moment in which the expiry is being judged: a renewal that was acknowledged counts. */
static void renewal(struct role_fiber *rf)
{
	struct story s = begin(rf);
	unsigned renewed = 0;

	everybody(&s);
	for (int i = 0; i < 60; i++) {
		struct wish *w = ask(&s, 0, CLEAN, 1, 30 * US_PER_S);

		pass(&s, w->asked_expiry - sim_wall(s.sim) -
				 (int64_t)rand_below(&s.sim->rand.base, 30));
		if (sim_renew(s.sim, s.pins, w, sim_wall(s.sim) + US_PER_DAY, s.mem) != KNOWN_YES)
			continue; /* too late */
		renewed++;
		expect_copies(&s, CLEAN, 1, 0);
		pass(&s, 5 * US_PER_S);
		expect_copies(&s, CLEAN, 1, 0);
		give_up(&s, w);
		expect_copies(&s, CLEAN, 0, US_PER_MIN);
	}
	expect(&s, renewed > 0, "some renewals come in time");
	end(&s);
}

/* Nobody hears of a request, nor of its end: what is written down beforehand reminds of them long
 * before a sweep comes by. */
static void unheard(struct role_fiber *rf)
{
	struct story s = begin(rf);

	everybody(&s);
	for (int i = 0; i < 10; i++) {
		struct wish *w;

		s.sim->fault.drop = 1000000;
		w = ask(&s, 0, CLEAN, 1, 0);
		s.sim->fault.drop = 0;
		expect_copies(&s, CLEAN, 1, SIM_SWEEP_US / 2);
		s.sim->fault.drop = 1000000;
		give_up(&s, w);
		s.sim->fault.drop = 0;
		expect_copies(&s, CLEAN, 0, SIM_SWEEP_US / 2);
	}
	end(&s);
}

/* The order to pin is lost, and later the order to unpin: nobody reports, so it is sent again long
 * before a sweep or a comparison comes by. */
static void unassigned(struct role_fiber *rf)
{
	struct story s = begin(rf);

	everybody(&s);
	for (int i = 0; i < 10; i++) {
		struct wish *w = ask(&s, 0, CLEAN, 1, 0);

		s.sim->fault.drop = 1000000; /* the planner has its message */
		pass(&s, 5 * US_PER_S);
		s.sim->fault.drop = 0;
		expect_copies(&s, CLEAN, 1, SIM_SWEEP_US / 2);
		give_up(&s, w);
		s.sim->fault.drop = 1000000;
		pass(&s, 5 * US_PER_S);
		s.sim->fault.drop = 0;
		expect_copies(&s, CLEAN, 0, SIM_SWEEP_US / 2);
	}
	end(&s);
}

/* Nobody knows whether a call was done, and some of its repetitions fail: under their key they all
 * make one request, with whose end nothing is left. */
static void repeated(struct role_fiber *rf)
{
	struct story s = begin(rf);
	struct sim_fault *fault = &s.sim->fault;

	everybody(&s);
	for (int i = 0; i < 20; i++) {
		struct wish *w = sim_new_wish(s.sim, 0, CLEAN);

		w->key = ++s.sim->next_key;
		w->repeated = true;
		fault->unknown = 100000;
		for (int k = 0; k < 100 && w->made != KNOWN_YES; k++) {
			sim_ask(s.sim, s.pins, w, s.mem);
			fault->unknown = fault->fail = 0;
			pass(&s, OP_RUN_US); /* so long its claim may last */
			/* A key is honoured only for part of SIM_FORGET_US, so the faults end. */
			fault->fail = k == 0 ? 20000 : 0;
		}
		fault->unknown = fault->fail = 0;
		expect(&s, w->made == KNOWN_YES, "it is made in the end");
		give_up(&s, w);
		expect_copies(&s, CLEAN, 0, SIM_SWEEP_US / 2);
	}
	end(&s);
}

/* A request is not found by its tag any more: a sweep writes the row anew, or the world does not
 * come to rest. */
static void lost_row(struct role_fiber *rf)
{
	struct story s = begin(rf);
	struct store_backend *b = store_mem_attach(s.sim->mem, &s.sim->clock, 0, NULL);
	struct owner_pin pin = { .owner = SIM_OWNER_NAME(0) };
	struct err err = { 0 };
	struct tag_pin row;

	everybody(&s);
	pin.request_id = ask(&s, 0, CLEAN, 1, 0)->id;
	pin.period = period_of(&pin.request_id);
	row = derive_tag(&pin, SLICE_LIT("t:tag-2"));
	expect_copies(&s, CLEAN, 1, US_PER_MIN);
	expect(&s,
	       b->ops->write(b,
			     &(struct store_write){
				     .table = TABLE_TAGS_INDEX, .kind = WRITE_DELETE, .row = &row },
			     1, &err),
	       "the row is taken away");
	b->ops->close(b);
	end(&s);
}

static void cancel(struct role_fiber *rf)
{
	struct story s = begin(rf);
	struct wish *w;

	everybody(&s);
	w = ask(&s, 0, NEVER, 3, 0);
	pass(&s, 10 * US_PER_S); /* it is under way */
	give_up(&s, w);
	pass(&s, US_PER_MIN);
	for (unsigned n = 0; n < SIM_NODES; n++) {
		expect(&s, fake_kubo_seen(s.sim->kubos, n)->adds == 0,
		       "nothing is fetched any more");
		fake_kubo_fetch(s.sim->kubos, n, s.sim->texts[NEVER], FAKE_KUBO_LOCAL);
	}
	pass(&s, 10 * US_PER_MIN);
	expect_copies(&s, NEVER, 0, 0);
	end(&s);
}

static bool is_the_users(const struct story *s, unsigned cid, enum kubo_type type)
{
	const struct kubo_pin *pin = fake_kubo_pin(s->sim->kubos, 0, s->sim->texts[cid]);

	return pin && pin->type == type && !pin_name_is_ours(SIM_PIN_NAME, pin->name);
}

static void foreign_pins(struct role_fiber *rf)
{
	struct story s = begin(rf);
	struct wish *own, *block;

	everybody(&s);
	own = ask(&s, 0, OWN, REPLICAS_EVERYWHERE, 0);
	block = ask(&s, 0, BLOCK, REPLICAS_EVERYWHERE, 0);
	expect_copies(&s, OWN, SIM_NODES - 1, US_PER_MIN); /* his own counts as one */
	expect_copies(&s, BLOCK, SIM_NODES, US_PER_MIN);
	expect(&s, is_the_users(&s, OWN, KUBO_RECURSIVE), "his pin keeps his name");
	give_up(&s, own);
	give_up(&s, block);
	expect_copies(&s, OWN, 0, US_PER_MIN);
	expect_copies(&s, BLOCK, 0, US_PER_MIN);
	pass(&s, US_PER_MIN);
	expect(&s, is_the_users(&s, OWN, KUBO_RECURSIVE), "his pin stays");
	expect(&s, is_the_users(&s, BLOCK, KUBO_DIRECT), "his block is pinned again");
	end(&s);
}

/* Far more that nobody has than a worker can try or remember, all of one owner. */
static void unfetchable(struct role_fiber *rf)
{
	struct story s = begin(rf);
	struct pin_ask ask_all[MANY] = { 0 };
	uint8_t cids[MANY][36];
	struct pins_result results[MANY];
	struct pins_call call = { .owner = SIM_OWNER_NAME(0), .route = SLICE_LIT("sim") };
	struct err err = { 0 };
	uint64_t mark;

	everybody(&s);
	for (unsigned n = 0; n < SIM_NODES; n++)
		fake_kubo_fetch(s.sim->kubos, n, NULL, FAKE_KUBO_NEVER);
	for (unsigned i = 0; i < MANY; i++) {
		memcpy(cids[i], "\x01\x55\x12\x20", 4);
		rand_fill(&s.sim->rand.base, cids[i] + 4, 32);
		ask_all[i] = (struct pin_ask){ .cid = SLICE_OF(cids[i], 36),
					       .given = ASK_REPLICAS,
					       .rf_min = 2,
					       .rf_max = 2 };
	}
	expect(&s,
	       pins_create(s.pins, &call, ask_all, MANY, s.mem, results, &mark, &err) &&
		       results[MANY - 1].outcome == PINS_DONE,
	       "they are taken");
	pass(&s, 5 * US_PER_MIN);
	ask(&s, 0, CLEAN, 2, 0);
	expect_copies(&s, CLEAN, 2, US_PER_MIN);
	ask(&s, 1, CLEAN, 3, 0);
	expect_copies(&s, CLEAN, 3, US_PER_MIN);
	end(&s);
}

static unsigned fetches(const struct story *s)
{
	unsigned n = 0;

	for (unsigned node = 0; node < SIM_NODES; node++)
		n += fake_kubo_seen(s->sim->kubos, node)->adds;
	return n;
}

static void say(struct story *s, unsigned cid, bool denied)
{
	struct err err = { 0 };

	if (!sim_deny(s->rf->process, cid, denied, s->mem, &err))
		sim_violated(s->sim, "the deny list cannot be changed: %s", err.text);
}

static void deny(struct role_fiber *rf)
{
	struct story s = begin(rf);

	everybody(&s);
	for (unsigned n = 0; n < SIM_NODES; n++)
		fake_kubo_fetch(s.sim->kubos, n, s.sim->texts[CLEAN], US_PER_H);
	fake_kubo_content(s.sim->kubos, s.sim->texts[CLEAN], 1 << 20, 10000);
	ask(&s, 0, CLEAN, 2, 0);
	pass(&s, 5 * US_PER_S);
	expect(&s, fetches(&s) == 2, "it is being fetched");
	say(&s, CLEAN, true);
	pass(&s, 20 * US_PER_S);
	expect(&s, fetches(&s) == 0, "no node fetches it any more");
	for (unsigned n = 0; n < SIM_NODES; n++)
		fake_kubo_fetch(s.sim->kubos, n, s.sim->texts[CLEAN], FAKE_KUBO_LOCAL);
	pass(&s, US_PER_H);
	expect(&s, copies(&s, CLEAN) == 0, "nor later, although it could be had");
	say(&s, CLEAN, false);
	expect_copies(&s, CLEAN, 2, 20 * US_PER_S);
	say(&s, CLEAN, true);
	pass(&s, US_PER_H);
	expect(&s, copies(&s, CLEAN) == 2, "what is pinned stays");
	say(&s, CLEAN, false);
	end(&s);
}

/* ---- status follows the content (R14) ---------------------------------------------------- */

static void expect_status(struct story *s, const struct wish *w, enum pin_status status,
			  int64_t within_us)
{
	const int64_t until = s->sim->now + within_us;
	const struct owner_pin *row = NULL;
	struct err err = { 0 };

	while (store_find(s->rf->process->store, SIM_OWNER_NAME(w->owner), w->id, s->mem, &row,
			  &err) &&
	       row && row->status != status && s->sim->now < until && !s->sim->violation[0])
		pass(s, US_PER_S);
	if (!row || row->status != status)
		sim_violated(s->sim, "a pin is %s, not %s",
			     row ? pin_status_name(row->status) : "gone", pin_status_name(status));
}

static unsigned last_holder(const struct story *s, unsigned cid)
{
	unsigned node = SIM_NODES - 1;

	while (node > 0 && !holds(s, node, cid))
		node--;
	return node;
}

static void provide_again(struct story *s, unsigned cid)
{
	s->sim->unfetchable[cid] = false;
	for (unsigned n = 0; n < SIM_NODES; n++) {
		const bool had = fake_kubo_has(s->sim->kubos, n, s->sim->texts[cid]);

		fake_kubo_fetch(s->sim->kubos, n, s->sim->texts[cid],
				had ? FAKE_KUBO_LOCAL : US_PER_S);
	}
}

static void all_damaged(struct role_fiber *rf)
{
	struct story s = begin(rf);
	unsigned first, last;
	struct wish *w;

	everybody(&s);
	w = ask(&s, 0, CLEAN, 2, 0);
	expect_status(&s, w, STATUS_PINNED, US_PER_MIN);
	first = first_holder(&s, CLEAN);
	last = last_holder(&s, CLEAN);
	sim_withdraw(s.sim, CLEAN);
	fake_kubo_damage(s.sim->kubos, first, s.sim->texts[CLEAN], FAKE_CORRUPT);
	fake_kubo_damage(s.sim->kubos, last, s.sim->texts[CLEAN], FAKE_MISSING);
	expect_status(&s, w, STATUS_FAILED, US_PER_H);
	pass(&s, US_PER_H);
	expect(&s, holds(&s, first, CLEAN) && holds(&s, last, CLEAN), "damaged copies are kept");
	provide_again(&s, CLEAN);
	expect_status(&s, w, STATUS_PINNED, 10 * US_PER_MIN);
	end(&s);
}

/* Nobody scrubs, so only the read before the removal can find the damage. */
static void unnoticed_rot(struct role_fiber *rf)
{
	struct story s = begin(rf);
	struct wish *one;

	everybody(&s);
	one = ask(&s, 1, CLEAN, 1, 0);
	for (unsigned round = 0; round < 2; round++) {
		struct wish *two = ask(&s, 0, CLEAN, 2, 0);
		unsigned whole, damaged;

		expect_status(&s, two, STATUS_PINNED, 10 * US_PER_MIN);
		pass(&s, 70 * US_PER_MIN); /* earlier reads no longer count */
		whole = round ? first_holder(&s, CLEAN) : last_holder(&s, CLEAN);
		damaged = round ? last_holder(&s, CLEAN) : first_holder(&s, CLEAN);
		sim_withdraw(s.sim, CLEAN);
		fake_kubo_damage(s.sim->kubos, damaged, s.sim->texts[CLEAN], FAKE_MISSING);
		give_up(&s, two);
		pass(&s, 20 * US_PER_MIN);
		expect(&s, holds(&s, whole, CLEAN), "the whole copy stays");
		expect_status(&s, one, STATUS_PINNED, 0);
		provide_again(&s, CLEAN);
	}
	end(&s);
}

/* Each holder in turn is damaged, and the other copy must not be the one that goes. */
static void damaged_witness(struct role_fiber *rf)
{
	struct story s = begin(rf);
	struct wish *one;

	everybody(&s);
	one = ask(&s, 1, CLEAN, 1, 0);
	for (unsigned round = 0; round < 2; round++) {
		struct wish *two = ask(&s, 0, CLEAN, 2, 0);
		unsigned whole, damaged;

		expect_status(&s, two, STATUS_PINNED, 10 * US_PER_MIN);
		expect_copies(&s, CLEAN, 2, 10 * US_PER_MIN);
		whole = round ? first_holder(&s, CLEAN) : last_holder(&s, CLEAN);
		damaged = round ? last_holder(&s, CLEAN) : first_holder(&s, CLEAN);
		sim_withdraw(s.sim, CLEAN);
		fake_kubo_damage(s.sim->kubos, damaged, s.sim->texts[CLEAN], FAKE_MISSING);
		expect_status(&s, two, STATUS_PINNING, 2 * SIM_SWEEP_US);
		give_up(&s, two);
		pass(&s, 20 * US_PER_MIN);
		expect(&s, holds(&s, whole, CLEAN), "a damaged copy vouches for no other");
		expect_status(&s, one, STATUS_PINNED, 0);
		provide_again(&s, CLEAN);
	}
	end(&s);
}

static void old_kubo(struct role_fiber *rf)
{
	struct story s = begin(rf);
	struct wish *w;
	unsigned node;

	for (unsigned n = 0; n < SIM_NODES; n++)
		fake_kubo_knobs(s.sim->kubos, n)->agent = "kubo/0.38.0/";
	everybody(&s);
	w = ask(&s, 0, CLEAN, 2, 0);
	expect_status(&s, w, STATUS_PINNED, US_PER_MIN);
	node = first_holder(&s, CLEAN);
	fake_kubo_damage(s.sim->kubos, node, s.sim->texts[CLEAN], FAKE_CORRUPT);
	pass(&s, 2 * SIM_SWEEP_US);
	expect(&s, !holds(&s, node, CLEAN), "a copy that cannot be repaired is replaced");
	expect_copies(&s, CLEAN, 2, 0);
	expect_status(&s, w, STATUS_PINNED, 0);
	end(&s);
}

static void lost_node(struct role_fiber *rf)
{
	struct story s = begin(rf);
	struct wish *w;

	everybody(&s);
	w = ask(&s, 0, CLEAN, 1, 0);
	expect_status(&s, w, STATUS_PINNED, US_PER_MIN);
	sim_withdraw(s.sim, CLEAN);
	fake_kubo_restart(s.sim->kubos, first_holder(&s, CLEAN), US_PER_H);
	expect_status(&s, w, STATUS_PINNING, 3 * US_PER_MIN);
	expect_status(&s, w, STATUS_FAILED, 50 * US_PER_MIN);
	expect_status(&s, w, STATUS_PINNED, 62 * US_PER_MIN);
	expect_copies(&s, CLEAN, 1, 0);
	end(&s);
}

/* The copy that was to stay is lost unnoticed, and its repair hangs. */
static void survivor(struct role_fiber *rf)
{
	struct story s = begin(rf);
	struct wish *one;

	everybody(&s);
	one = ask(&s, 1, CLEAN, 1, 0);
	for (unsigned round = 0; round < 2; round++) {
		struct wish *two = ask(&s, 0, CLEAN, 2, 0);
		unsigned node;

		expect_status(&s, two, STATUS_PINNED, 10 * US_PER_MIN);
		expect_copies(&s, CLEAN, 2, 10 * US_PER_MIN);
		node = round ? first_holder(&s, CLEAN) : last_holder(&s, CLEAN);
		sim_withdraw(s.sim, CLEAN);
		sim_lose_pin(s.sim, node, CLEAN);
		fake_kubo_fetch(s.sim->kubos, node, s.sim->texts[CLEAN], FAKE_KUBO_NEVER);
		give_up(&s, two);
		pass(&s, 30 * US_PER_MIN);
		expect_copies(&s, CLEAN, 1, 0);
		expect_status(&s, one, STATUS_PINNED, 0);
		provide_again(&s, CLEAN);
	}
	end(&s);
}

static void allow_fewer(struct role_fiber *rf)
{
	struct story s = begin(rf);
	struct err err = { 0 };

	everybody(&s);
	fake_kubo_fetch(s.sim->kubos, 3, s.sim->texts[CLEAN], FAKE_KUBO_NEVER);
	ask(&s, 0, CLEAN, SIM_NODES, 0);
	expect_copies(&s, CLEAN, SIM_NODES - 1, US_PER_MIN);
	wish_for(&s, 0, PEER_DRAINING);
	pass(&s, 10 * US_PER_MIN);
	expect(&s, holds(&s, 0, CLEAN), "a plain drain waits for the minimum");
	expect(&s, sim_drain_fewer(rf->process, 0, s.mem, &err), "the flag is taken");
	pass(&s, 10 * US_PER_MIN);
	expect(&s, holds(&s, 0, CLEAN), "it waits for every eligible node");
	fake_kubo_fetch(s.sim->kubos, 3, s.sim->texts[CLEAN], US_PER_S);
	pass(&s, 5 * US_PER_MIN);
	expect(&s, !holds(&s, 0, CLEAN), "the drain finishes");
	expect_copies(&s, CLEAN, SIM_NODES - 1, 0);
	for (unsigned n = 1; n < SIM_NODES; n++)
		expect(&s, sim_drain_fewer(rf->process, n, s.mem, &err), "the flag is taken");
	pass(&s, 10 * US_PER_MIN);
	expect(&s, copies(&s, CLEAN) > 0, "the last copy stays");
	for (unsigned n = 1; n < SIM_NODES; n++)
		wish_for(&s, n, PEER_ACTIVE);
	end(&s);
}

static void narrowing(struct role_fiber *rf)
{
	struct story s = begin(rf);
	struct wish *dag, *root = sim_new_wish(s.sim, 1, CLEAN);
	const struct kubo_pin *pin = NULL;
	unsigned node;

	everybody(&s);
	dag = ask(&s, 0, CLEAN, 1, 0);
	expect_status(&s, dag, STATUS_PINNED, US_PER_MIN);
	node = first_holder(&s, CLEAN);
	root->direct = true;
	root->asked.rf_min = root->asked.rf_max = 1;
	root->now = root->asked;
	sim_expires(root, 0, true);
	sim_ask(s.sim, s.pins, root, s.mem);
	expect_status(&s, root, STATUS_PINNED, US_PER_MIN);
	give_up(&s, dag);
	for (int i = 0; i < 300 && !s.sim->violation[0]; i++) {
		pass(&s, US_PER_S / 10);
		expect_status(&s, root, STATUS_PINNED, 0);
		pin = fake_kubo_pin(s.sim->kubos, node, s.sim->texts[CLEAN]);
		expect(&s, pin || fake_kubo_anchor(s.sim->kubos, node, s.sim->texts[CLEAN]),
		       "the root is protected");
	}
	expect(&s, pin && pin->type == KUBO_DIRECT, "only the root is pinned");
	end(&s);
}

static struct wish_set any_settings(struct story *s)
{
	struct rand *rand = &s->sim->rand.base;
	struct wish_set set = { .rf_min = 1 + (int32_t)rand_below(rand, 2) };

	set.rf_max = set.rf_min + (int32_t)rand_below(rand, 2);
	set.priority = (int32_t)rand_below(rand, 3);
	set.zone = (unsigned)rand_below(rand, SIM_ZONES + 1);
	return set;
}

static struct wish *ask_anyhow(struct story *s, unsigned owner, unsigned cid, bool direct)
{
	struct wish *w = sim_new_wish(s->sim, owner, cid);

	w->direct = direct;
	w->now = w->asked = any_settings(s);
	sim_ask(s->sim, s->pins, w, s->mem);
	return w;
}

/* Makes, changes or ends a pin of the second owner, and returns the pin that it has then. */
static struct wish *call_anyhow(struct story *s, struct wish *w, unsigned cid)
{
	const struct wish_set set = any_settings(s);

	if (!w)
		return ask_anyhow(s, 1, cid, sim_chance(s->sim, 200000));
	if (sim_chance(s->sim, 500000)) {
		give_up(s, w);
		return NULL;
	}
	sim_revise(s->sim, s->pins, w, &set, s->mem);
	return w;
}

static void neighbours(struct role_fiber *rf)
{
	struct story s = begin(rf);
	struct wish *own[2], *others[2] = { 0 };

	everybody(&s);
	sim_provide_root(s.sim, NEVER);
	own[0] = ask_anyhow(&s, 0, NEVER, true);
	own[1] = ask_anyhow(&s, 0, CLEAN, s.sim->seed % 2);
	pass(&s, US_PER_MIN);
	for (unsigned call = 0; call < 20; call++) {
		const unsigned k = call % 2;

		others[k] = call_anyhow(&s, others[k], own[k]->cid);
		for (uint64_t left = 1U << rand_below(&s.sim->rand.base, 9); left > 0; left--) {
			pass(&s, US_PER_S / 4);
			expect_status(&s, own[0], STATUS_PINNED, 0);
			expect_status(&s, own[1], STATUS_PINNED, 0);
		}
	}
	end(&s);
}

static void excess(struct role_fiber *rf)
{
	struct story s = begin(rf);
	struct wish *w;

	everybody(&s);
	w = ask(&s, 0, CLEAN, SIM_NODES, 0);
	expect_status(&s, w, STATUS_PINNED, US_PER_MIN);
	sim_revise(s.sim, s.pins, w,
		   &(struct wish_set){
			   .rf_min = 1 + (int32_t)(s.sim->seed % 3), .rf_max = 3, .zone = 1 },
		   s.mem);
	end(&s);
}

/* Asks for one copy each of FILL_BATCH new CIDs. */
static void pin_new_content(struct story *s)
{
	const struct pins_call call = { .owner = SIM_OWNER_NAME(0), .route = SLICE_LIT("sim") };
	struct pin_ask asks[FILL_BATCH];
	struct pins_result results[FILL_BATCH];
	struct cid cids[FILL_BATCH];
	struct err err = { 0 };
	uint64_t mark;

	for (unsigned i = 0; i < FILL_BATCH; i++) {
		char text[sizeof(s->sim->texts[0])];

		cids[i] = s->sim->cids[0];
		rand_fill(&s->sim->rand.base, cids[i].bytes + cids[i].len - 32, 32);
		cid_text(&cids[i], 0, text);
		fake_kubo_content(s->sim->kubos, text, FILL_PIN_BYTES, 1);
		for (unsigned n = 0; n < SIM_NODES; n++)
			fake_kubo_fetch(s->sim->kubos, n, text, US_PER_S);
		asks[i] = (struct pin_ask){
			.cid = cid_slice(&cids[i]), .given = ASK_REPLICAS, .rf_min = 1, .rf_max = 1
		};
	}
	expect(s,
	       pins_create(s->pins, &call, asks, FILL_BATCH, s->mem, results, &mark, &err) &&
		       results[FILL_BATCH - 1].outcome == PINS_DONE,
	       "the pins are accepted");
}

/* Nodes of unequal size are filled to half of their total capacity. */
static void even_fill(struct role_fiber *rf)
{
	static const uint64_t capacity_pins[SIM_NODES] = { 200, 400, 800, 2000 };
	struct story s = begin(rf);
	uint64_t total_pins = 0, stored_bytes = 0;
	double emptiest = 100, fullest = 0;

	for (unsigned n = 0; n < SIM_NODES; n++) {
		fake_kubo_knobs(s.sim->kubos, n)->storage_max = capacity_pins[n] * FILL_PIN_BYTES;
		total_pins += capacity_pins[n];
	}
	everybody(&s);
	for (uint64_t asked = 0; asked < total_pins / 2; asked += FILL_BATCH) {
		pin_new_content(&s);
		pass(&s, 10 * US_PER_S);
	}
	pass(&s, US_PER_MIN);
	for (unsigned n = 0; n < SIM_NODES; n++) {
		const uint64_t bytes = fake_kubo_bytes(s.sim->kubos, n, NULL);
		const double percent =
			100 * (double)bytes / (double)(capacity_pins[n] * FILL_PIN_BYTES);

		sim_trace(s.sim, "kubo %u is %.1f %% full", n, percent);
		emptiest = percent < emptiest ? percent : emptiest;
		fullest = percent > fullest ? percent : fullest;
		stored_bytes += bytes;
	}
	expect(&s, stored_bytes / FILL_PIN_BYTES == total_pins / 2, "each CID is stored once");
	if (fullest - emptiest > 10)
		sim_violated(s.sim, "the nodes are between %.1f and %.1f %% full", emptiest,
			     fullest);
	end(&s);
}

const struct sim_scenario sim_scenarios[] = {
	{ .name = "even-fill",
	  .what = "nodes of unequal size fill at the same pace",
	  .story = even_fill },
	{ "two-owners", "one copy for two owners goes with the last", { 0 }, two_owners },
	{ "drain", "a drained peer's copies are elsewhere before they go", { 0 }, drain },
	{ "silent-loss",
	  "the last real copy stays when another was lost unnoticed",
	  { 0 },
	  silent_loss },
	{ "dead-peer",
	  "what a dead peer had is made anew, and nothing too many when it is back",
	  { 0 },
	  dead_peer },
	{ "ttl",
	  "never early, at most one look late, and a renewal beats the expiry",
	  { 0 },
	  time_to_live },
	{ "renewal",
	  "a renewal that was acknowledged beats an expiry that is judged just then",
	  { 0 },
	  renewal },
	{ "unheard",
	  "a request whose messages are all lost is carried out in time",
	  { 0 },
	  unheard },
	{ "unassigned", "an order that no worker heard is given again in time", { 0 }, unassigned },
	{ "repeated", "a call that may have been done makes no second request", { 0 }, repeated },
	{ "lost-row",
	  "a request that is not found by its tag is found again",
	  { .serial = true },
	  lost_row },
	{ "cancel", "what is given up while it is fetched is not pinned later", { 0 }, cancel },
	{ "foreign-pins",
	  "the pins of a node's user are his, before and after",
	  { 0 },
	  foreign_pins },
	{ "deny", "what is denied is not fetched, and goes on when it is allowed", { 0 }, deny },
	{ "unfetchable", "what nobody has never delays what somebody has", { 0 }, unfetchable },
	{ "all-damaged",
	  "damaged copies do not count, and are kept until they are repaired",
	  { .rots = true },
	  all_damaged },
	{ "damaged-witness",
	  "a whole copy never goes for a damaged one",
	  { .rots = true },
	  damaged_witness },
	{ "unnoticed-rot", "a copy is read before it becomes the only one", { 0 }, unnoticed_rot },
	{ "old-kubo",
	  "a corrupt copy that cannot be repaired is replaced",
	  { .rots = true },
	  old_kubo },
	{ "lost-node", "a pin fails with its only node, and recovers with it", { 0 }, lost_node },
	{ "survivor", "a copy that could not be removed counts", { 0 }, survivor },
	{ "allow-fewer",
	  "a drain may go below the minimum only when it is allowed to",
	  { 0 },
	  allow_fewer },
	{ "narrowing",
	  "a DAG is reduced to its root, which is never unprotected",
	  { 0 },
	  narrowing },
	{ .name = "neighbours",
	  .what = "a pin stays pinned whatever another owner does with its CID",
	  .shape = { .zoned = true },
	  .story = neighbours },
	{ .name = "excess",
	  .what = "a pin whose zone is too small keeps only the copies that it is charged for",
	  .shape = { .zoned = true },
	  .story = excess },
};
const unsigned sim_n_scenarios = ARRAY_LEN(sim_scenarios);
