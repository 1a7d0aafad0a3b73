#include "content/import_settings.h"

#include <pthread.h>

#include "base/alloc.h"
#include "base/map.h"
#include "dag/build_file.h"
#include "interop/car_form.h"
#include "kubo/import_build.h"
#include "kubo/probes.h"

#define FRESH_US (250 * US_PER_MS)
#define REFRESH_US \
	(750 * US_PER_MS) /* other uploads do not wait for a refresh that has just begun */
#define IDLE_US         (10 * US_PER_S)
#define REPLY_BYTES_MAX ((size_t)256 << 10)

struct reading {
	json_t *import;      /* the last settings that were in effect */
	int64_t process_at;  /* when their daemon ran, by the node's clock */
	bool is_known;       /* they still are */
	int64_t fresh_until; /* mono */
	bool is_refreshing;
};

struct import_settings {
	struct clock *clock;
	pthread_mutex_t lock;
	struct map readings; /* by peer id */
};

struct import_settings *import_settings_new(struct clock *clock)
{
	struct import_settings *all = xcalloc(1, sizeof(*all));

	all->clock = clock;
	pthread_mutex_init(&all->lock, NULL);
	return all;
}

void import_settings_free(struct import_settings *all)
{
	if (!all)
		return;
	for (struct reading *r = map_first(&all->readings); r; r = map_next(r))
		json_decref(r->import);
	map_free(&all->readings);
	pthread_mutex_destroy(&all->lock);
	xfree(all);
}

static struct kubo_process read_process(struct node_link *link)
{
	const struct kubo_request request = { .command = PROBE_EXPVAR, .idle_us = IDLE_US };
	CLEANUP(node_call_free) struct node_call *call = NULL;
	CLEANUP(buf_free) struct buf reply = { 0 };
	struct kubo_step step = { .last = true, .wait_us = US_PER_S, .reply = &reply };
	struct kubo_process process = { 0 };
	struct err ignored; /* a proxy need not pass this page */
	bool ok = node_call_open(link, &request, &call, &ignored);

	while (ok && !step.done && reply.len < REPLY_BYTES_MAX)
		ok = node_call_step(call, &step, &ignored);
	for (struct slice rest = buf_slice(&reply); rest.len > 0;)
		(void)kubo_process_read(slice_cut(&rest, '\n'), &process);
	return process;
}

static void take_value(void *ctx, const json_t *object)
{
	json_t **value = (json_t **)ctx;

	json_decref(*value);
	*value = json_incref(json_object_get(object, "Value"));
}

static void take_hash(void *cid, const json_t *object)
{
	const char *text = json_string_value(json_object_get(object, "Hash"));

	if (text)
		(void)cid_parse(slice_str(text), cid, NULL, &(struct err){ 0 });
}

/* Whether the node gives a file of two chunks another CID than these settings do.  Its file was then edited after its start. */
static bool differs_on_sample(struct node_link *link, const json_t *import)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(node_call_free) struct node_call *call = NULL;
	CLEANUP(buf_free) struct buf body = { 0 };
	struct kubo_request request = { .command = "add?only-hash=true&quieter=true&pin=false",
					.idle_us = IDLE_US };
	struct builder builder = { 0 };
	struct file_builder file = { .builder = &builder };
	struct cid theirs = { 0 };
	struct kubo_objects entries = { .each = take_hash, .ctx = &theirs };
	struct slice sample;
	struct car_form form;
	struct built ours;
	struct rand rand;
	struct err ignored;
	bool has_answered;

	if (!import_build_options(import, "", &builder.options))
		return false;
	sample.len = builder.options.chunk_bytes + 1;
	sample.ptr = arena_new_array(mem, uint8_t, sample.len);
	file_builder_write(&file, sample);
	ours = file_builder_finish(&file);
	rand_init_system(&rand);
	form = car_form_new(&rand, mem);
	request.content_type = form.content_type;
	buf_add_slice(&body, form.head);
	buf_add_slice(&body, sample);
	buf_add_slice(&body, form.tail);
	has_answered = node_call_open(link, &request, &call, &ignored) &&
		       node_call_send(call, buf_slice(&body), true, &entries, &ignored);
	kubo_objects_free(&entries);
	file_builder_free(&file);
	buf_free(&builder.scratch);
	return has_answered && !slice_eq(cid_slice(&theirs), built_slice(&ours));
}

