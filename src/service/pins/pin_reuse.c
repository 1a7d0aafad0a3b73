#include "service/pins/pin_reuse.h"

#include <assert.h>

#include "service/pins/pin_ask.h"

struct item {
	const struct pin_ask *asked;
	struct pin_ask checked;
	int64_t expires_at; /* that a new pin would have */
	bool may_reuse;     /* false if the ask is invalid, or its pin has gone during the call */
	bool is_done;
	struct reused *pin; /* of the current round; NULL if it has none */
	struct pins_result *result;
	struct pin_reuse *reuse;
};

struct reused { /* a live pin, and what the asks that equal it make of it */
	struct ulid id;
	int64_t expires_at;
	struct pin_ask change;
	bool is_retried;
	struct pins_result result;
};

/* Equal asks cannot be created together, so a call takes as many rounds as one CID and name need new pins. */
struct round {
	struct pins *pins;
	const struct pins_call *call;
	const struct map *transient;
	struct arena *mem;
	struct item **items; /* those that are not done */
	size_t n;
	struct map reused;   /* request id -> struct reused */
	struct map creating; /* CID and name -> nothing */
	bool has_written;
};

static bool outlasts(int64_t expires_at, int64_t other)
{
	return other != 0 && (expires_at == 0 || expires_at > other);
}

static struct pin_settings settings_of(const struct request *request)
{
	struct pin_settings settings = request->revision->settings;

	settings.origins = request_origins(request);
	return settings;
}

static bool equals(const struct pin_ask *ask, const struct request *request, struct arena *mem)
{
	const struct pin_settings settings = settings_of(request);

	if (request->life != REQUEST_LIVE || (request->create->mode == PIN_DIRECT) != ask->direct)
		return false;
	return slice_eq(ask->name, settings.name) &&
	       !(pin_ask_differences(ask, &settings, mem) &
		 ~(unsigned)(SETTING_EXPIRY | SETTING_ORIGINS));
}

/* Of several equal pins, the one that lasts longest.  NULL if there is none. */
static const struct request *find_equal(const struct round *r, const struct pin_ask *ask,
					const struct cid_view *view)
{
	const struct request *best = NULL;
	struct request *requests;
	const size_t n = requests_fold(view->facts, view->n_facts, r->mem, &requests);

	for (size_t i = 0; i < n; i++) {
		const struct request *request = &requests[i];

		if (!equals(ask, request, r->mem) ||
		    map_get(r->transient, MAP_KEY(request->create->request_id)))
			continue;
		if (!best || outlasts(request->revision->expires_at, best->revision->expires_at))
			best = request;
	}
	return best;
}

/* Adds what the item wants changed in the pin that it equals. */
static void reuse(struct round *r, struct item *item, const struct request *request)
{
	const struct fact *create = request->create;
	const struct pin_settings settings = settings_of(request);
	const struct pin_ask *ask = &item->checked;
	struct reused *pin = map_ensure(&r->reused, MAP_KEY(create->request_id), sizeof(*pin));

	if (ulid_is_zero(&pin->id))
		*pin = (struct reused){ .id = create->request_id,
					.expires_at = settings.expires_at };
	item->pin = pin;
	*item->reuse = (struct pin_reuse){ .existed = true };
	if (outlasts(item->expires_at, pin->expires_at)) {
		pin->change.given |= SETTING_EXPIRY;
		pin->expires_at = pin->change.expires_at = item->expires_at;
		item->reuse->extended = true;
	}
	if (pin_ask_differences(ask, &settings, r->mem) & SETTING_ORIGINS) {
		pin->change.given |= SETTING_ORIGINS;
		pin->change.origins = ask->origins;
	}
	if (pin_meta_gateway(ask->meta) && !pin_meta_opts_out(ask->meta) &&
	    gateway_gaps_withhold(&pins_options_of(r->pins)->gateway_gaps, create->created_at,
				  settings.meta)) {
		pin->change.given |= SETTING_GATEWAY;
		pin->change.meta = pin_meta_with_gateway((struct pair_list){ 0 },
							 pin_meta_gateway(ask->meta), r->mem);
	}
}

