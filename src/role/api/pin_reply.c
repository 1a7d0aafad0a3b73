#include "role/api/pin_reply.h"

#include "model/cluster_pin.h"
#include "model/origin_url.h"
#include "service/offsite_state.h"
#include "service/origin_status.h"
#include "service/scrub_state.h"
#include "store/kept.h"
#include "store/shown.h"

#define QUEUE_LOOK 256 /* rows of a peer's queue that are read for a position */

/* The place of a copy among what its peer has not settled.  False if that cannot be read soon, as beside
 * a frozen database node. */
static bool find_place(struct call *c, const struct copy *copy, struct queue_place *out)
{
	struct peer_open *rows;
	struct err ignored;
	size_t n;

	if (!store_glance_at_open_copies(c->api->options.store, copy->peer_no, QUEUE_LOOK, c->mem,
					 &rows, &n, &ignored))
		return false;
	*out = (struct queue_place){ .position = 1, .at_least = n == QUEUE_LOOK };
	for (size_t i = 0; i < n; i++) {
		bool before =
			rows[i].priority > copy->priority ||
			(rows[i].priority == copy->priority && rows[i].since < copy->assigned_at);

		out->length += rows[i].desired;
		out->position += rows[i].desired && before;
	}
	if (out->length < out->position)
		out->length = out->position;
	return true;
}

static const struct copy *copy_of(const struct cid_view *view, uint32_t peer_no)
{
	size_t i = 0;

	while (view->copies[i].peer_no != peer_no)
		i++;
	return &view->copies[i];
}

/* `all` tells since when the copies wait that are shown. */
static void look_queues(struct call *c, const struct cid_view *all, struct pin_extra *extra)
{
	const struct cid_view *view = extra->view;
	struct queue_place *places = arena_new_array(c->mem, struct queue_place, view->n_copies);

	for (size_t i = 0; i < view->n_copies; i++) {
		const struct copy *copy = copy_of(all, view->copies[i].peer_no);

		if (copy->desired && copy_status(&view->copies[i]).progress == PROGRESS_WAITING &&
		    !copy_is_lost(copy) && !find_place(c, copy, &places[i]))
			break;
	}
	extra->places = places;
}

/* A first fetch after a long wait is stored late, so its worker may know more than the view. */
static void look_progress(struct call *c, const struct owner_pin *row, struct pin_extra *extra)
{
	const size_t n = extra->view->n_copies;
	struct kubo_progress *progress = arena_new_array(c->mem, struct kubo_progress, n);
	struct fetch_sample *samples = arena_new_array(c->mem, struct fetch_sample, n);
	const int64_t now = clock_wall_us(c->api->options.clock);
	struct copy *copies = arena_new_array(c->mem, struct copy, n);
	struct cid_view *view = arena_new_of(c->mem, struct cid_view);

	*view = *extra->view;
	for (size_t i = 0; i < n; i++) {
		struct copy *copy = &copies[i];

		*copy = view->copies[i];
		if (copy_status(copy).progress != PROGRESS_FETCHING && copy->stamp > 0)
			continue;
		if (!nodes_progress(c->api->options.nodes, copy->peer_no, view->cid, &progress[i]))
			continue;
		copy_show_fetching(copy);
		samples[i] = (struct fetch_sample){
			.blocks = progress[i].nodes,
			.bytes = progress[i].bytes,
			.running_us =
				now - (copy->observed_at > 0 ? copy->observed_at : row->created_at),
		};
	}
	view->copies = copies;
	extra->view = view;
	extra->progress = progress;
	extra->unfinished = unfinished_of(copies, samples, n, copy_need(row->mode, row->cid));
}

/* A round that began before the pin was made would tell that somebody else had the content. */
static bool look_scrubs(struct call *c, const struct owner_pin *row, const struct cid_view *all,
			struct pin_extra *extra, struct err *err)
{
	const struct documents docs = { c->api->options.store, c->api->options.clock };
	int64_t *at = arena_new_array(c->mem, int64_t, extra->view->n_copies);

