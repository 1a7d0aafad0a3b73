#include "service/pins/gateway_gaps.h"

#include <assert.h>
#include <endian.h>

#include "base/log.h"
#include "model/pin_settings.h"
#include "service/node_checks.h"

#define SETTING   SLICE_LIT("gateway.gaps")
#define SWAPS_MAX 10

/* As the releases up to 0.6.0 stored it. */
#define STORED_WITHOUT_GATEWAY "Pinfold's gateway is off."

bool gateway_gaps_withhold(const struct gateway_gaps *gaps, int64_t created_at,
			   struct pair_list meta)
{
	for (size_t i = 0; i < gaps->n; i += 2) {
		if (created_at < gaps->bounds[i])
			continue;
		if (i + 1 == gaps->n || created_at < gaps->bounds[i + 1])
			return !pin_meta_gateway(meta);
	}
	return false;
}

static bool has_gateway(struct gateway_start start)
{
	return start.listens || start.has_public_url;
}

/* On a cluster, the server that checked the nodes may have been one without the gateway. */
static bool had_gateway(struct gateway_start start, enum earlier_gateway earlier)
{
	if (earlier == EARLIER_ON)
		return true;
	if (earlier == EARLIER_OFF && start.listens && !start.has_peers)
		return false;
	return has_gateway(start);
}

bool gateway_gaps_see_start(struct gateway_gaps *gaps, struct gateway_start start,
			    enum earlier_gateway earlier)
{
	const bool is_first = !gaps->is_known;

	if (is_first)
		*gaps = (struct gateway_gaps){ .n = had_gateway(start, earlier) ? 0 : 1,
					       .is_known = true };
	if (has_gateway(start) != gateway_gaps_last_is_open(gaps))
		return is_first;
	if (!has_gateway(start) && start.has_peers)
		return is_first;
	if (gaps->n == ARRAY_LEN(gaps->bounds))
		gaps->n--; /* the last gap goes on, which withholds too much rather than too little */
	else
		gaps->bounds[gaps->n++] = start.now_us;
	assert(gateway_gaps_last_is_open(gaps) == !has_gateway(start));
	return true;
}

/* ---- the setting: the number of bounds in one byte, and each in 8 bytes, big-endian ---- */

static bool load(struct store *store, struct arena *mem, const struct setting **row,
		 struct gateway_gaps *out, struct err *err)
{
	struct slice value;

	if (!store_setting(store, SETTING, mem, row, err))
		return false;
	*out = (struct gateway_gaps){ .is_known = *row != NULL };
	if (!*row)
		return true;
	value = (*row)->value;
	if (value.len == 0 || value.ptr[0] > ARRAY_LEN(out->bounds) ||
	    value.len != 1 + value.ptr[0] * sizeof(uint64_t))
		return err_set(err, ERR_CORRUPT, "the stored setting gateway.gaps is damaged");
	for (; out->n < value.ptr[0]; out->n++) {
		uint64_t stored;

		memcpy(&stored, value.ptr + 1 + out->n * sizeof(stored), sizeof(stored));
		out->bounds[out->n] = (int64_t)be64toh(stored);
	}
	return true;
}

static struct slice encode(const struct gateway_gaps *gaps, struct arena *mem)
{
	const size_t len = 1 + gaps->n * sizeof(uint64_t);
	uint8_t *bytes = arena_alloc(mem, len);

	bytes[0] = (uint8_t)gaps->n;
	for (size_t i = 0; i < gaps->n; i++) {
		const uint64_t stored = htobe64((uint64_t)gaps->bounds[i]);

		memcpy(bytes + 1 + i * sizeof(stored), &stored, sizeof(stored));
	}
	return SLICE_OF(bytes, len);
}

bool gateway_gaps_read(struct store *store, struct gateway_gaps *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct setting *row;

	return load(store, mem, &row, out, err);
}

static bool read_earlier(const struct documents *docs, struct arena *mem, enum earlier_gateway *out,
			 struct err *err)
{
	struct node_findings *all;
	size_t n;

	if (!node_findings_list(docs, mem, &all, &n, err))
		return false;
	for (size_t i = 0; i < n && *out != EARLIER_ON; i++) {
		const struct node_result *result = &all[i].results[NODE_CHECK_GATEWAY];

		if (result->verdict != VERDICT_NOT_CHECKED)
			*out = EARLIER_ON;
		else if (result->detail && strcmp(result->detail, STORED_WITHOUT_GATEWAY) == 0)
			*out = EARLIER_OFF;
	}
	return true;
}

bool gateway_gaps_record_start(const struct documents *docs, struct gateway_start start,
			       struct gateway_gaps *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	enum earlier_gateway earlier = EARLIER_UNKNOWN;
	struct store *store = docs->store;

	for (int i = 0; i < SWAPS_MAX; i++) {
		const struct setting *row;
		struct setting next = { .name = SETTING };
		bool done;

		if (!load(store, mem, &row, out, err))
			return false;
		if (!row && !read_earlier(docs, mem, &earlier, err))
			return false;
		if (!gateway_gaps_see_start(out, start, earlier))
			return true;
		next.value = encode(out, mem);
		if (!store_swap_row(store, TABLE_SETTINGS, row, &next, &done, err))
			return false;
		if (!done)
			continue;
		if (out->n > 0 && has_gateway(start))
			log_warn(
				"The gateway is on now. It serves no pin that was made while there "
				"was no gateway, until you run `pinfold gateway publish`.");
		return store_sync(store, store_mark(store), err);
	}
	return err_set(err, ERR_UNAVAILABLE,
		       "cannot record whether there is a gateway, because other servers keep "
		       "changing that record");
}
