/*
 * protocol.h -- short names for the messages of proto/pinfold/v1/cluster.proto, and the conversions
 * that both servers and workers need.
 */
#pragma once

#include <pinfold/v1/cluster.pb-c.h>

#include "base/protocol_number.h"
#include "bus/bus.h"
#include "grpc/wire.h"
#include "role/worker/worker.h"
#include "tracing/tracer.h"

typedef Pinfold__V1__Nothing PbNothing;
typedef Pinfold__V1__Number PbNumber;
typedef Pinfold__V1__Name PbName;
typedef Pinfold__V1__PeerClaim PbPeerClaim;
typedef Pinfold__V1__Welcome PbWelcome;
typedef Pinfold__V1__Introduction PbIntroduction;
typedef Pinfold__V1__NodeReport PbNodeReport;
typedef Pinfold__V1__PeerQuery PbPeerQuery;
typedef Pinfold__V1__Assignments PbAssignments;
typedef Pinfold__V1__Holdings PbHoldings;
typedef Pinfold__V1__Holding PbHolding;
typedef Pinfold__V1__Neighbours PbNeighbours;
typedef Pinfold__V1__PinQuery PbPinQuery;
typedef Pinfold__V1__Denial PbDenial;
typedef Pinfold__V1__Allowance PbAllowance;
typedef Pinfold__V1__ClaimToken PbClaimToken;
typedef Pinfold__V1__ClaimSight PbClaimSight;
typedef Pinfold__V1__ClaimAnswer PbClaimAnswer;
typedef Pinfold__V1__Garbage PbGarbage;
typedef Pinfold__V1__UnpinChecks PbUnpinChecks;
typedef Pinfold__V1__UnpinCheck PbUnpinCheck;
typedef Pinfold__V1__Witness PbWitness;
typedef Pinfold__V1__Batch PbBatch;
typedef Pinfold__V1__Item PbItem;
typedef Pinfold__V1__Backlog PbBacklog;
typedef Pinfold__V1__WorkerState PbWorkerState;
typedef Pinfold__V1__NodeState PbNodeState;
typedef Pinfold__V1__Fetch PbFetch;
typedef Pinfold__V1__Attachment PbAttachment;
typedef Pinfold__V1__StatusChange PbStatusChange;
typedef Pinfold__V1__Order PbOrder;
typedef Pinfold__V1__Answer PbAnswer;
typedef Pinfold__V1__SummaryQuery PbSummaryQuery;
typedef Pinfold__V1__Summary PbSummary;
typedef Pinfold__V1__CidCopies PbCidCopies;

#define PB_TYPE(name)     (&pinfold__v1__##name##__descriptor)
#define PB_NEW(name, mem) grpc_new_message(PB_TYPE(name), mem)
#define ITEM_KIND(name)   PINFOLD__V1__ITEM__KIND_##name
#define ORDER_KIND(name)  PINFOLD__V1__ORDER__KIND__##name

/* The address of an item of that kind, for the current block. */
#define ITEM(KIND, member, value)                                         \
	(&(const PbItem){ .base = PROTOBUF_C_MESSAGE_INIT(PB_TYPE(item)), \
			  .kind_case = ITEM_KIND(KIND),                   \
			  .member = (value) })

#define WORKER_HEADER   "pinfold-worker"
#define MEMBER_HEADER   "pinfold-protocol"
#define POLL_WAIT_US    (3 * US_PER_S)
#define STATE_PERIOD_US (3 * US_PER_S)      /* a worker sends its state at least this often */
#define BATCH_BYTES     ((size_t)768 << 10) /* below the 1 MiB that proxies allow by default */
#define STATE_BYTES     ((size_t)256 << 10) /* the progress of fetches is left out beyond this */
#define STATE_BYTES_MAX ((size_t)2 << 20)
#define REQUEST_MAX     (8 * 1024 * 1024)
#define QUERY_LIMIT_MAX 65536

struct worker_header {
	uint32_t protocol; /* 0: it names none */
	struct slice store_id;
	int64_t started; /* wall */
};

/* The value of WORKER_HEADER, which has this program's protocol number. */
const char *worker_header_text(const char *store_id, int64_t started, struct arena *mem);
/* A part that is missing or malformed is zero. */
struct worker_header worker_header_parse(struct slice text, struct arena *mem);

/* The value of MEMBER_HEADER; 0 if it is malformed. */
uint32_t protocol_number_parse(struct slice text, struct arena *mem);

/* The kernel's boot id, which processes share exactly if they share a clock; "" if it is unknown. */
const char *machine_id(struct arena *mem);

/* Lists of strings, in `mem`. */
char **pb_texts(struct slice_list list, struct arena *mem);
struct slice_list pb_slices(char *const *texts, size_t n, struct arena *mem);

/* Witnesses to and from a check, in `mem`. */
void pb_set_witnesses(PbUnpinCheck *to, const struct witness *witnesses, size_t n,
		      struct arena *mem);
struct witness *pb_witnesses(const PbUnpinCheck *from, struct arena *mem);

/* A claim's token to and from a message.  ERR_INVALID if it is out of range. */
PbClaimToken *pb_of_token(const struct claim_token *token, struct arena *mem);
bool pb_to_token(const PbClaimToken *from, struct claim_token *out, struct err *err) MUST_CHECK;

/* The state of a node.  Unknown enum values become the first one. */
PbNodeState *pb_of_node(const struct worker_node *node, struct arena *mem);
struct worker_node pb_to_node(const PbNodeState *state);

/* Leaves out the fetches that exceed STATE_BYTES, and returns the size of the rest. */
size_t pb_trim_state(PbWorkerState *state);

/* A copy of a message with the trace context of its CID, which is written into `text`. */
struct bus_msg message_with_trace(const struct bus_msg *msg, struct tracer *tracer,
				  char text[TRACEPARENT_LEN + 1]);

/* Makes the message's trace the one of its CID in this process. */
void message_continue_trace(const struct bus_msg *msg, struct tracer *tracer);
