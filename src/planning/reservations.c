#include "planning/reservations.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "model/cid.h"
#include "reconcile/reserve.h"
#include "reconcile/weights.h"

#define CHANGES 1024 /* that are kept; a caller that has missed more is told of all peers */
#define PAUSE   9    /* times as long as a call took, before the next */

struct room { /* of a peer */
	uint32_t peer_no;
	uint64_t version; /* of the report that the next three are from */
	uint64_t free_bytes, capacity_bytes;
	int64_t measured_at;     /* by its worker's clock, as all times here */
	struct reserve promised; /* to copies on their way */
	struct reserve recent;   /* of that, by this process since the peer was last counted */
	uint64_t backlog;        /* as the last round has counted it */
	struct arrived {         /* copies that came and may not be in free_bytes yet: those known
				    before that was told, and since */
		struct reserve space;
		int64_t to; /* when the last one came */
	} arrived[2];
};

struct reservations {
	struct store *store;
	struct clock *clock;
	pthread_mutex_t lock;
	struct room *rooms; /* sorted by peer_no */
	size_t n;
	uint32_t changed[CHANGES]; /* a ring of the peers whose room has changed */
	uint64_t n_changes;
	uint64_t usual_size;
	unsigned others; /* servers that place copies too */
	bool known;      /* a first round is over */
	bool counting;   /* a thread is at it */
	int64_t next_at; /* monotonic; of a call, once all is known */
	struct round {
		uint32_t peer_no;   /* peers before it are counted */
		struct cid to;      /* and of its copies those up to here */
		struct reserve met; /* by them */
		uint64_t backlog;   /* likewise */
	} round;
	/* How far the counting thread has crossed the tombstones behind round.to. */
	struct buf paused_at;
};

struct reservations *reservations_new(struct store *store, struct clock *clock)
{
	struct reservations *r = xcalloc(1, sizeof(*r));

	r->store = store;
	r->clock = clock;
	r->usual_size = RESERVE_USUAL;
	r->n_changes = CHANGES + 1; /* more than a caller that has none can catch up with */
	pthread_mutex_init(&r->lock, NULL);
	return r;
}

void reservations_free(struct reservations *r)
{
	if (!r)
		return;
	pthread_mutex_destroy(&r->lock);
	buf_free(&r->paused_at);
	xfree(r->rooms);
	xfree(r);
}

void reservations_set_servers(struct reservations *r, unsigned n)
{
	pthread_mutex_lock(&r->lock);
	r->others = n > 0 ? n - 1 : 0;
	r->n_changes += CHANGES + 1;
	pthread_mutex_unlock(&r->lock);
}

static struct room *find_room(struct reservations *r, uint32_t peer_no)
{
	size_t low = 0, high = r->n;

	while (low < high) {
		size_t mid = low + (high - low) / 2;

		if (r->rooms[mid].peer_no < peer_no)
			low = mid + 1;
		else
			high = mid;
	}
	if (low < r->n && r->rooms[low].peer_no == peer_no)
		return &r->rooms[low];
	r->rooms = xrealloc(r->rooms, (r->n + 1) * sizeof(r->rooms[0]));
	memmove(&r->rooms[low + 1], &r->rooms[low], (r->n - low) * sizeof(r->rooms[0]));
	r->rooms[low] = (struct room){ .peer_no = peer_no };
	r->n++;
	return &r->rooms[low];
}

/* For a caller that changes it. */
static struct room *room_of(struct reservations *r, uint32_t peer_no)
{
	r->changed[r->n_changes++ % CHANGES] = peer_no;
	return find_room(r, peer_no);
}

/* ---- what is free ------------------------------------------------------------------- */

/* What came before the measurement is in it. */
static void measure(struct room *room, const struct peer_row *row)
{
	if (row->report_version <= room->version) /* another thread has read a newer one */
		return;
	/* What is kept of the last measurement was there long before this one, whatever the clocks
	 * say: so nothing counts for ever. */
	if (row->measured_at != room->measured_at) {
		room->arrived[0] = room->arrived[1];
		room->arrived[1] = (struct arrived){ 0 };
		if (room->arrived[0].to < row->measured_at)
			room->arrived[0] = (struct arrived){ 0 };
	}
	room->version = row->report_version;
	room->free_bytes = row->free_bytes;
	room->capacity_bytes = row->capacity_bytes;
	room->measured_at = row->measured_at;
}

static void arrive(struct room *room, const struct copy *copy, bool taken_back)
{
	struct arrived *since = &room->arrived[1];

	if (copy->observed_at < room->measured_at)
		return;
	reserve_promise(&since->space, copy->size, taken_back);
	if (copy->observed_at > since->to)
		since->to = copy->observed_at;
}

void reservations_see(struct reservations *r, const struct peers *peers)
{
	pthread_mutex_lock(&r->lock);
	for (size_t i = 0; i < peers->n; i++)
		measure(room_of(r, peers->rows[i].peer_no), &peers->rows[i]);
	pthread_mutex_unlock(&r->lock);
}

