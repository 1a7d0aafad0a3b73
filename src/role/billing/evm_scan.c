#include "role/billing/evm_scan.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/log.h"
#include "billing/money_fields.h"
#include "service/billing/transfers.h"

#define SPAN_MAX       500
#define CALLS_PER_STEP 50
#define ERROR_AGE_US   (30 * US_PER_S)

/* ---- the stored state ---- */

#define RECORD struct evm_scan
static const struct field scan_fields[] = {
	FIELD("next", field_int, next, NULL),
	FIELD("reached", field_int, reached, NULL),
	FIELD("span", field_int, span, NULL),
	FIELD("generation", field_int, generation, NULL),
	FIELD("passed_at", field_int, passed_at, NULL),
	FIELD("current", field_flag, current, NULL),
	FIELD("pending", field_text, pending, NULL),
	FIELD("error", field_text, error, NULL),
	FIELD("permanent", field_flag, permanent, NULL),
	FIELD("mark", field_text, mark, NULL),
	FIELD("busy_until", field_int, busy_until, NULL),
	FIELD("unmatched", field_int, unmatched, NULL),
	FIELD("floor", field_int, floor, NULL),
	FIELD("floor_until", field_date, floor_until, NULL),
	{ NULL },
};
#undef RECORD

#define RECORD struct evm_watch
static const struct field watch_fields[] = {
	FIELD("to", field_text, to, NULL),
	FIELD("token", field_text, token, NULL),
	FIELD("places", field_int, places, NULL),
	{ NULL },
};
#undef RECORD

static struct doc_name scan_name(const char *chain)
{
	return (struct doc_name){ DOCUMENT_EVM_SCAN, SLICE_LIT("all"), slice_str(chain) };
}

static struct doc_name name_of(int64_t chain, struct arena *mem)
{
	return scan_name(arena_printf(mem, "%" PRId64, chain));
}

/* Leaves room for one more watch. */
static bool decode(const json_t *body, struct arena *mem, struct evm_scan *s, struct err *err)
{
	const json_t *list = json_object_get(body, "watches");
	const struct field_context c = { mem };

	*s = (struct evm_scan){ .span = SPAN_MAX, .pending = "", .error = "", .mark = "" };
	s->watches = arena_new_array(mem, struct evm_watch, json_array_size(list) + 1);
	for (; s->n_watches < json_array_size(list); s->n_watches++) {
		struct evm_watch *w = &s->watches[s->n_watches];

		*w = (struct evm_watch){ "", "" };
		if (!fields_read(&c, watch_fields, json_array_get(list, s->n_watches), w, err))
			return false;
		if (w->places < 0 || w->places > 30)
			return err_set(err, ERR_CORRUPT, "the stored scan of a chain is damaged");
	}
	return fields_read(&c, scan_fields, body, s, err);
}

static void encode(const struct evm_scan *s, struct arena *mem, json_t *body)
{
	const struct field_context c = { mem };
	json_t *list = json_array();

	fields_write(&c, scan_fields, s, body);
	for (size_t i = 0; i < s->n_watches; i++) {
		json_array_append_new(list, json_object());
		fields_write(&c, watch_fields, &s->watches[i], json_array_get(list, i));
	}
	json_object_set_new(body, "watches", list);
}

bool evm_scan_read(struct provider_call *c, int64_t chain, struct evm_scan *out, struct err *err)
{
	CLEANUP(json_decref) json_t *body = NULL;

	return documents_get(c->docs, name_of(chain, c->mem), &body, err) &&
	       decode(body, c->mem, out, err);
}

struct scan_edit {
	bool (*apply)(const void *ctx, struct evm_scan *scan); /* false: nothing has changed */
	const void *ctx;
	struct arena *mem;
	struct err *err;
	bool ok, changed;
};

static enum doc_step edit_scan(void *ctx, struct doc_edit *edit)
{
	struct scan_edit *e = ctx;
	struct evm_scan scan;

