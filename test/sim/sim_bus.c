/* sim_bus.c -- a bus that loses, repeats, delays and reorders, and tells nobody. */
#include <assert.h>
#include <sys/queue.h>

#include "base/alloc.h"
#include "bus/bus_ops.h"
#include "sim.h"

struct sim_msg {
	struct sim_msg *next;
	int64_t due; /* mono */
	struct arena *mem;
	struct bus_msg msg;
};

struct sim_bus {
	struct sim *sim;
	struct sim_msg *msgs;
	LIST_HEAD(, sim_bus_handle) handles;
	struct {
		uint64_t token;
		const struct process *asker;
	} queries[256]; /* recent requests for a confirmation, by token */
};

struct sim_bus_handle {
	struct bus base;
	LIST_ENTRY(sim_bus_handle) entry;
	struct sim_bus *bus;
	struct process *process;
	uint32_t peers[4 * SIM_NODES]; /* whose assignments it is told of */
	unsigned n_peers;
};

static struct sim_bus_handle *downcast(struct bus *bus)
{
	return CONTAINER_OF(bus, struct sim_bus_handle, base);
}

static bool pass(struct sim_bus_handle *h, struct err *err)
{
	sim_yield(h->bus->sim);
	return !h->process->killed || err_set(err, ERR_CANCELED, "killed");
}

static void put(struct sim_bus *b, const struct bus_msg *msg)
{
	struct sim_msg *m = xcalloc(1, sizeof(*m));

	m->mem = arena_new();
	m->msg = *msg;
	m->msg.cid = arena_copy(m->mem, msg->cid);
	m->msg.owner = arena_copy(m->mem, msg->owner);
	m->msg.copy = copy_clone(&msg->copy, m->mem);
	m->msg.sender_id = (struct slice){ 0 };
	m->msg.origins = slice_list_copy(m->mem, msg->origins);
	m->due = b->sim->now;
	if (b->sim->fault.delay_us > 0)
		m->due += (int64_t)rand_below(&b->sim->rand.base, (uint64_t)b->sim->fault.delay_us);
	m->next = b->msgs;
	b->msgs = m;
}

static bool takes(const struct sim_bus_handle *h, const struct bus_msg *m)
{
	for (unsigned i = 0; i < h->n_peers; i++)
		if (h->peers[i] == m->peer_no)
			return true;
	return !bus_topic_per_peer(m->topic);
}

static void knock_takers(struct sim_bus *bus, const struct bus_msg *m)
{
	static const char *const takers[] = {
		[BUS_PIN_REQUEST] = "planner",
		[BUS_PIN_ASSIGN] = "worker",
		[BUS_PIN_STATUS] = "reports",
		[BUS_PIN_CONFIRM] = "worker",
	};

	struct sim_bus_handle *h;

	LIST_FOREACH(h, &bus->handles, entry)
	{
		if (takes(h, m))
			sim_knock(h->process, takers[m->topic]);
	}
}

static void tell(struct sim *sim, const struct bus_msg *m)
{
	static const char *const topics[] = {
		[BUS_PIN_REQUEST] = "look at",
		[BUS_PIN_ASSIGN] = "assigned",
		[BUS_PIN_STATUS] = "reported",
	};
	const struct copy *c = &m->copy;

	if (!sim->trace)
		return;
	if (m->topic == BUS_PIN_CONFIRM)
		sim_trace(sim, "peer %u to peer %u: cid %u %s", m->confirm.sender, m->peer_no,
			  sim_cid_of(sim, m->cid),
			  (const char *const[]){ "present?", "present",
						 "absent" }[m->confirm.kind]);
	else if (m->topic == BUS_PIN_REQUEST)
		sim_trace(sim, "%s cid %u", topics[m->topic], sim_cid_of(sim, m->cid));
	else
		sim_trace(sim, "%s to peer %u: cid %u %s gen %llu, %s of gen %llu stamp %llu %.*s",
			  topics[m->topic], m->peer_no, sim_cid_of(sim, m->cid),
			  c->desired ? "desired" : "not desired", (unsigned long long)c->gen,
			  copy_state_name((enum copy_state)c->state),
			  (unsigned long long)c->state_gen, (unsigned long long)c->stamp,
			  SLICE_FMT(c->error));
}

