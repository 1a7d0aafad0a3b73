#include "role/api/pin_json.h"

#include <assert.h>
#include <stdio.h>

#include "content/published.h"
#include "model/cid.h"
#include "model/duration.h"
#include "model/origin_url.h"
#include "model/time_text.h"
#include "store/damage_index.h"
#include "store/shown.h"

/* ---- reading ---------------------------------------------------------------------------- */

struct fields { /* every member that a pin may have in any object */
	struct slice id, cid, name, mode, ttl, key;
	const json_t *origins, *allocations, *meta;
	bool inherit;
	struct settings_json settings;
};

#define AT(member) .offset = offsetof(struct fields, member)

static const struct json_field psa_fields[] = {
	{ "cid", JSON_STR, .required = true, AT(cid) },
	{ "name", JSON_STR, AT(name), .nullable = true },
	{ "origins", JSON_LIST, AT(origins), .nullable = true },
	{ "meta", JSON_MAP, AT(meta), .nullable = true },
};

/* Kubo sends every address of its host, although the specification allows 20. */
#define PSA_ORIGINS_MAX 1000

#define OF_UPDATE  (1U << V1_PIN_PATCH_LINE)
#define OF_PATCH   (1U << V1_PIN_PATCH | OF_UPDATE)
#define OF_REPLACE (1U << V1_PIN_REPLACE)
#define OF_LINE    (1U << V1_PIN_LINE)
#define OF_NEW     (1U << V1_PIN_CREATE | OF_REPLACE | OF_LINE)

/* The members that are not in the table of settings. */
static const struct {
	unsigned forms;
	struct json_field field;
} v1_fields[] = {
	{ OF_NEW, { "cid", JSON_STR, .required = true, AT(cid) } },
	{ OF_NEW, { "allocations", JSON_LIST, AT(allocations) } },
	{ OF_NEW, { "mode", JSON_STR, AT(mode) } },
	{ OF_NEW | OF_PATCH, { "ttl", JSON_STR, AT(ttl) } },
	{ OF_REPLACE, { "inherit", JSON_FLAG, AT(inherit) } },
	{ OF_LINE | OF_UPDATE, { "key", JSON_STR, AT(key) } },
	{ OF_UPDATE, { "id", JSON_STR, .required = true, AT(id) } },
};

bool v1_read_strings(const json_t *value, const char *name, size_t max, struct arena *mem,
		     struct slice_list *out, struct err *err)
{
	*out = (struct slice_list){ NULL, 0 };
	return !value || json_strings(value, name, max, mem, &out->at, &out->n, err);
}

static bool read_cid(struct slice text, struct arena *mem, struct pin_ask *out, struct err *err)
{
	struct cid *cid = arena_new_of(mem, struct cid);

	if (!cid_parse(text, cid, &out->cid_base, err))
		return false;
	out->cid = cid_slice(cid);
	return true;
}

bool psa_read_pin(const json_t *body, struct arena *mem, struct pin_ask *out, struct err *err)
{
	struct fields f = { 0 };
	uint64_t given;

	*out = (struct pin_ask){ 0 };
	if (!json_fields(body, "", psa_fields, ARRAY_LEN(psa_fields), JSON_UNKNOWN_IGNORED, &f,
			 &given, err))
		return false;
	out->name = f.name;
	out->given = (f.name.ptr ? SETTING_NAME : 0) | (f.meta ? SETTING_META : 0);
	return read_cid(f.cid, mem, out, err) &&
	       v1_read_strings(f.origins, "origins", PSA_ORIGINS_MAX, mem, &out->origins, err) &&
	       origins_refuse_urls(out->origins, err) &&
	       (!f.meta || settings_json_meta(f.meta, mem, &out->meta, err));
}

bool v1_read_duration(struct slice text, const char *name, int64_t *us, struct err *err)
{
	return duration_parse(text, us, err) || err_wrap(err, "%s", name);
}

static bool read_ttl(struct slice ttl, struct pin_ask *out, struct err *err)
{
	if (!ttl.ptr)
		return true;
	if (out->given & SETTING_EXPIRY)
		return err_set(err, ERR_INVALID, "set either ttl or expires, not both");
	out->given |= SETTING_EXPIRY;
	if (!v1_read_duration(ttl, "ttl", &out->ttl_us, err))
		return false;
	if (out->ttl_us == 0)
		return err_set(
			err, ERR_INVALID,
			"ttl is \"0s\"; it must be positive. For no expiry, set \"expires\": null");
	return true;
}

