/* users.c -- users that ask for pins, change and end them, and remember what they were told. */
#include <stdio.h>

#include "model/setting_samples_test.h"
#include "model/version.h"
#include "sim.h"

static uint64_t below(struct sim *sim, uint64_t n)
{
	return rand_below(&sim->rand.base, n);
}

static struct wish *some_wish(struct sim *sim)
{
	struct wish *w;

	if (sim->n_wishes == 0)
		return NULL;
	w = &sim->wishes[below(sim, sim->n_wishes)];
	return w->made == KNOWN_YES && w->ended == KNOWN_NO ? w : NULL;
}

static unsigned number_of(const struct sim *sim, const struct wish *w)
{
	return (unsigned)(w - sim->wishes);
}

void sim_expires(struct wish *w, int64_t at, bool certain)
{
	/* 0 is never: later than any time. */
	int64_t late = at ? at : INT64_MAX;

	if (certain) {
		w->soonest_expiry = w->latest_expiry = late;
		return;
	}
	if (late < w->soonest_expiry)
		w->soonest_expiry = late;
	if (late > w->latest_expiry)
		w->latest_expiry = late;
}

/* ---- calls and what is known after them --------------------------------------------- */

struct user_call {
	struct sim *sim;
	struct pins *pins;
	struct arena *mem;
	struct pins_call call;
	struct pins_result result;
	uint64_t mark;
	struct err err;
	bool late; /* what is asked for has expired */
};

static struct user_call call_of(struct sim *sim, struct pins *pins, struct arena *mem,
				unsigned owner)
{
	return (struct user_call){
		.sim = sim,
		.pins = pins,
		.mem = mem,
		.call = { .owner = SIM_OWNER_NAME(owner), .route = SLICE_LIT("sim") },
	};
}

/* Has an expiry passed, or nearly, by the clock of any process?  It may be refused then. */
static bool has_passed(const struct sim *sim, int64_t expires_at)
{
	int64_t ahead = 0;

	for (unsigned i = 0; i < SIM_PROCESSES; i++)
		if (sim->processes[i].skew > ahead)
			ahead = sim->processes[i].skew;
	return expires_at > 0 && expires_at < sim_wall(sim) + ahead + 3 * US_PER_S;
}

/* Was it done?  pins.h: nothing is known after a time-out, and nothing was done after any
 * other fault; a process that was killed tells its user nothing. */
static enum known known(struct user_call *c, bool ok)
{
	if (ok && c->result.outcome == PINS_INVALID && !c->late)
		sim_violated(c->sim, "a sound request is refused: %s", c->result.why);
	if (ok)
		return c->result.outcome == PINS_DONE ? KNOWN_YES : KNOWN_NO;
	return c->err.code == ERR_UNAVAILABLE ? KNOWN_NO : KNOWN_MAYBE;
}

static const char *told(const struct user_call *c, enum known known)
{
	if (known == KNOWN_YES)
		return c->result.replayed ? "done before" : "done";
	return c->err.code ? c->err.text : pins_outcome_name(c->result.outcome);
}

/* ---- making ---------------------------------------------------------------------------- */

struct wish *sim_new_wish(struct sim *sim, unsigned owner, unsigned cid)
{
	struct wish *w;

	if (sim->n_wishes == SIM_WISHES)
		return NULL;
	w = &sim->wishes[sim->n_wishes++];
	*w = (struct wish){ .owner = owner,
			    .cid = cid,
			    .asked_at = sim->now,
			    .asked = { .rf_min = 1, .rf_max = 1, .tag = cid % 3 } };
	w->now = w->asked;
	w->made = KNOWN_MAYBE; /* until it is answered */
	sim_expires(w, 0, true);
	return w;
}

static void some_replicas(struct sim *sim, struct wish_set *set)
{
	set->rf_min = 1 + (int32_t)below(sim, 3);
	set->rf_max = set->rf_min + (int32_t)below(sim, 2);
	if (set->rf_max > 3)
		set->rf_max = 3;
	if (below(sim, 12) == 0)
		set->rf_min = set->rf_max = REPLICAS_EVERYWHERE;
}

static struct wish *any_wish(struct sim *sim, unsigned owner, unsigned cid)
{
	struct wish *w = sim_new_wish(sim, owner, cid);

