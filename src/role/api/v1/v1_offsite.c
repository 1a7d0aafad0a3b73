/* /v1/offsite: the status of the off-site copy, and orders for the server that writes it. */
#include "model/time_text.h"
#include "offsite/archive.h"
#include "role/api/settings.h"
#include "role/api/v1/v1_billing.h"
#include "service/offsite_folder.h"
#include "service/offsite_state.h"
#include "service/recovery.h"

#define SYNC_CIDS_MAX 1000

static bool is_off(struct call *c)
{
	return !api_has_offsite(&c->api->options) &&
	       reply_error(c, API_CONFLICT,
			   "There is no off-site copy, because offsite.url is not set.");
}

static void set_time(json_t *object, const char *name, int64_t us)
{
	char text[TIME_TEXT_MAX];

	if (us <= 0 || us >= TIME_TEXT_END)
		return;
	time_text_ms(us, text);
	json_object_set_new(object, name, json_string(text));
}

static bool add_order(void *reply, struct doc_name name, const json_t *body, bool *go_on,
		      struct err *err)
{
	struct offsite_order order = { 0 };

	*go_on = true;
	if (!fields_read(&(struct field_context){ 0 }, offsite_order_fields, body, &order, err))
		return false;
	if (order.action == ORDER_SCAN)
		json_object_set_new(reply, "scan_is_ordered", json_true());
	if (order.action == ORDER_SYNC)
		json_object_set_new(reply, "syncing", json_true());
	if (order.action == ORDER_BACKUP && order.is_awaited)
		json_object_set_new(reply, "backing_up", json_true());
	if (order.action == ORDER_REMOVE)
		json_array_append_new(json_object_get(reply, "removing"),
				      json_stringn((const char *)name.key.ptr, name.key.len));
	return true;
}

static const char *backups_of(const struct api_options *o)
{
	if (!o->store_dir)
		return "not_embedded";
	return o->has_backup_key ? "on" : "no_key";
}

/* The orders are read first, so the status is not older than the end of a sync. */
bool v1_get_offsite(struct call *c, struct err *err)
{
	const struct api_options *o = &c->api->options;
	CLEANUP(json_decref)
	json_t *reply = json_pack("{ss* ss sb s[]}", "url", o->offsite.url, "backups",
				  backups_of(o), "syncing", false, "removing");
	struct offsite_status status;

	if (is_off(c))
		return true;
	if (!documents_walk(DOCS(c), offsite_order_name(SLICE_LIT("")), add_order, reply, err) ||
	    !offsite_status_read(DOCS(c), c->mem, &status, err))
		return false;
	if (status.url_hash !=
	    slice_hash(slice_str(o->offsite.url))) /* the rest describes an earlier URL */
		status = (struct offsite_status){ .is_searching = true,
						  .error = status.error,
						  .backup_error = "",
						  .other_writer = "",
						  .deletions_wait_for = "" };
	status.is_searching |= json_object_del(reply, "scan_is_ordered") == 0;
	fields_write(&(struct field_context){ .mem = c->mem, .hide = FIELD_PRIVATE },
		     offsite_status_fields, &status, reply);
	set_time(reply, "backlog_since", status.backlog_since);
	set_time(reply, "last_backup", status.backup_at);
	set_time(reply, "last_check",
		 status.checked_at == status.started_at ? 0 : status.checked_at);
	return reply_value(c, reply);
}

struct sync_body {
	const json_t *cids;
	bool takes_over;
};

bool v1_sync_offsite(struct call *c, struct err *err)
{
	static const struct json_field fields[] = {
		{ .name = "cids", .kind = JSON_LIST, .offset = offsetof(struct sync_body, cids) },
		{ .name = "take_over",
		  .kind = JSON_FLAG,
		  .offset = offsetof(struct sync_body, takes_over) },
	};
	CLEANUP(json_doc_free) struct json_doc *doc = call_json(c);
	struct sync_body body = { 0 };
	struct slice_list texts;
	struct cid *cids;

	if (!doc || is_off(c))
		return true;
	if (!json_fields(json_root(doc), "", fields, ARRAY_LEN(fields), JSON_UNKNOWN_REFUSED, &body,
			 &(uint64_t){ 0 }, err) ||
	    !v1_read_strings(body.cids, "cids", SYNC_CIDS_MAX, c->mem, &texts, err))
		return false;
	cids = arena_new_array(c->mem, struct cid, texts.n);
	for (size_t i = 0; i < texts.n; i++)
		if (!cid_parse(texts.at[i], &cids[i], NULL, err))
			return false;
	for (size_t i = 0; i < texts.n; i++)
		if (!offsite_order(DOCS(c), ORDER_CHECK, &cids[i], err))
			return false;
	if (!offsite_order_give(DOCS(c),
				(struct offsite_order){ .action = ORDER_SYNC,
							.takes_over = body.takes_over },
				NULL, err))
		return false;
	order_log(c, body.takes_over ? "offsite take-over" : "offsite sync", "", "", "");
	reply_when_durable(c, store_mark(c->api->options.store));
	return reply_empty(c, 202);
}

