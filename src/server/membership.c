/* A server's part in a cluster: its lease, and what follows from a change of the members. */
#include <limits.h>
#include <unistd.h>

#include "base/log.h"
#include "server/process.h"
#include "service/lost_server.h"

/* The URL of the listener, with the host name for an address that stands for all interfaces. */
static const char *own_address(struct server *s)
{
	static const char *const any[] = { "://0.0.0.0:", "://[::]:" };
	char host[HOST_NAME_MAX + 1] = "";

	if (*s->config->cluster.address)
		return s->config->cluster.address;
	for (size_t i = 0; i < ARRAY_LEN(any); i++) {
		const char *at = strstr(s->url, any[i]);

		if (at && gethostname(host, sizeof(host) - 1) == 0)
			return arena_printf(s->mem, "%.*s://%s:%s", (int)(at - s->url), s->url,
					    host, at + strlen(any[i]));
	}
	return s->url;
}

static uint64_t owned_shards(void *server)
{
	struct server *s = server;

	/* It cannot learn that the others have taken them over. */
	return s->readiness.no_database ? 0 : atomic_load(&s->shards);
}

static uint64_t settled_shards(void *server)
{
	struct roster *members = ((struct server *)server)->members;

	return members ? roster_shard_source(members).settled(members) : 0;
}

struct shard_source membership_shards(struct server *s)
{
	if (!s->clustered)
		return (struct shard_source){ 0 };
	return (struct shard_source){ .owned = owned_shards, .ctx = s, .settled = settled_shards };
}

static void follow(struct server *s, const struct roster_view *view)
{
	unsigned servers = (unsigned)__builtin_popcountll(view->present);
	uint64_t shards = roster_shards(view->present, view->self);

	if (view->self != MEMBER_NONE)
		store_set_member(s->store, view->self);
	store_set_planned_shards(s->store, shards);
	api_set_servers(s->api, servers);
	s->counting.servers = servers;
	reservations_set_servers(s->reservations, servers);
	if (atomic_exchange(&s->shards, shards) != shards)
		summaries_keep_shards(s, shards);
	hub_set_members(s->hub, view);
	role_thread_knock(s->reconciler_thread);
	role_thread_knock(s->ttl_thread);
	if (shards)
		log_info("the cluster has %u server%s; the CIDs are divided into 64 shards, and "
			 "this server handles shards %d to %d",
			 servers, servers == 1 ? "" : "s", __builtin_ctzll(shards),
			 63 - __builtin_clzll(shards));
}

static bool step(void *server, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	struct server *s = server;
	struct roster_view view;

	if (!roster_step(s->members, due_us, err))
		return false;
	roster_view(s->members, &view);
	if (view.version != s->members_version)
		follow(s, &view);
	s->members_version = view.version;
	return true;
}

/* Until the others have read the roster, they cannot pass on what workers send for this server.  One
 * that does not read it for a whole lease is dropped from it. */
static void await_greetings(struct server *s)
{
	const int64_t until_us = clock_mono_us(&s->clock) + 2 * s->config->cluster.lease_us;

	while (!hub_is_greeted(s->hub) && clock_mono_us(&s->clock) < until_us)
		usleep(10 * US_PER_MS);
}

bool membership_start(struct server *s, struct err *err)
{
	const struct role_thread_options thread = {
		"members",        s, step, .clock = &s->clock, .jobs = store_jobs(s->store),
		.is_urgent = true
	};
	int64_t due_us;

	s->members = roster_new(&(struct roster_options){
		s->store, &s->clock, &s->rand, own_address(s), s->config->cluster.lease_us });
	while (atomic_load(&s->shards) == 0) /* another server may take the same number first */
		if (!step(s, 0, &due_us, err))
			return false;
	if (!role_thread_start(&thread, &s->members_thread, err))
		return false;
	await_greetings(s);
	return true;
}

void membership_leave(struct server *s)
{
	struct roster_view view;
	struct err err;

	if (!s->members_thread)
		return;
	role_thread_stop(s->members_thread);
	s->members_thread = NULL;
	if (!roster_leave(s->members, &err)) {
		log_err(LOG_WARN, &err,
			"cannot leave the cluster; the shards move after cluster.lease");
		return;
	}
	roster_view(s->members, &view);
	s->was_last_member = view.present == 0;
	follow(s, &view);
}

bool membership_view(void *server, struct roster_view *out)
{
	struct roster *members = ((struct server *)server)->members;

	if (members)
		roster_view(members, out);
	return members != NULL;
}

bool membership_store_loss(struct server *s, struct err *err)
{
	struct roster *members = s->members;
	struct roster_view view;

	if (!members)
		return true;
	roster_take_loss(members, &s->unstored_loss);
	roster_view(members, &view);
	if (s->unstored_loss.servers == 0 && view.version == s->losses_version)
		return true;
	if (!lost_server_update(s->store,
				(struct lost_server){ .loss = s->unstored_loss,
						      .noticed_at = clock_wall_us(&s->clock) },
				(unsigned)__builtin_popcountll(view.present), err))
		return false;
	s->unstored_loss.servers = 0;
	s->losses_version = view.version;
	return true;
}