	if (!w)
		return NULL;
	some_replicas(sim, &w->asked);
	if (sim->shape.zoned && below(sim, 3) == 0)
		w->asked.zone = 1 + (unsigned)below(sim, SIM_ZONES);
	w->direct = below(sim, 6) == 0;
	w->asked.priority = (int32_t)below(sim, 3) - 1;
	w->now = w->asked;
	if (below(sim, 3) == 0)
		w->asked_expiry =
			sim_wall(sim) + 20 * US_PER_S + (int64_t)below(sim, 300) * US_PER_S;
	if (below(sim, 2))
		w->key = ++sim->next_key;
	sim_expires(w, w->asked_expiry, true);
	return w;
}

static struct pin_ask ask_for(const struct wish_set *set, struct arena *mem)
{
	struct pin_ask ask = {
		.given = ASK_REPLICAS | ASK_PRIORITY | ASK_TAGS | ASK_ZONES,
		.rf_min = set->rf_min,
		.rf_max = set->rf_max,
		.priority = set->priority,
	};

	if (set->zone) {
		ask.zones = (struct slice_list){ arena_new_of(mem, struct slice), 1 };
		ask.zones.at[0] = SIM_ZONE_NAME(set->zone - 1);
	}
	ask.tags = (struct slice_list){ arena_new_of(mem, struct slice), 1 };
	ask.tags.at[0] = slice_str(arena_printf(mem, "tag-%u", set->tag));
	return ask;
}

/* The same for every repetition. */
struct pin_ask sim_ask_of(struct sim *sim, const struct wish *w, struct arena *mem)
{
	struct pin_ask ask = ask_for(&w->asked, mem);

	sim_note_request(sim, w->cid);
	ask.cid = cid_slice(&sim->cids[w->cid]);
	ask.direct = w->direct;
	ask.given |= ASK_EXPIRY | ASK_NAME;
	ask.name = slice_str(sim->texts[w->cid]);
	ask.expires_at = w->asked_expiry;
	if (w->key)
		ask.key = slice_str(arena_printf(mem, "key-%u", w->key));
	return ask;
}

static void made(struct user_call *c, struct wish *w, enum known now)
{
	if (now != KNOWN_YES) {
		if (!w->repeated)
			w->made = now;
		return;
	}
	if (w->made == KNOWN_YES && ulid_cmp(&w->id, &c->result.request_id) != 0)
		sim_violated(c->sim, "call %u was repeated and made another request",
			     number_of(c->sim, w));
	if (w->made != KNOWN_YES)
		w->made_at = c->sim->now;
	w->made = KNOWN_YES;
	w->id = c->result.request_id;
}

void sim_ask(struct sim *sim, struct pins *pins, struct wish *w, struct arena *mem)
{
	struct user_call c = call_of(sim, pins, mem, w->owner);
	enum known denied, now;
	struct pin_ask ask;

	ask = sim_ask_of(sim, w, mem);
	c.late = has_passed(sim, w->asked_expiry);
	denied = sim->denied[w->cid];
	now = known(&c, pins_create(pins, &c.call, &ask, 1, mem, &c.result, &c.mark, &c.err));
	if (now == KNOWN_YES && denied == KNOWN_YES && sim->denied[w->cid] == KNOWN_YES)
		sim_violated(sim, "cid %u is denied and was accepted", w->cid);
	made(&c, w, now);
	sim_trace(sim, "user %u makes %u of cid %u rf %d-%d%s%s: %s", w->owner, number_of(sim, w),
		  w->cid, w->asked.rf_min, w->asked.rf_max, w->direct ? " direct" : "",
		  w->asked.zone ? " in a zone" : "", told(&c, now));
}

static void create(struct sim *sim, struct pins *pins, struct arena *mem)
{
	unsigned owner = (unsigned)below(sim, SIM_OWNERS);
	struct wish *w = any_wish(sim, owner, (unsigned)below(sim, SIM_CIDS));

	if (w)
		sim_ask(sim, pins, w, mem);
}

/* Calls that were answered, lost or refused come again under their key. */
static void repeat(struct sim *sim, struct pins *pins, struct arena *mem)
{
	struct wish *w = sim->n_wishes ? &sim->wishes[below(sim, sim->n_wishes)] : NULL;
	enum known now;
	struct user_call c;
	struct pin_ask ask;

	if (!w || !w->key)
		return;
	w->repeated = true;
	if (w->made == KNOWN_NO)
		w->made = KNOWN_MAYBE;
	c = call_of(sim, pins, mem, w->owner);
	ask = sim_ask_of(sim, w, mem);
	c.late = has_passed(sim, w->asked_expiry);
	now = known(&c, pins_create(pins, &c.call, &ask, 1, mem, &c.result, &c.mark, &c.err));
	/* Only what may be forgotten, if it was made, has to be asked for anew. */
	if (c.result.outcome == PINS_KEY_REUSED && !sim->fault.jump_us &&
	    sim->now - w->asked_at < 3 * SIM_FORGET_US / 4)
		sim_violated(sim, "call %u was repeated as it was and is refused",
			     number_of(sim, w));
	made(&c, w, now);
	sim_trace(sim, "user %u repeats %u: %s", w->owner, number_of(sim, w), told(&c, now));
}