/* Credentials that allow only `add` are enough for an upload of files. */
static bool refuses_blocks(struct node_link *link)
{
	struct err err;

	return !node_ask(link, "dag/import" PROBE_NO_EFFECT, IDLE_US, NULL, NULL, &err) &&
	       err.code == ERR_DENIED;
}

static bool can_build_with(struct import_settings *all, const struct reading *r,
			   struct node_link *link, const json_t *import,
			   struct kubo_process process)
{
	bool is_unchanged, is_same_daemon;

	pthread_mutex_lock(&all->lock);
	is_unchanged = json_equal(import, r->import);
	is_same_daemon = kubo_process_ran_at(process, r->process_at);
	pthread_mutex_unlock(&all->lock);
	if (is_unchanged || is_same_daemon)
		return is_unchanged;
	return !refuses_blocks(link) && !differs_on_sample(link, import);
}

static bool refresh(struct import_settings *all, struct reading *r, struct node_link *link,
		    struct err *err)
{
	const int64_t asked_at = clock_mono_us(all->clock);
	json_t *import = NULL;
	const bool ok = node_ask(link, kubo_probe_command(PROBE_IMPORT, NULL), IDLE_US, take_value,
				 (void *)&import, err);
	const bool has_answered = ok || err->code == ERR_INVALID || err->code == ERR_DENIED;
	const struct kubo_process process = ok ? read_process(link) : (struct kubo_process){ 0 };
	const bool is_known = ok && can_build_with(all, r, link, import, process);

	pthread_mutex_lock(&all->lock);
	r->fresh_until = has_answered ? asked_at + FRESH_US : 0;
	r->is_refreshing = false;
	r->is_known = is_known;
	if (ok)
		r->process_at = process.until_us;
	if (r->is_known) {
		json_decref(r->import);
		r->import = TAKE(import);
	}
	pthread_mutex_unlock(&all->lock);
	json_decref(import);
	return has_answered;
}

/* The lock is held. */
static bool is_usable(const struct import_settings *all, const struct reading *r)
{
	return r &&
	       clock_mono_us(all->clock) < r->fresh_until + (r->is_refreshing ? REFRESH_US : 0);
}

bool import_settings_recall(struct import_settings *all, const struct node_loan *node,
			    const char *given, struct build_options *out, bool *applies)
{
	const struct reading *r;
	char agent[96];
	bool found;

	*applies = false;
	(void)snprintf(agent, sizeof(agent), "%.*s", SLICE_FMT(node->peer->agent));
	if (!kubo_matches_builder(agent))
		return true;
	pthread_mutex_lock(&all->lock);
	r = map_get(&all->readings, node->peer_id);
	found = is_usable(all, r);
	*applies = found && r->is_known && import_build_options(r->import, given, out);
	pthread_mutex_unlock(&all->lock);
	return found;
}

bool import_settings_read(struct import_settings *all, const struct node_loan *node,
			  const char *given, struct build_options *out, bool *applies,
			  struct err *err)
{
	struct reading *r;

	if (import_settings_recall(all, node, given, out, applies))
		return true;
	pthread_mutex_lock(&all->lock);
	r = map_ensure(&all->readings, node->peer_id, sizeof(*r));
	r->is_refreshing = true;
	pthread_mutex_unlock(&all->lock);
	if (!refresh(all, r, node->link, err))
		return false;
	pthread_mutex_lock(&all->lock);
	*applies = r->is_known && import_build_options(r->import, given, out);
	pthread_mutex_unlock(&all->lock);
	return true;
}
