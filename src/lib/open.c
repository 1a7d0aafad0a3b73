#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/alloc.h"
#include "lib/handle.h"
#include "server/scylla/cluster_cql.h"
#include "server/scylla/cluster_store.h"
#include "store/metered.h"
#include "store/scylla/store_scylla.h"

/* Removes the name of the file in memory from an error, where it would tell the user nothing. */
static void hide_file(struct err *err, const char *path, struct arena *mem)
{
	const char *place = arena_printf(mem, " (file %s)", path);
	char *at = strstr(err->text, place);

	if (at)
		memmove(at, at + strlen(place), strlen(at + strlen(place)) + 1);
}

/* The loader reads files, so the text goes through one in memory. */
static bool load(const char *json, const char *const *env, struct arena *mem, struct config *out,
		 struct err *err)
{
	struct config_result result = { 0 };
	struct config_input in = { .env = env };
	int fd = memfd_create("pinfold-config", MFD_CLOEXEC);
	bool ok = fd >= 0 && dprintf(fd, "%s", json) >= 0;

	if (!ok)
		err_set(err, ERR_INTERNAL,
			"cannot create a temporary in-memory file for the configuration: %s",
			strerror(errno));
	in.file = arena_printf(mem, "/proc/self/fd/%d", fd);
	ok = ok && config_load(&in, mem, &result, err);
	if (!ok)
		hide_file(err, in.file, mem);
	if (fd >= 0)
		close(fd);
	if (ok && result.config.store.kind != STORE_SCYLLA)
		return err_set(err, ERR_INVALID, "the configuration has no \"scylladb\" object");
	*out = result.config;
	return ok;
}

enum pinfold_result pinfold_check_config(struct pinfold_call *call, const char *json,
					 const char *const *env)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct config config;

	return call_result(call, load(json, env, mem, &config, &call->err));
}

static bool connect_store(struct pinfold_state *s, struct err *err)
{
	const struct config_scylla *db = &s->config.store.scylla;
	const struct store_options store = { .clock = &s->clock,
					     .rand = &s->rand,
					     .write_us = db->timeout_us };
	const struct store_scylla_options options = {
		.keyspace = db->keyspace,
		.replication = db->replication,
		.create = true,
		.accepts_lost_writes = db->accept_lost_writes,
		.stripe_pins = (uint64_t)db->stripe_pins,
		.cql = cluster_cql(&s->config),
		.serial = cluster_serial(&s->config),
		.may_write = leases_allow_write,
		.may_write_ctx = s,
		.clock = &s->clock,
	};
	struct store_backend *backend;

	if (!store_scylla_open(&options, &backend, err))
		return false;
	s->backend = backend;
	s->session = store_scylla_session(backend);
	return store_open(db->metrics_enabled ? store_metered(backend, s->metrics) : backend,
			  &store, &s->store, err) &&
	       cluster_clock_is_right(backend, &s->clock, err);
}

enum pinfold_result pinfold_open(struct pinfold_call *call, const char *json,
				 const char *const *env, const char *owner,
				 struct pinfold_state **out)
{
	struct pinfold_state *s = xcalloc(1, sizeof(*s));
	struct err *err = &call->err;
	bool ok;

	s->mem = arena_new();
	s->metrics = metrics_new();
	s->owner = arena_copy(s->mem, slice_str(owner ? owner : "admin"));
	clock_init_system(&s->clock);
	rand_init_system(&s->rand);
	ok = owner_valid(s->owner) || err_set(err, ERR_INVALID, "invalid owner \"%s\"", owner);
	ok = ok && load(json, env, s->mem, &s->config, err) && call_continues(call) &&
	     connect_store(s, err) && leases_take(s, call);
	if (ok)
		*out = s;
	else
		pinfold_close(s);
	return call_result(call, ok);
}

void pinfold_close(struct pinfold_state *s)
{
	if (!s)
		return;
	leases_release(s);
	store_close(s->store);
	metrics_free(s->metrics);
	arena_free(s->mem);
	xfree(s);
}

enum pinfold_result pinfold_metrics(struct pinfold_call *call, struct pinfold_state *s,
				    pinfold_bytes_fn *fn, void *ctx)
{
	CLEANUP(buf_free) struct buf text = { 0 };

	cluster_cql_metrics(s->session, s->metrics);
	metrics_write(s->metrics, metrics_negotiate(SLICE_LIT("text/plain")), &text);
	return call_result(call, call_accepts(call, fn(ctx, buf_slice(&text).ptr, text.len)));
}