/* ---- changing and ending ------------------------------------------------------------------ */

void sim_end(struct sim *sim, struct pins *pins, struct wish *w, struct arena *mem)
{
	struct user_call c = call_of(sim, pins, mem, w->owner);

	w->ended = KNOWN_MAYBE;
	w->ended_at = sim->now;
	w->ended = known(&c, pins_remove(pins, &c.call, &(struct pin_target){ .id = w->id }, 1, mem,
					 &c.result, &c.mark, &c.err));
	sim_trace(sim, "user %u ends %u: %s", w->owner, number_of(sim, w), told(&c, w->ended));
	w->deleted |= w->ended == KNOWN_YES;
	sim_check_deleted(sim, w);
}

static void end(struct sim *sim, struct pins *pins, struct arena *mem)
{
	struct wish *w = some_wish(sim);

	if (w)
		sim_end(sim, pins, w, mem);
}

static enum known revise(struct user_call *c, const struct wish *w, const struct pin_ask *ask)
{
	struct sim_change *change = sim_begin_change(c->sim, w, ask);
	const enum known now = known(c, pins_revise(c->pins, &c->call, w->id, 0, ask, c->mem,
						    &c->result, &c->mark, &c->err));

	sim_end_change(c->sim, change, now, &c->result);
	return now;
}

/* Of two changes at a time, and of one that may come about yet, nobody knows which counts in the
 * end.  check_settings.c knows the values that each setting may have then. */
static void begin_change(struct wish *w)
{
	w->unsure |= w->running++ > 0;
}

static void end_change(struct sim *sim, struct wish *w, enum known now)
{
	w->unsure |= --w->running > 0 || now == KNOWN_MAYBE;
	w->changed_at = sim->now;
}

enum known sim_renew(struct sim *sim, struct pins *pins, struct wish *w, int64_t expires_at,
		     struct arena *mem)
{
	struct pin_ask ask = { .given = ASK_EXPIRY, .expires_at = expires_at };
	struct user_call c = call_of(sim, pins, mem, w->owner);
	bool sure = w->soonest_expiry == w->latest_expiry;
	enum known now;

	c.late = has_passed(sim, expires_at);
	begin_change(w);
	sim_expires(w, ask.expires_at, false); /* while nobody knows, both may count */
	now = revise(&c, w, &ask);
	end_change(sim, w, now);
	if (now == KNOWN_YES && sure && !w->unsure)
		sim_expires(w, ask.expires_at, true);
	sim_trace(sim, "user %u renews %u to %lld: %s", w->owner, number_of(sim, w),
		  (long long)(ask.expires_at / US_PER_S), told(&c, now));
	return now;
}

static void renew(struct sim *sim, struct pins *pins, struct arena *mem)
{
	struct wish *w = some_wish(sim);
	int64_t at = 0;

	if (!w)
		return;
	if (below(sim, 2))
		at = sim_wall(sim) + (int64_t)below(sim, 400) * US_PER_S + 60 * US_PER_S;
	sim_renew(sim, pins, w, at, mem);
}

void sim_revise(struct sim *sim, struct pins *pins, struct wish *w, const struct wish_set *set,
		struct arena *mem)
{
	struct pin_ask ask = ask_for(set, mem);
	struct user_call c = call_of(sim, pins, mem, w->owner);
	enum known now;

	begin_change(w);
	now = revise(&c, w, &ask);
	end_change(sim, w, now);
	if (now == KNOWN_YES)
		w->now = *set;
	sim_trace(sim, "user %u changes %u to rf %d-%d zone %u: %s", w->owner, number_of(sim, w),
		  set->rf_min, set->rf_max, set->zone, told(&c, now));
}

static void change(struct sim *sim, struct pins *pins, struct arena *mem)
{
	struct wish *w = some_wish(sim);
	struct wish_set set;

	if (!w)
		return;
	set = w->now;
	if (below(sim, 3) > 0)
		some_replicas(sim, &set);
	if (sim->shape.zoned && below(sim, 2))
		set.zone = (unsigned)below(sim, 1 + SIM_ZONES);
	set.priority = (int32_t)below(sim, 3) - 1;
	set.tag = (unsigned)below(sim, 3);
	sim_revise(sim, pins, w, &set, mem);
}

