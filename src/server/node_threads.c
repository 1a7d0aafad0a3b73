#include "server/node_threads.h"

#include "base/alloc.h"
#include "content/denied_blocks.h"
#include "role/checker/checker.h"
#include "server/process.h"

struct node_threads {
	atomic_bool stopping;
	struct checker *checker;
	struct role_thread *checking, *removing;
};

struct checkup_policy node_threads_policy(const struct config *c)
{
	return (struct checkup_policy){ .profile = (enum import_profile)c->upload.profile,
					.keep_free_bytes = c->planner.keep_free,
					.has_gateway = *c->gateway.listen != '\0',
					.relays = c->peer.relay };
}

static bool check(void *checker, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	return checker_step(checker, due_us, err);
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
	ok = ok && role_thread_start(&(struct role_thread_options){ .name = "denied blocks",
								    .role = s->denied_blocks,
								    .step = denied_blocks_step,
								    .knock = denied_blocks_knock,
								    .clock = &s->clock },
				     &t->removing, err);
	if (!ok) {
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
	role_thread_stop(t->removing);
	checker_free(t->checker);
	xfree(t);
}