struct removal_check {
	bool is_pinned;
	uint64_t bytes;
};

static bool check_removal(struct call *c, const struct cid *cid, struct removal_check *sum,
			  struct err *err)
{
	struct offsite_record record;
	struct request *requests;
	struct cid_view view;

	if (!store_view(c->api->options.store, cid_slice(cid), c->mem, &view, err) ||
	    !offsite_record_read(DOCS(c), cid, c->mem, &record, err))
		return false;
	for (size_t i = requests_fold(view.facts, view.n_facts, c->mem, &requests); i-- > 0;)
		sum->is_pinned |= offsite_request_is_open(&requests[i], &view);
	sum->bytes += record.bytes;
	return true;
}

/* *why is NULL if files may be deleted now. */
static bool find_refusal(struct call *c, const struct offsite_folder *folder, const char **why,
			 struct err *err)
{
	struct offsite_status status;
	bool awaits_finish;
	enum hold hold;

	if (!recovery_hold(DOCS(c), WORK_RETENTION, &hold, err) ||
	    !offsite_status_read(DOCS(c), c->mem, &status, err) ||
	    !offsite_folder_awaits_finish(DOCS(c), folder, &awaits_finish, err))
		return false;
	*why = NULL;
	if (hold != NOT_HELD)
		*why = "Nothing is deleted in restore mode, or while the clock is in doubt. Run "
		       "`pinfold resume` first.";
	else if (awaits_finish)
		*why = "Nothing is deleted while you can still go back to the previous store. Run "
		       "`pinfold migrate finish` first.";
	else if (*status.other_writer)
		*why = "Nothing is deleted while another installation writes the off-site copy.";
	return true;
}

/* A failure must not keep the files of this store from being deleted. */
static void write_other_folders(struct call *c, const struct offsite_folder *folder,
				const struct cid *versions, size_t n, struct json_writer *w)
{
	CLEANUP(objects_close) struct objects *objects = NULL;
	struct objects_options place = c->api->options.offsite;
	struct object_page others = { 0 };
	struct err why;
	bool ok;

	place.is_impatient = true;
	ok = objects_open(&place, &objects, &why);
	for (size_t i = 0; ok && i < n; i++)
		ok = archive_find_elsewhere((struct archive){ .objects = objects,
							      .store_id = folder->name },
					    &versions[i], c->mem, &others, &why);
	if (!ok)
		json_key_cstr(w, "other_folders_error", why.text);
	json_key(w, "other_folders");
	json_begin_array(w);
	for (size_t i = 0; i < others.n; i++)
		json_cstr(w, others.at[i].name);
	json_end_array(w);
}

/* A take-down means the content, so this covers both versions of the CID. */
bool v1_remove_offsite(struct call *c, struct err *err)
{
	struct json_writer w = reply_writer(c);
	struct removal_check found = { 0 };
	struct offsite_folder folder;
	struct cid versions[2];
	const char *refusal;
	size_t n;

	if (is_off(c))
		return true;
	if (!cid_parse(c->params[0], &versions[0], NULL, err) ||
	    !offsite_folder_read(DOCS(c), c->mem, &folder, err) ||
	    !find_refusal(c, &folder, &refusal, err))
		return false;
	if (refusal)
		return reply_error(c, API_CONFLICT, refusal);
	n = cid_other_version(&versions[0], &versions[1]) ? 2 : 1;
	for (size_t i = 0; i < n; i++)
		if (!check_removal(c, &versions[i], &found, err))
			return false;
	if (found.is_pinned)
		return reply_error(c, API_CONFLICT,
				   "This CID is still pinned. List its pins with `pinfold pin ls "
				   "CID --all-owners`.");
	for (size_t i = 0; i < n; i++)
		if (!offsite_order(DOCS(c), ORDER_REMOVE, &versions[i], err))
			return false;
	order_log(c, "offsite rm", arena_printf(c->mem, "%.*s", SLICE_FMT(c->params[0])), "", "");
	json_begin_object(&w);
	json_key_cid(&w, cid_slice(&versions[0]), 0);
	json_key_u64(&w, "bytes", found.bytes);
	write_other_folders(c, &folder, versions, n, &w);
	json_end_object(&w);
	reply_when_durable(c, store_mark(c->api->options.store));
	return reply_json(c, 202);
}