static void note_query(struct sim_bus_handle *h, uint64_t token)
{
	h->bus->queries[token % ARRAY_LEN(h->bus->queries)].token = token;
	h->bus->queries[token % ARRAY_LEN(h->bus->queries)].asker = h->process;
}

/* A server routes a peer's messages to one of its workers, the only one that may ask.  While there
 * are faults, a reply may reach another. */
static bool is_for_another(const struct sim_bus_handle *h, const struct bus_msg *m)
{
	size_t slot = m->confirm.token % ARRAY_LEN(h->bus->queries);

	return h->bus->sim->quiet && m->topic == BUS_PIN_CONFIRM &&
	       m->confirm.kind != CONFIRM_QUERY &&
	       h->bus->queries[slot].token == m->confirm.token &&
	       h->bus->queries[slot].asker != h->process;
}

/* Only a clock that jumps excuses a message that its recipient finds invalid. */
static void send_encoded(struct sim_bus_handle *h, const struct bus_msg *msg)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct sim *sim = h->bus->sim;
	struct bus_msg received;
	struct err err;

	if (wire_message(&h->process->wire, msg, mem, &received, &err))
		put(h->bus, &received);
	else if (err.code == ERR_INVALID && !(sim->wall_high && strstr(err.text, "ahead")))
		sim_violated(sim, "a message is refused: %s", err.text);
}

static bool sim_publish(struct bus *bus, const struct bus_msg *msgs, size_t n, struct err *err)
{
	struct sim_bus_handle *h = downcast(bus);
	struct sim *sim = h->bus->sim;

	for (size_t i = 0; i < n; i++) {
		if (!pass(h, err))
			return false;
		tell(sim, &msgs[i]);
		if (msgs[i].topic == BUS_PIN_STATUS)
			sim_note_report(sim, &msgs[i]);
		if (msgs[i].topic == BUS_PIN_CONFIRM && msgs[i].confirm.kind == CONFIRM_QUERY)
			note_query(h, msgs[i].confirm.token);
		if (!sim_chance(sim, sim->fault.drop))
			send_encoded(h, &msgs[i]);
		else if (msgs[i].topic == BUS_PIN_STATUS)
			sim_note_lost_report(sim);
		knock_takers(h->bus, &msgs[i]);
	}
	return pass(h, err);
}

/* Planners and reconcilers are knocked at without. */
static bool sim_subscribe(struct bus *bus, enum bus_topic topic, uint32_t peer_no,
			  void (*notify)(void *ctx) UNUSED, void *ctx UNUSED,
			  struct err *err UNUSED)
{
	struct sim_bus_handle *h = downcast(bus);

	assert(bus_topic_per_peer(topic));
	for (unsigned i = 0; i < h->n_peers; i++)
		if (h->peers[i] == peer_no)
			return true;
	assert(h->n_peers < ARRAY_LEN(h->peers));
	h->peers[h->n_peers++] = peer_no;
	return true;
}

static bool is_in_queue(const struct sim_bus_handle *h, const struct bus_msg *m, uint32_t key)
{
	if (bus_topic_per_peer(m->topic))
		return m->peer_no == key;
	return lane_of_shard(store_shard(h->process->store, m->cid), sim_lanes(h->bus->sim)) == key;
}

/* Some message that is due for the taker, not the first one.  With a `cid`, one about that CID. */
static struct sim_msg *pick(struct sim_bus_handle *h, enum bus_topic topic, uint32_t key,
			    const struct slice *cid)
{
	struct sim_bus *b = h->bus;
	struct sim_msg **found = NULL, *m;
	unsigned n = 0;

	for (struct sim_msg **at = &b->msgs; (m = *at); at = &m->next) {
		if (m->msg.topic != topic || m->due > b->sim->now || is_for_another(h, &m->msg))
			continue;
		if (cid ? !slice_eq(m->msg.cid, *cid) : !is_in_queue(h, &m->msg, key))
			continue;
		if (rand_below(&b->sim->rand.base, ++n) == 0)
			found = at;
	}
	if (!found)
		return NULL;
	m = *found;
	*found = m->next;
	return m;
}

