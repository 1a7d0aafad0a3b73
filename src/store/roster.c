#include "store/roster.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/log.h"
#include "store/departures.h"

#define NAME_SUFFIX "/member"
#define ID_LEN      17 /* of a holder: 16 hex digits and a space, then its address */

struct roster {
	struct roster_options options;
	char holder[ID_LEN + MEMBER_ADDRESS_MAX + 1];
	bool has_joined;
	int64_t renew_at; /* mono */
	struct lease_watch watches[MEMBERS_MAX];
	struct lease own; /* as last written; its name and holder are not set */
	_Atomic uint64_t shards, gained;
	_Atomic int64_t
		settled_at; /* mono; by then the former owners of `gained` know of their loss */
	_Atomic int64_t held_until; /* mono; no other server can evict this one before */
	_Atomic int64_t
		doubted_until; /* mono; memos from before a lapse of the lease may be left */
	struct departures departures;
	struct server_loss unpublished; /* until the view is updated */
	pthread_mutex_t lock; /* of `loss`, of writing `view`, and of reading it on other threads */
	struct roster_view view;
	struct server_loss loss;
};

uint64_t roster_shards(uint64_t present, unsigned member)
{
	unsigned n = (unsigned)__builtin_popcountll(present), rank, first, end;

	if (member >= MEMBERS_MAX || !(present >> member & 1))
		return 0;
	rank = (unsigned)__builtin_popcountll(present & ((UINT64_C(1) << member) - 1));
	first = rank * SHARDS / n;
	end = (rank + 1) * SHARDS / n;
	return SHARDS_ALL >> (SHARDS - (end - first)) << first;
}

unsigned roster_owner(uint64_t present, unsigned shard)
{
	unsigned n = (unsigned)__builtin_popcountll(present);

	if (n == 0)
		return MEMBER_NONE;
	for (unsigned rank = ((shard + 1) * n - 1) / SHARDS; rank > 0; rank--)
		present &= present - 1;
	return (unsigned)__builtin_ctzll(present);
}

struct roster *roster_new(const struct roster_options *options)
{
	struct roster *m = xcalloc(1, sizeof(*m));

	m->options = *options;
	m->view.self = MEMBER_NONE;
	snprintf(m->holder, sizeof(m->holder), "%016" PRIx64 " %s", rand_u64(options->rand),
		 options->address);
	pthread_mutex_init(&m->lock, NULL);
	return m;
}

void roster_free(struct roster *m)
{
	if (!m)
		return;
	pthread_mutex_destroy(&m->lock);
	xfree(m);
}

void roster_view(struct roster *m, struct roster_view *out)
{
	pthread_mutex_lock(&m->lock);
	*out = m->view;
	pthread_mutex_unlock(&m->lock);
}

static void move_loss(struct server_loss *from, struct server_loss *to)
{
	if (from->servers > to->servers)
		*to = *from;
	from->servers = 0;
}

void roster_take_loss(struct roster *m, struct server_loss *loss)
{
	pthread_mutex_lock(&m->lock);
	move_loss(&m->loss, loss);
	pthread_mutex_unlock(&m->lock);
}

static uint64_t owned_shards(void *m)
{
	return atomic_load(&((struct roster *)m)->shards);
}

static uint64_t settled_shards(void *roster)
{
	struct roster *m = roster;
	const int64_t now = clock_mono_us(m->options.clock);

	if (now >= m->held_until || now < m->doubted_until)
		return 0;
	return now >= m->settled_at ? SHARDS_ALL : ~m->gained;
}

struct shard_source roster_shard_source(struct roster *m)
{
	return (struct shard_source){ .owned = owned_shards, .ctx = m, .settled = settled_shards };
}

/* ---- the leases ---- */

static unsigned number_of(struct slice name)
{
	unsigned tens, ones;

	if (name.len != 2 + strlen(NAME_SUFFIX) || !slice_ends_with(name, NAME_SUFFIX))
		return MEMBER_NONE;
	tens = name.ptr[0] - (unsigned)'0';
	ones = name.ptr[1] - (unsigned)'0';
	return tens < 10 && ones < 10 && 10 * tens + ones < MEMBERS_MAX ? 10 * tens + ones
									: MEMBER_NONE;
}

struct slice roster_address_of(const struct lease *lease)
{
	struct slice address = lease->holder;

	(void)slice_cut(&address, ' ');
	return address;
}

static struct slice name_of(unsigned no, struct arena *mem)
{
	return slice_str(arena_printf(mem, "%02u" NAME_SUFFIX, no));
}