	e->ok = decode(edit->body, e->mem, &scan, e->err);
	e->changed = e->ok && e->apply(e->ctx, &scan);
	if (!e->changed)
		return DOC_KEEP;
	encode(&scan, e->mem, edit->body);
	return DOC_PUT;
}

static bool change(struct provider_call *c, int64_t chain, struct scan_edit *e, struct err *err)
{
	e->mem = c->mem;
	e->err = err;
	return documents_edit(c->docs, name_of(chain, c->mem), edit_scan, e, err) && e->ok;
}

static bool add_watch(const void *request, struct evm_scan *s)
{
	const struct payment_request *r = request;
	bool known = false;

	for (size_t i = 0; i < s->n_watches; i++)
		known |= !strcmp(s->watches[i].to, r->to) && !strcmp(s->watches[i].token, r->token);
	if (known && r->first_block >= s->next && r->first_block >= s->reached)
		return false;
	if (s->n_watches == 0 || r->first_block < s->next)
		s->next = r->first_block;
	if (s->n_watches == 0 || r->first_block < s->reached)
		s->reached = r->first_block;
	if (!known)
		s->watches[s->n_watches++] = (struct evm_watch){ r->to, r->token, r->scan.places };
	s->generation++;
	s->passed_at = 0;
	s->mark = "";
	return true;
}

bool evm_scan_watch(struct provider_call *c, const struct payment_request *r, struct err *err)
{
	return change(c, r->chain, &(struct scan_edit){ add_watch, r }, err);
}

/* ---- a pass ---- */

struct pass {
	struct provider_call *call;
	int64_t chain;
	struct evm_scan *scan;
	struct evm_head head;
	int calls;
	int64_t timed_block, timed_at_us; /* the last block whose time was read */
};

/* Halves the range until the node accepts it, and lowers *last to what was read. */
static bool read_logs(struct pass *p, int64_t first, int64_t *last, struct evm_transfers *out,
		      struct err *err)
{
	struct evm_scan *s = p->scan;
	const size_t before = out->n;
	bool narrowed = false;

	if (*last - first >= s->span && s->span > 0)
		*last = first + s->span - 1;
	for (size_t i = 0; i < s->n_watches;) {
		p->calls += *s->watches[i].token != '\0';
		if (!*s->watches[i].token ||
		    evm_read_logs(p->call, &s->watches[i], first, *last, out, err)) {
			i++;
			continue;
		}
		if (*last == first || p->call->retry_after_us > 0)
			return false;
		*last = first + (*last - first - 1) / 2;
		narrowed = true;
		out->n = before;
		i = 0;
	}
	if (narrowed)
		s->span = *last - first + 1;
	return true;
}

static bool read_blocks(struct pass *p, int64_t first, int64_t last, struct evm_transfers *out,
			struct err *err)
{
	const struct evm_scan *s = p->scan;

	for (int64_t block = first > s->reached ? first : s->reached;
	     block <= last && block <= s->busy_until; block++)
		for (size_t i = 0; i < s->n_watches; i++) {
			p->calls += !*s->watches[i].token;
			if (!*s->watches[i].token &&
			    !evm_read_block(p->call, &s->watches[i], block, out, err))
				return false;
		}
	return true;
}

/* Native transfers have no logs, so whole blocks are read, but only up to shortly after a recipient's
 * account was last seen to change.  A reorganisation may move a transfer to a later block. */
static bool find_busy_blocks(struct pass *p, struct err *err)
{
	struct evm_scan *s = p->scan;
	const char *all = "", *mark;
	bool native = false, busy = false;

	for (size_t i = 0; i < s->n_watches; i++) {
		if (*s->watches[i].token)
			continue;
		if (!evm_account_mark(p->call, s->watches[i].to, p->head.newest, &mark, err))
			return false;
		all = arena_printf(p->call->mem, "%s%s", all, mark);
		native = true;
		busy |= !*mark;
	}
	if (native && (busy || strcmp(all, s->mark) != 0))
		s->busy_until = p->head.newest + p->call->options->settings->evm.confirmations;
	s->mark = all;
	return true;
}

