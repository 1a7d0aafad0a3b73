#include "kubo/exchange.h"

#include <assert.h>
#include <jansson.h>
#include <sys/queue.h>

#include "base/alloc.h"
#include "http_client/transport.h"
#include "kubo/exchange_reply.h"
#include "kubo/gateway_call.h"
#include "kubo/probes.h"
#include "kubo/transfer.h"

#define SEND_BUFFER      (512L * 1024)
#define POLL_MAX_US      US_PER_S
#define CONNECT_US       (5 * US_PER_S)
#define HELD_UP_US       (20 * US_PER_S)
#define CONFIG_BYTES_MAX ((size_t)64 << 10)

struct kubo_connection {
	struct clock clock;
	struct curl_node *node;
	CURLM *multi;
	CURL *spare; /* of a finished call without a body; a new handle costs a sixth of a small call */
	unsigned n_exchanges;
	bool failed;
	char *url, *gateway_url;         /* the latter is NULL unless it is configured */
	struct gateway_address *gateway; /* otherwise; shared, or `own_gateway` */
	struct gateway_address *own_gateway;
	TAILQ_HEAD(, kubo_exchange) held;  /* until the route is checked; see route.h */
	struct kubo_exchange *route_check; /* NULL: none is running */
};

struct kubo_exchange {
	struct kubo_connection *c;
	CURL *easy;
	struct curl_slist *headers; /* NULL: those of the node */
	int64_t idle_us;
	int64_t moved_at;      /* mono */
	bool waits_for_caller; /* so the node is not to blame for the time since then */
	struct slice unsent;   /* during a step */
	bool last, done;
	bool is_plain; /* its handle can be the spare one */
	CURLcode result;
	struct exchange_reply reply;

	char *unsent_gateway_call; /* its first step sends it */
	bool to_gateway, has_head;

	TAILQ_ENTRY(kubo_exchange) held;
	bool is_held;
	char *route_error; /* why it was never sent; or NULL */
	struct route_option route;
};

bool kubo_connection_new(const struct kubo_node *node, struct kubo_connection **out,
			 struct err *err)
{
	CLEANUP(kubo_connection_free) struct kubo_connection *c = xcalloc(1, sizeof(*c));

	clock_init_system(&c->clock);
	TAILQ_INIT(&c->held);
	if (!curl_node_new(node, &c->clock, NULL, &c->node, err))
		return false;
	c->url = xstrdup(node->url);
	c->gateway_url = node->gateway_url ? xstrdup(node->gateway_url) : NULL;
	c->gateway = c->own_gateway = gateway_address_new();
	c->multi = curl_multi_init();
	if (!c->multi)
		alloc_failed(sizeof(*c));
	*out = TAKE(c);
	return true;
}

void kubo_connection_free(struct kubo_connection *c)
{
	if (!c)
		return;
	assert(c->n_exchanges == 0);
	curl_easy_cleanup(c->spare);
	curl_multi_cleanup(c->multi);
	curl_node_free(c->node);
	xfree(c->url);
	xfree(c->gateway_url);
	gateway_address_free(c->own_gateway);
	xfree(c);
}

void kubo_connection_share_gateway(struct kubo_connection *c, struct gateway_address *address)
{
	c->gateway = address;
}

void kubo_connection_set_route(struct kubo_connection *c, const struct kubo_route *route)
{
	assert(c->n_exchanges == 0);
	if (route_equals(&c->node->route, route))
		return;
	c->node->route = *route;
	c->node->trusted_until = 0;
}

bool kubo_connection_failed(const struct kubo_connection *c)
{
	return c->failed;
}

static size_t on_read(char *into, size_t size, size_t n, void *ctx)
{
	struct kubo_exchange *x = ctx;
	size_t len = x->unsent.len < size * n ? x->unsent.len : size * n;

	if (len == 0)
		return x->last ? 0 : CURL_READFUNC_PAUSE;
	memcpy(into, x->unsent.ptr, len);
	x->unsent = SLICE_OF(x->unsent.ptr + len, x->unsent.len - len);
	x->moved_at = clock_mono_us(&x->c->clock);
	return len;
}

