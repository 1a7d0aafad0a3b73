/*
 * transfer.h -- one HTTP request to Kubo and its answer; private to this folder.
 *
 * A transfer belongs to a node, keeps its libcurl handle with the node's options, and
 * serves one operation after the other.
 */
#pragma once

#include <curl/curl.h>
#include <sys/socket.h>

#include "base/buf.h"
#include "base/clock.h"
#include "kubo/dag_reader.h"
#include "kubo/kubo_ops.h"
#include "kubo/lines.h"
#include "kubo/reply.h"
#include "kubo/request.h"
#include "kubo/route.h"
#include "tracing/tracer.h"

#define TRACEPARENT_PREFIX "traceparent: "

struct local_conn;

struct local_node { /* what local_http.h keeps of a node */
	struct sockaddr_storage address;
	socklen_t address_len; /* 0: libcurl runs all of its calls */
	size_t path_at;        /* the offset of the path in its URLs */
	struct buf headers;
	struct local_conn *idle;
};

struct curl_node {
	struct buf base;     /* "http://127.0.0.1:5001/api/v0/" */
	char *socket_path;   /* NULL: TCP */
	char *user_password; /* basic auth, else NULL */
	char *ca_file;       /* NULL: the system's */
	struct curl_slist *headers;
	struct clock *clock;
	bool *part_is_there;
	unsigned max_running, running;
	struct transfer *waiting, **waiting_end; /* for a connection, first come first served */
	struct transfer *idle;
	struct local_node local;

	char *host; /* its name; NULL: it has none, and the next three are not used */
	struct kubo_route route;
	int64_t trusted_until; /* mono */
	unsigned n_id_calls;   /* whose results are not taken yet */
};

/* `clock` and `part_is_there`, which is set when a transfer wants_taker, are borrowed. */
bool curl_node_new(const struct kubo_node *cfg, struct clock *clock, bool *part_is_there,
		   struct curl_node **out, struct err *err) MUST_CHECK;
void curl_node_free(struct curl_node *node); /* with its idle transfers; NULL is fine */
DEFINE_CLEANUP(struct curl_node, curl_node_free)

/* A new handle that sends an empty POST with the node's credentials and TLS options. */
CURL *curl_node_handle(const struct curl_node *node);

/* If `line` is an X-Stream-Error header or trailer, copies its message to `text`. */
void transfer_stream_error(struct slice line, char text[KUBO_TEXT_MAX + 1]);

enum transfer_state {
	TRANSFER_IDLE,
	TRANSFER_WAITING, /* in its node's queue */
	TRANSFER_RUNNING, /* libcurl has it */
	TRANSFER_PAUSED,  /* libcurl has it; a part of a list must be taken first */
	TRANSFER_ENDED,   /* its result waits for kubo_next() */
};

struct transfer {
	struct transfer *next;         /* in its node's queue, or among the results */
	struct transfer *prev, *after; /* among those that are not idle */
	struct curl_node *node;
	CURL *easy;
	struct local_conn *local; /* not NULL: local_http.h runs it, not libcurl */
	enum transfer_state state;
	struct kubo_op op; /* strings in mem */
	struct kubo_limits limits;
	struct kubo_done done;
	struct reply reply;
	struct lines lines;
	struct arena *mem;
	struct buf url, error_body;
	uint64_t received; /* bytes of the body */
	unsigned taken;    /* pins of reply.pins given out already */
	bool dag;          /* STAT: asks by dag/stat */
	bool throttled;    /* DAG_EXPORT, PIN_LIST: libcurl is paused until ready_us */
	int64_t ready_us;  /* when the bytes so far are within the rate, or a list's pause ends */
	struct dag_reader *reader;      /* of DAG_EXPORT and DAG_FIND; otherwise NULL */
	const struct dag_read *read;    /* its last step */
	bool drops_reply;               /* it needs no more of this request */
	struct cid sought;              /* by DAG_FIND */
	struct curl_slist body_headers; /* BLOCK_PUT: the content type, then the node's headers */
	bool wants_taker;               /* a full part of a list is there */
	bool queued;                    /* among the results */
	bool checks_route;              /* a KUBO_ID that no caller has started */
	struct route_option route;
	int64_t started_us, deadline_us;
	int64_t heard_us;                /* the last news: bytes, or progress of PIN_ADD */
	char trailer[KUBO_TEXT_MAX + 1]; /* X-Stream-Error */
	char why[CURL_ERROR_SIZE];       /* what libcurl says of a failure, "" if nothing */
	struct span span;
	struct curl_slist traced_headers; /* `traceparent`, then the node's headers */
	char traceparent[sizeof(TRACEPARENT_PREFIX) + TRACEPARENT_LEN];
};

/* For a new operation: one of the node's idle transfers, or a new one. */
struct transfer *transfer_for(struct curl_node *node, const struct kubo_op *op, uint64_t id,
			      int64_t now_us);
/* To the node's idle ones. */
void transfer_release(struct transfer *transfer);
void transfer_free(struct transfer *transfer); /* NULL is fine */

/* If the operation's CID belongs to a trace, starts a span and passes it on to Kubo. */
void transfer_trace_start(struct transfer *transfer, struct tracer *tracer);
void transfer_trace_end(struct transfer *transfer);

/* Whether a dag_reader makes the requests of that kind. */
static inline bool kubo_reads_dag(enum kubo_kind kind)
{
	return kind == KUBO_DAG_EXPORT || kind == KUBO_DAG_FIND;
}

/* The steps of a DAG_EXPORT or DAG_FIND (transfer_export.c). */
void transfer_export_begin(struct transfer *transfer);
/* False: the bytes must wait for the rate limit. */
bool transfer_export_admits(struct transfer *transfer, size_t bytes);
/* False: the rest of the reply is not needed. */
bool transfer_export_take(struct transfer *transfer, struct slice bytes);
/* False: the operation needs one request more. */
bool transfer_export_judge(struct transfer *transfer);

/* Sets URL and state for the (next) request of its operation. */
void transfer_prepare(struct transfer *transfer);

/* Takes a part of the body of a reply.  False: the reply is malformed or too long. */
bool transfer_take_body(struct transfer *transfer, long status, struct slice bytes);

/* The request has ended: sets the outcome.  False: the operation needs one request more,
 * prepared already. */
bool transfer_finish(struct transfer *transfer, long status, CURLcode result);
