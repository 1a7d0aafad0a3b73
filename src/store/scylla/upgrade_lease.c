#include "store/scylla/upgrade_lease.h"

#include <assert.h>
#include <inttypes.h>
#include <unistd.h>

#include "base/log.h"
#include "base/rand.h"
#include "cql/token.h"
#include "store/scylla/raw.h"

#define SERVER  "server"
#define HOLDER  "schema upgrade"
#define WAIT_US (100 * US_PER_MS)
/* A waiter times its own lease period, so a holder with a longer one renews as with the default. */
#define RENEW_MAX_US (10 * US_PER_S)
#define WATCH_MIN_US (3 * RENEW_MAX_US) /* and a waiter with a shorter one watches as long */

struct leases { /* what the table shows */
	int64_t others;
	int64_t expired; /* a checksum of the unreleased leases of servers; 0 if there are none */
	int64_t epoch, turn, until; /* of the `server` lease */
	bool has_turn;
	bool upgrading; /* an upgrade holds that one */
};

enum { NAME, HOLDER_CELL, EPOCH, UNTIL, TURN, PLACE, CELLS };

static bool refuse(struct slice name, int64_t left_us, struct err *err)
{
	if (slice_starts_with(name, "instance/"))
		return err_set(
			err, ERR_UNAVAILABLE,
			"a server, a peer or a command is using the keyspace (lease %.*s). Stop it "
			"first. If it was killed, wait %" PRIi64 " minutes or add --assume-stopped",
			SLICE_FMT(name), left_us / US_PER_MIN + 1);
	return err_set(err, ERR_UNAVAILABLE,
		       "a server or a peer is using the keyspace (lease %.*s). Stop all servers, "
		       "standbys and peers "
		       "first. If they have stopped, retry in %" PRIi64 " s",
		       SLICE_FMT(name), left_us / US_PER_S + 1);
}

static bool belongs_to_server(struct slice name)
{
	return slice_eq_str(name, SERVER) || (name.len == 9 && !memcmp(name.ptr + 2, "/member", 7));
}

static bool belongs_to_process(const struct upgrade_lease *l, struct slice name)
{
	if (slice_starts_with(name, "instance/"))
		return !l->options->assume_stopped;
	return belongs_to_server(name);
}

static bool take_row(const struct upgrade_lease *l, const struct slice *cells, struct leases *all,
		     struct err *err)
{
	int64_t state[3] = { cql_token(cells[NAME]) }, turn = 0, now = clock_wall_us(l->clock);
	int64_t *epoch = &state[1], *until = &state[2], checksum;
	bool upgrading = slice_eq_str(cells[HOLDER_CELL], HOLDER);

	if (!cql_get_int(cells[EPOCH], epoch) || !cql_get_int(cells[UNTIL], until) ||
	    !cql_get_int(cells[TURN], &turn))
		return err_set(err, ERR_CORRUPT, "the lock %.*s in the table leases is malformed",
			       SLICE_FMT(cells[NAME]));
	if (*until > now && !upgrading && belongs_to_process(l, cells[NAME]))
		return refuse(cells[NAME], *until - now, err);
	checksum = cql_token(SLICE_OF(state, sizeof(state)));
	if (*until != 0 && !upgrading && belongs_to_server(cells[NAME]))
		all->expired = (all->expired ^ checksum) | 1;
	if (!slice_eq_str(cells[NAME], SERVER))
		all->others ^= checksum;
	else
		*all = (struct leases){ all->others,
					all->expired,
					*epoch,
					turn,
					*until,
					!cql_is_null(cells[TURN]),
					upgrading && *until > now };
	return true;
}

/* An upgrade drops the table when it finishes.  Returns false. */
static bool explain_missing_table(struct err *err)
{
	return err->code == ERR_INVALID &&
	       err_wrap(err, "another upgrade may have finished; run this one again to check");
}

