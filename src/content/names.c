#include "content/names.h"

#include <openssl/evp.h>

#include "auth/bytes.h"
#include "base/percent.h"
#include "kubo/probes.h"
#include "model/excerpt.h"
#include "model/time_text.h"
#include "service/documents.h"

#define REPLY_MAX    ((size_t)128 << 10) /* a record has at most 10 KiB */
#define PATH_MAX_LEN 1024
#define STEP_US      (200 * US_PER_MS)

/* ---- replies ---- */

bool name_record_decode(const json_t *reply, struct ipns_record *out, struct slice *value,
			struct err *err)
{
	const json_t *entry = json_object_get(reply, "Entry");
	const json_t *validation = json_object_get(reply, "Validation");
	const json_t *sequence = json_object_get(entry, "Sequence");

	if (!json_is_true(json_object_get(validation, "Valid")))
		return err_set(err, ERR_INVALID, "the record is not valid: %s",
			       excerpt(json_slice(json_object_get(validation, "Reason"))).text);
	out->sequence = json_integer_value(sequence);
	*value = json_slice(json_object_get(entry, "Value"));
	if (!json_is_integer(sequence) || out->sequence < 0 ||
	    !time_text_parse(json_slice(json_object_get(entry, "Validity")), &out->valid_until,
			     err) ||
	    out->valid_until < 0)
		return err_set(err, ERR_INVALID, "the record has no sequence number or validity");
	return true;
}

bool name_value_parse(struct slice text, struct name_value *out, struct err *err)
{
	const size_t prefix = strlen("/ipfs/");
	struct slice rest, root;

	out->is_name = slice_starts_with(text, "/ipns/");
	if (!out->is_name && !slice_starts_with(text, "/ipfs/") &&
	    !slice_starts_with(text, "/ipld/"))
		return err_set(err, ERR_INVALID, "\"%s\" is not an IPFS path", excerpt(text).text);
	rest = SLICE_OF(text.ptr + prefix, text.len - prefix);
	root = slice_cut(&rest, '/');
	out->path = SLICE_OF(root.ptr + root.len, text.len - prefix - root.len);
	while (slice_ends_with(out->path, "/"))
		out->path.len--;
	while (rest.len > 0) /* Kubo would resolve /ipfs/A/../B to B */
		if (slice_eq_str(slice_cut(&rest, '/'), ".."))
			return err_set(err, ERR_INVALID, "\"%s\" contains ..", excerpt(text).text);
	return out->is_name ? ipns_name_parse(root, &out->name, err)
			    : cid_parse(root, &out->cid, NULL, err);
}

/* ---- calls ---- */

static void keep_last(void *ctx, const json_t *object)
{
	json_t **last = ctx;

	json_decref(*last);
	*last = json_deep_copy(object);
}

/* Unlike node_ask(), it has a deadline and notices a stop.  *out may be set after a failure too. */
static bool ask(struct name_lookup *l, const char *command, const char *content_type,
		struct slice body, json_t **out, struct err *err)
{
	const int64_t left_us = l->until_us - clock_mono_us(l->clock);
	const struct kubo_request request = { command, content_type,
					      (left_us > 0 ? left_us : 0) + US_PER_S };
	CLEANUP(node_call_free) struct node_call *call = NULL;
	CLEANUP(buf_free) struct buf reply = { 0 };
	struct kubo_step step = { body, true, STEP_US, &reply };
	struct kubo_objects objects = { keep_last, out };
	bool ok;

	if (!node_call_open(l->node, &request, &call, err))
		return false;
	while (!step.done) {
		if (atomic_load(l->stopping))
			return err_set(err, ERR_CANCELED, "the server is stopping");
		if (clock_mono_us(l->clock) >= l->until_us)
			return err_set(err, ERR_TIMEOUT, "follows.timeout has passed");
		if (reply.len > REPLY_MAX)
			return err_set(err, ERR_INVALID, "Kubo's reply is too long");
		if (!node_call_step(call, &step, err))
			return false;
	}
	ok = kubo_objects_feed(&objects, buf_slice(&reply), true, err);
	kubo_objects_free(&objects);
	return ok;
}