	for (size_t i = 0; i < extra->view->n_copies; i++) {
		const struct copy *copy = copy_of(all, extra->view->copies[i].peer_no);
		struct scrub_state state;

		if (!copy_is_confirmed(copy))
			continue;
		if (!scrub_state_load(&docs, copy->peer_no, &state, err))
			return false;
		at[i] = scrub_state_checked_at(&state, store_bucket(docs.store, row->cid), copy);
		at[i] = at[i] < request_made_at(row->created_at, row->rev) ? 0 : at[i];
	}
	extra->scrubbed_at = at;
	return true;
}

bool pin_reply_delegates(struct call *c, struct pin_extra *extra, struct err *err)
{
	if (!c->psa)
		return true;
	extra->delegates = c->api->delegates;
	return delegates_refresh(extra->delegates, err);
}

/* All facts and peers are read for it, so of a pin with all its copies it is not asked, but for one
 * that is wanted everywhere: how many those are only the peers tell. */
static bool look_shortage(struct call *c, const struct owner_pin *row, struct pin_extra *extra,
			  struct err *err)
{
	const struct api_orders *o = &c->api->options.orders;
	struct cid_view all;
	int32_t n = 0;

	for (size_t i = 0; i < extra->view->n_copies; i++)
		n += extra->view->copies[i].desired && !copy_is_lost(&extra->view->copies[i]);
	if (!o->shortage || (row->rf_max != REPLICAS_EVERYWHERE && n >= row->rf_max))
		return true;
	return store_view(c->api->options.store, row->cid, c->mem, &all, err) &&
	       o->shortage(o->ctx, &all, &row->request_id, c->mem, &extra->shortage, err);
}

static bool look_wishes(struct call *c, const struct owner_pin *row, struct pin_extra *extra,
			struct err *err)
{
	const struct fact *creation;

	if (!store_creation(c->api->options.store, row, c->mem, &creation, err))
		return false;
	if (creation) {
		extra->allocations = creation->allocations;
		extra->source_created = cluster_pin_created(creation, c->mem);
	}
	return true;
}

bool pin_reply_kept(struct call *c, const struct owner_pin *row, struct pin_extra *extra,
		    struct err *err)
{
	extra->kept = NULL;
	if (c->psa || row->status == STATUS_PINNED || row->status == STATUS_EXPIRING)
		return true;
	return store_find_kept(c->api->options.store, row, c->mem, &extra->kept, err);
}

bool pin_reply_entry(struct call *c, const struct owner_pin *row, struct pin_extra *extra,
		     struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = NULL;
	struct entry_notes *notes;
	struct cid_view view;

	extra->entry = NULL;
	if (c->psa || !owner_is_lost_found(row->owner))
		return true;
	mem = arena_new();
	extra->entry = notes = arena_new_of(c->mem, struct entry_notes);
	return store_view(c->api->options.store, row->cid, mem, &view, err) &&
	       lost_found_notes(c->api->options.store, row, &view, notes, err);
}

/* The off-site copy and the pin's own gateways.  A pin without either costs no read. */
static bool look_outside(struct call *c, const struct owner_pin *row, struct pin_extra *extra,
			 struct err *err)
{
	const struct documents docs = { .store = c->api->options.store,
					.clock = c->api->options.clock };
	const struct offsite_pin *pin;
	struct offsite_record record;
	struct cid cid;

	if (!cid_decode(row->cid, &cid, err))
		return false;
	extra->origins = arena_new_array(c->mem, struct shown_origin, row->origins.n);
	extra->n_origins = 0;
	for (size_t i = 0; i < row->origins.n; i++) {
		struct shown_origin origin = { .url = origin_gateway(row->origins.at[i], c->mem) };
		bool found = false;

		if (origin.url &&
		    !documents_get_record(&docs,
					  origin_status_name(&cid, row->owner, origin.url, c->mem),
					  c->mem, &origin.status, &found, err))
			return false;
		if (found)
			extra->origins[extra->n_origins++] = origin;
	}
	if (!api_has_offsite(&c->api->options))
		return true;
	if (!offsite_record_read(&docs, &cid, c->mem, &record, err))
		return false;
	pin = offsite_record_pin(&record, &row->request_id);
	extra->offsite = offsite_state_name(pin ? pin->state : OFFSITE_WAITING);
	return true;
}