static void free_msg(struct sim_msg *m)
{
	arena_free(m->mem);
	xfree(m);
}

static bool sim_take(struct bus *bus, enum bus_topic topic, uint32_t peer_no, size_t max,
		     bus_handler *handler, void *ctx, size_t *n, struct err *err)
{
	struct sim_bus_handle *h = downcast(bus);
	struct sim_msg *m;

	*n = 0;
	if (!pass(h, err))
		return false;
	while (*n < max && (m = pick(h, topic, peer_no, NULL))) {
		if (sim_chance(h->bus->sim, h->bus->sim->fault.repeat))
			put(h->bus, &m->msg);
		handler(ctx, &m->msg);
		free_msg(m);
		(*n)++;
	}
	return pass(h, err);
}

static size_t sim_take_cid(struct bus *bus, enum bus_topic topic, struct slice cid,
			   bus_handler *handler, void *ctx)
{
	size_t n = 0;

	for (struct sim_msg *m; (m = pick(downcast(bus), topic, 0, &cid)); n++) {
		handler(ctx, &m->msg);
		free_msg(m);
	}
	return n;
}

static bool sim_overflowed(struct bus *bus, enum bus_topic topic, uint32_t peer_no)
{
	struct sim_bus_handle *h = downcast(bus);
	const unsigned lane = 1U << (bus_topic_per_peer(topic) ? 0 : peer_no);
	bool fresh = h->process->fresh_bus & lane;

	h->process->fresh_bus &= ~lane;
	return fresh;
}

static size_t sim_room(struct bus *bus, enum bus_topic topic UNUSED, uint32_t peer_no UNUSED)
{
	struct sim *sim = downcast(bus)->bus->sim;

	return sim_chance(sim, sim->fault.drop) ? 0 : SIZE_MAX;
}

static void sim_counters(struct bus *bus UNUSED, struct bus_counters *out)
{
	*out = (struct bus_counters){ 0 };
}

static void sim_close(struct bus *bus)
{
	struct sim_bus_handle *h = downcast(bus);

	LIST_REMOVE(h, entry);
	xfree(h);
}

static const struct bus_ops sim_ops = {
	.name = "sim",
	.close = sim_close,
	.publish = sim_publish,
	.subscribe = sim_subscribe,
	.take = sim_take,
	.take_cid = sim_take_cid,
	.overflowed = sim_overflowed,
	.room = sim_room,
	.counters = sim_counters,
};

struct sim_bus *sim_bus_new(struct sim *sim)
{
	struct sim_bus *b = xcalloc(1, sizeof(*b));

	b->sim = sim;
	return b;
}

void sim_bus_free(struct sim_bus *b)
{
	while (b->msgs) {
		struct sim_msg *next = b->msgs->next;

		free_msg(b->msgs);
		b->msgs = next;
	}
	xfree(b);
}

void sim_bus_drop_reports(struct sim_bus *b)
{
	for (struct sim_msg **at = &b->msgs, *m; (m = *at);) {
		if (m->msg.topic == BUS_PIN_STATUS || m->msg.topic == BUS_PIN_CONFIRM) {
			*at = m->next;
			free_msg(m);
		} else {
			at = &m->next;
		}
	}
}

struct bus *sim_bus_attach(struct sim_bus *bus, struct process *process)
{
	struct sim_bus_handle *h = xcalloc(1, sizeof(*h));

	*h = (struct sim_bus_handle){ .base.ops = &sim_ops, .bus = bus, .process = process };
	LIST_INSERT_HEAD(&bus->handles, h, entry);
	return &h->base;
}