static long status_of(const struct kubo_exchange *x)
{
	long status = 0;

	curl_easy_getinfo(x->easy, CURLINFO_RESPONSE_CODE, &status);
	return status;
}

static size_t on_body(char *bytes, size_t size, size_t n, void *ctx)
{
	struct kubo_exchange *x = ctx;

	x->moved_at = clock_mono_us(&x->c->clock);
	if (x->reply.bytes.len >= KUBO_PIECE_BYTES)
		return CURL_WRITEFUNC_PAUSE;
	if (x->to_gateway)
		buf_add(&x->reply.bytes, bytes, size * n);
	else if (!exchange_reply_body(&x->reply, status_of(x), SLICE_OF(bytes, size * n)))
		return 0;
	/* libcurl would otherwise read one more buffer, and copy it aside. */
	if (x->to_gateway && x->reply.bytes.len >= KUBO_PIECE_BYTES)
		curl_easy_pause(x->easy, CURLPAUSE_RECV);
	return size * n;
}

static size_t on_header(char *bytes, size_t size, size_t n, void *ctx)
{
	struct kubo_exchange *x = ctx;

	exchange_reply_header(&x->reply, SLICE_OF(bytes, size * n));
	if (x->to_gateway && !x->has_head && status_of(x) >= 200) {
		buf_add(&x->reply.bytes, bytes, size * n);
		x->has_head = *bytes == '\r' || *bytes == '\n';
	}
	return size * n;
}

static void stream_body(struct kubo_exchange *x, const char *type, struct arena *mem)
{
	for (const struct curl_slist *h = x->c->node->headers; h; h = h->next)
		x->headers = curl_slist_append(x->headers, h->data);
	x->headers = curl_slist_append(x->headers, arena_printf(mem, "Content-Type: %s", type));
	x->headers = curl_slist_append(x->headers, "Expect:");
	curl_easy_setopt(x->easy, CURLOPT_HTTPHEADER, x->headers);
	curl_easy_setopt(x->easy, CURLOPT_POSTFIELDS, NULL);
	curl_easy_setopt(x->easy, CURLOPT_POSTFIELDSIZE, -1L);
	curl_easy_setopt(x->easy, CURLOPT_READFUNCTION, on_read);
	curl_easy_setopt(x->easy, CURLOPT_READDATA, x);
	curl_easy_setopt(x->easy, CURLOPT_UPLOAD_BUFFERSIZE, SEND_BUFFER);
	/* libcurl could not send the body again if the node had closed an idle connection. */
	curl_easy_setopt(x->easy, CURLOPT_FRESH_CONNECT, 1L);
	curl_easy_setopt(x->easy, CURLOPT_FORBID_REUSE, 1L);
}

static void run(struct kubo_exchange *x)
{
	const struct curl_node *node = x->c->node;

	if (node->host)
		route_apply(x->easy, node->host, &node->route, &x->route);
	if (curl_multi_add_handle(x->c->multi, x->easy) != CURLM_OK)
		alloc_failed(sizeof(*x));
}

static void start(struct kubo_exchange *x, bool asks_for_id)
{
	curl_easy_setopt(x->easy, CURLOPT_BUFFERSIZE, (long)KUBO_PIECE_BYTES);
	curl_easy_setopt(x->easy, CURLOPT_WRITEFUNCTION, on_body);
	curl_easy_setopt(x->easy, CURLOPT_WRITEDATA, x);
	curl_easy_setopt(x->easy, CURLOPT_HEADERFUNCTION, on_header);
	curl_easy_setopt(x->easy, CURLOPT_HEADERDATA, x);
	curl_easy_setopt(x->easy, CURLOPT_PRIVATE, x);
	x->is_held = x->c->node->host && *x->c->node->route.peer_id && !asks_for_id;
	if (x->is_held)
		TAILQ_INSERT_TAIL(&x->c->held, x, held);
	else
		run(x);
}