static bool read_mode(struct slice mode, struct pin_ask *out, struct err *err)
{
	if (mode.ptr && !slice_eq_str(mode, "recursive") && !slice_eq_str(mode, "direct"))
		return err_set(err, ERR_INVALID, "mode must be \"recursive\" or \"direct\"");
	out->direct = slice_eq_str(mode, "direct");
	return true;
}

bool v1_read_pin(const json_t *body, enum v1_pin_form form, struct arena *mem, struct pin_ask *out,
		 struct err *err)
{
	struct json_field fields[ARRAY_LEN(v1_fields) + SETTINGS_JSON_MAX];
	const bool is_new = OF_NEW & 1U << form;
	size_t n_own = 0, n;
	struct fields f = { 0 };
	uint64_t found;

	*out = (struct pin_ask){ 0 };
	for (size_t i = 0; i < ARRAY_LEN(v1_fields); i++)
		if (v1_fields[i].forms & 1U << form)
			fields[n_own++] = v1_fields[i].field;
	n = settings_json_fields(SETTINGS_ALL, offsetof(struct fields, settings), fields + n_own);
	if (!json_fields(body, "", fields, n_own + n, JSON_UNKNOWN_REFUSED, &f, &found, err))
		return false;
	out->key = f.key; /* a refusal names it too */
	if (is_new && !read_cid(f.cid, mem, out, err))
		return false;
	if (!settings_json_read(&f.settings, SETTINGS_ALL, found >> n_own, mem, &out->settings,
				&out->given, err))
		return false;
	if (is_new) /* they belong to the creation */
		out->given &= ~(unsigned)SETTING_ORIGINS;
	out->inherit = f.inherit;
	out->inherit_mode = f.inherit && !f.mode.ptr;
	return read_mode(f.mode, out, err) && read_ttl(f.ttl, out, err) &&
	       v1_read_strings(f.allocations, "allocations", PIN_REPLICAS_MAX, mem,
			       &out->allocations, err);
}

/* ---- writing ---------------------------------------------------------------------------- */

void json_key_time(struct json_writer *w, const char *name, int64_t us)
{
	char text[TIME_TEXT_MAX];

	if (us % US_PER_MS == 0)
		time_text_ms(us, text);
	else
		time_text_us(us, text);
	json_key_cstr(w, name, text);
}

void json_key_time_if(struct json_writer *w, const char *name, int64_t us)
{
	if (us)
		json_key_time(w, name, us);
}

void json_key_str_if(struct json_writer *w, const char *name, struct slice text)
{
	if (text.len > 0)
		json_key_str(w, name, text);
}

void json_key_strings(struct json_writer *w, const char *name, struct slice_list list)
{
	json_key(w, name);
	json_begin_array(w);
	for (size_t i = 0; i < list.n; i++)
		json_str(w, list.at[i]);
	json_end_array(w);
}

static void key_strings_if(struct json_writer *w, const char *name, struct slice_list list)
{
	if (list.n > 0)
		json_key_strings(w, name, list);
}

void json_key_cid(struct json_writer *w, struct slice bytes, char base)
{
	char text[CID_TEXT_MAX];
	struct err err;
	struct cid cid;
	bool ok = cid_decode(bytes, &cid, &err);

	assert(ok); /* it was decoded before it was stored */
	json_key_str(w, "cid", SLICE_OF(text, cid_text(&cid, base, text)));
}

void json_key_ulid(struct json_writer *w, const char *name, const struct ulid *id)
{
	char text[ULID_TEXT_MAX];

	ulid_text(id, text);
	json_key_str(w, name, SLICE_OF(text, ULID_TEXT_LEN));
}

static const struct copy *worst_copy(const struct cid_view *view)
{
	for (size_t i = 0; view && i < view->n_copies; i++) {
		const struct copy *c = &view->copies[i];

		if (c->desired && copy_status(c).progress == PROGRESS_FAILED &&
		    (c->error.len > 0 || copy_is_damaged(c)))
			return c;
	}
	return NULL;
}

static bool is_lost(const struct owner_pin *row, const struct pin_extra *extra)
{
	return extra->view ? row_is_lost(row, extra->view) : extra->lost;
}