static void tell_peer(const struct reservations *r, const struct room *room,
		      struct place_peer *peer)
{
	peer->free_bytes = room->free_bytes;
	peer->capacity_bytes = room->capacity_bytes;
	peer->reserved = room->promised;
	for (unsigned k = 0; k < r->others; k++)
		reserve_add(&peer->reserved, &room->recent);
	reserve_add(&peer->reserved, &room->arrived[0].space);
	reserve_add(&peer->reserved, &room->arrived[1].space);
}

/* Both are sorted, and every peer that was seen has a room. */
static void tell_all(const struct reservations *r, struct peers *peers)
{
	const struct room *room = r->rooms;

	for (size_t i = 0; i < peers->n; i++) {
		while (room->peer_no < peers->at[i].peer_no)
			room++;
		tell_peer(r, room, &peers->at[i]);
	}
}

static int compare_peer(const void *peer_no, const void *peer)
{
	uint32_t a = *(const uint32_t *)peer_no, b = ((const struct place_peer *)peer)->peer_no;

	return (a > b) - (a < b);
}

static void tell(struct reservations *r, struct peers *peers)
{
	const uint64_t missed = r->n_changes - peers->told;

	if (missed > CHANGES || missed > peers->n) {
		tell_all(r, peers);
		peers->told = r->n_changes;
	}
	for (; peers->told < r->n_changes; peers->told++) {
		const uint32_t peer_no = r->changed[peers->told % CHANGES];
		struct place_peer *peer =
			bsearch(&peer_no, peers->at, peers->n, sizeof(*peer), compare_peer);

		if (peer)
			tell_peer(r, find_room(r, peer_no), peer);
	}
	peers->usual_size = r->usual_size;
}

/* ---- rounds ------------------------------------------------------------------------- */

static bool begin(struct reservations *r, int64_t now)
{
	bool may;

	pthread_mutex_lock(&r->lock);
	may = !r->counting && now >= r->next_at;
	r->counting |= may;
	pthread_mutex_unlock(&r->lock);
	return may;
}

/* `over`: the round has come to the last peer. */
static void end(struct reservations *r, bool over, int64_t began)
{
	int64_t now = clock_mono_us(r->clock);

	pthread_mutex_lock(&r->lock);
	r->counting = false;
	if (over) {
		r->known = true;
		r->round = (struct round){ 0 };
		r->paused_at.len = 0;
	}
	if (r->known)
		r->next_at = now + PAUSE * (now - began);
	pthread_mutex_unlock(&r->lock);
}

/* Other servers are assumed to defer the rows of as many copies as this one. */
static void meet(struct reservations *r, const struct peer_open *rows, size_t n, bool last,
		 struct reserve deferred)
{
	const int64_t old_us = clock_wall_us(r->clock) - BACKLOG_AGE_US;
	struct round *round = &r->round;

	pthread_mutex_lock(&r->lock);
	for (size_t i = 0; i < n; i++) {
		if (!rows[i].desired)
			continue;
		reserve_promise(&round->met, rows[i].size, false);
		round->backlog += rows[i].attempts == 0 && rows[i].since <= old_us;
		if (!r->known) /* rather too much than too little until the peer's end */
			reserve_promise(&room_of(r, round->peer_no)->promised, rows[i].size, false);
	}
	if (last) {
		reserve_add(&round->met, &deferred);
		room_of(r, round->peer_no)->promised = round->met;
		room_of(r, round->peer_no)->recent = deferred;
		find_room(r, round->peer_no)->backlog = round->backlog;
		*round = (struct round){ .peer_no = round->peer_no + 1 };
	} else if (n > 0) {
		round->to.len = (uint8_t)rows[n - 1].cid.len;
		memcpy(round->to.bytes, rows[n - 1].cid.ptr, round->to.len);
	}
	pthread_mutex_unlock(&r->lock);
}

/* Goes on with a peer until all its copies were met, or *left rows or a page of tombstones were read. */
static bool count_peer(struct reservations *r, uint32_t peer_no, struct reserve deferred,
		       size_t *left, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct read_pause pause = { .mem = mem };
	struct peer_open *rows;
	size_t n;

	if (r->round.peer_no == peer_no)
		pause.state = arena_copy(mem, buf_slice(&r->paused_at));
	r->paused_at.len = 0;
	if (r->round.peer_no != peer_no) {
		pthread_mutex_lock(&r->lock);
		r->round = (struct round){ .peer_no = peer_no };
		pthread_mutex_unlock(&r->lock);
	}
	if (!store_walk_open_copies(r->store, peer_no, cid_slice(&r->round.to), *left, &pause, mem,
				    &rows, &n, err))
		return false;
	if (pause.is_paused)
		buf_add_slice(&r->paused_at, pause.state);
	meet(r, rows, n, n < *left && !pause.is_paused, deferred);
	*left = pause.is_paused ? 0 : *left - n;
	return true;
}

