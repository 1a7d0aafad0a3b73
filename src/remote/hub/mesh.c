#include "remote/hub/mesh.h"

#include <pthread.h>
#include <stdatomic.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/log.h"
#include "grpc/client.h"
#include "remote/outbox.h"

#define DELIVER_US    (5 * US_PER_S)
#define SUMMARIZE_US  (2 * US_PER_S)
#define RETRY_US      (200 * US_PER_MS)
#define FLUSH_US      US_PER_S
#define FLUSH_STEP_US (10 * US_PER_MS)

struct link {
	struct mesh *mesh;
	atomic_uint refs;
	char address[MEMBER_ADDRESS_MAX + 1];
	struct grpc_client *client;
	struct grpc_client *queries; /* apart, because a stopping server takes no new connection */
	pthread_t thread;
	/* Under the mesh's lock. */
	pthread_cond_t changed;
	struct outbox outbox;
	bool stopping, sending, failing;
};

struct mesh {
	struct mesh_options options;
	pthread_mutex_t lock;
	unsigned self;
	struct link *links[MEMBERS_MAX];
};

/* ---- one link ---- */

static struct job_run job_of(const struct link *link)
{
	return (struct job_run){ .job = "connection to server",
				 .subject = slice_str(link->address) };
}

static void *invoke(struct grpc_client *client, struct grpc_unary call, struct arena *mem,
		    struct err *err)
{
	call.header = MEMBER_HEADER;
	call.header_value = arena_printf(mem, "%d", PINFOLD_PROTOCOL);
	return grpc_invoke(client, &call, mem, err);
}

static bool deliver(struct link *link, const PbBatch *batch, struct arena *mem, struct err *err)
{
	const struct grpc_unary call = { "/pinfold.v1.Members/Deliver", &batch->base,
					 PB_TYPE(nothing), DELIVER_US };

	return invoke(link->client, call, mem, err) != NULL;
}

static void *run_link(void *arg)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct link *link = arg;
	pthread_mutex_t *lock = &link->mesh->lock;

	pthread_setname_np(pthread_self(), "mesh");
	pthread_mutex_lock(lock);
	while (!link->stopping) {
		bool was_failing = link->failing, ok;
		struct err err;
		PbBatch *batch;

		if (!outbox_has_news(&link->outbox)) {
			pthread_cond_wait(&link->changed, lock);
			continue;
		}
		arena_reset(mem);
		batch = outbox_take(&link->outbox, mem);
		batch->sender = link->mesh->self;
		link->sending = true;
		pthread_mutex_unlock(lock);
		ok = deliver(link, batch, mem, &err);
		jobs_report(link->mesh->options.jobs, job_of(link), ok, &err);
		if (!ok && !was_failing && err.code != ERR_CANCELED)
			log_err(LOG_WARN, &err,
				"cannot send to another server (its cluster.address)");
		pthread_mutex_lock(lock);
		link->sending = false;
		link->failing = !ok;
		link->outbox.lost |= !ok;
		if (ok || err.code == ERR_CANCELED)
			continue;
		pthread_mutex_unlock(lock);
		if (!was_failing)
			link->mesh->options.failed(link->mesh->options.ctx);
		usleep(RETRY_US);
		pthread_mutex_lock(lock);
	}
	pthread_mutex_unlock(lock);
	jobs_clear(link->mesh->options.jobs, job_of(link));
	return NULL;
}

static void release(struct link *link)
{
	if (atomic_fetch_sub(&link->refs, 1) > 1)
		return;
	grpc_client_free(link->client);
	grpc_client_free(link->queries);
	outbox_free(&link->outbox);
	pthread_cond_destroy(&link->changed);
	xfree(link);
}

static void open_link(struct mesh *mesh, unsigned member, const char *address)
{
	const struct grpc_client_options options = { .url = address,
						     .token = mesh->options.secret,
						     .ca_file = mesh->options.ca_file };
	struct link *link = xcalloc(1, sizeof(*link));
	struct err err = { .text = "cannot start a thread" };

	link->mesh = mesh;
	link->refs = 1;
	link->outbox.max = mesh->options.outbox_max;
	link->outbox.lost = true; /* it has missed what happened while there was no link */
	memcpy(link->address, address, sizeof(link->address));
	pthread_cond_init(&link->changed, NULL);
	if (!grpc_client_new(&options, &link->client, &err) ||
	    !grpc_client_new(&options, &link->queries, &err) ||
	    pthread_create(&link->thread, NULL, run_link, link) != 0) {
		log_error("cannot connect to the server %s: %s", address, err.text);
		release(link);
		return;
	}
	pthread_mutex_lock(&mesh->lock);
	mesh->links[member] = link;
	pthread_mutex_unlock(&mesh->lock);
}

