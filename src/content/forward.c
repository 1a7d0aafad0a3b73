#include "content/forward.h"

#include "base/percent.h"
#include "kubo/classify.h"
#include "json/json_reader.h"

#define IDLE_US   (20 * US_PER_S)
#define STEP_US   (250 * US_PER_MS)
#define PAUSE_US  (2 * US_PER_S)
#define ERROR_MAX 2048 /* bytes of an error page that are searched */

static bool step_call(struct forward *f, struct err *err)
{
	struct kubo_step step = { .last = true, .wait_us = STEP_US, .reply = &f->body };
	const bool ok = node_call_step(f->call, &step, err);

	f->end = step.done;
	return ok;
}

/* Kubo treats the subdomains of localhost as origins by default, but without a port it serves only
 * blocks and CARs there.  It would look any other host name up as a DNSLink, which an address in
 * X-Forwarded-Host prevents. */
static const char *command_of(const struct forward_request *r, bool own_origin, bool guarded,
			      struct arena *mem)
{
	const char *method = r->head ? "HEAD" : "GET";
	const char *guard = guarded ? "\nCache-Control: only-if-cached" : "";

	if (own_origin)
		return arena_printf(mem, "%s %.*s\nHost: %s.ipfs." FORWARD_ORIGIN "%s%.*s", method,
				    SLICE_FMT(r->path), r->root, guard, SLICE_FMT(r->headers));
	return arena_printf(mem, "%s /ipfs/%s%.*s\nX-Forwarded-Host: 127.0.0.1%s%.*s", method,
			    r->root, SLICE_FMT(r->path), guard, SLICE_FMT(r->headers));
}

static bool ask(struct forward *f, const char *command, struct arena *mem, struct err *err)
{
	node_call_free(TAKE(f->call));
	f->body.len = 0;
	f->head = (struct gateway_head){ 0 };
	f->bad_content = false;
	if (!node_call_open(f->failover.link, &(struct kubo_request){ command, NULL, IDLE_US },
			    &f->call, err))
		return false;
	while (f->head.status == 0) {
		const bool stepped = step_call(f, err);
		struct err malformed;

		if (!gateway_head_parse(buf_slice(&f->body), mem, &f->head,
					stepped ? err : &malformed))
			return false;
		f->bad_content = !stepped && f->head.status != 0; /* as for a malformed file */
		if (!stepped)
			return false;
		if (f->end && f->head.status == 0)
			return err_set(err, ERR_UNAVAILABLE, "its gateway sent no whole reply");
	}
	buf_drop(&f->body, f->head.len);
	return true;
}

static void take_key(void *cid, const json_t *object)
{
	struct err ignored;

	(void)cid_parse(json_slice(json_object_get(object, "Key")), cid, NULL, &ignored);
}

bool forward_resolve(struct forward *f, const char *root, struct slice dag_path, struct arena *mem,
		     struct cid *out, struct err *err)
{
	out->len = 0;
	return node_ask(f->failover.link,
			arena_printf(mem, "block/stat?offline=true&arg=/ipfs/%s%s", root,
				     percent_encode(dag_path, mem)),
			IDLE_US, take_key, out, err) ||
	       kubo_path_is_absent(err);
}

bool forward_cat(struct forward *f, const struct cid *file, size_t max, struct buf *out,
		 struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(node_call_free) struct node_call *call = NULL;
	struct kubo_step step = { .last = true, .wait_us = STEP_US, .reply = out };
	struct kubo_request request = { .idle_us = IDLE_US };
	char text[CID_TEXT_MAX];

	cid_text(file, 0, text);
	request.command = arena_printf(mem, "cat?offline=true&arg=%s&length=%zu", text, max);
	if (!node_call_open(f->failover.link, &request, &call, err))
		return false;
	while (!step.done && out->len <= max)
		if (!node_call_step(call, &step, err))
			return false;
	return true;
}

bool forward_roots(struct forward *f, const struct forward_request *request, struct arena *mem,
		   const struct slice **out, struct err *err)
{
	struct forward probe = { f->failover };
	struct forward_request block = { .head = true,
					 .root = request->root,
					 .headers = SLICE_LIT("") };
	struct slice path = request->path;
	bool ok;

	*out = gateway_head_get(&f->head, "X-Ipfs-Roots");
	if (*out)
		return true;
	path = slice_cut(&path, '?');
	block.path = slice_str(arena_printf(mem, "%.*s?format=raw", SLICE_FMT(path)));
	ok = ask(&probe, command_of(&block, false, false, mem), mem, err);
	*out = gateway_head_get(&probe.head, "X-Ipfs-Roots");
	node_call_free(probe.call);
	buf_free(&probe.body);
	return ok;
}

static bool ask_guarded(struct forward *f, const struct forward_request *r, struct arena *mem,
			struct err *err)
{
	struct cid found;