/* The failure in words of our own. */
static const char *failure_text(const struct copy *c)
{
	static const char *const told[] = {
		[FAILURE_STALLED] = "the fetch stalled: no provider is sending the content",
		[FAILURE_UNREACHABLE] = "the node is unreachable",
		[FAILURE_REFUSED] = "the node rejected Pinfold's credentials",
		[FAILURE_NO_SPACE] = "the node has no space left, or cannot write",
		[FAILURE_INVALID] = "the node cannot read this content",
		[FAILURE_OTHER] = "the fetch failed; an administrator can see the details",
	};
	bool known;

	if (c->partial.limit == FETCH_LIMIT_QUOTA && c->partial.min_size == 0)
		return "other pins of this owner exceed its quota";
	if (c->partial.limit == FETCH_LIMIT_QUOTA)
		return "the content exceeds the owner's quota";
	if (c->partial.limit == FETCH_LIMIT_ROOM)
		return "the node has no room for this content";
	known = c->failure < ARRAY_LEN(told) && told[c->failure];
	return told[known ? c->failure : FAILURE_OTHER];
}

/* Why a copy failed.  Kubo's words may name paths and addresses of its machine: they are for
 * admins. What a deny list says is for those whom it concerns. */
struct copy_text copy_error_shown(const struct copy *c, const struct pin_extra *extra)
{
	struct copy shown = *c;

	if (copy_check(c) != CHECK_NONE && !copy_is_damaged(c))
		return (struct copy_text){ "" };
	if (extra->admin)
		return copy_trouble(c);
	if (copy_is_damaged(c)) /* without the node's words about the repair */
		shown.error.len = 0;
	else if (c->error.len > 0 && c->failure != FAILURE_DENIED)
		shown.error = slice_str(failure_text(c));
	return copy_trouble(&shown);
}

#define DETAILS_FULL 250 /* bytes; what comes behind so many may be cut */

/* In words, for people. */
static void write_details(struct json_writer *w, const struct owner_pin *row,
			  const struct pin_extra *extra)
{
	const struct copy *failed = worst_copy(extra->view);
	char text[400];
	int n;

	if (row->rf_max == REPLICAS_EVERYWHERE)
		n = snprintf(text, sizeof(text), "%u copies, wanted on every peer",
			     shown_pinned(row));
	else
		n = snprintf(text, sizeof(text), "%u of %d copies", shown_pinned(row), row->rf_max);
	/* Of the first copy; there is room for one. */
	if (extra->places && extra->view->n_copies > 0 && extra->places[0].position > 0 &&
	    row->status == STATUS_QUEUED) {
		const struct queue_place *place = &extra->places[0];
		const char *about = place->at_least ? "at least " : "";

		n += snprintf(text + n, sizeof(text) - (size_t)n, "; queue position: %s%u of %s%u",
			      about, place->position, about, place->length);
	}
	if (extra->shortage.missing > 0)
		n += snprintf(text + n, sizeof(text) - (size_t)n, "; %u more %s no peer",
			      extra->shortage.missing,
			      extra->shortage.missing > 1 ? "have" : "has");
	for (size_t i = 0; i < extra->shortage.n && n < DETAILS_FULL; i++) /* the first ones */
		n += snprintf(text + n, sizeof(text) - (size_t)n, "%s %.*s %s", i > 0 ? "," : ":",
			      SLICE_FMT(extra->shortage.peers[i].peer_id),
			      place_refusal_text(extra->shortage.peers[i].why));
	if (is_lost(row, extra) && n < DETAILS_FULL)
		n += snprintf(text + n, sizeof(text) - (size_t)n, "; no whole copy is left");
	if (failed && row->status != STATUS_PINNED && n < DETAILS_FULL) {
		const struct copy_text error = copy_error_shown(failed, extra);

		n += failed->failure == FAILURE_DENIED
			     ? snprintf(text + n, sizeof(text) - (size_t)n, "; %s", error.text)
			     : snprintf(text + n, sizeof(text) - (size_t)n,
					"; attempt %u failed: %s", failed->attempts, error.text);
	}
	if (n >= (int)sizeof(text)) /* whoever wrote the row: what did not fit is not shown */
		n = (int)sizeof(text) - 1;
	json_key_str(w, "status_details", SLICE_OF(text, (size_t)n));
}