static bool fail(struct name_lookup *l, const char *what, const char *subject,
		 const struct err *err)
{
	l->failure = err->code == ERR_UNAVAILABLE
			     ? "the node that was asked to resolve the name did not answer"
			     : arena_printf(l->mem, "%s %s%s", what, subject,
					    err->code == ERR_TIMEOUT ? " in time" : "");
	return false;
}

/* Bytes that the padding stands for are not part of the result. */
static bool from_base64(struct slice text, struct arena *mem, struct slice *out, struct err *err)
{
	uint8_t *bytes = arena_alloc(mem, text.len + 1);
	const int len = text.len > 0 ? EVP_DecodeBlock(bytes, text.ptr, (int)text.len) : -1;

	if (len < 3)
		return err_set(err, ERR_INVALID, "Kubo's reply has no record");
	*out = SLICE_OF(bytes,
			(size_t)len - slice_ends_with(text, "=") - slice_ends_with(text, "=="));
	return true;
}

/* The boundary is a hash of the record, which the record therefore cannot contain. */
static bool send_record(struct name_lookup *l, const char *command, struct slice record,
			json_t **out, struct err *err)
{
	const struct digest hash = digest_of(record);
	const char *boundary = hex_text(digest_slice(&hash), l->mem);
	CLEANUP(buf_free) struct buf form = { 0 };

	buf_printf(&form,
		   "--%s\r\nContent-Disposition: form-data; name=\"file\"; filename=\"record\"\r\n"
		   "Content-Type: application/octet-stream\r\n\r\n",
		   boundary);
	buf_add_slice(&form, record);
	buf_printf(&form, "\r\n--%s--\r\n", boundary);
	return ask(l, command, arena_printf(l->mem, "multipart/form-data; boundary=%s", boundary),
		   buf_slice(&form), out, err);
}

/* name/put succeeds although no router has taken the record.  A node that refuses these questions is trusted. */
static bool check_reach(struct name_lookup *l, struct err *err)
{
	CLEANUP(json_decref) json_t *routing = NULL;
	CLEANUP(json_decref) json_t *swarm = NULL;

	if (ask(l, kubo_probe_command(PROBE_ROUTING, l->mem), NULL, SLICE_LIT(""), &routing, err) &&
	    slice_eq_str(json_slice(json_object_get(routing, "Value")), "none"))
		return err_set(err, ERR_UNAVAILABLE, "the node's Routing.Type is none");
	if (ask(l, "swarm/peers?", NULL, SLICE_LIT(""), &swarm, err) &&
	    json_array_size(json_object_get(swarm, "Peers")) == 0)
		return err_set(err, ERR_UNAVAILABLE, "the node has no peers");
	return true;
}

bool content_put_record(struct name_lookup *l, const struct ipns_name *key, struct slice record,
			struct err *err)
{
	CLEANUP(json_decref) json_t *reply = NULL;

	return check_reach(l, err) &&
	       send_record(l, arena_printf(l->mem, "name/put?arg=%s", key->text), record, &reply,
			   err);
}

bool content_get_record(struct name_lookup *l, const struct ipns_name *key, struct ipns_record *out,
			struct signed_record *as_signed, struct slice *value, struct err *err)
{
	CLEANUP(json_decref) json_t *found = NULL;
	CLEANUP(json_decref) json_t *decoded = NULL;
	struct slice record;
	json_int_t ttl_ns;

	if (!ask(l, arena_printf(l->mem, "routing/get?arg=/ipns/%s", key->text), NULL,
		 SLICE_LIT(""), &found, err) ||
	    !from_base64(json_slice(json_object_get(found, "Extra")), l->mem, &record, err) ||
	    !send_record(l, arena_printf(l->mem, "name/inspect?dump=false&verify=%s", key->text),
			 record, &decoded, err) ||
	    !name_record_decode(decoded, out, value, err))
		return fail(l, "no valid IPNS record was found for", key->text, err);
	out->key = *key;
	ttl_ns = json_integer_value(json_object_get(json_object_get(decoded, "Entry"), "TTL"));
	*as_signed = (struct signed_record){ .bytes = record,
					     .ttl_us = ttl_ns > 0 ? ttl_ns / 1000 : 0,
					     .valid_until = out->valid_until };
	*value = arena_copy(l->mem, *value);
	return true;
}

