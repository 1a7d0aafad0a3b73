#include "content/forward.h"

#define IDLE_US (20 * US_PER_S)
#define STEP_US (250 * US_PER_MS)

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
static const char *command_of(const struct forward_request *r, struct arena *mem)
{
	const char *method = r->head ? "HEAD" : "GET";

	if (r->own_origin)
		return arena_printf(mem, "%s %.*s\nHost: %s.ipfs." FORWARD_ORIGIN "%.*s", method,
				    SLICE_FMT(r->path), r->root, SLICE_FMT(r->headers));
	return arena_printf(mem, "%s /ipfs/%s%.*s\nX-Forwarded-Host: 127.0.0.1%.*s", method,
			    r->root, SLICE_FMT(r->path), SLICE_FMT(r->headers));
}

/* ERR_TOO_MUCH if the reply breaks off after its head, as that of a malformed file does. */
static bool ask(struct forward *f, const char *command, struct arena *mem, struct err *err)
{
	f->body.len = 0;
	f->head = (struct gateway_head){ 0 };
	if (!node_call_open(f->failover.link, &(struct kubo_request){ command, NULL, IDLE_US },
			    &f->call, err))
		return false;
	while (f->head.status == 0) {
		const bool stepped = step_call(f, err);
		struct err malformed;

		if (!gateway_head_parse(buf_slice(&f->body), mem, &f->head,
					stepped ? err : &malformed))
			return false;
		if (!stepped && f->head.status != 0)
			return err_set(err, ERR_TOO_MUCH, "the content is malformed");
		if (!stepped)
			return false;
		if (f->end && f->head.status == 0)
			return err_set(err, ERR_UNAVAILABLE, "its gateway sent no whole reply");
	}
	buf_drop(&f->body, f->head.len);
	return true;
}

/* Kubo takes the root from the path if it does not treat the Host header as a subdomain. */
static bool check_root(const struct forward *f, const struct forward_request *r,
		       const struct cid *root, struct err *err)
{
	const enum gateway_root served = gateway_head_root(&f->head, root);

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

/* A node without Gateway.DeserializedResponses answers a request for a file with 406. */
static bool may_differ_elsewhere(unsigned status)
{
	if (status == 406)
		return true;
	return status == 429 || (status >= 500 && status != 501);
}

/* A client can provoke a server error, so that is not held against the node. */
bool forward_start(struct forward *f, const struct forward_request *r, struct arena *mem,
		   struct err *err)
{
	struct cid root;

	if (!cid_parse(slice_str(r->root), &root, NULL, err))
		return false;
	while (failover_next(&f->failover)) {
		const bool answered =
			(r->is_checked ||
			 precheck_holder(&f->failover, &root, r->checked_path, r->scope, err)) &&
			ask(f, command_of(r, mem), mem, err) && check_root(f, r, &root, err);

		if (answered && (f->failover.left.n == 0 || !may_differ_elsewhere(f->head.status)))
			return true;
		node_call_free(TAKE(f->call));
		if (!answered && err->code == ERR_TOO_MUCH)
			return false;
		if (!answered)
			failover_blame(&f->failover, err);
	}
	return failover_give_up(&f->failover, err);
}

/* A node that has died is blamed by the next request, which fails over. */
bool forward_read(struct forward *f, struct buf *out, bool *end, struct err *err)
{
	if (f->body.len == 0 && !f->end && !step_call(f, err))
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
