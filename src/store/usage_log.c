#include "store/usage_log.h"

#include <endian.h>

#include "store/handle.h"
#include "store/shown.h"
#include "store/streams.h"
#include "store/usage_writes.h"

struct __attribute__((packed)) body { /* big-endian; the CID follows */
	uint8_t pin[16];
	uint64_t bytes_before, bytes_after;
	uint16_t copies_before, copies_after;
	uint8_t may_repeat;
};

struct usage_level usage_level_of(const struct owner_pin *pin)
{
	unsigned copies = pin ? shown_pinned(pin) : 0;

	return copies > 0 && pin->size > 0 ? (struct usage_level){ pin->size, (uint16_t)copies }
					   : (struct usage_level){ 0 };
}

struct slice usage_stream(struct slice owner, struct arena *mem)
{
	return slice_str(arena_printf(mem, USAGE_STREAM_PREFIX "%.*s", SLICE_FMT(owner)));
}

struct event_row usage_event_row(struct slice owner, const struct usage_event *e, int64_t at_us,
				 uint64_t cause, struct arena *mem)
{
	struct body *body = arena_alloc(mem, sizeof(*body) + e->cid.len);
	struct event_row row = {
		.stream = usage_stream(owner, mem),
		.shard = e->pin.bytes[15] % USAGE_SHARDS,
		.hour = hour_of(at_us),
		.at = at_us,
		.subject = owner,
		.amount = (__int128)e->after.bytes - e->before.bytes,
		.body = SLICE_OF(body, sizeof(*body) + e->cid.len),
	};
	uint64_t id[2] = { htobe64(cause) };

	*body = (struct body){ { 0 },
			       htobe64(e->before.bytes),
			       htobe64(e->after.bytes),
			       htobe16(e->before.copies),
			       htobe16(e->after.copies),
			       e->may_repeat };
	memcpy(body->pin, e->pin.bytes, sizeof(body->pin));
	if (e->cid.len > 0)
		memcpy(body + 1, e->cid.ptr, e->cid.len);
	id[1] = htobe64(siphash24(e->pin.bytes, row.body));
	memcpy(row.id.bytes, id, sizeof(id));
	return row;
}

uint64_t usage_event_version(const struct event_row *row)
{
	uint64_t version;

	memcpy(&version, row->id.bytes, sizeof(version));
	return be64toh(version);
}

bool usage_event_decode(struct slice bytes, struct usage_event *out)
{
	struct body body;

	if (bytes.len < sizeof(body))
		return false;
	memcpy(&body, bytes.ptr, sizeof(body));
	*out = (struct usage_event){
		.before = { be64toh(body.bytes_before), be16toh(body.copies_before) },
		.after = { be64toh(body.bytes_after), be16toh(body.copies_after) },
		.may_repeat = body.may_repeat != 0,
		.cid = SLICE_OF(bytes.ptr + sizeof(body), bytes.len - sizeof(body)),
	};
	memcpy(out->pin.bytes, body.pin, sizeof(body.pin));
	return body.may_repeat <= 1;
}

/* Differs between any two states of a CID's records. */
static uint64_t fingerprint(const struct cid_view *view)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < view->n_facts; i++)
		sum += view->facts[i].rev;
	for (size_t i = 0; i < view->n_copies; i++)
		sum += view->copies[i].gen + view->copies[i].stamp;
	return sum;
}

/* Whether another writer may have charged for a copy.  A first fetch that is under way shows that none has. */
static bool may_be_charged(const struct derivation *how, const struct cid_view *view)
{
	for (const struct copy *c = view->copies; c && c < view->copies + view->n_copies; c++) {
		if (c->stamp > 0 && (how->anew || !copy_is_first_fetch(c)))
			return true;
	}
	return false;
}

bool usage_has_expired(const struct owner_pin *pin, int64_t now_us)
{
	return pin->expires_at > (int64_t)pin->rev && pin->expires_at < now_us;
}

void usage_writes(const struct derivation *how, const struct cid_view *view,
		  const struct owner_pin *key, const struct owner_pin *was,
		  const struct owner_pin *is, int64_t now_us)
{
	const struct usage_event e = { key->request_id, usage_level_of(was), usage_level_of(is),
				       how->cluster, view->cid };
	struct event_row *row;

	if (usage_event_restates(&e) && !(how->cluster && may_be_charged(how, view)))
		return;
	if (was && usage_has_expired(was, now_us) && (!is || is->expires_at == was->expires_at))
		now_us = was->expires_at;
	else if (was && now_us <= was->changed_at) /* the clock was set back */
		now_us = was->changed_at + 1;
	row = arena_new_of(how->out->mem, struct event_row);
	*row = usage_event_row(key->owner, &e, now_us > 0 ? now_us : 0,
			       how->cluster ? how->version : fingerprint(view), how->out->mem);
	write_list_add(how->out, (struct store_write){
					 .table = TABLE_EVENT_LOG, .kind = WRITE_PUT, .row = row });
}

void usage_restate(const struct folded_view *view, const struct derive_now *now,
		   struct write_list *out)
{
	const struct derivation how = { out, view->version, .cluster = true, .anew = true };

	for (size_t i = 0; i < view->n_requests; i++) {
		const struct request *r = &view->requests[i];
		struct owner_pin pin = { .owner = r->create->owner,
					 .request_id = r->create->request_id };

		if (request_has_row(r))
			pin = derive_owner_pin(view, r, now, NULL);
		usage_writes(&how, view->view, &pin, &pin, &pin, now->now_us);
	}
}

bool write_usage_first(struct store *store, const struct write_list *list, struct err *err)
{
	struct write_list events = { .mem = list->mem }, rest = events;

	for (size_t i = 0; i < list->n; i++)
		write_list_add(list->at[i].table == TABLE_EVENT_LOG ? &events : &rest, list->at[i]);
	return (events.n == 0 || store->ops->write(store->backend, events.at, events.n, err)) &&
	       (rest.n == 0 || store->ops->write(store->backend, rest.at, rest.n, err));
}
