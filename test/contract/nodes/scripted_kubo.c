#include "contract/nodes/scripted_kubo.h"

#include <stdio.h>

#include "contract/remote/rig.h"

#define PIECE_BYTES 50000

struct stream {
	struct scripted_kubo *k;
	struct http_response *res;
	struct slice script;
	size_t bytes;
};

static bool consume(void *arg, struct slice bytes, bool last, struct buf *out,
		    struct err *err UNUSED)
{
	struct stream *s = arg;

	s->bytes += bytes.len;
	if (slice_eq_str(s->script, "echo"))
		buf_add_slice(out, bytes);
	else if (last)
		buf_printf(out, "{\"Bytes\":%zu}\n", s->bytes);
	return true;
}

static bool produce(void *arg, struct buf *out, enum http_next *then, struct err *err)
{
	struct stream *s = arg;
	size_t n = PIECE_BYTES;

	*then = HTTP_NEXT_NOW;
	if (slice_eq_str(s->script, "silent")) {
		*then = HTTP_NEXT_LATER;
		return true;
	}
	if (slice_eq_str(s->script, "cut") && s->bytes >= SCRIPTED_BYTES)
		return err_set(err, ERR_CANCELED, "the script cuts the reply");
	if (slice_eq_str(s->script, "trailer")) {
		http_response_trailer(s->res, "X-Stream-Error", SLICE_LIT("block was not found"));
		*then = HTTP_NEXT_END;
	} else if (slice_eq_str(s->script, "whole") && SCRIPTED_BYTES - s->bytes <= n) {
		n = SCRIPTED_BYTES - s->bytes;
		*then = HTTP_NEXT_END;
	}
	for (size_t i = 0; i < n; i++)
		buf_add_byte(out, scripted_byte(s->bytes++));
	s->k->exported += n;
	return true;
}

static void close_stream(void *arg)
{
	((struct stream *)arg)->k->streams--;
}

static struct stream *open_stream(struct scripted_kubo *k, struct http_request *req,
				  struct http_response *res)
{
	struct stream *s = arena_new_of(req->mem, struct stream);

	*s = (struct stream){ k, res, req->query };
	k->streams++;
	return s;
}

static void fail(struct http_response *res, const char *message)
{
	res->status = 500;
	buf_printf(&res->body, "{\"Message\":\"%s\",\"Code\":0,\"Type\":\"error\"}\n", message);
}

static bool has(const struct http_request *req, const char *text)
{
	return req->query.len > 0 && memmem(req->query.ptr, req->query.len, text, strlen(text));
}

static void list_pins(const struct http_request *req, struct http_response *res)
{
	if (has(req, "arg=held"))
		buf_add_str(&res->body,
			    "{\"Keys\":{\"held\":{\"Type\":\"recursive\",\"Name\":\"mine\"}}}\n");
	else if (has(req, "arg="))
		fail(res, "path 'x' is not pinned");
	for (unsigned i = 0; has(req, "stream=") && has(req, "recursive") && i < SCRIPTED_PINS; i++)
		buf_printf(&res->body,
			   "{\"Cid\":\"bafkqaaa\",\"Type\":\"recursive\",\"Name\":\"%u\"}\n", i);
}

static bool is(const struct http_request *req, const char *command)
{
	return slice_eq_str(req->path, arena_printf(req->mem, "/api/v0/%s", command));
}

static void handle(void *ctx, struct http_request *req, struct http_response *res)
{
	static const struct http_consume_ops consumer = { consume, close_stream };
	static const struct http_stream_ops producer = { produce, close_stream };
	struct scripted_kubo *k = ctx;

	res->status = 200;
	res->content_type = "application/json";
	if (is(req, "id"))
		buf_add_str(&res->body,
			    "{\"ID\":\"QmNnooDu7bfjPFoTZYxMNLWUQJyrVwtbZg5gBMjTezGAJN\","
			    "\"AgentVersion\":\"kubo/0.42.0/\",\"Addresses\":[]}\n");
	else if (is(req, "version"))
		buf_add_str(&res->body, "{\"Version\":\"0.42.0\"}\n");
	else if (is(req, "repo/stat"))
		buf_add_str(&res->body, "{\"RepoSize\":1,\"StorageMax\":1000000000}\n");
	else if (is(req, "repo/gc"))
		k->collections++;
	else if (is(req, "pin/ls"))
		list_pins(req, res);
	else if (is(req, "block/stat") && has(req, "arg=held"))
		buf_add_str(&res->body, "{\"Key\":\"held\",\"Size\":7}\n");
	else if (is(req, "dag/stat"))
		buf_add_str(&res->body,
			    "{\"Bytes\":3}\n{\"Message\":\"late\",\"Type\":\"error\"}\n");
	else if (is(req, "add") && !has(req, "refuse"))
		http_response_consume(res, &consumer, open_stream(k, req, res));
	else if (has(req, "timeout=5s")) /* a self-test */
		buf_add_str(&res->body, "{}\n");
	else if (is(req, "dag/export") && has(req, "proxy"))
		res->status = 502;
	else if (is(req, "dag/export"))
		http_response_stream(res, &producer, open_stream(k, req, res));
	else
		fail(res, "refused by the script");
}

static enum http_way way(void *ctx UNUSED, struct http_request *req)
{
	return slice_eq_str(req->path, "/api/v0/add") ? HTTP_STREAM : HTTP_USUAL;
}

void scripted_kubo_start(struct scripted_kubo *k)
{
	struct err err;

	rig_check(
		http_server_start(&(struct http_server_options){ { k, handle, way }, .workers = 4 },
				  &k->http, &err),
		&err);
	snprintf(k->url, sizeof(k->url), "http://127.0.0.1:%u", http_server_port(k->http));
}

void scripted_kubo_stop(struct scripted_kubo *k)
{
	http_server_free(TAKE(k->http));
}
