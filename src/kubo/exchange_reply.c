#include "kubo/exchange_reply.h"

#include <strings.h>

#include "kubo/classify.h"
#include "kubo/transfer.h"

#define PREFIX  "Kubo: "
#define STATUS  "HTTP status "
#define REFUSES "a Kubo node refuses "
#define PROXY   "a proxy in front of it "

void exchange_reply_free(struct exchange_reply *reply)
{
	buf_free(&reply->bytes);
	buf_free(&reply->error_body);
}

void exchange_reply_header(struct exchange_reply *reply, struct slice line)
{
	static const char server[] = "Server:";

	transfer_stream_error(line, reply->trailer);
	if (line.len < strlen(server) ||
	    strncasecmp((const char *)line.ptr, server, strlen(server)) != 0)
		return;
	if (memmem(line.ptr, line.len, "kubo", strlen("kubo")))
		reply->names_kubo = true;
	else
		reply->names_proxy = true;
}

bool exchange_reply_body(struct exchange_reply *reply, long status, struct slice bytes)
{
	size_t room = EXCHANGE_ERROR_MAX - reply->error_body.len;

	if (status == 200) {
		buf_add_slice(&reply->bytes, bytes);
		return true;
	}
	buf_add(&reply->error_body, bytes.ptr, bytes.len < room ? bytes.len : room);
	return bytes.len <= room;
}

bool exchange_reply_end(const struct exchange_reply *reply, long status, const char *broken,
			struct err *err)
{
	char text[KUBO_TEXT_MAX + 1];

	if (status == 0 || status == 200) {
		if (*reply->trailer)
			return err_set(err, ERR_INVALID, PREFIX "%s", reply->trailer);
		return (status == 200 && !broken) ||
		       err_set(err, ERR_UNAVAILABLE, PREFIX "%s", broken ? broken : "no reply");
	}
	if (reply->error_body.len == 0) {
		err_set(err, ERR_UNAVAILABLE, PREFIX STATUS "%ld", status);
	} else {
		reply_error_text(buf_slice(&reply->error_body), text);
		/* 400 and 500 come from the command, and any other status from what guards it. */
		if (status == 400 || status == 500)
			return err_set(err, ERR_INVALID, PREFIX "%s", text);
		err_set(err, ERR_UNAVAILABLE, PREFIX "%s (" STATUS "%ld)", text, status);
	}
	return kubo_status_is_refusal(status) && err_because(err, ERR_CAUSE_NODE_GUARD);
}

const char *exchange_error_text(const struct err *err)
{
	return err->text + (slice_starts_with(slice_str(err->text), PREFIX) ? strlen(PREFIX) : 0);
}

bool exchange_fail_as_held_up(struct err *err)
{
	err_set(err, ERR_UNAVAILABLE,
		PROXY "stopped passing the upload on when Kubo began to answer; with nginx, "
		      "keep proxy_request_buffering on and raise proxy_read_timeout");
	return err_because(err, ERR_CAUSE_NODE_PROXY_STALL);
}

void exchange_name_refusal(const char *command_name, struct err *err)
{
	const struct err first = *err;
	const char *text = exchange_error_text(&first);

	if (first.cause == ERR_CAUSE_NODE_PROXY_STALL)
		err_set(err, ERR_DENIED, REFUSES "%s: %s", command_name, text);
	else if (first.cause == ERR_CAUSE_NODE_GUARD)
		err_set(err, ERR_DENIED, REFUSES "%s: %s%s", command_name,
			kubo_refusal_is_its_own(text) ? "" : PROXY "answers ", text);
	else if (first.cause == ERR_CAUSE_NODE_REFUSAL) /* a remote worker has named it */
		err->code = ERR_DENIED;
	else
		return;
	err->cause = ERR_CAUSE_NODE_REFUSAL;
}

const char *exchange_refusal_cause(const struct err *err)
{
	const char *colon = strstr(err->text, ": ");

	return colon ? colon + strlen(": ") : err->text;
}

struct feeding {
	struct kubo_objects *objects;
	char error[KUBO_TEXT_MAX + 1];
};

static bool take_line(void *ctx, struct slice line)
{
	json_auto_t *object = json_loadb((const char *)line.ptr, line.len, 0, NULL);
	struct feeding *f = ctx;

	if (!json_is_object(object))
		return false;
	if (json_object_get(object, "Message")) {
		reply_error_text(line, f->error);
		return false;
	}
	if (f->objects->each)
		f->objects->each(f->objects->ctx, object);
	return true;
}

bool kubo_objects_feed(struct kubo_objects *objects, struct slice bytes, bool last, struct err *err)
{
	struct feeding f = { objects };

	if (lines_feed(&objects->lines, bytes, take_line, &f) &&
	    (!last || lines_end(&objects->lines, take_line, &f)))
		return true;
	return *f.error ? err_set(err, ERR_INVALID, PREFIX "%s", f.error)
			: err_set(err, ERR_UNAVAILABLE, "Kubo's reply is not JSON");
}

void kubo_objects_free(struct kubo_objects *objects)
{
	lines_free(&objects->lines);
}
