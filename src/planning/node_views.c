#include "planning/node_views.h"

#include <assert.h>
#include <pthread.h>

#include "base/alloc.h"
#include "reconcile/shortlist.h"
#include "service/recovery.h"

struct node_views {
	pthread_mutex_t lock;
	uint64_t epoch;
	struct cached *view; /* of that epoch; may be NULL */
	LIST_HEAD(, running_pass) passes;
};

struct node_views *node_views_new(void)
{
	struct node_views *views = xcalloc(1, sizeof(*views));

	pthread_mutex_init(&views->lock, NULL);
	LIST_INIT(&views->passes);
	return views;
}

void node_views_free(struct node_views *views)
{
	if (!views)
		return;
	assert(LIST_EMPTY(&views->passes));
	cached_release(views->view);
	pthread_mutex_destroy(&views->lock);
	xfree(views);
}

static bool read_view(const struct node_source *s, struct node_view *view, struct arena *mem,
		      struct err *err)
{
	const struct documents docs = { .store = s->store, .clock = s->clock };

	if (!peers_load(s->store, s->watch, mem, &view->peers, err) ||
	    !reservations_count(s->reservations, &view->peers, err) ||
	    !recovery_read(&docs, mem, &view->holds, err))
		return false;
	if (s->throttles && !throttles_refresh(s->throttles, err))
		return false;
	reservations_see(s->reservations, &view->peers);
	reservations_weigh(s->reservations, view->peers.at, view->peers.n, mem);
	view->n_zones = shortlist_count_zones(view->peers.at, view->peers.n, mem);
	return true;
}

/* Unless it was invalidated during its read, or a later read has finished first. */
static void share(struct node_views *views, struct cached *entry)
{
	const struct node_view *view = entry->value, *shared;

	pthread_mutex_lock(&views->lock);
	shared = views->view ? views->view->value : NULL;
	if (view->epoch == views->epoch && (!shared || shared->read_at <= view->read_at)) {
		cached_release(views->view);
		views->view = cached_retain(entry);
	}
	pthread_mutex_unlock(&views->lock);
}

bool node_views_get(struct node_views *views, const struct node_source *source, struct cached **out,
		    struct err *err)
{
	struct node_view now = { .peer_changes = peer_watch_changes(source->watch),
				 .read_at = clock_mono_us(source->clock) };
	CLEANUP(cached_release) struct cached *entry = NULL;
	const struct node_view *shared;
	struct node_view *view;

	pthread_mutex_lock(&views->lock);
	now.epoch = views->epoch;
	shared = views->view ? views->view->value : NULL;
	if (shared && shared->peer_changes == now.peer_changes &&
	    now.read_at - shared->read_at < source->max_age_us)
		entry = cached_retain(views->view);
	pthread_mutex_unlock(&views->lock);
	if (!entry) {
		entry = cached_new();
		entry->value = view = arena_new_of(entry->mem, struct node_view);
		*view = now;
		if (!read_view(source, view, entry->mem, err))
			return false;
		share(views, entry);
	}
	*out = TAKE(entry);
	return true;
}

uint64_t node_views_forget(struct node_views *views)
{
	uint64_t epoch;

	pthread_mutex_lock(&views->lock);
	epoch = ++views->epoch;
	cached_release(TAKE(views->view));
	pthread_mutex_unlock(&views->lock);
	return epoch;
}

uint64_t node_views_epoch(struct node_views *views)
{
	uint64_t epoch;

	pthread_mutex_lock(&views->lock);
	epoch = views->epoch;
	pthread_mutex_unlock(&views->lock);
	return epoch;
}

void node_views_begin_pass(struct node_views *views, struct running_pass *pass)
{
	pthread_mutex_lock(&views->lock);
	pass->epoch = views->epoch;
	LIST_INSERT_HEAD(&views->passes, pass, link);
	pthread_mutex_unlock(&views->lock);
}

void node_views_end_pass(struct node_views *views, struct running_pass *pass)
{
	pthread_mutex_lock(&views->lock);
	LIST_REMOVE(pass, link);
	pthread_mutex_unlock(&views->lock);
}

bool node_views_has_older_pass(struct node_views *views, uint64_t epoch)
{
	const struct running_pass *pass;
	bool found = false;

	pthread_mutex_lock(&views->lock);
	LIST_FOREACH(pass, &views->passes, link)
	{
		found |= pass->epoch < epoch;
	}
	pthread_mutex_unlock(&views->lock);
	return found;
}
