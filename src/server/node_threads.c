#include "server/node_threads.h"

#include "base/alloc.h"
#include "role/checker/checker.h"
#include "role/relay/relay.h"
#include "server/process.h"

struct node_threads {
	atomic_bool stopping;
	struct checker *checker;
	struct role_thread *checking;
	struct copy_relay *relay; /* NULL: peer.relay is off */
	struct role_thread *relaying[RELAY_THREADS];
};

struct checkup_policy node_threads_policy(const struct config *c)
{
	return (struct checkup_policy){ .profile = (enum import_profile)c->upload.profile,
					.has_gateway = *c->gateway.listen != '\0',
					.relays = c->peer.relay };
}

static bool check(void *checker, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	return checker_step(checker, due_us, err);
}

static bool relay(void *role, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	return copy_relay_step(role, due_us, err);
}

static bool start_relay(struct server *s, struct node_threads *t, struct err *err)
{
	struct role_thread_options thread = {
		.name = "relay", .step = relay, .clock = &s->clock, .jobs = store_jobs(s->store)
	};

	t->relay = copy_relay_new(
		&(struct relay_options){ .nodes = s->nodes,
					 .docs = { .store = s->store, .clock = &s->clock },
					 .shards = membership_shards(s),
					 .stopping = &t->stopping });
	thread.role = t->relay;
	for (size_t i = 0; i < RELAY_THREADS; i++)
		if (!role_thread_start(&thread, &t->relaying[i], err))
			return false;
	return true;
}

bool node_threads_start(struct server *s, struct node_threads **out, struct err *err)
{
	struct node_threads *t = xcalloc(1, sizeof(*t));
	const struct checkup checkup = { .nodes = s->nodes,
					 .docs = { .store = s->store, .clock = &s->clock },
					 .policy = node_threads_policy(s->config),
					 .stopping = &t->stopping };
	bool ok;

	t->checker = checker_new(&checkup, membership_shards(s));
	ok = role_thread_start(
		&(struct role_thread_options){
			.name = "checker", .role = t->checker, .step = check, .clock = &s->clock },
		&t->checking, err);
	if (!ok || (s->config->peer.relay && !start_relay(s, t, err))) {
		node_threads_free(t);
		return false;
	}
	*out = t;
	return true;
}

void node_threads_free(struct node_threads *t)
{
	if (!t)
		return;
	atomic_store(&t->stopping, true);
	role_thread_stop(t->checking);
	for (size_t i = 0; i < RELAY_THREADS; i++)
		role_thread_stop(t->relaying[i]);
	checker_free(t->checker);
	copy_relay_free(t->relay);
	xfree(t);
}
