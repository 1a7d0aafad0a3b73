/* check_settings.c -- an acknowledged change of a setting stays until a later change of that setting. */
#include "sim.h"

#define NOT_ANSWERED UINT64_MAX

struct sim_change *sim_begin_change(struct sim *sim, const struct wish *w,
				    const struct pin_ask *ask)
{
	struct sim_change *change = arena_new_of(sim->changes.mem, struct sim_change);

	*change =
		(struct sim_change){ .earlier = sim->changes.newest,
				     .wish = w,
				     .sets = ask->given,
				     .values = pin_settings_copy(&ask->settings, sim->changes.mem),
				     .begun = ++sim->changes.ticks,
				     .answered = NOT_ANSWERED };
	sim->changes.newest = change;
	return change;
}

/* When the last change of a setting began that was acknowledged before `by`; 0: none was. */
static uint64_t last_begun(const struct sim *sim, const struct wish *w, unsigned setting,
			   uint64_t by)
{
	for (const struct sim_change *c = sim->changes.newest; c; c = c->earlier) {
		if (c->wish != w || !(c->sets & setting))
			continue;
		if (c->answered < by)
			return c->begun;
	}
	return 0;
}

/* A change without an answer may take effect at any time. */
static bool is_explained(const struct sim *sim, const struct wish *w, unsigned setting,
			 const struct pin_settings *have, const struct pin_settings *first,
			 uint64_t by)
{
	const uint64_t since = last_begun(sim, w, setting, by);

	if (since == 0 && !(pin_settings_diff(have, first) & setting))
		return true;
	for (const struct sim_change *c = sim->changes.newest; c; c = c->earlier) {
		if (c->wish != w || !(c->sets & setting))
			continue;
		if (c->answered > since && !(pin_settings_diff(have, &c->values) & setting))
			return true;
	}
	return false;
}

static void check(struct sim *sim, const struct wish *w, const struct pin_settings *have,
		  uint64_t by)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct pin_ask first = sim_ask_of(sim, w, mem);

	FOR_EACH_SETTING (s, SETTINGS_ALL) {
		if (!is_explained(sim, w, s->bit, have, &first.settings, by))
			sim_violated(sim, "request %u has lost a change of its %s",
				     (unsigned)(w - sim->wishes), s->label);
	}
}

void sim_end_change(struct sim *sim, struct sim_change *change, enum known known,
		    const struct pins_result *result)
{
	if (known == KNOWN_YES && change->begun > sim->changes.restored) {
		change->answered = ++sim->changes.ticks;
		check(sim, change->wish, &result->pin->settings, change->begun);
	} else if (known == KNOWN_NO && result->outcome != PINS_NOT_FOUND) {
		change->sets = 0; /* after "not found" it may be written, and the pin be renewed */
	}
}

void sim_check_settings(struct sim *sim, const struct wish *w, const struct request *r)
{
	check(sim, w, &r->revision->settings, NOT_ANSWERED);
}

void sim_doubt_changes(struct sim *sim)
{
	sim->changes.restored = sim->changes.ticks;
	for (struct sim_change *c = sim->changes.newest; c; c = c->earlier)
		c->answered = NOT_ANSWERED;
}