static void write_info(struct json_writer *w, const struct owner_pin *row,
		       const struct pin_extra *extra)
{
	json_key(w, "info");
	json_begin_object(w);
	write_details(w, row, extra);
	json_key_time_if(w, "pinned_until", row->expires_at);
	if (row->size)
		json_key_u64_text(w, "dag_size", row->size);
	json_end_object(w);
}

static void write_psa_settings(struct json_writer *w, struct pin_settings settings)
{
	CLEANUP(arena_free) struct arena *mem = settings.origins.n > 0 ? arena_new() : NULL;

	if (mem)
		settings.origins = origins_multiaddrs(settings.origins, mem);
	settings_json_write(w, &settings,
			    settings_json_shown(&settings) &
				    (SETTING_NAME | SETTING_ORIGINS | SETTING_META));
}

void psa_write_status(struct json_writer *w, const struct owner_pin *row,
		      const struct pin_extra *extra)
{
	enum pin_status status = (enum pin_status)row->status;

	json_begin_object(w);
	json_key_ulid(w, "requestid", &row->request_id);
	/* The standard does not know `expiring`. */
	json_key_cstr(w, "status",
		      pin_status_name(status == STATUS_EXPIRING ? STATUS_PINNED : status));
	json_key_time(w, "created", row->created_at);
	json_key(w, "pin");
	json_begin_object(w);
	json_key_cid(w, row->cid, (char)row->cid_base);
	write_psa_settings(w, row->settings);
	json_end_object(w);
	json_key(w, "delegates");
	delegates_write(extra->delegates, row, extra->view, w);
	write_info(w, row, extra);
	json_end_object(w);
}

static const struct peer_row *find_peer(const struct pin_extra *extra, uint32_t peer_no)
{
	for (size_t i = 0; i < extra->n_peers; i++) {
		if (extra->peers[i].peer_no == peer_no)
			return &extra->peers[i];
	}
	return NULL;
}

void json_key_peer(struct json_writer *w, const struct peer_row *peer)
{
	json_key_str(w, "peer", peer->peer_id);
	json_key_u64(w, "peer_number", peer->peer_no);
	json_key_str_if(w, "peer_name", peer->name);
}

static void write_copy_peer(struct json_writer *w, const struct copy *c,
			    const struct peer_row *peer, const struct pin_extra *extra)
{
	if (peer) {
		json_key_peer(w, peer);
		json_key_str_if(w, "zone", peer->zone);
		json_key_bool(w, "peer_up", peer_is_up(peer, extra->liveness));
	} else { /* its row has not been read yet */
		json_key_u64_text(w, "peer", c->peer_no);
	}
}

/* The newer of what the copy records and of what the node's last round implies. */
static void write_scrub(struct json_writer *w, const struct copy *c, int64_t round_at, bool admin)
{
	enum copy_check check = copy_check(c);
	int64_t at = c->observed_at;

	if (check == CHECK_NONE && round_at == 0)
		return;
	if (check == CHECK_NONE || (check < CHECK_SKIPPED && round_at > at)) {
		check = CHECK_INTACT;
		at = round_at;
	}
	json_key(w, "scrub");
	json_begin_object(w);
	json_key_cstr(w, "result", copy_check_name(check));
	json_key_time_if(w, "time", at);
	if (check == CHECK_SKIPPED && admin)
		json_key_str(w, "reason", c->finding);
	json_end_object(w);
}