static bool find_pins(struct round *r, struct err *err)
{
	struct cid_view *views = arena_new_array(r->mem, struct cid_view, r->n);
	struct slice *cids = arena_new_array(r->mem, struct slice, r->n);
	size_t n = 0;

	for (size_t i = 0; i < r->n; i++)
		if (r->items[i]->may_reuse)
			cids[n++] = r->items[i]->checked.cid;
	if (!store_owner_facts(pins_options_of(r->pins)->store, r->call->owner, cids, n, r->mem,
			       views, err))
		return false;
	for (size_t i = 0; i < r->n; i++) {
		struct item *item = r->items[i];
		const struct request *request =
			item->may_reuse ? find_equal(r, &item->checked, views++) : NULL;

		item->pin = NULL;
		*item->reuse = (struct pin_reuse){ .existed = false };
		if (request)
			reuse(r, item, request);
	}
	return true;
}

/* False if an earlier item of this round creates a pin that this one may equal. */
static bool claim_creation(struct round *r, const struct item *item)
{
	CLEANUP(buf_free) struct buf key = { 0 };
	const size_t before = r->creating.n;

	if (!item->may_reuse)
		return true;
	buf_add_slice(&key, item->checked.cid); /* a CID tells its own length */
	buf_add_slice(&key, item->checked.name);
	(void)map_ensure(&r->creating, buf_slice(&key), 1);
	return r->creating.n > before;
}

