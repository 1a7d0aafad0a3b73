/*
 * nodes.h -- the Kubo nodes as a server sees them, whichever worker manages them.
 *
 * Back ends: local.h for the worker of this process, remote/hub/remote_nodes.h for the others, and
 * local.h's combination of both.  test/contract/nodes/ holds for all of them.
 *
 * The functions on `struct nodes` are for any thread, and accept NULL for a server without nodes.  A
 * link and its calls belong to one thread at a time.  Anything may block while a remote worker
 * answers.
 */
#pragma once

#include "kubo/exchange.h"
#include "kubo/exchange_reply.h"
#include "role/worker/worker.h"

struct nodes;

/* ---- state and orders ---- */

/* The state of a peer's node; false if no worker manages it. */
bool nodes_get(struct nodes *nodes, uint32_t peer_no, struct worker_node *out);

/* Node `i`, from 0, also if its peer is not known yet; false after the last. */
bool nodes_at(struct nodes *nodes, unsigned i, struct worker_node *out);

/* The progress of a running fetch; false if there is none. */
bool nodes_progress(struct nodes *nodes, uint32_t peer_no, struct slice cid,
		    struct kubo_progress *out);

enum write_fault { WRITE_OK, WRITE_DISK_FULL, WRITE_FAILS };

/* Why a node reports no free space although it is below its limit. */
enum write_fault nodes_write_fault(struct nodes *nodes, const struct peer_row *row);

/* Orders a garbage collection. */
enum worker_gc nodes_collect(struct nodes *nodes, uint32_t peer_no, bool force);

/* As worker_order_verify().  Only a worker that `scrubs` may be asked to read blocks. */
bool nodes_verify(struct nodes *nodes, uint32_t peer_no, const struct verify_order *order);

/* For a server that stops: the next step of every call fails with ERR_CANCELED, so that no thread
 * goes on waiting for a node. */
void nodes_cancel_calls(struct nodes *nodes);

/* ---- links ---- */

struct node_link;

enum node_use {
	NODE_READ, /* for calls that store nothing */
	NODE_HOLD, /* as NODE_SERVE, and the worker starts no garbage collection while the link is open */
	NODE_SERVE, /* as NODE_READ, on a connection that is kept for the next link */
};

/* NULL if no worker manages the peer.  For NODE_HOLD, also if the node is not up or is collecting. */
struct node_link *nodes_link(struct nodes *nodes, uint32_t peer_no, enum node_use use);
/* The same, but a hold is charged the bytes of an upload.  NULL also if the node has no room for them beside its other work. */
struct node_link *nodes_open_link(struct nodes *nodes, uint32_t peer_no, enum node_use use,
				  uint64_t upload_bytes);
void node_link_free(struct node_link *link); /* after its calls; NULL is fine */
DEFINE_CLEANUP(struct node_link, node_link_free)

/* From any thread: its calls fail with ERR_CANCELED, at the latest after their running step. */
void node_link_cancel(struct node_link *link);

/* The name of Pinfold's pins on a node that is held. */
const char *node_link_pin_name(const struct node_link *link);

/* Tells the worker how far a delivery has come, and sets *granted as in struct grant_question.  Only for a node that
 * `grants`. */
bool node_link_deliver(struct node_link *link, const struct delivery_news *news, uint64_t *granted,
		       struct err *err) MUST_CHECK;

/* ---- calls ---- */

struct node_call;

/* Copies `request`.  ERR_INVALID unless node_command_allowed().  Calls of one link may be open at
 * the same time. */
bool node_call_open(struct node_link *link, const struct kubo_request *request,
		    struct node_call **out, struct err *err) MUST_CHECK;

/* Sends and receives; see struct kubo_step.  Not after a failure, or once it is done.  The node is
 * read only as fast as the caller steps, so memory stays flat in both directions.  ERR_DENIED
 * if the node's credentials or a proxy refuse the command, as they will each time.  ERR_CAUSE_NODE_FAULT
 * if the command also fails with Pinfold's own input. */
bool node_call_step(struct node_call *call, struct kubo_step *step, struct err *err) MUST_CHECK;

/* Aborts a call that is not done.  NULL is fine. */
void node_call_free(struct node_call *call);
DEFINE_CLEANUP(struct node_call, node_call_free)

/* Sends part of the body, and feeds the reply so far to `objects`.  With `last` it waits for the
 * whole reply.  If the reply was whole earlier, the rest of the body is dropped. */
bool node_call_send(struct node_call *call, struct slice body, bool last,
		    struct kubo_objects *objects, struct err *err) MUST_CHECK;

/* A whole call without a body, whose reply is JSON objects.  `each` may be NULL. */
bool node_ask(struct node_link *link, const char *command, int64_t idle_us, kubo_object_fn *each,
	      void *ctx, struct err *err) MUST_CHECK;

/* The commands of content/denied_blocks.h and content/rotten_blocks.h.  A CID follows the second. */
#define NODE_STAT_MFS     "files/stat?offline=true&hash=true&arg=/&"
#define NODE_REMOVE_BLOCK "block/rm?offline=true&arg="

/* True for the commands that a server may run on a node.  None of them unpins or changes the node's
 * configuration, and only the probes of kubo/probes.h read parts of that.  Only NODE_REMOVE_BLOCK deletes
 * anything.  A remote worker checks this again.  Pure. */
bool node_command_allowed(const char *command);

/* True for those of them that read content for a client, over a link of NODE_SERVE.  Pure. */
bool node_command_serves(const char *command);