static bool check_not_behind(struct pass *p, int64_t block, struct err *err)
{
	int64_t newest;

	return evm_number(p->call, "eth_blockNumber", &newest, err) &&
	       (newest >= block || err_set(err, ERR_UNAVAILABLE,
					   "EVM node: it has not reached block %" PRId64, block));
}

static bool take_transfer(struct pass *p, struct transfer t, struct err *err)
{
	struct provider_call *c = p->call;
	struct unmatched_transfer found = { .currency = evm_currency_of(c, t.token) };
	bool listed;

	t.chain = p->chain;
	if (t.at_us == 0 && t.block != p->timed_block &&
	    !evm_block_time(c, t.block, &p->timed_at_us, err))
		return false;
	if (t.at_us == 0) {
		p->timed_block = t.block;
		t.at_us = p->timed_at_us ? p->timed_at_us : clock_wall_us(c->docs->clock);
	}
	found.transfer = t;
	found.is_dust = transfer_is_dust(&t, found.currency, c->options->minimums);
	if (!transfers_attribute(c->docs, found, &listed, err))
		return false;
	p->scan->unmatched += listed;
	if (listed && !found.is_dust)
		log_warn("the transfer %s from %s belongs to no invoice; see `pinfold payment ls "
			 "--unmatched`",
			 t.hash, t.from);
	return true;
}

static bool read_final(struct pass *p, struct err *err)
{
	struct evm_scan *s = p->scan;
	const int64_t unread = s->next > s->reached ? s->next : s->reached;
	struct evm_transfers found = { 0 };
	int64_t last = p->head.final;

	if (s->busy_until >= unread + CALLS_PER_STEP && last >= unread + CALLS_PER_STEP)
		last = unread + CALLS_PER_STEP - 1;
	p->calls++;
	if (!read_logs(p, s->next, &last, &found, err) || !check_not_behind(p, last, err) ||
	    !read_blocks(p, s->next, last, &found, err))
		return false;
	for (size_t i = 0; i < found.n; i++)
		if (!take_transfer(p, found.at[i], err))
			return false;
	s->next = last + 1;
	return true;
}

/* Whole blocks are read only when a removal depends on it. */
static bool read_pending(struct pass *p, struct err *err)
{
	struct evm_transfers found = { 0 };

	for (int64_t first = p->head.final < 0 ? 0 : p->head.final + 1, last;
	     first <= p->head.newest; first = last + 1) {
		last = p->head.newest;
		if (!read_logs(p, first, &last, &found, err) ||
		    (p->call->fresh && !read_blocks(p, first, last, &found, err)))
			return false;
	}
	if (p->call->fresh && !check_not_behind(p, p->head.newest, err))
		return false;
	p->scan->pending = "";
	for (size_t i = 0; i < found.n; i++)
		if (!strstr(p->scan->pending, found.at[i].from))
			p->scan->pending = arena_printf(p->call->mem, "%s%s ", p->scan->pending,
							found.at[i].from);
	return true;
}

static bool run_pass(struct pass *p, struct err *err)
{
	struct evm_scan *s = p->scan;
	const int64_t span = s->span;

	if (!evm_read_head(p->call, p->chain, &p->head, err) || !find_busy_blocks(p, err))
		return false;
	while (s->next <= p->head.final && p->calls < CALLS_PER_STEP)
		if (!read_final(p, err))
			return false;
	if (s->next <= p->head.final) {
		if (s->span == span) /* the error that narrowed it may have had another cause */
			s->span = 2 * span < SPAN_MAX ? 2 * span : SPAN_MAX;
		s->passed_at = 0;
		return true;
	}
	if (!read_pending(p, err) || !transfers_retry(p->call->docs, err))
		return false;
	s->current = p->head.current;
	s->passed_at = clock_wall_us(p->call->docs->clock);
	if (s->next > s->reached) {
		const int64_t read_once = s->reached;

		s->reached = s->next;
		s->next = read_once;
	}
	return true;
}