static struct kubo_exchange *exchange_new(struct kubo_connection *c, int64_t idle_us)
{
	struct kubo_exchange *x = xmalloc(sizeof(*x));

	*x = (struct kubo_exchange){ .c = c, .idle_us = idle_us, .waits_for_caller = true };
	c->n_exchanges++;
	return x;
}

static struct kubo_exchange *open_rpc(struct kubo_connection *c, const struct kubo_request *request)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct kubo_exchange *x = exchange_new(c, request->idle_us);
	struct slice base = buf_slice(&c->node->base);
	const bool is_get = strcmp(request->command, PROBE_EXPVAR) == 0;

	x->is_plain = !request->content_type && !is_get;
	x->easy = x->is_plain && c->spare ? TAKE(c->spare) : curl_node_handle(c->node);
	if (is_get) {
		base.len -= strlen("api/v0/");
		curl_easy_setopt(x->easy, CURLOPT_HTTPGET, 1L);
	}
	curl_easy_setopt(x->easy, CURLOPT_URL,
			 arena_printf(mem, "%.*s%s", SLICE_FMT(base), request->command));
	if (request->content_type)
		stream_body(x, request->content_type, mem);
	start(x, strcmp(request->command, PROBE_ID_COMMAND) == 0);
	return x;
}

struct kubo_exchange *kubo_exchange_open(struct kubo_connection *c,
					 const struct kubo_request *request)
{
	struct kubo_exchange *x;

	if (!gateway_call_is(request->command))
		return open_rpc(c, request);
	x = exchange_new(c, request->idle_us);
	x->to_gateway = true;
	x->unsent_gateway_call = xstrdup(request->command);
	return x;
}

/* ---- the route ---- */

/* With an error, none of them is sent. */
static void release_held(struct kubo_connection *c, const char *error)
{
	struct kubo_exchange *x;

	while ((x = TAILQ_FIRST(&c->held))) {
		TAILQ_REMOVE(&c->held, x, held);
		x->is_held = false;
		x->done = error != NULL;
		if (error)
			x->route_error = xstrdup(error);
		else
			run(x);
	}
}

static void begin_route_check(struct kubo_connection *c)
{
	if (TAILQ_EMPTY(&c->held) || c->route_check)
		return;
	if (clock_mono_us(&c->clock) < c->node->trusted_until)
		release_held(c, NULL);
	else
		c->route_check = open_rpc(c, &(struct kubo_request){ .command = PROBE_ID_COMMAND });
}

static void end_route_check(struct kubo_connection *c)
{
	struct kubo_exchange *x = TAKE(c->route_check);
	json_auto_t *reply =
		json_loadb((const char *)x->reply.bytes.ptr, x->reply.bytes.len, 0, NULL);
	const char *id = json_string_value(json_object_get(reply, "ID"));
	struct err why;
	bool ok = exchange_reply_end(&x->reply, status_of(x),
				     x->result ? transport_error_text(x->easy, x->result) : NULL,
				     &why);

	if (ok && (!id || strcmp(id, c->node->route.peer_id) != 0))
		ok = err_set(&why, ERR_UNAVAILABLE, "cannot reach a Kubo node: " ROUTE_OTHER_NODE);
	c->node->trusted_until = ok ? clock_mono_us(&c->clock) + ROUTE_TRUST_US : 0;
	kubo_exchange_free(x);
	release_held(c, ok ? NULL : why.text);
}

/* ---- steps ---- */

