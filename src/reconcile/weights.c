#include "reconcile/weights.h"

#include <stdlib.h>

#define BACKLOG_MIN 16 /* copies */

static int compare_doubles(const void *pa, const void *pb)
{
	const double a = *(const double *)pa, b = *(const double *)pb;

	return (a > b) - (a < b);
}

/* Reorders the values.  0 if there are none. */
static double lower_quartile(double *values, size_t n)
{
	if (n == 0)
		return 0;
	qsort(values, n, sizeof(*values), compare_doubles);
	return values[(n - 1) / 4];
}

static bool is_measured(const struct place_peer *peer)
{
	return peer->capacity_bytes > 0 && peer->wish != PLACE_FORGOTTEN;
}

static bool takes_copies(const struct place_peer *peer)
{
	if (!is_measured(peer) || peer->free_bytes == 0)
		return false;
	return peer->wish == PLACE_ACTIVE && peer->health == HEALTH_UP && !peer->unreachable;
}

static double fill_of(const struct place_peer *peer)
{
	return 1 - (double)peer->free_bytes / (double)peer->capacity_bytes;
}

/* A larger peer is given more copies, so more of them may wait there. */
static double load_of(const struct place_peer *peer)
{
	return (double)peer->backlog / (double)peer->capacity_bytes;
}

static uint8_t fill_steps(const struct place_peer *peer, double usual_fill)
{
	const double excess = fill_of(peer) - usual_fill;

	return excess >= 2 * FILL_STEP ? 2 : excess >= FILL_STEP;
}

static uint8_t backlog_steps(const struct place_peer *peer, double usual_load)
{
	if (peer->backlog >= 4 * BACKLOG_MIN && load_of(peer) >= 4 * usual_load)
		return 2;
	return peer->backlog >= BACKLOG_MIN && load_of(peer) >= 2 * usual_load;
}

void weights_set(struct place_peer *peers, size_t n, struct arena *mem)
{
	double *fills = arena_new_array(mem, double, n), *loads = arena_new_array(mem, double, n);
	double total = 0, usual_fill, usual_load;
	size_t n_measured = 0, n_taking = 0;

	for (const struct place_peer *peer = peers; peer && peer < peers + n; peer++) {
		if (is_measured(peer)) {
			total += (double)peer->capacity_bytes;
			n_measured++;
		}
		if (takes_copies(peer)) {
			fills[n_taking] = fill_of(peer);
			loads[n_taking++] = load_of(peer);
		}
	}
	usual_fill = lower_quartile(fills, n_taking);
	usual_load = lower_quartile(loads, n_taking);
	for (struct place_peer *peer = peers; peer && peer < peers + n; peer++) {
		peer->weight = (struct place_weight){ 0 };
		if (!is_measured(peer))
			continue;
		peer->weight = (struct place_weight){
			.size = (double)peer->capacity_bytes / (total / (double)n_measured),
			.fill_steps = fill_steps(peer, usual_fill),
			.backlog_steps = backlog_steps(peer, usual_load),
		};
	}
}