static void write_copy(struct json_writer *w, const struct owner_pin *row,
		       const struct pin_extra *extra, size_t i)
{
	const struct copy *c = &extra->view->copies[i];
	const struct peer_row *peer = find_peer(extra, c->peer_no);
	/* The API names a quota in `unfinished`. */
	const enum copy_failure failure =
		c->failure == FAILURE_QUOTA ? FAILURE_INVALID : c->failure;
	const struct copy_text error = copy_error_shown(c, extra);

	json_begin_object(w);
	write_copy_peer(w, c, peer, extra);
	json_key_cstr(w, "state", copy_shown_state(c));
	json_key_bool(w, "desired", c->desired);
	if (c->reason != REASON_NONE)
		json_key_cstr(w, "reason", copy_reason_name((enum copy_reason)c->reason));
	json_key_u64(w, "attempts", c->attempts);
	if (c->failure != FAILURE_NONE)
		json_key_cstr(w, "failure", copy_failure_name(failure));
	json_key_str_if(w, "error", slice_str(error.text));
	json_key_time_if(w, "next_retry", c->next_at);
	if (c->size)
		json_key_u64(w, "size", c->size);
	if (c->size && c->is_estimate)
		json_key_bool(w, "size_estimated", true);
	json_key_time_if(w, "assigned", c->assigned_at);
	json_key_time_if(w, "observed", c->observed_at);
	json_key_time_if(w, "failing_since", c->failing_since);
	if (peer && copy_is_confirmed(c) && peer->compared_at > c->observed_at &&
	    peer->compared_at >= row->created_at)
		json_key_time(w, "confirmed", peer->compared_at);
	if (copy_is_lost(c))
		json_key_bool(w, "lost", true);
	write_scrub(w, c, extra->scrubbed_at ? extra->scrubbed_at[i] : 0, extra->admin);
	if (c->adopted)
		json_key_bool(w, "adopted", true);
	if (extra->places && extra->places[i].position > 0) {
		json_key_u64(w, "queue_position", extra->places[i].position);
		json_key_u64(w, "queue_length", extra->places[i].length);
		if (extra->places[i].at_least)
			json_key_bool(w, "queue_at_least", true);
	}
	if (extra->progress && copy_status(c).progress == PROGRESS_FETCHING) {
		json_key_u64(w, "fetched_blocks", extra->progress[i].nodes);
		json_key_u64(w, "fetched_bytes", extra->progress[i].bytes);
	}
	json_end_object(w);
}

static void write_shortage(struct json_writer *w, const struct pin_extra *extra)
{
	const struct shortage *shortage = &extra->shortage;

	if (shortage->missing == 0)
		return;
	json_key_u64(w, "missing_copies", shortage->missing);
	if (shortage->lacks_minimum)
		json_key_bool(w, "lacks_minimum", true);
	json_key(w, "left_out");
	json_begin_array(w);
	for (size_t i = 0; i < shortage->n; i++) {
		const char *remedy = place_refusal_remedy(shortage->peers[i].why);

		json_begin_object(w);
		json_key_str(w, "peer", shortage->peers[i].peer_id);
		for (size_t k = 0; k < extra->n_peers; k++) {
			if (slice_eq(extra->peers[k].peer_id, shortage->peers[i].peer_id))
				json_key_str_if(w, "peer_name", extra->peers[k].name);
		}
		json_key_cstr(w, "reason", place_refusal_text(shortage->peers[i].why));
		if (remedy)
			json_key_cstr(w, "remedy", remedy);
		json_end_object(w);
	}
	json_end_array(w);
}

/* The measured size; without one, an estimate if the copies were read and have one. */
static void write_size(struct json_writer *w, const struct owner_pin *row,
		       const struct cid_view *view)
{
	const uint64_t block_max = 2 << 20; /* the largest block that IPFS transfers */
	uint64_t estimate = 0;

	if (row->size) {
		json_key_u64(w, "size", row->size);
		return;
	}
	for (size_t i = 0; view && i < view->n_copies; i++)
		if (view->copies[i].size > estimate && view->copies[i].mode >= row->mode)
			estimate = view->copies[i].size;
	if (estimate == 0)
		return;
	json_key_u64(w, "size",
		     row->mode == PIN_DIRECT && estimate > block_max ? block_max : estimate);
	json_key_bool(w, "size_estimated", true);
}

static void write_url(struct json_writer *w, const struct owner_pin *row,
		      struct published *published)
{
	CLEANUP(buf_free) struct buf url = { 0 };

	if (published)
		published_url(published, row, &url);
	json_key_str_if(w, "url", buf_slice(&url));
	if (published && published_withholds(published, row))
		json_key_cstr(w, "gateway", "off");
}

/* A pin that is not pinned now, but was, or has some of its copies. */
static bool had_content(const struct owner_pin *row, const struct cid_view *view)
{
	if (!view || row->status == STATUS_PINNED || row->status == STATUS_EXPIRING)
		return false;
	if (row->copies > 0 || row->size > 0)
		return true;
	for (const struct copy *c = view->copies; c && c < view->copies + view->n_copies; c++)
		if (row_use(row, c).had_content)
			return true;
	return false;
}