static bool advance_all(struct kubo_connection *c, struct err *err)
{
	const CURLMsg *msg;
	int n;

	begin_route_check(c);
	if (curl_multi_perform(c->multi, &n) != CURLM_OK)
		return err_set(err, ERR_UNAVAILABLE, "the call to Kubo failed in libcurl");
	while ((msg = curl_multi_info_read(c->multi, &n))) {
		struct kubo_exchange *ended;
		char *data;

		curl_easy_getinfo(msg->easy_handle, CURLINFO_PRIVATE, &data);
		ended = (void *)data;
		ended->done = true;
		ended->result = msg->data.result;
	}
	if (c->route_check && c->route_check->done)
		end_route_check(c);
	return true;
}

/* Kubo reports each file while it still reads the next.  nginx stops passing a body on once the reply
 * has begun, unless it has buffered that body. */
static bool is_silent_behind_proxy(const struct kubo_exchange *x)
{
	if (!x->headers || x->to_gateway) /* it has no body */
		return false;
	if (!x->reply.names_proxy || x->reply.names_kubo)
		return false;
	return status_of(x) == 200 && clock_mono_us(&x->c->clock) - x->moved_at > HELD_UP_US;
}

static bool run_until(struct kubo_exchange *x, int64_t until_us, struct err *err)
{
	while (!x->done) {
		int64_t now, wait;

		if (!advance_all(x->c, err))
			return false;
		x->waits_for_caller =
			x->reply.bytes.len >= KUBO_PIECE_BYTES || (x->unsent.len == 0 && !x->last);
		if (x->done || x->waits_for_caller)
			break;
		now = clock_mono_us(&x->c->clock);
		if (now - x->moved_at > x->idle_us)
			return err_set(err, ERR_UNAVAILABLE, "Kubo did not answer in time");
		if (x->unsent.len > 0 && is_silent_behind_proxy(x))
			return exchange_fail_as_held_up(err);
		if (now >= until_us)
			break;
		wait = until_us - now < POLL_MAX_US ? until_us - now : POLL_MAX_US;
		curl_multi_poll(x->c->multi, NULL, 0, (int)(wait / US_PER_MS) + 1, NULL);
	}
	return true;
}

void kubo_bytes_move(struct buf *to, struct buf *from)
{
	struct buf empty = *to;

	if (to->len == 0) {
		*to = *from;
		*from = empty;
		return;
	}
	buf_add_slice(to, buf_slice(from));
	from->len = 0;
}

static bool step_started(struct kubo_exchange *x, struct kubo_step *step, struct err *err)
{
	int64_t now = clock_mono_us(&x->c->clock);
	bool ok;

	assert(x->headers || (step->last && step->body.len == 0));
	if (x->waits_for_caller)
		x->moved_at = now;
	x->unsent = step->body;
	x->last = step->last;
	if (!x->done && !x->is_held)
		curl_easy_pause(x->easy, CURLPAUSE_CONT);
	ok = run_until(x, now + step->wait_us, err);
	step->body = x->unsent;
	x->last = step->last && step->body.len == 0;
	x->unsent = SLICE_LIT("");
	kubo_bytes_move(step->reply, &x->reply.bytes);
	if (!ok || !x->done)
		return ok;
	if (x->route_error)
		return err_set(err, ERR_UNAVAILABLE, "%s", x->route_error);
	if (x->result != CURLE_OK && is_silent_behind_proxy(x))
		return exchange_fail_as_held_up(err);
	/* Every status of a gateway is part of its reply. */
	step->done = exchange_reply_end(&x->reply, x->to_gateway ? 200 : status_of(x),
					x->result ? transport_error_text(x->easy, x->result) : NULL,
					err);
	return step->done;
}

/* ---- the node's gateway ---- */