static void replace(struct sim *sim, struct pins *pins, struct arena *mem)
{
	struct wish *old = some_wish(sim), *w;
	unsigned cid = (unsigned)below(sim, SIM_CIDS);
	struct user_call c;
	struct pin_ask ask;
	enum known now;

	if (old && below(sim, 3) == 0)
		cid = old->cid;
	if (!old || !(w = any_wish(sim, old->owner, cid)))
		return;
	w->key = 0; /* a repetition would have to name the old request again */
	c = call_of(sim, pins, mem, old->owner);
	ask = sim_ask_of(sim, w, mem);
	c.late = has_passed(sim, w->asked_expiry);
	ask.given |= SETTING_GATEWAY; /* so that it has the settings of `w`, and inherits none */
	old->ended = KNOWN_MAYBE;
	old->ended_at = sim->now;
	now = known(&c,
		    pins_replace(pins, &c.call, old->id, &ask, mem, &c.result, &c.mark, &c.err));
	old->ended = now;
	made(&c, w, now);
	sim_trace(sim, "user %u replaces %u by %u of cid %u: %s", old->owner, number_of(sim, old),
		  number_of(sim, w), w->cid, told(&c, now));
}

static void retry(struct sim *sim, struct pins *pins, struct arena *mem)
{
	struct wish *w = some_wish(sim);
	struct user_call c;
	enum known now;

	if (!w)
		return;
	c = call_of(sim, pins, mem, w->owner);
	now = known(&c, pins_retry(pins, &c.call, &(struct pin_target){ .id = w->id }, mem,
				   &c.result, &c.mark, &c.err));
	sim_trace(sim, "user %u retries %u: %s", w->owner, number_of(sim, w), told(&c, now));
}

struct pins *sim_pins_new(struct process *p)
{
	return pins_new(&(struct pins_options){ .store = p->store,
						.bus = p->bus,
						.clock = &p->clock,
						.instance = p->instance,
						.expiring_us = SIM_EXPIRING_US });
}

void sim_user(struct role_fiber *rf)
{
	struct sim *sim = rf->process->sim;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(pins_free) struct pins *pins = sim_pins_new(rf->process);
	static void (*const verbs[])(struct sim *, struct pins *, struct arena *) = {
		create, create, create, create, repeat,  repeat, end,
		end,    end,    renew,  change, replace, retry,
	};

	while (sim_wait(rf, sim->now + (int64_t)below(sim, 8 * US_PER_S))) {
		if (sim->quiet)
			return;
		arena_reset(mem);
		verbs[below(sim, ARRAY_LEN(verbs))](sim, pins, mem);
	}
}

#define EDIT_US (4 * US_PER_S)

static struct wish *newest_wish(struct sim *sim)
{
	for (unsigned i = sim->n_wishes; i-- > 0;)
		if (sim->wishes[i].made == KNOWN_YES && sim->wishes[i].ended == KNOWN_NO)
			return &sim->wishes[i];
	return NULL;
}

/* Changes one setting on which no copy depends. */
static void edit(struct sim *sim, struct pins *pins, struct wish *w, struct arena *mem)
{
	static const unsigned settings[] = { SETTING_NAME, SETTING_META, SETTING_GATEWAY };
	const struct pin_settings values = sample_settings(1 + (unsigned)below(sim, 99), mem);
	struct pin_ask ask = { .given = settings[below(sim, ARRAY_LEN(settings))],
			       .inherit = true };
	struct user_call c = call_of(sim, pins, mem, w->owner);
	enum known now;

	ask.settings = pin_settings_merge(&ask.settings, &values, ask.given, mem);
	now = revise(&c, w, &ask);
	sim_trace(sim, "user %u edits setting %#x of %u: %s", w->owner, ask.given,
		  number_of(sim, w), told(&c, now));
}

void sim_editor(struct role_fiber *rf)
{
	struct sim *sim = rf->process->sim;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(pins_free) struct pins *pins = sim_pins_new(rf->process);

	while (sim_wait(rf, (sim->now / EDIT_US + 1) * EDIT_US) && !sim->quiet) {
		struct wish *w = newest_wish(sim);

		arena_reset(mem);
		if (w && below(sim, 16) == 0)
			sim_renew(sim, pins, w,
				  sim_wall(sim) + (60 + (int64_t)below(sim, 400)) * US_PER_S, mem);
		else if (w)
			edit(sim, pins, w, mem);
	}
}