bool reservations_count(struct reservations *r, const struct peers *peers, struct err *err)
{
	int64_t began = clock_mono_us(r->clock);
	CLEANUP(arena_free) struct arena *mem = arena_new();
	size_t left = RESERVATIONS_PAGE, n_deferred, k = 0;
	const uint32_t *deferred_on;
	bool ok = true;

	if (!begin(r, began))
		return true;
	deferred_on = store_deferred_copies(r->store, mem, &n_deferred);
	for (size_t i = 0; ok && left > 0 && i < peers->n; i++) {
		const struct place_peer *peer = &peers->at[i];
		struct reserve deferred = { 0 };

		for (; k < n_deferred && deferred_on[k] <= peer->peer_no; k++)
			deferred.coming += deferred_on[k] == peer->peer_no;
		if (peer->peer_no >= r->round.peer_no && peer->capacity_bytes > 0 &&
		    peer->wish != PLACE_FORGOTTEN)
			ok = count_peer(r, peer->peer_no, deferred, &left, err);
	}
	end(r, ok && left > 0, began);
	return ok;
}

void reservations_tell_counted(struct reservations *r, struct peers *peers)
{
	pthread_mutex_lock(&r->lock);
	tell(r, peers);
	pthread_mutex_unlock(&r->lock);
}

bool reservations_tell(struct reservations *r, struct peers *peers, struct err *err)
{
	bool known;

	pthread_mutex_lock(&r->lock);
	known = r->known;
	pthread_mutex_unlock(&r->lock);
	if (!known && !reservations_count(r, peers, err))
		return false;
	reservations_tell_counted(r, peers);
	return true;
}

void reservations_weigh(struct reservations *r, struct place_peer *peers, size_t n,
			struct arena *mem)
{
	if (r) {
		pthread_mutex_lock(&r->lock);
		for (size_t i = 0; i < n; i++)
			peers[i].backlog = find_room(r, peers[i].peer_no)->backlog;
		pthread_mutex_unlock(&r->lock);
	}
	weights_set(peers, n, mem);
}

/* ---- changes ------------------------------------------------------------------------- */

/* As the store has it in the row of an open copy. */
static uint64_t size_of(const struct copy *copies, size_t n)
{
	uint64_t size = 0;

	for (size_t i = 0; i < n; i++)
		if (copies[i].size > size)
			size = copies[i].size;
	return size;
}

/* What lies ahead the round meets itself. */
static bool was_met(const struct round *round, uint32_t peer_no, struct slice cid)
{
	return peer_no == round->peer_no && slice_cmp(cid, cid_slice(&round->to)) <= 0;
}

static void promise(struct reservations *r, struct slice cid, const struct copy *copies, size_t n,
		    bool taken_back)
{
	uint64_t size = size_of(copies, n);

	for (size_t i = 0; i < n; i++) {
		const struct copy *c = &copies[i];

		if (c->gen == 0 || !c->desired || copy_settled(c))
			continue;
		reserve_promise(&room_of(r, c->peer_no)->promised, size, taken_back);
		reserve_promise(&room_of(r, c->peer_no)->recent, size, taken_back);
		if (was_met(&r->round, c->peer_no, cid))
			reserve_promise(&r->round.met, size, taken_back);
	}
}

static bool was_there(const struct copies_change *c, uint32_t peer_no)
{
	for (size_t i = 0; i < c->n_from; i++)
		if (c->from[i].peer_no == peer_no)
			return c->from[i].desired && copy_settled(&c->from[i]);
	return false;
}

static void arrivals(struct reservations *r, const struct copies_change *c, bool taken_back)
{
	for (size_t i = 0; i < c->n_to; i++) {
		const struct copy *copy = &c->to[i];

		if (copy->desired && copy_settled(copy) && !was_there(c, copy->peer_no))
			arrive(room_of(r, copy->peer_no), copy, taken_back);
	}
}

void reservations_change(struct reservations *r, const struct copies_change *c, struct peers *peers)
{
	pthread_mutex_lock(&r->lock);
	promise(r, c->cid, c->from, c->n_from, true);
	promise(r, c->cid, c->to, c->n_to, false);
	arrivals(r, c, false);
	if (size_of(c->from, c->n_from) == 0)
		r->usual_size = reserve_usual(r->usual_size, size_of(c->to, c->n_to));
	tell(r, peers);
	pthread_mutex_unlock(&r->lock);
}

void reservations_take_back(struct reservations *r, const struct copies_change *c,
			    struct peers *peers)
{
	pthread_mutex_lock(&r->lock);
	arrivals(r, c, true);
	promise(r, c->cid, c->to, c->n_to, true);
	promise(r, c->cid, c->from, c->n_from, false);
	tell(r, peers);
	pthread_mutex_unlock(&r->lock);
}