static void close_link(struct mesh *mesh, unsigned member)
{
	struct link *link = mesh->links[member];

	if (!link)
		return;
	pthread_mutex_lock(&mesh->lock);
	mesh->links[member] = NULL;
	link->stopping = true;
	pthread_cond_signal(&link->changed);
	pthread_mutex_unlock(&mesh->lock);
	grpc_client_cancel(link->client);
	grpc_client_cancel(link->queries);
	pthread_join(link->thread, NULL);
	release(link);
}

/* ---- all of them ---- */

struct mesh *mesh_new(const struct mesh_options *options)
{
	struct mesh *mesh = xcalloc(1, sizeof(*mesh));

	mesh->options = *options;
	mesh->options.jobs = jobs_ref(options->jobs); /* the store is closed first */
	mesh->self = MEMBER_NONE;
	pthread_mutex_init(&mesh->lock, NULL);
	return mesh;
}

static bool is_flushed(struct mesh *mesh)
{
	bool flushed = true;

	pthread_mutex_lock(&mesh->lock);
	for (unsigned i = 0; i < MEMBERS_MAX; i++) {
		const struct link *link = mesh->links[i];

		flushed &= !link || link->failing || (!link->sending && link->outbox.n == 0);
	}
	pthread_mutex_unlock(&mesh->lock);
	return flushed;
}

void mesh_flush(struct mesh *mesh)
{
	for (int64_t us = 0; us < FLUSH_US && !is_flushed(mesh); us += FLUSH_STEP_US)
		usleep(FLUSH_STEP_US);
}

bool mesh_reaches(struct mesh *mesh, unsigned member)
{
	bool reaches;

	pthread_mutex_lock(&mesh->lock);
	reaches = member < MEMBERS_MAX && mesh->links[member] && !mesh->links[member]->failing;
	pthread_mutex_unlock(&mesh->lock);
	return reaches;
}

void mesh_free(struct mesh *mesh)
{
	if (!mesh)
		return;
	mesh_flush(mesh);
	for (unsigned i = 0; i < MEMBERS_MAX; i++)
		close_link(mesh, i);
	pthread_mutex_destroy(&mesh->lock);
	jobs_free(mesh->options.jobs);
	xfree(mesh);
}

void mesh_update(struct mesh *mesh, const struct roster_view *view)
{
	pthread_mutex_lock(&mesh->lock);
	mesh->self = view->self;
	pthread_mutex_unlock(&mesh->lock);
	for (unsigned i = 0; i < MEMBERS_MAX; i++) {
		bool wanted = i != view->self && (view->present >> i & 1);

		if (mesh->links[i] &&
		    (!wanted || strcmp(mesh->links[i]->address, view->addresses[i]) != 0))
			close_link(mesh, i);
		if (wanted && !mesh->links[i])
			open_link(mesh, i, view->addresses[i]);
	}
}

void mesh_send(struct mesh *mesh, unsigned member, const PbItem *item)
{
	pthread_mutex_lock(&mesh->lock);
	for (unsigned i = 0; i < MEMBERS_MAX; i++) {
		if (!mesh->links[i] || (member != i && member != MESH_ALL))
			continue;
		outbox_add(&mesh->links[i]->outbox, item);
		pthread_cond_signal(&mesh->links[i]->changed);
	}
	pthread_mutex_unlock(&mesh->lock);
}

void mesh_send_message(struct mesh *mesh, unsigned member, const struct bus_msg *msg)
{
	pthread_mutex_lock(&mesh->lock);
	if (member < MEMBERS_MAX && mesh->links[member]) {
		outbox_add_message(&mesh->links[member]->outbox, msg);
		pthread_cond_signal(&mesh->links[member]->changed);
	}
	pthread_mutex_unlock(&mesh->lock);
}

size_t mesh_summarize(struct mesh *mesh, const PbSummaryQuery *query, struct arena *mem,
		      const PbSummary **out, bool *complete)
{
	const struct grpc_unary call = { "/pinfold.v1.Members/Summarize", &query->base,
					 PB_TYPE(summary), SUMMARIZE_US };
	size_t n = 0;

	*complete = true;
	for (unsigned i = 0; i < MEMBERS_MAX; i++) {
		struct err ignored;
		PbSummary *summary;
		struct link *link;
		bool failing;

		pthread_mutex_lock(&mesh->lock);
		link = mesh->links[i];
		failing = link && link->failing;
		if (link)
			atomic_fetch_add(&link->refs, 1);
		pthread_mutex_unlock(&mesh->lock);
		if (!link)
			continue;
		summary = failing ? NULL : invoke(link->queries, call, mem, &ignored);
		*complete &= summary != NULL;
		if (summary) {
			summary->member = i;
			out[n++] = summary;
		}
		release(link);
	}
	return n;
}
