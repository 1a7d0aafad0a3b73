#include "service/audit/audit.h"

#include <pthread.h>

#include "base/alloc.h"
#include "base/single_flight.h"
#include "service/audit/chains.h"
#include "service/audit/pin_events.h"
#include "json/json_writer.h"

#define FLUSH_US      US_PER_S
#define CHECKPOINT_US (10 * US_PER_S)
#define BURST_S       10 /* seconds of the rate limit that may be used at once */
#define QUIET_SHARE   8  /* an owner is quiet while it uses less than this part of the rate */
#define OWNER_SLOTS   1024

enum queue_class { QUEUE_READS, QUEUE_DENIALS, QUEUE_CLASSES };

struct queued {
	struct queued *next;
	struct arena *mem;
	struct audit_event event;
	int64_t time;
};

struct budget { /* each is the mono us at which a bucket is full again */
	int64_t shared, reserve;
	int64_t owners[OWNER_SLOTS]; /* by the hash of the caller's owner; dropped records count */
};

struct audit {
	struct audit_options options;
	struct personal_keys personal;
	struct chains *chains;
	struct pin_events *pin_events;
	pthread_mutex_t flushing;        /* held while queued records and checkpoints are written */
	int64_t flush_at, checkpoint_at; /* mono us; audit_step() alone uses them */
	atomic_bool active;              /* something was recorded since the last checkpoint */
	pthread_mutex_t lock;            /* guards what follows */
	struct queued *first, **last;
	size_t n_queued[QUEUE_CLASSES];
	struct budget budgets[QUEUE_CLASSES];
	uint64_t dropped;
};

struct audit *audit_new(const struct audit_options *options)
{
	struct audit *audit = xcalloc(1, sizeof(*audit));
	const struct audit_options *o = options;

	audit->options = *o;
	audit->personal = (struct personal_keys){ .docs = { .store = o->store, .clock = o->clock },
						  .cache = cache_new(o->clock),
						  .rand = o->rand,
						  .creations = single_flight_new() };
	audit->chains = chains_new(o->store, o->clock, o->rand, o->secrets);
	audit->last = &audit->first;
	pthread_mutex_init(&audit->flushing, NULL);
	audit->pin_events = pin_events_new();
	pthread_mutex_init(&audit->lock, NULL);
	return audit;
}

void audit_free(struct audit *audit)
{
	if (!audit)
		return;
	while (audit->first) {
		struct queued *item = audit->first;

		audit->first = item->next;
		arena_free(item->mem);
	}
	pin_events_free(audit->pin_events);
	chains_free(audit->chains);
	cache_free(audit->personal.cache);
	single_flight_free(audit->personal.creations);
	pthread_mutex_destroy(&audit->lock);
	pthread_mutex_destroy(&audit->flushing);
	xfree(audit);
}

const struct audit_options *audit_options_of(const struct audit *audit)
{
	return &audit->options;
}

const struct personal_keys *audit_personal_keys(const struct audit *audit)
{
	return &audit->personal;
}

/* ---- writing ---------------------------------------------------------------------------- */

static void count(struct audit *audit, enum metric_audit result, uint64_t n)
{
	metrics_add(audit->options.metrics, METRIC_AUDIT_RECORDS, result, 0, n);
}

static void activate(struct audit *audit)
{
	if (!atomic_load(&audit->active) && !atomic_exchange(&audit->active, true) &&
	    audit->options.wake)
		audit->options.wake(audit->options.wake_ctx);
}

static void write_personal(const struct audit_event *e, struct buf *out)
{
	struct json_writer w = json_writer(out);

	json_begin_object(&w);
	if (e->who)
		json_key_cstr(&w, "subject", e->who->subject);
	if (e->who && *e->who->session_id)
		json_key_cstr(&w, "session", e->who->session_id);
	if (e->who || memcmp(&e->address, &(struct ip){ 0 }, sizeof(e->address)) != 0)
		json_key_cstr(&w, "address",
			      ip_is_unreadable(&e->address) ? "unknown"
							    : ip_text(&e->address).text);
	if (e->target.len > 0)
		json_key_str(&w, "target", e->target);
	json_key_cstr(&w, "reason", e->reason);
	json_end_object(&w);
}

bool audit_load_key(struct audit *audit, struct slice owner, struct err *err)
{
	struct digest key;
	bool found;

	return personal_key_find(&audit->personal, owner, &key, &found, err);
}

static bool begin_event(struct audit *audit, const struct audit_event *e, int64_t time,
			struct arena *mem, struct audit_pending *out, struct err *err)
{
	CLEANUP(buf_free) struct buf text = { 0 };
	struct json_writer w = json_writer(&text);
	const char *personal;
	struct digest key;