static bool select_leases(const struct upgrade_lease *l, struct arena *mem, struct cql_rows *rows,
			  struct err *err)
{
	return raw_run(l->db, (struct cql_call){ 0 }, NULL, mem, rows, err,
		       "SELECT name, holder, epoch, until, turn, place FROM %s.%s",
		       l->options->keyspace, l->table) ||
	       explain_missing_table(err);
}

/* Fails if a process holds a lease. */
static bool sum_up(const struct upgrade_lease *l, struct cql_rows rows, struct leases *all,
		   struct err *err)
{
	struct slice cells[CELLS];

	*all = (struct leases){ 0 };
	while (cql_next_row(&rows, cells, CELLS))
		if (!take_row(l, cells, all, err))
			return false;
	all->others |= 1;
	return true;
}

static bool read_leases(const struct upgrade_lease *l, struct leases *all, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cql_rows rows;

	return select_leases(l, mem, &rows, err) && sum_up(l, rows, all, err);
}

static int64_t watch_period_us(const struct upgrade_lease *l)
{
	return l->options->lease_us > WATCH_MIN_US ? l->options->lease_us : WATCH_MIN_US;
}

static bool is_held(struct upgrade_lease *l, const struct leases *all)
{
	return all->upgrading && !lease_watch_expired(&l->watch, (uint64_t)all->turn, all->until,
						      watch_period_us(l), l->clock);
}

/* A server's clock may be minutes behind the database's, so a live server's lease can look expired.
 * Only a lease that nobody renews for a period is abandoned. */
static bool server_may_run(struct upgrade_lease *l, const struct leases *all)
{
	return all->expired != 0 && !lease_watch_expired(&l->servers, (uint64_t)all->expired, 0,
							 watch_period_us(l), l->clock);
}

static bool check_not_renewed(const struct leases *first, const struct leases *now, struct err *err)
{
	if (now->upgrading && now->turn != first->turn)
		return err_set(err, ERR_UNAVAILABLE, "another `pinfold schema upgrade` is running");
	return now->expired == first->expired || now->expired == 0 ||
	       err_set(err, ERR_UNAVAILABLE,
		       "a server is using the keyspace, and its clock is behind the database's. "
		       "Stop all servers and standbys first");
}

bool upgrade_lease_is_free(struct upgrade_lease *l, struct err *err)
{
	struct leases first, now;

	if (!read_leases(l, &first, err))
		return false;
	if (is_held(l, &first))
		log_info("waiting for the lease of an earlier upgrade to expire");
	if (server_may_run(l, &first))
		log_info("a server did not release its lease; watching it for %" PRIi64 " s",
			 watch_period_us(l) / US_PER_S);
	for (now = first; is_held(l, &now) || server_may_run(l, &now); usleep(WAIT_US))
		if (!read_leases(l, &now, err) || !check_not_renewed(&first, &now, err))
			return false;
	l->others = now.others;
	l->epoch = now.epoch + 1;
	l->turn = now.turn;
	l->has_turn = now.has_turn;
	return true;
}

struct lease_write {
	struct slice place, name;
	int64_t epoch, until;
	int64_t turn; /* the one that is expected, and afterwards the new one */
	bool has_turn;
};

static bool swap_lease(const struct upgrade_lease *l, struct lease_write *w, bool *applied,
		       struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cql_rows rows;
	struct slice cell;
	struct rand rand;
	VALUES v = { .n = 7 };
	int64_t turn;

	rand_init_system(&rand);
	turn = (int64_t)(rand_u64(&rand) >> 1);
	cql_put_text(&v.bytes, SLICE_LIT(HOLDER));
	cql_put_bigint(&v.bytes, w->epoch);
	cql_put_bigint(&v.bytes, w->until);
	cql_put_bigint(&v.bytes, turn);
	cql_put_bytes(&v.bytes, w->place);
	cql_put_text(&v.bytes, w->name);
	if (w->has_turn)
		cql_put_bigint(&v.bytes, w->turn);
	else
		cql_put_null(&v.bytes);
	if (!raw_run(l->db, (struct cql_call){ .serial = l->options->serial }, &v, mem, &rows, err,
		     "UPDATE %s.%s SET holder = ?, epoch = ?, until = ?, turn = ? "
		     "WHERE place = ? AND name = ? IF turn = ?",
		     l->options->keyspace, l->table))
		return explain_missing_table(err);
	if (!cql_next_row(&rows, &cell, 1) || !cql_get_bool(cell, applied))
		*applied = false;
	w->turn = turn;
	return true;
}