static bool ask_for_path(struct name_lookup *l, const char *command, struct slice *out,
			 struct err *err)
{
	CLEANUP(json_decref) json_t *reply = NULL;

	if (!ask(l, command, NULL, SLICE_LIT(""), &reply, err))
		return false;
	*out = arena_copy(l->mem, json_slice(json_object_get(reply, "Path")));
	return true;
}

bool content_get_dnslink(struct name_lookup *l, const struct ipns_name *domain, struct slice *value,
			 struct err *err)
{
	return ask_for_path(l,
			    arena_printf(l->mem,
					 "name/resolve?recursive=false&nocache=true&arg=/ipns/%s",
					 domain->text),
			    value, err) ||
	       fail(l, "no DNSLink record was found for", domain->text, err);
}

static bool refuse_target(struct name_lookup *l, const struct ipns_name *name,
			  const struct err *err)
{
	l->failure =
		arena_printf(l->mem, "the target of %s is unusable: %s", name->text, err->text);
	return false;
}

bool content_resolve_name(struct name_lookup *l, const struct ipns_name *name,
			  struct name_target *out, struct err *err)
{
	struct name_value value = { .is_name = true, .name = *name };

	*out = (struct name_target){ .path = SLICE_LIT("") };
	for (unsigned links = 0; value.is_name; links++) {
		const struct ipns_name link = value.name;
		struct signed_record as_signed = { 0 };
		struct slice text;

		if (links == IPNS_RECORDS_MAX) {
			err_set(err, ERR_INVALID, "it leads through more than %d names",
				IPNS_RECORDS_MAX);
			return refuse_target(l, name, err);
		}
		if (!(link.is_key ? content_get_record(l, &link, &out->records.at[out->records.n++],
						       &as_signed, &text, err)
				  : content_get_dnslink(l, &link, &text, err)))
			return false;
		if (links == 0)
			out->signed_record = as_signed;
		if (!name_value_parse(text, &value, err) ||
		    (value.path.len + out->path.len > PATH_MAX_LEN &&
		     !err_set(err, ERR_INVALID, "its path exceeds %d bytes", PATH_MAX_LEN)))
			return refuse_target(l, &link, err);
		out->path = slice_str(arena_printf(l->mem, "%.*s%.*s", SLICE_FMT(value.path),
						   SLICE_FMT(out->path)));
	}
	out->root = value.cid;
	return true;
}

bool content_resolve_target(struct name_lookup *l, const struct name_target *target,
			    struct cid *out, struct err *err)
{
	struct name_value value;
	char root[CID_TEXT_MAX];
	struct slice text;

	*out = target->root;
	if (target->path.len == 0)
		return true;
	cid_text(&target->root, 0, root);
	if (!ask_for_path(l,
			  arena_printf(l->mem, "resolve?arg=/ipfs/%s%s", root,
				       percent_encode(target->path, l->mem)),
			  &text, err) ||
	    !name_value_parse(text, &value, err) ||
	    ((value.is_name || value.path.len > 0) &&
	     !err_set(err, ERR_INVALID, "the path ends inside a block")))
		return fail(l, "no content was found at",
			    arena_printf(l->mem, "/ipfs/%s%s", root, excerpt(target->path).text),
			    err);
	*out = value.cid;
	return true;
}

bool content_claimed_size(struct name_lookup *l, const struct cid *root, uint64_t *out,
			  struct err *err)
{
	CLEANUP(json_decref) json_t *reply = NULL;
	char text[CID_TEXT_MAX];
	json_int_t size;

	cid_text(root, 0, text);
	if (!ask(l, arena_printf(l->mem, "block/stat?arg=%s", text), NULL, SLICE_LIT(""), &reply,
		 err) ||
	    !ask(l, arena_printf(l->mem, "files/stat?offline=true&arg=/ipfs/%s", text), NULL,
		 SLICE_LIT(""), &reply, err))
		return false;
	size = json_integer_value(json_object_get(reply, "CumulativeSize"));
	*out = size > 0 ? (uint64_t)size : 0;
	return true;
}
