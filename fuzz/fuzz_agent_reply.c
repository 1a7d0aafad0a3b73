/* A server's replies to a worker.  The first byte selects the call, and the rest is its reply. */
#include "fuzz_target.h"

#include "base/log.h"
#include "bus/local/bus_local.h"
#include "lib/fake_kubo.h"
#include "remote/agent/agent.h"
#include "remote/agent/remote_cluster.h"

#define PEER 1

static struct slice reply;

void *__wrap_grpc_invoke(struct grpc_client *client, const struct grpc_unary *call,
			 struct arena *mem, struct err *err);

/* Gives the reply once.  Later calls get an empty message. */
void *__wrap_grpc_invoke(struct grpc_client *client UNUSED, const struct grpc_unary *call,
			 struct arena *mem, struct err *err)
{
	void *message = grpc_unpack(call->output, reply, mem);

	assert(protobuf_c_message_check(call->request));
	reply.len = 0;
	if (!message)
		err_set(err, ERR_INTERNAL, "malformed");
	return message;
}

struct subject {
	struct clock clock;
	struct rand_seeded rand;
	struct arena *mem;
	struct uplink *uplink;
	struct cluster *cluster;
};

static void check_assignment(void *ctx UNUSED, const struct bus_msg *msg)
{
	assert(msg->topic == BUS_PIN_ASSIGN && msg->peer_no == PEER);
}

/* The worker is never stepped, so it knows no peer and no order can reach a node. */
static bool poll_once(struct subject *s, struct err *err)
{
	static const struct worker_policy policy = { .max_fetches = 1, .journal_max = 1 };
	static const struct worker_node_options node = { .kubo.url = "fake:0" };
	CLEANUP(fake_kubo_free) struct fake_kubo *fake = fake_kubo_new(1, &s->clock, &s->rand.base);
	CLEANUP(bus_close) struct bus *bus = bus_local_new(&(struct bus_local_options){ 16 });
	CLEANUP(worker_free) struct worker *worker = NULL;
	struct agent *agent = NULL;
	struct bus_counters counters;
	int64_t due;
	size_t n;
	bool ok = worker_new(&(struct worker_options){ fake_kubo_client(fake), s->cluster, bus,
						       &s->clock, &s->rand.base, "store", &policy,
						       &node, 1 },
			     &worker, err) &&
		  agent_new(&(struct agent_options){ s->uplink, PB_NEW(welcome, s->mem), bus,
						     worker, &s->clock, .queue_max = 16 },
			    &agent, err) &&
		  bus_take(bus, BUS_PIN_ASSIGN, PEER, 0, check_assignment, NULL, &n, err);

	assert(ok);
	ok = agent_receive(agent, 0, &due, err) &&
	     bus_take(bus, BUS_PIN_ASSIGN, PEER, 16, check_assignment, NULL, &n, err);
	bus_counters(bus, &counters);
	assert(counters.waiting[BUS_PIN_REQUEST] == 0 && counters.waiting[BUS_PIN_STATUS] == 0);
	agent_free(agent);
	return ok;
}

static bool hello(struct subject *s, struct err *err)
{
	const PbWelcome *welcome = uplink_hello(s->uplink, s->mem, err);

	assert(!welcome || welcome->shard_key.len == SIPHASH_KEY_LEN);
	return welcome != NULL;
}

static bool sync_page(struct subject *s, struct err *err)
{
	struct read_pause pause = { .mem = s->mem };
	struct bus_msg *msgs;
	size_t n;

	if (!cluster_sync(s->cluster, PEER, SLICE_LIT(""), 100, false, &pause, s->mem, &msgs, &n,
			  err))
		return false;
	for (size_t i = 0; i < n; i++)
		check_assignment(NULL, &msgs[i]);
	return true;
}

static bool assignment(struct subject *s, struct err *err)
{
	struct bus_msg msg;
	bool found;

	if (!cluster_assignment(s->cluster, SLICE_LIT("c"), PEER, s->mem, &msg, &found, err))
		return false;
	if (found)
		check_assignment(NULL, &msg);
	return true;
}

static bool holdings(struct subject *s, struct err *err)
{
	struct peer_pin *rows;
	struct cid cid;
	size_t n;

	if (!cluster_holdings(s->cluster, PEER, 0, PEER_PIN_BUCKETS - 1, SLICE_LIT(""), 100, s->mem,
			      &rows, &n, err))
		return false;
	for (size_t i = 0; i < n; i++)
		assert(rows[i].pb < PEER_PIN_BUCKETS && rows[i].state <= COPY_UNPINNED &&
		       cid_decode(rows[i].cid, &cid, err));
	return true;
}

/* Only a reply about the same CID allows an unpin. */
static bool check_unpin(struct subject *s, struct err *err)
{
	struct unpin_check check = { SLICE_LIT("the CID") };
	const struct slice sent = reply;

	if (!cluster_check_unpins(s->cluster, PEER, &check, 1, s->mem, err))
		return false;
	assert(check.verdict <= UNPIN_REMOVE);
	assert(check.verdict == UNPIN_KEEP ||
	       memmem(sent.ptr, sent.len, check.cid.ptr, check.cid.len));
	return true;
}

static bool judge_claim(struct subject *s, struct err *err)
{
	struct claim_answer answer;

	if (!cluster_judge_claim(s->cluster, PEER, &(struct claim_sight){ 0 }, &answer, err))
		return false;
	assert(answer.verdict < CLAIM_FORKED && answer.wait_us >= 0);
	assert(answer.next.counter == 0 || claim_token_is_valid(&answer.next));
	return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static bool (*const calls[])(struct subject *, struct err *) = {
		poll_once, hello, sync_page, assignment, holdings, check_unpin, judge_claim,
	};
	static const char *const urls[] = { "http://server.invalid:1" };
	struct err err = { 0 };
	struct subject s;
	bool ok;

	if (size == 0)
		return 0;
	log_setup(LOG_ERROR, LOG_LOGFMT);
	clock_init_system(&s.clock);
	rand_init_seeded(&s.rand, 1);
	s.mem = arena_new();
	ok = uplink_new(&(struct uplink_options){ urls, 1, .clock = &s.clock,
						  .rand = &s.rand.base },
			&s.uplink, &err);
	assert(ok);
	s.cluster = remote_cluster_new(s.uplink, &s.clock);
	reply = SLICE_OF(data + 1, size - 1);
	ok = calls[data[0] % ARRAY_LEN(calls)](&s, &err);
	assert(ok || *err.text);
	cluster_free(s.cluster);
	uplink_free(s.uplink);
	arena_free(s.mem);
	return 0;
}