static bool refuse_newcomer(struct err *err)
{
	return err_set(err, ERR_UNAVAILABLE,
		       "another process has used the keyspace during the upgrade; stop it and run "
		       "the upgrade again");
}

static bool revoke_row(const struct upgrade_lease *l, const struct slice *cells, struct err *err)
{
	struct lease_write w = { .place = cells[PLACE],
				 .name = cells[NAME],
				 .has_turn = !cql_is_null(cells[TURN]) };
	int64_t until;
	bool applied;

	if (!belongs_to_server(w.name) && !slice_starts_with(w.name, "instance/"))
		return true;
	if (!cql_get_int(cells[UNTIL], &until) || !cql_get_int(cells[EPOCH], &w.epoch) ||
	    !cql_get_int(cells[TURN], &w.turn))
		assert(!"sum_up() has read these");
	if (until == 0)
		return true;
	w.epoch++;
	return swap_lease(l, &w, &applied, err) && (applied || refuse_newcomer(err));
}

bool upgrade_lease_revoke_all(struct upgrade_lease *l, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice cells[CELLS];
	struct cql_rows rows;
	struct leases now;

	if (!select_leases(l, mem, &rows, err) || !sum_up(l, rows, &now, err))
		return false;
	if (now.others != l->others)
		return refuse_newcomer(err);
	while (cql_next_row(&rows, cells, CELLS))
		if (!revoke_row(l, cells, err))
			return false;
	return true;
}

/* Writes the `server` lease of version 4, which made its partition keys with a second half of zero. */
static bool write_lease(struct upgrade_lease *l, int64_t until, struct err *err)
{
	const struct lease key = { .name = SLICE_LIT(SERVER) };
	const int64_t began = clock_mono_us(l->clock);
	uint8_t place[CQL_PLACE_BYTES];
	struct lease_write w = { .place = SLICE_OF(place, sizeof(place)),
				 .name = key.name,
				 .epoch = l->epoch,
				 .until = until,
				 .turn = l->turn,
				 .has_turn = l->has_turn };
	bool applied;

	cql_place_with(layout_tokens(TABLE_LEASES, &key, 1).first, 0, place);
	if (!swap_lease(l, &w, &applied, err))
		return false;
	if (!applied)
		return err_set(err, ERR_UNAVAILABLE,
			       "another process has taken over the upgrade's lock on the keyspace; "
			       "stop it and run the upgrade again");
	l->turn = w.turn;
	l->has_turn = true;
	l->renewed_at = began;
	return true;
}

bool upgrade_lease_confirm(struct upgrade_lease *l, struct err *err)
{
	struct leases now;

	if (!write_lease(l, clock_wall_us(l->clock) + l->options->lease_us, err) ||
	    !read_leases(l, &now, err))
		return false;
	return now.others == l->others || refuse_newcomer(err);
}

bool upgrade_lease_take(struct upgrade_lease *l, struct err *err)
{
	return upgrade_lease_is_free(l, err) && upgrade_lease_confirm(l, err);
}

bool upgrade_lease_keep(struct upgrade_lease *l, struct err *err)
{
	int64_t age_us = clock_mono_us(l->clock) - l->renewed_at;

	return (age_us < l->options->lease_us / 3 && age_us < RENEW_MAX_US) ||
	       upgrade_lease_confirm(l, err);
}

void upgrade_lease_release(struct upgrade_lease *l)
{
	struct err err;

	if (!write_lease(l, 0, &err))
		log_err(LOG_DEBUG, &err, "cannot release the server lease");
}
