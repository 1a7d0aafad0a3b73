#include "service/access/opa.h"

#include "http_client/fetch.h"
#include "model/cid.h"
#include "json/json_writer.h"

static void write_list(struct json_writer *w, const char *name, struct slice_list list)
{
	json_key(w, name);
	json_begin_array(w);
	for (size_t i = 0; i < list.n; i++)
		json_str(w, list.at[i]);
	json_end_array(w);
}

static void write_pin(struct json_writer *w, const struct pin_attributes *pin, struct arena *mem)
{
	char text[CID_TEXT_MAX];
	struct err ignored;
	struct cid cid;

	json_key(w, "pin");
	json_begin_object(w);
	if (pin->cid.len > 0 && cid_decode(pin->cid, &cid, &ignored)) {
		cid_text(&cid, 'b', text);
		json_key_cstr(w, "cid", text);
		json_key_cstr(w, "multihash", hex_text(cid_multihash(&cid), mem));
	}
	json_key_str(w, "name", pin->name);
	write_list(w, "tags", pin->tags);
	write_list(w, "zones", pin->zones);
	json_key_i64(w, "replicas", pin->replicas);
	json_key_i64(w, "ttl_seconds",
		     pin->ttl_us == POLICY_UNLIMITED ? POLICY_UNLIMITED : pin->ttl_us / US_PER_S);
	json_key_i64(w, "priority", pin->priority);
	json_end_object(w);
}

static void write_input(const struct principal *who, unsigned roles,
			const struct access_request *request, struct arena *mem, struct buf *out)
{
	struct json_writer w = json_writer(out);

	json_begin_object(&w);
	json_key(&w, "input");
	json_begin_object(&w);
	json_key_cstr(&w, "subject", who->subject);
	json_key_cstr(&w, "method", auth_method_name(who->method));
	write_list(&w, "roles", user_role_names(roles, mem));
	json_key_cstr(&w, "action", action_info(request->action)->name);
	json_key_str(&w, "owner", request->owner);
	json_key_cstr(&w, "address", ip_text(&request->address).text);
	if (request->pin)
		write_pin(&w, request->pin, mem);
	json_end_object(&w);
	json_end_object(&w);
}

bool opa_read_reply(struct slice body, struct arena *mem, const char **denied, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	const json_t *result, *reason;

	if (!json_parse(body, &(struct json_limits){ 0 }, &doc, err))
		return err_set(err, ERR_UNAVAILABLE, "OPA's reply is not valid JSON");
	result = json_object_get(json_root(doc), "result");
	reason = json_object_get(result, "reason");
	if (json_is_true(result) || json_is_true(json_object_get(result, "allow")))
		*denied = NULL;
	else if (json_is_string(reason))
		*denied = arena_printf(mem, "OPA denies this: %.200s", json_string_value(reason));
	else
		*denied = result ? "OPA denies this" : "OPA has no decision for this request";
	return true;
}

static bool is_configured(const struct access *access)
{
	return access->options.opa_url && *access->options.opa_url;
}

static bool ask(struct access *access, const struct principal *who,
		const struct access_request *request, struct arena *mem, struct slice *reply,
		const char **denied, struct err *err)
{
	const struct access_options *o = &access->options;
	struct fetch_request call = { .url = o->opa_url,
				      .header = "Content-Type: application/json",
				      .timeout_us = o->opa_timeout_us };
	CLEANUP(buf_free) struct buf input = { 0 };
	struct grants grants;
	bool ok;

	if (!access_grants(access, who, request->owner, &grants, err))
		return false;
	write_input(who, grants.here | grants.everywhere, request, mem, &input);
	call.body = buf_slice(&input);
	call.repeatable = true; /* a query changes nothing */
	ok = fetch_body(o->fetcher, &call, mem, reply, err) &&
	     opa_read_reply(*reply, mem, denied, err);
	return jobs_report(store_jobs(o->store), (struct job_run){ .job = "OPA query" }, ok, err) ||
	       err_wrap(err, "cannot ask OPA");
}

bool opa_check(struct access *access, const struct principal *who,
	       const struct access_request *request, struct arena *mem, const char **denied,
	       struct err *err)
{
	struct slice reply;

	if (!is_configured(access))
		return true;
	if (ip_is_unreadable(&request->address)) {
		*denied = "OPA needs the client's address, and the proxy's header has none";
		return true;
	}
	return ask(access, who, request, mem, &reply, denied, err);
}

/* A result that does not name the action comes from a rule that was not written for workers. */
static bool names_workers(struct slice reply)
{
	CLEANUP(json_decref) json_t *body = json_loadb((const char *)reply.ptr, reply.len, 0, NULL);

	return slice_eq_str(json_slice(json_object_get(json_object_get(body, "result"), "action")),
			    action_info(ACTION_WORKER_CALL)->name);
}

bool opa_check_worker(struct access *access, const struct principal *who,
		      const struct access_request *request, struct arena *mem, const char **denied,
		      struct err *err)
{
	struct slice reply;

	if (!is_configured(access))
		return true;
	if (!ask(access, who, request, mem, &reply, denied, err))
		return false;
	if (!names_workers(reply))
		*denied = NULL;
	return true;
}