static bool create_missing(struct round *r, struct err *err)
{
	struct pins_result *results = arena_new_array(r->mem, struct pins_result, r->n);
	struct pin_ask *asks = arena_new_array(r->mem, struct pin_ask, r->n);
	struct item **items = arena_new_array(r->mem, struct item *, r->n);
	uint64_t mark;
	size_t n = 0;

	for (size_t i = 0; i < r->n; i++) {
		if (r->items[i]->pin || !claim_creation(r, r->items[i]))
			continue;
		asks[n] = *r->items[i]->asked;
		items[n++] = r->items[i];
	}
	if (n == 0)
		return true;
	if (!pins_create(r->pins, r->call, asks, n, r->mem, results, &mark, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		*items[i]->result = results[i];
		items[i]->is_done = true;
	}
	r->has_written = true;
	return true;
}

static bool read_reused(struct round *r, struct err *err)
{
	const size_t n = r->reused.n;
	const struct owner_pin **rows = arena_new_array(r->mem, const struct owner_pin *, n);
	struct ulid *ids = arena_new_array(r->mem, struct ulid, n);
	size_t i = 0;

	for (const struct reused *pin = map_first(&r->reused); pin; pin = map_next(pin))
		ids[i++] = pin->id;
	if (!store_find_all(pins_options_of(r->pins)->store, r->call->owner, ids, n, r->mem, rows,
			    err))
		return false;
	for (struct reused *pin = map_first(&r->reused); pin; pin = map_next(pin), rows++) {
		pin->result = (struct pins_result){ .outcome = *rows ? PINS_DONE : PINS_NOT_FOUND,
						    .why = "",
						    .pin = *rows,
						    .request_id = pin->id };
		pin->is_retried = *rows && (*rows)->status == STATUS_FAILED;
	}
	return true;
}

enum change { REVISE, RETRY };

static bool change_reused(struct round *r, enum change change, struct err *err)
{
	const size_t most = r->reused.n;
	struct pins_result *results = arena_new_array(r->mem, struct pins_result, most);
	struct pin_target *targets = arena_new_array(r->mem, struct pin_target, most);
	struct pin_ask *asks = arena_new_array(r->mem, struct pin_ask, most);
	struct reused **pins = arena_new_array(r->mem, struct reused *, most);
	uint64_t mark;
	size_t n = 0;

	for (struct reused *pin = map_first(&r->reused); pin; pin = map_next(pin)) {
		const bool is_due = change == RETRY ? pin->is_retried : pin->change.given != 0;

		if (!is_due || pin->result.outcome != PINS_DONE)
			continue;
		targets[n].id = pin->id;
		asks[n] = pin->change;
		pins[n++] = pin;
	}
	if (n == 0)
		return true;
	if (change == RETRY
		    ? !pins_retry_all(r->pins, r->call, targets, n, r->mem, results, &mark, err)
		    : !pins_revise_all(r->pins, r->call, targets, asks, n, r->mem, results, &mark,
				       err))
		return false;
	for (size_t i = 0; i < n; i++)
		pins[i]->result = results[i];
	r->has_written = true;
	return true;
}

/* Gives out the results of reused pins, and keeps the items that need another round. */
static void end_round(struct round *r)
{
	size_t left = 0;

	for (size_t i = 0; i < r->n; i++) {
		struct item *item = r->items[i];

		if (item->pin && item->pin->result.outcome == PINS_NOT_FOUND) {
			item->may_reuse = false;
		} else if (item->pin) {
			*item->result = item->pin->result;
			item->reuse->retried = item->pin->is_retried;
			item->is_done = true;
		}
		if (!item->is_done)
			r->items[left++] = item;
	}
	r->n = left;
}

static bool run_round(struct round *r, struct err *err)
{
	const bool ok = find_pins(r, err) && create_missing(r, err) && read_reused(r, err) &&
			change_reused(r, REVISE, err) && change_reused(r, RETRY, err);

	if (ok)
		end_round(r);
	map_free(&r->reused);
	map_free(&r->creating);
	return ok;
}

/* An invalid ask is left for pins_create() to refuse. */
static void check_item(struct item *item, const struct pin_ask_context *context, struct arena *mem)
{
	struct revision_change new_pin = { .sets = 0 };
	struct err ignored;

	item->may_reuse = pin_ask_check(item->asked, true, mem, &item->checked, &ignored) &&
			  pin_ask_apply(&item->checked, NULL, context, mem, &new_pin, &ignored);
	item->expires_at = new_pin.values.expires_at;
}

bool pins_create_or_reuse(struct pins *pins, const struct pins_call *call,
			  const struct pin_ask *asks, size_t n, const struct map *transient,
			  struct arena *mem, struct pins_result *results, struct pin_reuse *reuses,
			  uint64_t *mark, struct err *err)
{
	const struct pins_options *o = pins_options_of(pins);
	const int64_t now_us = clock_wall_us(o->clock);
	struct pin_ask_context context = {
		.rf_min = o->rf_min,
		.rf_max = o->rf_max,
		.from_us = now_us + (o->clock_lag ? o->clock_lag(o->clock_lag_ctx, now_us) : 0),
		.now_us = now_us,
	};
	struct item *items = arena_new_array(mem, struct item, n);
	struct round round = { .pins = pins,
			       .call = call,
			       .transient = transient,
			       .mem = mem,
			       .items = arena_new_array(mem, struct item *, n),
			       .n = n };

	assert(n > 0 && n <= PINS_BATCH_MAX && !call->dry_run);
	if (!pins_owner(pins, call->owner, mem, &context.owner, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		items[i] = (struct item){ .asked = &asks[i],
					  .result = &results[i],
					  .reuse = &reuses[i] };
		check_item(&items[i], &context, mem);
		round.items[i] = &items[i];
	}
	while (round.n > 0) {
		if (run_round(&round, err))
			continue;
		if (round.has_written)
			err->code = ERR_TIMEOUT;
		return false;
	}
	/* This also covers a pin that another call has just created. */
	*mark = store_mark(o->store);
	return true;
}