	if (!personal_key_ensure(&audit->personal, e->owner, &key, err))
		return false;
	buf_reserve(&text, 512);
	write_personal(e, &text);
	personal = seal(&key, buf_slice(&text), audit->options.rand, mem);
	text.len = 0;
	json_begin_object(&w);
	json_key_i64(&w, "time", time);
	json_key_cstr(&w, "action", action_info(e->action)->name);
	json_key_str(&w, "operation", e->operation);
	json_key_cstr(&w, "decision", e->granted ? "granted" : "denied");
	json_key_cstr(&w, "outcome", e->outcome);
	if (e->who)
		json_key_cstr(&w, "method", auth_method_name(e->who->method));
	json_key_cstr(&w, "key", personal_key_name(&key, mem));
	json_key_cstr(&w, "personal", personal);
	json_end_object(&w);
	out->chain = chains_begin(audit->chains, e->owner, buf_slice(&text), mem, &out->row);
	return true;
}

static bool write_event(struct audit *audit, const struct audit_event *e, int64_t time,
			struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct audit_pending pending;
	bool ok;

	if (!begin_event(audit, e, time, mem, &pending, err))
		return false;
	ok = store_append(audit->options.store, &pending.row, 1, err);
	chains_end(audit->chains, pending.chain, ok);
	return ok;
}

bool audit_prepare(struct audit *audit, const struct audit_event *event, struct arena *mem,
		   struct audit_pending *out, struct err *err)
{
	out->chain = NULL;
	if (audit->options.level == AUDIT_OFF ||
	    begin_event(audit, event, clock_wall_us(audit->options.clock), mem, out, err))
		return true;
	count(audit, AUDIT_FAILED, 1);
	return err_wrap(err, "cannot write an audit record");
}

void audit_commit(struct audit *audit, struct audit_pending *pending, bool written)
{
	if (!pending->chain)
		return;
	chains_end(audit->chains, TAKE(pending->chain), written);
	count(audit, written ? AUDIT_WRITTEN : AUDIT_FAILED, 1);
	activate(audit);
}

bool audit_append(struct audit *audit, const struct audit_event *event, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct audit_pending pending;
	bool ok;

	if (!audit_prepare(audit, event, mem, &pending, err))
		return false;
	ok = !pending.chain || store_append(audit->options.store, &pending.row, 1, err);
	audit_commit(audit, &pending, ok);
	return ok || err_wrap(err, "cannot write an audit record");
}

bool audit_job_removed(void *job, struct slice pins, struct arena *mem UNUSED, struct err *err)
{
	const struct audit_job *j = job;

	return audit_append(j->audit,
			    &(struct audit_event){
				    .action = ACTION_PINS_DELETE,
				    .operation = slice_str(j->operation),
				    .owner = j->owner,
				    .target = pins,
				    .granted = true,
				    .reason = j->reason,
				    .outcome = "ok",
			    },
			    err);
}

/* ---- the queue -------------------------------------------------------------------------- */

/* Failed changes share the budget of denials, so that reads cannot crowd either out. */
static enum queue_class class_of(const struct audit_event *event)
{
	return event->granted && !action_info(event->action)->mutates ? QUEUE_READS : QUEUE_DENIALS;
}

static bool take_token(int64_t *full_at, int64_t now, int64_t cost)
{
	*full_at = *full_at > now ? *full_at : now;
	if (*full_at + cost > now + BURST_S * US_PER_S)
		return false;
	*full_at += cost;
	return true;
}

static bool take_budget(struct audit *audit, enum queue_class class, const struct principal *who)
{
	const int64_t now = clock_mono_us(audit->options.clock),
		      cost = US_PER_S / audit->options.rate;
	const size_t burst = (size_t)BURST_S * audit->options.rate;
	struct budget *b = &audit->budgets[class];
	int64_t *own = &b->owners[slice_hash(slice_str(who ? who->owner : "")) % OWNER_SLOTS];
	bool quiet, ok;

	pthread_mutex_lock(&audit->lock);
	quiet = take_token(own, now, cost * QUIET_SHARE);
	ok = (audit->n_queued[class] < burst && take_token(&b->shared, now, cost)) ||
	     (quiet && audit->n_queued[class] < 2 * burst && take_token(&b->reserve, now, cost));
	audit->n_queued[class] += ok;
	audit->dropped += !ok;
	pthread_mutex_unlock(&audit->lock);
	return ok;
}

static struct queued *copy_event(const struct audit_event *event, int64_t time)
{
	struct arena *mem = arena_new();
	struct queued *item = arena_new_of(mem, struct queued);
	struct audit_event *copy = &item->event;

	*item = (struct queued){ .mem = mem, .event = *event, .time = time };
	if (event->who)
		copy->who = memcpy(arena_new_of(mem, struct principal), event->who,
				   sizeof(*event->who));
	copy->target.len =
		copy->target.len < AUDIT_TARGET_MAX ? copy->target.len : AUDIT_TARGET_MAX;
	copy->target = arena_copy(mem, copy->target);
	copy->operation = arena_copy(mem, event->operation);
	copy->owner = arena_copy(mem, event->owner);
	copy->reason = arena_printf(mem, "%s", event->reason);
	copy->outcome = arena_printf(mem, "%s", event->outcome);
	return item;
}

