#include "planning/throttle.h"

#include <pthread.h>

#include "base/alloc.h"
#include "base/log.h"
#include "planning/guard.h"

#define SETTING   SLICE_LIT("throttles")
#define ENTRY_LEN 13
#define SWAPS_MAX 10
/* Who waits is looked at so often at least: the throttle may have been lifted. */
#define LOOK_AGAIN_US (10 * US_PER_MIN)

/* ---- the setting --------------------------------------------------------------------------- */

static uint64_t get_number(const uint8_t *from, unsigned len)
{
	uint64_t n = 0;

	for (unsigned i = 0; i < len; i++)
		n = n << 8 | from[i];
	return n;
}

static void put_number(uint8_t *to, unsigned len, uint64_t n)
{
	for (unsigned i = len; i-- > 0; n >>= 8)
		to[i] = (uint8_t)n;
}

/* *row: as it is stored, NULL if it is not. */
static bool read_all(struct store *store, int64_t now_us, struct arena *mem,
		     struct throttle all[THROTTLE_PREFIXES], const struct setting **row,
		     struct err *err)
{
	memset(all, 0, THROTTLE_PREFIXES * sizeof(all[0]));
	if (!store_setting(store, SETTING, mem, row, err))
		return false;
	if (*row && (*row)->value.len % ENTRY_LEN != 0)
		return err_set(err, ERR_CORRUPT,
			       "the rate limits stored by `pinfold throttle` are damaged (%zu "
			       "bytes, not a multiple of %d); set a throttle to replace them",
			       (*row)->value.len, ENTRY_LEN);
	for (size_t i = 0; *row && i < (*row)->value.len; i += ENTRY_LEN) {
		const uint8_t *entry = (*row)->value.ptr + i;
		const struct throttle t = { .prefix = entry[0],
					    .per_s = (uint32_t)get_number(entry + 1, 4),
					    .until = (int64_t)get_number(entry + 5, 8) };

		if (t.until > now_us)
			all[t.prefix] = t;
	}
	return true;
}

static struct slice write_all(const struct throttle all[THROTTLE_PREFIXES], struct arena *mem)
{
	uint8_t *bytes = arena_alloc(mem, (size_t)THROTTLE_PREFIXES * ENTRY_LEN);
	size_t len = 0;

	for (unsigned i = 0; i < THROTTLE_PREFIXES; i++) {
		if (all[i].per_s == 0)
			continue;
		bytes[len] = (uint8_t)i;
		put_number(bytes + len + 1, 4, all[i].per_s);
		put_number(bytes + len + 5, 8, (uint64_t)all[i].until);
		len += ENTRY_LEN;
	}
	return SLICE_OF(bytes, len);
}

bool throttles_read(struct store *store, int64_t now_us, struct arena *mem, struct throttle **out,
		    size_t *n, struct err *err)
{
	struct throttle *all = arena_new_array(mem, struct throttle, THROTTLE_PREFIXES);
	const struct setting *row;

	if (!read_all(store, now_us, mem, all, &row, err))
		return false;
	*n = 0;
	for (unsigned i = 0; i < THROTTLE_PREFIXES; i++)
		if (all[i].per_s > 0)
			all[(*n)++] = all[i];
	*out = all;
	return true;
}

bool throttle_put(struct store *store, const struct throttle *throttle, int64_t now_us,
		  struct throttle *was, struct err *err)
{
	for (int i = 0; i < SWAPS_MAX; i++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct throttle all[THROTTLE_PREFIXES];
		struct setting to = { .name = SETTING };
		const struct setting *row = NULL;
		bool done;

		if (!read_all(store, now_us, mem, all, &row, err) &&
		    !(row && err->code == ERR_CORRUPT))
			return false;
		*was = all[throttle->prefix];
		all[throttle->prefix] = *throttle;
		to.value = write_all(all, mem);
		if (!row && to.value.len == 0)
			return true;
		if (!store_swap_row(store, TABLE_SETTINGS, row, to.value.len > 0 ? &to : NULL,
				    &done, err))
			return false;
		if (done)
			return true;
	}
	return err_set(err, ERR_UNAVAILABLE,
		       "another `pinfold throttle` change was made at the same time; retry");
}