static bool read_leases(struct roster *m, const struct lease *leases[MEMBERS_MAX],
			struct arena *mem, struct err *err)
{
	struct lease *names = arena_new_array(mem, struct lease, MEMBERS_MAX);
	const void *keys[MEMBERS_MAX], **rows;
	size_t n;

	for (unsigned no = 0; no < MEMBERS_MAX; no++) {
		names[no].name = name_of(no, mem);
		keys[no] = &names[no];
	}
	if (!store_rows_among(m->options.store, TABLE_LEASES, keys, MEMBERS_MAX, mem, &rows, &n,
			      err))
		return false;
	for (size_t i = 0; i < n; i++) {
		const struct lease *lease = rows[i];

		if (number_of(lease->name) != MEMBER_NONE)
			leases[number_of(lease->name)] = lease;
	}
	return true;
}

/* After a lapse, others may have planned this server's CIDs although it never saw itself evicted. */
static void note_held(struct roster *m, int64_t sent_at)
{
	const int64_t now = clock_mono_us(m->options.clock);

	if (m->has_joined && now >= m->held_until)
		m->doubted_until = now + WAKE_MARGIN_US;
	m->held_until = sent_at + m->options.lease_us;
}

/* Replaces *lease by one of this server, or deletes it.  It stays if it has changed meanwhile. */
static bool swap(struct roster *m, unsigned no, const struct lease **lease, bool take,
		 struct arena *mem, struct err *err)
{
	struct lease *next = take ? arena_new_of(mem, struct lease) : NULL;
	const int64_t sent_at = clock_mono_us(m->options.clock);
	bool done;

	if (next)
		*next = (struct lease){
			.name = name_of(no, mem),
			.holder = slice_str(m->holder),
			.epoch = *lease ? (*lease)->epoch + 1
					: 1, /* changes whatever the clock does */
			.until = clock_wall_us(m->options.clock) + m->options.lease_us,
		};
	if (!store_swap_row(m->options.store, TABLE_LEASES, *lease, next, &done, err))
		return false;
	if (done)
		*lease = next;
	if (done && next) {
		m->own = (struct lease){ .epoch = next->epoch, .until = next->until };
		note_held(m, sent_at);
	}
	return true;
}

static bool is_own(const struct roster *m, const struct lease *lease)
{
	return lease && slice_eq_str(lease->holder, m->holder);
}

static unsigned find_own(const struct roster *m, const struct lease *const leases[MEMBERS_MAX])
{
	unsigned no = 0;

	while (no < MEMBERS_MAX && !is_own(m, leases[no]))
		no++;
	return no;
}

/* A lease with this server's address belongs to the process that listened there before. */
static bool join(struct roster *m, const struct lease *leases[MEMBERS_MAX], struct arena *mem,
		 struct err *err)
{
	unsigned no = MEMBER_NONE;

	for (unsigned i = MEMBERS_MAX; i-- > 0;)
		if (!leases[i])
			no = i;
	for (unsigned i = 0; i < MEMBERS_MAX && !m->has_joined; i++)
		if (leases[i] && slice_eq_str(roster_address_of(leases[i]), m->options.address))
			no = i;
	if (no == MEMBER_NONE)
		return err_set(err, ERR_EXHAUSTED,
			       "the cluster already has %u servers, the maximum", MEMBERS_MAX);
	return swap(m, no, &leases[no], true, mem, err);
}

/* After a timeout the client avoids the node that did not answer, and a pause would use up the lease. */
static bool renew(struct roster *m, unsigned no, const struct lease **lease, struct arena *mem,
		  struct err *err)
{
	if (swap(m, no, lease, true, mem, err))
		return true;
	return err->code == ERR_TIMEOUT && swap(m, no, lease, true, mem, err);
}

/* Needs no read, so that a slow one cannot cost the lease.  If the row has changed, keep_own() sees to it. */
static bool renew_first(struct roster *m, struct arena *mem, struct err *err)
{
	const int64_t now = clock_mono_us(m->options.clock);
	struct lease own = m->own;
	const struct lease *lease = &own;

	if (m->view.self == MEMBER_NONE || now < m->renew_at)
		return true;
	own.name = name_of(m->view.self, mem);
	own.holder = slice_str(m->holder);
	if (!renew(m, m->view.self, &lease, mem, err))
		return false;
	if (lease != &own)
		m->renew_at = now + m->options.lease_us / 3;
	return true;
}