bool pin_reply_look(struct call *c, const struct owner_pin *row, struct pin_extra *extra,
		    struct err *err)
{
	struct store *store = c->api->options.store;
	struct peer_row *peers = NULL;
	struct cid_view all;

	if (!store_copies(store, row->cid, c->mem, &all, err) ||
	    !pin_reply_kept(c, row, extra, err) || !pin_reply_entry(c, row, extra, err))
		return false;
	if (!c->psa && (!store_peers_of(store, &all, c->mem, &peers, &extra->n_peers, err) ||
			!look_wishes(c, row, extra, err)))
		return false;
	if (!c->psa && !look_outside(c, row, extra, err))
		return false;
	extra->peers = peers;
	extra->liveness = call_liveness(c);
	extra->admin = call_is_operator(c);
	extra->view = shown_view(row, &all, store_zones(store, c->mem), c->mem);
	look_progress(c, row, extra);
	look_queues(c, &all, extra);
	if ((!c->psa && !look_scrubs(c, row, &all, extra, err)) ||
	    !look_shortage(c, row, extra, err))
		return false;
	if (!c->psa && extra->shortage.n > 0) { /* for the names of the excluded peers */
		if (!store_recent_peers(store, c->mem, &peers, &extra->n_peers, err))
			return false;
		extra->peers = peers;
	}
	return true;
}

void pin_reply_write(struct pin_reply *reply, const struct owner_pin *row)
{
	struct json_writer w = reply_writer(reply->call);

	reply->call->id = row->request_id;
	reply->extra.published = reply->call->api->published;
	reply->call->res->body.len = 0;
	if (reply->call->psa)
		psa_write_status(&w, row, &reply->extra);
	else
		v1_write_pin(&w, row, &reply->extra);
}

static void encode(void *ctx, const struct pins_result *result, struct arena *mem,
		   uint16_t *http_status, struct slice *body)
{
	struct pin_reply *reply = ctx;

	*http_status = (uint16_t)reply->status;
	if (!reply->body || !result->pin)
		return;
	pin_reply_write(reply, result->pin);
	*body = arena_copy(mem, buf_slice(&reply->call->res->body));
}

struct pins_call pin_reply_call(struct pin_reply *reply)
{
	struct pins_call call = call_pins(reply->call);

	call.encode = encode;
	call.encode_ctx = reply;
	return call;
}

void pin_reply_etag(struct call *c, uint64_t rev)
{
	if (!c->psa)
		http_response_header(
			c->res, "ETag",
			slice_str(arena_printf(c->mem, "\"%llu\"", (unsigned long long)rev)));
}

/* Of a reply that was kept: its body tells the request and its revision. */
static void look_again(struct call *c, struct slice body)
{
	static const struct json_limits limits = { .max_depth = 8 };
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct ulid request_id;
	const char *id, *rev;
	struct err ignored;

	if (body.len == 0 || !json_parse(body, &limits, &doc, &ignored))
		return;
	id = json_string_value(json_object_get(json_root(doc), c->psa ? "requestid" : "id"));
	if (id && ulid_parse(slice_str(id), &request_id, &ignored))
		c->id = request_id;
	rev = json_string_value(json_object_get(json_root(doc), "revision"));
	if (rev)
		pin_reply_etag(c, strtoull(rev, NULL, 10));
}

bool pin_reply_result(struct pin_reply *reply)
{
	const struct pins_result *result = &reply->result;
	struct call *c = reply->call;

	if (result->outcome != PINS_DONE)
		return reply_outcome(c, result);
	reply_when_durable(c, reply->mark);
	if (result->replayed) {
		http_response_header(c->res, "Idempotency-Replayed", SLICE_LIT("true"));
		buf_add_slice(&c->res->body, result->body);
		look_again(c, result->body);
		return result->body.len ? reply_json(c, result->http_status)
					: reply_empty(c, result->http_status);
	}
	if (!reply->body)
		return reply_empty(c, reply->status);
	if (c->res->body.len == 0) /* else encode() has written it */
		pin_reply_write(reply, result->pin);
	pin_reply_etag(c, result->pin->rev);
	return reply_json(c, reply->status);
}
