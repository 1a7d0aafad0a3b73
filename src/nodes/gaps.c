#include "nodes/gaps.h"

#include <assert.h>
#include <inttypes.h>

#include "base/percent.h"
#include "kubo/classify.h"

#define ADDRESSES_MAX 24
#define DIAL_TIMEOUT  "10s"
#define BATCH_US      (15 * US_PER_S)

size_t gaps_neighbours(const struct peer_row *const *rows, size_t n, size_t at,
		       const struct peer_row *out[GAPS_NEIGHBOURS])
{
	size_t found = 0;

	assert(at < n);
	for (size_t i = 0; i < n; i++) {
		const size_t ahead = (i + n - at) % n;

		if (i != at && (ahead <= GAPS_NEIGHBOURS / 2 || n - ahead <= GAPS_NEIGHBOURS / 2))
			out[found++] = rows[i];
	}
	return found;
}

static bool is_loopback(struct slice address)
{
	return slice_starts_with(address, "/ip4/127.") || slice_starts_with(address, "/ip6/::1/");
}

bool gaps_only_loopback(const struct peer_row *row)
{
	for (size_t i = 0; i < row->addresses.n; i++)
		if (!is_loopback(row->addresses.at[i]))
			return false;
	return row->addresses.n > 0;
}

/* Addresses with a certificate hash are long, and are meant for browsers. */
static const char *dial_command(const struct peer_row *to, struct arena *mem)
{
	const bool by_loopback = gaps_only_loopback(to);
	const char *args = "";
	size_t taken = 0;

	for (size_t i = 0; i < to->addresses.n && taken < ADDRESSES_MAX; i++) {
		const struct slice address = to->addresses.at[i];

		if (is_loopback(address) != by_loopback ||
		    memmem(address.ptr, address.len, "/certhash/", strlen("/certhash/")))
			continue;
		args = arena_printf(mem, "%sarg=%s&", args, percent_encode(address, mem));
		taken++;
	}
	if (taken == 0)
		args = arena_printf(mem, "arg=/p2p/%s&", percent_encode(to->peer_id, mem));
	return arena_printf(mem, "swarm/connect?%stimeout=" DIAL_TIMEOUT, args);
}

/* A daemon that is going down fails every dial. */
static bool has_failed(const struct batch_call *dial)
{
	return dial->err.code == ERR_INVALID &&
	       kubo_classify(500, exchange_error_text(&dial->err)) != KUBO_RESTARTING;
}

static const char *reason_of(const struct batch_call *dial, struct arena *mem)
{
	const struct slice reason = kubo_dial_reason(slice_str(exchange_error_text(&dial->err)));

	return arena_printf(mem, "node %" PRIu32 " reports \"%.*s\"", dial->peer,
			    SLICE_FMT(reason));
}

bool gaps_find(const struct batch_options *options, const struct peer_row *node,
	       const struct peer_row *const *others, size_t n, struct arena *mem, struct gaps *out,
	       struct err *err)
{
	struct batch_call *there = arena_new_array(mem, struct batch_call, n + 1);
	struct batch_call *back = arena_new_array(mem, struct batch_call, n + 1);
	struct gaps gaps = { .at = arena_new_array(mem, struct node_gap, n + 1) };

	for (size_t i = 0; i < n; i++)
		there[i] = (struct batch_call){ .peer = node->peer_no,
						.command = dial_command(others[i], mem) };
	if (!batch_run(options, there, n, BATCH_US, mem, err))
		return false;
	for (size_t i = 0; i < n; i++)
		if (there[i].err.code != ERR_NONE)
			back[i] = (struct batch_call){ .peer = others[i]->peer_no,
						       .command = dial_command(node, mem) };
	if (!batch_run(options, back, n, BATCH_US, mem, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		if (there[i].err.code == ERR_NONE || back[i].err.code == ERR_NONE)
			continue;
		if (!has_failed(&there[i]) || !has_failed(&back[i])) {
			gaps.n_unknown++;
			continue;
		}
		gaps.at[gaps.n++] = (struct node_gap){
			.peer = others[i]->peer_no,
			.reason = arena_printf(mem, "%s, and %s", reason_of(&there[i], mem),
					       reason_of(&back[i], mem)),
		};
	}
	*out = gaps;
	return true;
}