static bool keep_own(struct roster *m, const struct lease *leases[MEMBERS_MAX], struct arena *mem,
		     struct err *err)
{
	int64_t now = clock_mono_us(m->options.clock);
	unsigned no = find_own(m, leases);

	if (no != MEMBER_NONE && now < m->renew_at)
		return true;
	if (!(no == MEMBER_NONE ? join(m, leases, mem, err) : renew(m, no, &leases[no], mem, err)))
		return false;
	m->renew_at = now + m->options.lease_us / 3;
	m->has_joined |= find_own(m, leases) != MEMBER_NONE;
	return true;
}

static bool release_dead(struct roster *m, const struct lease *leases[MEMBERS_MAX], int64_t read_at,
			 struct arena *mem, struct err *err)
{
	for (unsigned no = 0; no < MEMBERS_MAX; no++) {
		const struct lease *lease = leases[no];
		struct lease_watch *watch = &m->watches[no];

		if (!lease || no == find_own(m, leases))
			continue;
		if (watch->epoch != lease->epoch || watch->until != lease->until)
			*watch = (struct lease_watch){ lease->epoch, lease->until,
						       clock_mono_us(m->options.clock) };
		if (read_at - watch->since_us < m->options.lease_us)
			continue;
		if (!swap(m, no, &leases[no], false, mem, err))
			return false;
		if (!leases[no])
			log_warn("server %.*s did not renew its lease; the other servers take over "
				 "its CIDs",
				 SLICE_FMT(roster_address_of(lease)));
	}
	return true;
}

/* The first server of a cluster takes its shards from nobody. */
static void set_shards(struct roster *m, uint64_t shards, bool is_first)
{
	const int64_t now = clock_mono_us(m->options.clock);
	const uint64_t gained = shards & ~m->shards;

	if (gained && !is_first) {
		m->gained = now < m->settled_at ? m->gained | gained : gained;
		m->settled_at = now + m->options.lease_us / 2;
	}
	m->shards = shards;
}

static void update_view(struct roster *m, const struct lease *const leases[MEMBERS_MAX])
{
	struct roster_view *view = &m->view;
	unsigned self = find_own(m, leases);
	bool changed = self != view->self, was_empty = view->present == 0;

	pthread_mutex_lock(&m->lock);
	view->self = self;
	view->present = 0;
	for (unsigned no = 0; no < MEMBERS_MAX; no++) {
		char address[MEMBER_ADDRESS_MAX + 1] = "";

		if (leases[no])
			snprintf(address, sizeof(address), "%.*s",
				 SLICE_FMT(roster_address_of(leases[no])));
		view->present |= (uint64_t)(leases[no] != NULL) << no;
		changed |= strcmp(address, view->addresses[no]) != 0;
		memcpy(view->addresses[no], address, sizeof(address));
	}
	view->version += changed;
	move_loss(&m->unpublished, &m->loss);
	pthread_mutex_unlock(&m->lock);
	set_shards(m, roster_shards(view->present, self),
		   was_empty && __builtin_popcountll(view->present) == 1);
}

static bool read_and_observe(struct roster *m, const struct lease *leases[MEMBERS_MAX],
			     struct arena *mem, struct err *err)
{
	const int64_t now = clock_mono_us(m->options.clock);

	if (!read_leases(m, leases, mem, err))
		return false;
	departures_observe(&m->departures, leases, now, m->options.lease_us, &m->unpublished);
	return true;
}

bool roster_step(struct roster *m, int64_t *due_us, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct lease *leases[MEMBERS_MAX] = { 0 };
	int64_t now = clock_mono_us(m->options.clock);

	*due_us = now + m->options.lease_us / 10;
	if (!renew_first(m, mem, err) || !read_and_observe(m, leases, mem, err) ||
	    !keep_own(m, leases, mem, err) || !release_dead(m, leases, now, mem, err)) {
		/* The others probably cannot renew either. */
		memset(m->watches, 0, sizeof(m->watches));
		m->departures.was_interrupted = true;
		return err_wrap(err, "cannot update the cluster's members");
	}
	update_view(m, leases);
	return true;
}

bool roster_leave(struct roster *m, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct lease *leases[MEMBERS_MAX] = { 0 };
	unsigned no;

	if (!read_leases(m, leases, mem, err))
		return false;
	no = find_own(m, leases);
	if (no != MEMBER_NONE && !swap(m, no, &leases[no], false, mem, err))
		return false;
	update_view(m, leases);
	return true;
}