static bool take_progress(const void *ours, struct evm_scan *stored)
{
	const struct evm_scan *s = ours;

	if (s->generation != stored->generation)
		return false;
	*stored = *s;
	return true;
}

bool evm_scan_refresh(struct provider_call *c, int64_t chain, int64_t max_age_us,
		      struct evm_scan *s, struct err *err)
{
	const int64_t now_us = clock_wall_us(c->docs->clock);
	struct scan_edit progress = { take_progress, s };
	const struct job_run run = { .job = "scan for payments on chain",
				     .subject =
					     slice_str(arena_printf(c->mem, "%" PRId64, chain)) };
	struct err why;

	if (!evm_scan_read(c, chain, s, err))
		return false;
	if (!*s->error || s->n_watches == 0) /* the last pass may have been another server's */
		jobs_clear(store_jobs(c->docs->store), run);
	if (*s->error && max_age_us > ERROR_AGE_US)
		max_age_us = ERROR_AGE_US;
	if (s->n_watches == 0 || (s->passed_at > 0 && llabs(now_us - s->passed_at) < max_age_us))
		return true;
	if (run_pass(&(struct pass){ .call = c, .chain = chain, .scan = s, .timed_block = -1 },
		     &why)) {
		s->error = "";
		jobs_clear(store_jobs(c->docs->store), run);
	} else {
		if (strcmp(s->error, provider_error_text(&why, c->mem)) != 0)
			log_err(LOG_WARN, &why, "cannot scan the chain for payments; retrying");
		s->error = provider_error_text(&why, c->mem);
		jobs_fail(store_jobs(c->docs->store), run, s->error);
		s->permanent = why.code == ERR_INVALID;
		s->passed_at = now_us;
	}
	if (!change(c, chain, &progress, err))
		return false;
	if (!progress.changed)
		s->passed_at = 0;
	c->more |= s->passed_at == 0;
	return true;
}

bool evm_scan_all(struct provider_call *c, int64_t max_age_us, struct err *err)
{
	CLEANUP(json_decref) json_t *all = NULL;
	struct evm_scan scan;

	if (!documents_all(c->docs, scan_name(""), &all, err))
		return false;
	for (void *it = json_object_iter(all); it; it = json_object_iter_next(all, it))
		if (!evm_scan_refresh(c, strtoll(json_object_iter_key(it), NULL, 10), max_age_us,
				      &scan, err))
			return false;
	return true;
}

static bool set_floor(const void *floor, struct evm_scan *s)
{
	const struct evm_scan *f = floor;

	s->floor = f->floor;
	s->floor_until = f->floor_until;
	s->generation++;
	return true;
}

bool evm_scan_look_back(struct provider_call *c, int64_t backup_us, int64_t *chain, struct err *err)
{
	struct evm_scan floor = { .floor = 1,
				  .floor_until = clock_wall_us(c->docs->clock) / US_PER_DAY };
	int64_t high, at_us;

	if (!evm_number(c, "eth_chainId", chain, err) ||
	    !evm_number(c, "eth_blockNumber", &high, err))
		return false;
	while (floor.floor < high) {
		const int64_t middle = floor.floor + (high - floor.floor) / 2;

		at_us = 0;
		for (int64_t block = middle;
		     at_us == 0 && block <= high && block < middle + CALLS_PER_STEP; block++)
			if (!evm_block_time(c, block, &at_us, err))
				return false;
		if (at_us > 0 && at_us < backup_us)
			floor.floor = middle + 1;
		else
			high = middle;
	}
	return change(c, *chain, &(struct scan_edit){ set_floor, &floor }, err);
}