	if (!ask(f, command_of(r, r->own_origin, true, mem), mem, err))
		return false;
	if (r->only_if_cached)
		return true;
	if (f->head.status / 100 == 2 || f->head.status == 304)
		failover_note_seen(&f->failover, r->root, r->dag_path);
	if (r->head && f->head.status == 200)
		return ask(f, command_of(r, r->own_origin, false, mem), mem, err);
	/* On an origin of its own, Kubo would apply the site's _redirects to a missing path, and a
	 * rule there can name any other CID. */
	if (f->head.status != 412)
		return true;
	if (forward_resolve(f, r->root, r->dag_path, mem, &found, err))
		return ask(f, command_of(r, false, false, mem), mem, err);
	f->bad_content = err->code == ERR_INVALID && (r->unpinned || !kubo_shows_damage(err));
	return false;
}

/* Kubo takes the root from the path if it does not treat the Host header as a subdomain. */
static bool check_root(const struct forward *f, const struct forward_request *r, struct err *err)
{
	enum gateway_root served;
	struct cid root;

	if (!cid_parse(slice_str(r->root), &root, NULL, err))
		return false;
	served = gateway_head_root(&f->head, &root);
	if (served == GATEWAY_ROOT_OTHER)
		return err_set(err, ERR_UNAVAILABLE,
			       "its gateway answered for another root; it must get the Host header "
			       "unchanged, and have localhost in Gateway.PublicGateways");
	if (served == GATEWAY_ROOT_SAME)
		return true;
	/* Kubo names no root in some errors, and in a HEAD reply to only-if-cached. */
	if (r->head || f->head.status / 100 != 2)
		return true;
	return err_set(err, ERR_UNAVAILABLE,
		       "the server at its gateway's address is not Kubo: its reply has neither "
		       "Ipfs-Uri nor X-Ipfs-Path");
}

static bool ask_holder(struct forward *f, const struct forward_request *r, struct arena *mem,
		       struct err *err)
{
	const bool seen =
		!r->only_if_cached && failover_has_seen(&f->failover, r->root, r->dag_path);

	if (seen ? !ask(f, command_of(r, r->own_origin, false, mem), mem, err)
		 : !ask_guarded(f, r, mem, err))
		return false;
	return check_root(f, r, err);
}

/* A node without Gateway.DeserializedResponses answers a request for a file with 406. */
static bool may_differ_elsewhere(unsigned status)
{
	if (status == 406)
		return true;
	return status == 429 || (status >= 500 && status != 501);
}

static bool reports_damage(struct forward *f)
{
	char text[ERROR_MAX + 1] = "";
	struct err ignored;

	if (f->head.status < 500 || !forward_read_ahead(f, ERROR_MAX, &ignored) || f->body.len == 0)
		return false;
	memcpy(text, f->body.ptr, f->body.len < ERROR_MAX ? f->body.len : ERROR_MAX);
	return kubo_classify(500, text) == KUBO_CORRUPT;
}

/* Sets *why only if it fails. */
static bool precheck(const struct forward *f, const struct forward_request *r, struct err *why)
{
	struct cid root;
	struct err err;

	if (failover_kind(&f->failover) == HOLDER_WHOLE)
		return true;
	if (cid_parse(slice_str(r->root), &root, NULL, &err) &&
	    precheck_holder(&f->failover, &root, r->dag_path, r->precheck, &err))
		return true;
	*why = err;
	return false;
}

/* A client can provoke a server error, so that is not held against the node. */
bool forward_start(struct forward *f, const struct forward_request *request, struct arena *mem,
		   struct err *err)
{
	struct err unverified = { 0 };

	while (failover_next(&f->failover)) {
		bool answered;

		if (!precheck(f, request, &unverified))
			continue;
		answered = ask_holder(f, request, mem, err);
		if (answered ? reports_damage(f) : f->bad_content)
			failover_suspect(&f->failover);
		if (answered && (f->failover.left.n == 0 || !may_differ_elsewhere(f->head.status)))
			return true;
		if (!answered && !f->bad_content)
			failover_blame(&f->failover, err);
		node_call_free(TAKE(f->call));
	}
	if (unverified.code != ERR_NONE)
		return err_set(err, unverified.code, "%s", unverified.text);
	if (f->bad_content)
		return err_set(err, ERR_CORRUPT, "the content is malformed or incomplete");
	return failover_give_up(&f->failover, err);
}

bool forward_read_ahead(struct forward *f, size_t max, struct err *err)
{
	while (!f->end && f->body.len <= max)
		if (!step_call(f, err))
			return false;
	return true;
}

/* Kubo also cuts the reply of a client that reads slowly.  A node that has died is blamed by the next
 * request, which fails over.  With HashOnRead, a cut is the only sign of a corrupt block. */
bool forward_read(struct forward *f, struct buf *out, bool *end, struct err *err)
{
	bool ok;

	f->paused |= f->read_at != 0 && failover_now_us(&f->failover) - f->read_at > PAUSE_US;
	ok = f->body.len > 0 || f->end || step_call(f, err);
	f->read_at = failover_now_us(&f->failover);
	if (!ok && !f->paused && err->code != ERR_CANCELED)
		failover_suspect(&f->failover);
	if (!ok)
		return false;
	kubo_bytes_move(out, &f->body);
	*end = f->end;
	return true;
}

void forward_close(struct forward *f)
{
	node_call_free(TAKE(f->call));
	failover_release(&f->failover);
	buf_free(&f->body);
}
