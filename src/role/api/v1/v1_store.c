/* v1_store.c -- care of the store while it is in use: a backup, a check. */
#include "backup/sender.h"
#include "role/api/settings.h"
#include "role/api/transfer_watch.h"

#define FIRST_MAX 240

struct store_in {
	struct slice dir;
	bool repair;
};

#define AT(member) .offset = offsetof(struct store_in, member)

static const struct json_field backup_fields[] = {
	{ "dir", JSON_STR, .required = true, AT(dir) },
};
static const struct json_field check_fields[] = {
	{ "repair", JSON_FLAG, AT(repair) },
};

/* The body into *in; false: it was replied to. */
static bool read_body(struct call *c, const struct json_field *fields, size_t n,
		      struct store_in *in)
{
	CLEANUP(json_doc_free) struct json_doc *doc = call_json(c);
	struct err why = { 0 };
	uint64_t given;

	if (!doc)
		return false;
	if (!json_fields(json_root(doc), "", fields, n, JSON_UNKNOWN_REFUSED, in, &given, &why))
		return reply_error(c, API_INVALID, why.text), false;
	in->dir = arena_copy(c->mem, in->dir);
	return true;
}

bool v1_store_backup(struct call *c, struct err *err)
{
	struct json_writer w = reply_writer(c);
	struct store_in in = { 0 };
	struct err why = { 0 };

	if (!read_body(c, backup_fields, ARRAY_LEN(backup_fields), &in))
		return true;
	/* The server's directory, not the caller's: both must mean the same place. */
	if (in.dir.len == 0 || in.dir.ptr[0] != '/')
		return reply_error(c, API_INVALID, "dir must be an absolute path on the server");
	if (!store_backup(c->api->options.store, (const char *)in.dir.ptr, &why)) {
		if (why.code == ERR_INVALID)
			return reply_error(c, API_INVALID, why.text);
		*err = why;
		return false;
	}
	backup_note_time(c->api->options.store, clock_wall_us(c->api->options.clock));
	order_log(c, "backup", (const char *)in.dir.ptr, "", "");
	json_begin_object(&w);
	json_key_str(&w, "dir", in.dir);
	json_end_object(&w);
	return reply_json(c, 200);
}

struct backup_stream {
	struct call *c;
	struct backup_sender *sender;
	struct transfer_watch watch;
};

static bool next_part(void *arg, struct buf *out, enum http_next *then, struct err *err)
{
	struct backup_stream *s = arg;
	const struct api_options *o = &s->c->api->options;
	bool done;

	if (!transfer_goes_on(&s->watch, err) || !backup_sender_next(s->sender, out, &done, err))
		return false;
	*then = done ? HTTP_NEXT_END : HTTP_NEXT_NOW;
	if (!done)
		return true;
	backup_note_time(o->store, clock_wall_us(o->clock));
	call_audit_progress(s->c, "ok");
	/* Before the last part leaves, so that its receiver can ask for the next backup at once. */
	backup_sender_free(TAKE(s->sender));
	atomic_store(&s->c->api->sending_backup, false);
	return true;
}

static void close_stream(void *arg)
{
	struct backup_stream *s = arg;

	if (!s->sender)
		return;
	call_audit_failure(s->c, slice_str(s->c->target), "aborted");
	backup_sender_free(s->sender);
	atomic_store(&s->c->api->sending_backup, false);
}

bool v1_stream_backup(struct call *c, struct err *err)
{
	static const struct http_stream_ops ops = { next_part, close_stream };
	struct backup_stream *s = arena_new_of(c->mem, struct backup_stream);
	const struct api_options *o = &c->api->options;

	s->watch = transfer_watch(c);
	if (!o->store_dir)
		return reply_error(
			c, API_INVALID,
			"This server has no embedded store to back up. For a cluster, run "
			"`nodetool snapshot KEYSPACE` on each database node.");
	if (atomic_exchange(&c->api->sending_backup, true))
		return reply_error(c, API_CONFLICT,
				   "Another backup is being sent. Retry when it has finished.");
	s->c = c;
	if (!backup_sender_new(o->store, o->store_dir, BACKUP_FOR_CLIENT, &s->sender, err)) {
		atomic_store(&c->api->sending_backup, false);
		return false;
	}
	order_log(c, "backup", "stream", "", "");
	call_audit_progress(c, "started");
	reply_no_store(c);
	reply_header(c, "Pinfold-Backup-Size",
		     arena_printf(c->mem, "%llu",
				  (unsigned long long)backup_sender_size(s->sender)));
	c->res->status = 200;
	c->res->content_type = "application/x-tar";
	http_response_stream(c->res, &ops, s);
	return true;
}

static bool is_wanted(void *ctx, double share UNUSED)
{
	return call_wanted(ctx);
}

bool v1_store_check(struct call *c, struct err *err)
{
	struct json_writer w = reply_writer(c);
	struct store_check found = { 0 };
	struct store_in in = { 0 };
	char first[FIRST_MAX] = "";
	bool ok;

	if (!read_body(c, check_fields, ARRAY_LEN(check_fields), &in))
		return true;
	c->target = in.repair ? "check and repair" : "check";
	if (atomic_exchange(&c->api->checking, true))
		return reply_error(c, API_CONFLICT,
				   "another store check is running; retry when it has finished");
	ok = store_check(c->api->options.store, in.repair, is_wanted, c, &found, first, err);
	atomic_store(&c->api->checking, false);
	if (!ok && err->code == ERR_CORRUPT) { /* what it could not read is what it has found */
		found.wrong++;
		snprintf(first, sizeof(first), "%s", err->text);
		ok = true;
	}
	if (!ok && err->code == ERR_CANCELED)
		return reply_error(c, API_UNAVAILABLE,
				   "the check was cancelled; repairs made so far are kept");
	if (!ok)
		return false;
	json_begin_object(&w);
	json_key_u64(&w, "cids", found.cids);
	json_key_u64(&w, "requests", found.requests);
	json_key_u64(&w, "copies", found.copies);
	json_key_u64(&w, "wrong", found.wrong);
	json_key_u64(&w, "repaired", found.repaired);
	json_key_u64(&w, "orphans", found.orphans);
	if (found.unchecked > 0)
		json_key_u64(&w, "unchecked", found.unchecked);
	if (*first)
		json_key_cstr(&w, "first", first);
	json_end_object(&w);
	return reply_json(c, 200);
}