/* ---- the rule ------------------------------------------------------------------------------ */

int64_t throttle_turn(struct throttle_pace *pace, uint32_t per_s, size_t n, int64_t now_us)
{
	int64_t second = now_us / US_PER_S, next = (second + 1) * US_PER_S;

	if (pace->second != second) {
		pace->second = second;
		pace->given = 0;
	}
	if (pace->given == 0 || pace->given + n <= per_s) {
		pace->given += n;
		return 0;
	}
	/* A clock that was set back leaves no turns far ahead. */
	if (pace->booked_to < next || pace->booked_to > now_us + THROTTLE_FOR_MAX_US)
		pace->booked_to = next;
	pace->booked_to += (int64_t)n * US_PER_S / per_s;
	return pace->booked_to;
}

/* ---- those of a process ---------------------------------------------------------------------- */

struct throttles {
	struct store *store;
	struct clock *clock;
	pthread_mutex_t lock;
	struct throttle at[THROTTLE_PREFIXES];
	struct throttle_pace paces[THROTTLE_PREFIXES];
	bool unreadable; /* the setting, when it was last looked at */
};

struct throttles *throttles_new(struct store *store, struct clock *clock)
{
	struct throttles *t = xcalloc(1, sizeof(*t));

	t->store = store;
	t->clock = clock;
	pthread_mutex_init(&t->lock, NULL);
	return t;
}

void throttles_free(struct throttles *t)
{
	if (!t)
		return;
	pthread_mutex_destroy(&t->lock);
	xfree(t);
}

/* Notes whether the setting can be read; returns whether that is news. */
static bool note_unreadable(struct throttles *t, bool unreadable)
{
	bool news;

	pthread_mutex_lock(&t->lock);
	news = t->unreadable != unreadable;
	t->unreadable = unreadable;
	pthread_mutex_unlock(&t->lock);
	return news;
}

bool throttles_refresh(struct throttles *t, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct throttle all[THROTTLE_PREFIXES];
	const struct setting *row;

	if (!read_all(t->store, clock_wall_us(t->clock), mem, all, &row, err)) {
		if (err->code != ERR_CORRUPT)
			return false;
		if (note_unreadable(t, true))
			log_err(LOG_ERROR, err,
				"cannot read the throttles; the previous ones stay in effect");
		return true;
	}
	note_unreadable(t, false);
	pthread_mutex_lock(&t->lock);
	for (unsigned i = 0; i < THROTTLE_PREFIXES; i++)
		if (all[i].per_s == 0) /* who waits for the next one does not wait for this one */
			t->paces[i] = (struct throttle_pace){ 0 };
	memcpy(t->at, all, sizeof(t->at));
	pthread_mutex_unlock(&t->lock);
	return true;
}

static bool assigns(const struct reconcile_plan *plan, uint32_t peer_no)
{
	for (size_t i = 0; i < plan->n_desired; i++)
		if (plan->desired[i].peer_no == peer_no)
			return plan->desired[i].desired;
	return false;
}

void throttles_hold(struct throttles *t, uint32_t bucket, struct reconcile_plan *plan,
		    int64_t now_us, bool *admitted, struct arena *mem)
{
	unsigned prefix = bucket >> (BUCKET_BITS - 8);
	int64_t turn = 0;
	size_t n = 0;

	for (size_t i = 0; i < plan->n_desired; i++)
		n += plan->desired[i].desired;
	if (n == 0 || *admitted)
		return;
	pthread_mutex_lock(&t->lock);
	if (t->at[prefix].per_s > 0 && now_us < t->at[prefix].until) {
		turn = throttle_turn(&t->paces[prefix], t->at[prefix].per_s, n, now_us);
		if (turn > t->at[prefix].until)
			turn = t->at[prefix].until;
	}
	pthread_mutex_unlock(&t->lock);
	*admitted = turn == 0;
	if (*admitted)
		return;
	plan_leave_out(plan, assigns, mem);
	if (turn > now_us + LOOK_AGAIN_US)
		turn = now_us + LOOK_AGAIN_US;
	/* What it is woken for may be put off for as long again: waits.h. */
	turn -= (turn - now_us) / 2;
	if (plan->next_at == 0 || turn < plan->next_at)
		plan->next_at = turn;
}