static bool find_gateway(void *connection, struct arena *mem, const char **url, struct err *err)
{
	struct kubo_connection *c = connection;
	CLEANUP(buf_free) struct buf reply = { 0 };
	struct kubo_exchange *x = open_rpc(
		c, &(struct kubo_request){ "config?arg=Addresses.Gateway", NULL, CONNECT_US });
	struct kubo_step step = { .last = true, .wait_us = CONNECT_US, .reply = &reply };
	bool ok = true;

	while (ok && !step.done && reply.len < CONFIG_BYTES_MAX)
		ok = step_started(x, &step, err);
	kubo_exchange_free(x);
	if (!ok || !gateway_call_address(buf_slice(&reply), c->url, mem, url, err)) {
		err->code = ERR_UNAVAILABLE;
		err->cause = ERR_CAUSE_NONE; /* the gateway itself has refused nothing */
		return err_wrap(err, "cannot find the node's gateway (set gateway_url)");
	}
	return true;
}

/* The handle gets none of the credentials of the RPC API. */
static bool send_to_gateway(struct kubo_exchange *x, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice rest = slice_str(x->unsent_gateway_call), target = slice_cut(&rest, '\n');
	struct slice method = slice_cut(&target, ' '), base;
	const char *url = x->c->gateway_url;

	if (!url && !gateway_address_get(x->c->gateway, find_gateway, x->c, mem, &url, err))
		return false;
	x->easy = curl_easy_init();
	if (!x->easy)
		alloc_failed(sizeof(*x));
	transport_setup(x->easy, &(struct transport_options){ .direct = true,
							      .ca_file = x->c->node->ca_file,
							      .connect_us = CONNECT_US });
	base = slice_str(url);
	if (slice_starts_with(base, "unix:")) {
		curl_easy_setopt(x->easy, CURLOPT_UNIX_SOCKET_PATH, url + strlen("unix:"));
		base = SLICE_LIT("http://127.0.0.1");
	}
	base.len -= slice_ends_with(base, "/");
	x->headers = curl_slist_append(NULL, "Accept:");
	while (rest.len > 0)
		x->headers = curl_slist_append(
			x->headers, (const char *)arena_copy(mem, slice_cut(&rest, '\n')).ptr);
	curl_easy_setopt(x->easy, CURLOPT_URL,
			 arena_printf(mem, "%.*s%.*s", SLICE_FMT(base), SLICE_FMT(target)));
	curl_easy_setopt(x->easy, CURLOPT_PATH_AS_IS, 1L);
	curl_easy_setopt(x->easy, CURLOPT_DNS_CACHE_TIMEOUT,
			 0L); /* it may have a name of its own */
	curl_easy_setopt(x->easy, CURLOPT_NOBODY, (long)slice_eq_str(method, "HEAD"));
	curl_easy_setopt(x->easy, CURLOPT_HTTPHEADER, x->headers);
	curl_easy_setopt(x->easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	xfree(TAKE(x->unsent_gateway_call));
	start(x, false);
	return true;
}

bool kubo_exchange_step(struct kubo_exchange *x, struct kubo_step *step, struct err *err)
{
	bool ok =
		(!x->unsent_gateway_call || send_to_gateway(x, err)) && step_started(x, step, err);

	/* A gateway that has begun its reply was reached, whatever ends that reply. */
	if (!ok && err->code == ERR_UNAVAILABLE && !x->has_head) {
		x->c->failed = true;
		gateway_address_forget(x->c->gateway);
	}
	return ok;
}

void kubo_exchange_free(struct kubo_exchange *x)
{
	if (!x)
		return;
	if (x->is_held)
		TAILQ_REMOVE(&x->c->held, x, held);
	if (x->is_held &&
	    TAILQ_EMPTY(&x->c->held)) /* its answer would be stale for the next call */
		kubo_exchange_free(TAKE(x->c->route_check));
	if (x->easy)
		curl_multi_remove_handle(x->c->multi, x->easy);
	xfree(x->route_error);
	xfree(x->unsent_gateway_call);
	if (x->is_plain && x->done && x->result == CURLE_OK && !x->c->spare)
		x->c->spare = TAKE(x->easy);
	curl_easy_cleanup(x->easy);
	curl_slist_free_all(x->headers);
	exchange_reply_free(&x->reply);
	x->c->n_exchanges--;
	xfree(x);
}