void audit_queue(struct audit *audit, const struct audit_event *event)
{
	enum queue_class class = class_of(event);

	if (audit->options.level < (class == QUEUE_READS ? AUDIT_ALL : AUDIT_CHANGES))
		return;
	if (take_budget(audit, class, event->who)) {
		struct queued *item = copy_event(event, clock_wall_us(audit->options.clock));

		pthread_mutex_lock(&audit->lock);
		*audit->last = item;
		audit->last = &item->next;
		pthread_mutex_unlock(&audit->lock);
	} else {
		count(audit, AUDIT_DROPPED, 1);
	}
	activate(audit);
}

void audit_pin_status(struct audit *audit, const struct owner_pin *pin, bool removed)
{
	const bool wanted = removed ? pin->expires_at != 0 &&
					      pin->expires_at <= clock_wall_us(audit->options.clock)
				    : pin->status == STATUS_FAILED;

	if (!wanted || audit->options.level == AUDIT_OFF)
		return;
	if (!pin_events_add(audit->pin_events, pin, removed)) {
		pthread_mutex_lock(&audit->lock);
		audit->dropped++;
		pthread_mutex_unlock(&audit->lock);
		count(audit, AUDIT_DROPPED, 1);
	}
	activate(audit);
}

static void pop_first(struct audit *audit, struct queued *item)
{
	pthread_mutex_lock(&audit->lock);
	audit->first = item->next;
	if (!audit->first)
		audit->last = &audit->first;
	audit->n_queued[class_of(&item->event)]--;
	pthread_mutex_unlock(&audit->lock);
	arena_free(item->mem);
}

static bool write_dropped(struct audit *audit, uint64_t dropped, struct err *err)
{
	CLEANUP(buf_free) struct buf text = { 0 };
	struct json_writer w = json_writer(&text);

	json_begin_object(&w);
	json_key_i64(&w, "time", clock_wall_us(audit->options.clock));
	json_key_cstr(&w, "action", "audit:overflow");
	json_key_u64(&w, "dropped", dropped);
	json_end_object(&w);
	if (!chains_append(audit->chains, SLICE_LIT(""), buf_slice(&text), err))
		return false;
	pthread_mutex_lock(&audit->lock);
	audit->dropped -= dropped;
	pthread_mutex_unlock(&audit->lock);
	return true;
}

/* Writes what was queued when it began.  A record that cannot be written stays queued. */
static bool write_queue(struct audit *audit, struct err *err)
{
	uint64_t dropped;
	size_t n;

	pthread_mutex_lock(&audit->lock);
	n = audit->n_queued[QUEUE_READS] + audit->n_queued[QUEUE_DENIALS];
	dropped = audit->dropped;
	pthread_mutex_unlock(&audit->lock);
	for (; n > 0; n--) {
		struct queued *item;

		pthread_mutex_lock(&audit->lock);
		item = audit->first;
		pthread_mutex_unlock(&audit->lock);
		if (!item)
			break;
		if (!write_event(audit, &item->event, item->time, err))
			return false;
		count(audit, AUDIT_WRITTEN, 1);
		pop_first(audit, item);
	}
	return dropped == 0 || write_dropped(audit, dropped, err);
}

static bool flush(struct audit *audit, bool checkpoint, struct err *err)
{
	bool ok;

	pthread_mutex_lock(&audit->flushing);
	ok = write_queue(audit, err) && pin_events_write(audit->pin_events, audit, err) &&
	     (!checkpoint || chains_checkpoint(audit->chains, err));
	pthread_mutex_unlock(&audit->flushing);
	return ok || err_wrap(err, "cannot write the audit log");
}

bool audit_flush(struct audit *audit, struct err *err)
{
	return flush(audit, true, err);
}

bool audit_step(struct audit *audit, int64_t *due_us, struct err *err)
{
	int64_t now = clock_mono_us(audit->options.clock);
	bool checkpoint;

	*due_us = INT64_MAX;
	if (!atomic_load(&audit->active))
		return true;
	if (audit->checkpoint_at == 0) {
		audit->flush_at = now + FLUSH_US;
		audit->checkpoint_at = now + CHECKPOINT_US;
	}
	*due_us = audit->flush_at;
	if (now < audit->flush_at)
		return true;
	*due_us = audit->flush_at = now + FLUSH_US;
	checkpoint = now >= audit->checkpoint_at;
	if (checkpoint)
		atomic_store(&audit->active, false);
	if (!flush(audit, checkpoint, err)) {
		atomic_store(&audit->active, true);
		return false;
	}
	if (checkpoint)
		audit->checkpoint_at = 0;
	return true;
}
