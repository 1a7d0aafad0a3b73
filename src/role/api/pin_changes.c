/* What changes one pin: the same on /pins and /v1/pins, but for the shape and a status. */
#include "model/cid.h"
#include "model/excerpt.h"
#include "model/origin_rank.h"
#include "role/api/kept_copies.h"
#include "role/api/pin_reply.h"

/* Reads the body, a Pin of the standard or a PinCreate or PinPatch; false: replied to. */
static bool read_ask(struct call *c, enum v1_pin_form form, struct json_doc **doc,
		     struct pin_ask *ask)
{
	struct err why = { 0 };
	struct slice key;
	bool ok;

	if (!call_key(c, &key) || !(*doc = call_json(c)))
		return false;
	ok = c->psa ? psa_read_pin(json_root(*doc), c->mem, ask, &why)
		    : v1_read_pin(json_root(*doc), form, c->mem, ask, &why);
	if (!ok)
		return reply_error(c, API_INVALID, why.text), false;
	if (ask->origins.n > PIN_ORIGINS_MAX)
		ask->origins = origins_rank(ask->origins, c->api->options.origin_nets,
					    c->api->options.n_origin_nets, PIN_ORIGINS_MAX, c->mem);
	ask->key = key;
	return true;
}

/* The pin that the path names.  ipfs-cluster's request id is the CID, so /pins also takes that.  If there is no such pin,
 * the call is refused. */
static bool find_target(struct call *c, struct ulid *id, struct err *err)
{
	struct pin_page page;
	struct slice bytes;
	struct cid cid;

	if (!c->psa || !cid_parse(c->params[0], &cid, NULL, &(struct err){ 0 })) {
		(void)call_ulid(c, id);
		return true;
	}
	if (http_header_get(c->req, "Idempotency-Key")) /* a repetition would not find the pin */
		return reply_error(c, API_INVALID,
				   "with an Idempotency-Key, name the pin by its requestid");
	bytes = cid_slice(&cid);
	if (!store_list(c->api->options.store, c->owner,
			&(struct pin_filter){ .cids = &bytes, .n_cids = 1 }, SLICE_LIT(""), 2,
			c->mem, &page, err))
		return false;
	if (page.n == 0)
		return reply_missing(c, "pin");
	if (page.n > 1)
		return reply_error(c, API_CONFLICT,
				   "several of your pins have this CID; name one by its requestid");
	*id = c->id = page.rows[0].request_id;
	return true;
}

bool create_pin(struct call *c, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct pin_reply reply = { .call = c, .status = 202, .body = true };
	struct pins_call call = pin_reply_call(&reply);
	struct pin_ask ask;

	if (!read_ask(c, V1_PIN_CREATE, &doc, &ask))
		return true;
	return pin_reply_delegates(c, &reply.extra, err) &&
	       pins_create(c->api->options.pins, &call, &ask, 1, c->mem, &reply.result, &reply.mark,
			   err) &&
	       pin_reply_result(&reply);
}

bool replace_pin(struct call *c, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct pin_reply reply = { .call = c, .status = 202, .body = true };
	struct pins_call call = pin_reply_call(&reply);
	struct pin_ask ask;
	struct ulid old;

	if (!find_target(c, &old, err))
		return false;
	if (c->refused || !read_ask(c, V1_PIN_REPLACE, &doc, &ask))
		return true;
	if (c->psa) /* the standard cannot name every setting */
		ask.inherit = ask.inherits_unasked = true;
	return pin_reply_delegates(c, &reply.extra, err) &&
	       pins_replace(c->api->options.pins, &call, old, &ask, c->mem, &reply.result,
			    &reply.mark, err) &&
	       pin_reply_result(&reply);
}

/* The revision in an entity tag, with or without its quotes; 0: no pin ever had it. */
static uint64_t tag_rev(struct slice tag)
{
	uint64_t rev = 0;

	if (tag.len >= 2 && tag.ptr[0] == '"' && tag.ptr[tag.len - 1] == '"')
		tag = SLICE_OF(tag.ptr + 1, tag.len - 2);
	if (tag.len > 19)
		return 0;
	for (size_t i = 0; i < tag.len; i++) {
		if (tag.ptr[i] < '0' || tag.ptr[i] > '9')
			return 0;
		rev = 10 * rev + (tag.ptr[i] - '0');
	}
	return rev;
}

/*
 * The revision that If-Match demands; 0: any.  Of several that it lists the one the pin has, else
 * the last that was made: a repetition under a key demands the same again.  *go false: replied to.
 */
static bool if_match(struct call *c, struct ulid id, uint64_t *rev, bool *go, struct err *err)
{
	const struct slice *value = http_header_get(c->req, "If-Match");
	const struct owner_pin *pin;
	struct slice rest, tag;

	*rev = 0;
	*go = true;
	if (!value || slice_eq_str(*value, "*"))
		return true;
	if (!store_find(c->api->options.store, c->owner, id, c->mem, &pin, err))
		return false;
	rest = *value;
	while (http_list_next(&rest, &tag)) {
		uint64_t listed = tag_rev(tag);

		*rev = listed > *rev ? listed : *rev;
		if (pin && listed == pin->rev) {
			*rev = listed;
			return true;
		}
	}
	if (*rev == 0) { /* what no pin ever had as its ETag matches none */
		*go = false;
		reply_error(c, API_PRECONDITION,
			    arena_printf(c->mem,
					 "If-Match is \"%s\"; it must be a revision from an ETag",
					 excerpt(*value).text));
	}
	return true;
}

bool patch_pin(struct call *c, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct pin_reply reply = { .call = c, .status = 200, .body = true };
	struct pins_call call = pin_reply_call(&reply);
	struct pin_ask ask;
	struct ulid id;
	uint64_t rev;
	bool go;

	if (!call_ulid(c, &id) || !read_ask(c, V1_PIN_PATCH, &doc, &ask))
		return true;
	if (!if_match(c, id, &rev, &go, err))
		return false;
	return !go || (pins_revise(c->api->options.pins, &call, id, rev, &ask, c->mem,
				   &reply.result, &reply.mark, err) &&
		       pin_reply_result(&reply));
}

bool delete_pin(struct call *c, struct err *err)
{
	struct pin_reply reply = { .call = c, .status = c->psa ? 202 : 204 };
	struct pins_call call = pin_reply_call(&reply);
	struct pin_target target;
	bool go;

	if (!find_target(c, &target.id, err))
		return false;
	if (c->refused || !call_key(c, &target.key))
		return true;
	if (!if_match(c, target.id, &target.if_rev, &go, err))
		return false;
	if (!go)
		return true;
	if (!pins_remove(c->api->options.pins, &call, &target, 1, c->mem, &reply.result,
			 &reply.mark, err))
		return false;
	kept_copies_headers(c, &reply.result);
	return pin_reply_result(&reply);
}

bool retry_pin(struct call *c, struct err *err)
{
	struct pin_reply reply = { .call = c, .status = 202, .body = true };
	struct pins_call call = pin_reply_call(&reply);
	struct pin_target target = { .if_rev = 0 };

	if (!call_ulid(c, &target.id) || !call_key(c, &target.key))
		return true;
	return pins_retry(c->api->options.pins, &call, &target, c->mem, &reply.result, &reply.mark,
			  err) &&
	       pin_reply_result(&reply);
}