static void write_unfinished(struct json_writer *w, const struct unfinished_pin *u)
{
	const char *notes[UNFINISHED_NOTES_MAX];
	const size_t n = unfinished_notes(u, notes);

	json_key(w, "unfinished");
	json_begin_object(w);
	json_key_u64(w, "arrived_bytes", u->partial.bytes);
	if (u->partial.min_size > 0)
		json_key_u64(w, "min_size", u->partial.min_size);
	if (unfinished_limit_name(u->partial))
		json_key_cstr(w, "limit", unfinished_limit_name(u->partial));
	if (unfinished_state_name(u->partial))
		json_key_cstr(w, "blocks", unfinished_state_name(u->partial));
	json_key_bool(w, "attempt_failed", u->has_failed);
	json_key_bool(w, "not_found", u->is_not_found);
	json_key(w, "notes");
	json_begin_array(w);
	for (size_t i = 0; i < n; i++)
		json_str(w, slice_str(notes[i]));
	json_end_array(w);
	json_end_object(w);
}

static void write_entry_notes(struct json_writer *w, const struct entry_notes *notes)
{
	json_key(w, "entry");
	json_begin_object(w);
	json_key_bool(w, "denied", notes->denied);
	json_key_bool(w, "removed", notes->removed);
	json_key_bool(w, "redundant", notes->redundant);
	json_end_object(w);
}

static void write_outside(struct json_writer *w, const struct pin_extra *extra)
{
	if (extra->offsite)
		json_key_cstr(w, "offsite", extra->offsite);
	if (extra->n_origins == 0)
		return;
	json_key(w, "origin_status");
	json_begin_array(w);
	for (size_t i = 0; i < extra->n_origins; i++) {
		json_begin_object(w);
		json_key_cstr(w, "url", extra->origins[i].url);
		json_key_cstr(w, "status", extra->origins[i].status.text);
		json_key_time(w, "time", extra->origins[i].status.at);
		json_end_object(w);
	}
	json_end_array(w);
}

void v1_write_content(struct json_writer *w, const struct owner_pin *row)
{
	json_key_ulid(w, "id", &row->request_id);
	json_key_cid(w, row->cid, (char)row->cid_base);
	json_key_cstr(w, "mode", row->mode == PIN_DIRECT ? "direct" : "recursive");
	settings_json_write(w, &row->settings, settings_json_shown(&row->settings));
	json_key_time(w, "created", row->created_at);
	write_size(w, row, NULL);
}

void v1_write_pin(struct json_writer *w, const struct owner_pin *row, const struct pin_extra *extra)
{
	json_begin_object(w);
	json_key_ulid(w, "id", &row->request_id);
	if (extra->owner)
		json_key_str(w, "owner", row->owner);
	json_key_cid(w, row->cid, (char)row->cid_base);
	json_key_cstr(w, "status", pin_status_name((enum pin_status)row->status));
	json_key_cstr(w, "mode", row->mode == PIN_DIRECT ? "direct" : "recursive");
	settings_json_write(w, &row->settings, settings_json_shown(&row->settings));
	write_url(w, row, extra->published);
	key_strings_if(w, "allocations", extra->allocations);
	json_key_time(w, "created", row->created_at);
	json_key_time_if(w, "source_created", extra->source_created);
	write_size(w, row, extra->view);
	json_key_u64(w, "pinned_copies", shown_pinned(row));
	json_key_u64_text(w, "revision", row->rev);
	if (is_lost(row, extra))
		json_key_bool(w, "lost", true);
	if (extra->kept || had_content(row, extra->view))
		json_key_bool(w, "had_content", true);
	if (extra->unfinished.has_begun && row->copies == 0)
		write_unfinished(w, &extra->unfinished);
	write_outside(w, extra);
	if (extra->entry)
		write_entry_notes(w, extra->entry);
	if (extra->kept) {
		json_key(w, "kept");
		json_begin_object(w);
		v1_write_content(w, extra->kept);
		json_end_object(w);
	}
	if (extra->view) {
		json_key(w, "copies");
		json_begin_array(w);
		for (size_t i = 0; i < extra->view->n_copies; i++)
			write_copy(w, row, extra, i);
		json_end_array(w);
	}
	write_shortage(w, extra);
	if (extra->n_others > 0) {
		json_key(w, "other_roots");
		json_begin_array(w);
		for (size_t i = 0; i < extra->n_others; i++)
			v1_write_pin(w, extra->others[i],
				     &(struct pin_extra){ .published = extra->published });
		json_end_array(w);
	}
	json_end_object(w);
}
