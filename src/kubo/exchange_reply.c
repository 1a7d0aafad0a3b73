#include "kubo/exchange_reply.h"

#include "kubo/transfer.h"

#define PREFIX "Kubo: "

void exchange_reply_free(struct exchange_reply *reply)
{
	buf_free(&reply->bytes);
	buf_free(&reply->error_body);
}

void exchange_reply_header(struct exchange_reply *reply, struct slice line)
{
	transfer_stream_error(line, reply->trailer);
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
	if (reply->error_body.len == 0)
		return err_set(err, ERR_UNAVAILABLE, PREFIX "HTTP status %ld", status);
	reply_error_text(buf_slice(&reply->error_body), text);
	/* 400 and 500 come from the command, and any other status from what guards it. */
	if (status == 400 || status == 500)
		return err_set(err, ERR_INVALID, PREFIX "%s", text);
	return err_set(err, ERR_UNAVAILABLE, PREFIX "%s (HTTP status %ld)", text, status);
}

const char *exchange_error_text(const struct err *err)
{
	return err->text + (slice_starts_with(slice_str(err->text), PREFIX) ? strlen(PREFIX) : 0);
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
