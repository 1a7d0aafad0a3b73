/* sync_plan.c -- compares the list with the pins, and writes the steps that make them match. */
#include "cli/progress.h"
#include "cli/sync/sync.h"
#include "cli/sync/sync_rules.h"
#include "cli/table.h"
#include "interop/settings_json.h"
#include "model/cid.h"

struct planning {
	struct sync *sync;
	struct arena *mem;          /* of one pin or entry */
	struct json_lines unlisted; /* the pins whose CID and name no entry has */
	json_t *doubtful_step;      /* that of the entry that may be cut off */
	enum sync_action doubtful_action;
	struct progress progress;
	bool has_failed;
};

const char *sync_action_name(enum sync_action action)
{
	static const char *const names[SYNC_ACTIONS] = { [SYNC_ADD] = "add",
							 [SYNC_UPDATE] = "update",
							 [SYNC_REPLACE] = "replace",
							 [SYNC_REMOVE] = "remove" };

	return names[action];
}

/* `pin` is NULL for a new one. */
static json_t *new_step(enum sync_action action, const struct sync_entry *entry, const json_t *pin)
{
	const json_t *named = entry ? entry->request : pin;
	json_t *step = json_pack("{ss sO sO* sO*}", "action", sync_action_name(action), "cid",
				 json_object_get(named, "cid"), "name",
				 json_object_get(named, "name"), "id", json_object_get(pin, "id"));

	if (entry) {
		json_object_set_new(step, "line", json_integer(entry->line));
		json_object_set_new(step, "request", json_copy(entry->request));
	}
	return step;
}

/* Releases the step. */
static void add_step(struct planning *p, enum sync_action action,
		     const struct indexed_entry *indexed, json_t *step)
{
	if (indexed && indexed->offset == p->sync->doubtful_offset) {
		p->doubtful_step = step;
		p->doubtful_action = action;
		return;
	}
	json_lines_add(&p->sync->steps[action], step);
	json_decref(step);
}

static json_t *replacement(const struct sync_entry *entry, const json_t *pin)
{
	json_t *step = new_step(SYNC_REPLACE, entry, pin);
	json_t *request = json_object_get(step, "request");

	json_object_set(step, "old_cid", json_object_get(pin, "cid"));
	json_object_set_new(request, "inherit", json_true());
	json_object_set_new(request, "mode",
			    json_string(entry->ask.direct ? "direct" : "recursive"));
	return step;
}

static json_t *update(const struct sync_entry *entry, const json_t *pin,
		      const struct pin_settings *settings, unsigned differ)
{
	static const char *const of_new_pins[] = { "cid", "mode", "allocations" };
	json_t *step = new_step(SYNC_UPDATE, entry, pin), *changes = json_array();
	json_t *request = json_object_get(step, "request");

	FOR_EACH_SETTING (s, differ) {
		json_array_append_new(changes, json_string(s->name));
	}
	json_object_set_new(step, "changes", changes);
	for (size_t i = 0; i < ARRAY_LEN(of_new_pins); i++)
		json_object_del(request, of_new_pins[i]);
	if (entry->ask.origins.n == 0)
		json_object_del(request, "origins");
	if (entry->ask.given & SETTING_META && !pin_meta_gateway(entry->ask.meta) &&
	    pin_meta_opts_out(settings->meta))
		json_object_set_new(request, "gateway", json_string("off"));
	json_object_set(request, "id", json_object_get(pin, "id"));
	return step;
}

static bool read_settings(const json_t *pin, struct arena *mem, struct pin_settings *out,
			  struct err *err)
{
	struct json_field fields[SETTINGS_JSON_MAX];
	const size_t n = settings_json_fields(SETTINGS_ALL, 0, fields);
	struct settings_json members = { 0 };
	uint64_t found;
	unsigned given;

	*out = (struct pin_settings){ 0 };
	return json_fields(pin, "", fields, n, JSON_UNKNOWN_IGNORED, &members, &found, err) &&
	       settings_json_read(&members, SETTINGS_ALL, found, mem, out, &given, err);
}

static bool key_of(const json_t *pin, struct entry_key *out, struct err *err)
{
	struct cid cid;

	if (!cid_parse(json_slice(json_object_get(pin, "cid")), &cid, NULL, err))
		return false;
	*out = entry_key_of(cid_slice(&cid), json_slice(json_object_get(pin, "name")));
	return true;
}

static bool cannot_read(struct planning *p, const json_t *pin, const struct err *err)
{
	(void)fprintf(stderr, "pinfold: Cannot read pin %s in the server's listing: %s\n",
		      text_cleaned(member(p->mem, pin, "id", "?"), p->mem),
		      text_cleaned(err->text, p->mem));
	return false;
}

static bool compare(struct planning *p, const struct indexed_entry *indexed,
		    const struct sync_entry *entry, const json_t *pin)
{
	const bool is_direct = slice_eq_str(json_slice(json_object_get(pin, "mode")), "direct");
	struct pin_settings settings;
	struct err err;
	unsigned differ;

	if (!read_settings(pin, p->mem, &settings, &err))
		return cannot_read(p, pin, &err);
	differ = sync_differences(&entry->ask, &settings, p->sync->now_us, p->mem);
	if (entry->ask.direct != is_direct)
		add_step(p, SYNC_REPLACE, indexed, replacement(entry, pin));
	else if (differ)
		add_step(p, SYNC_UPDATE, indexed, update(entry, pin, &settings, differ));
	else
		p->sync->unchanged++;
	return true;
}

static bool plan_pin(struct planning *p, const json_t *pin)
{
	const struct indexed_entry *indexed;
	struct sync_entry entry = { 0 };
	struct entry_key key;
	struct err err;
	bool ok;

	if (!key_of(pin, &key, &err))
		return cannot_read(p, pin, &err);
	indexed = entry_index_take(&p->sync->index, key);
	if (!indexed) {
		CLEANUP(json) json_t *step = new_step(SYNC_REMOVE, NULL, pin);

		json_lines_add(&p->unlisted, step);
		return true;
	}
	ok = sync_load_entry(p->sync, indexed, p->mem, &entry) && compare(p, indexed, &entry, pin);
	json_decref(entry.request);
	return ok;
}

static void on_pin(void *ctx, const json_t *pin)
{
	struct planning *p = ctx;

	arena_reset(p->mem);
	p->has_failed = p->has_failed || !plan_pin(p, pin);
	progress_show(&p->progress, ++p->sync->pins, 0, -1);
}

/* A pin that the list lacks is replaced by a new entry of its name, or else removed. */
static bool plan_unlisted(struct planning *p, json_t *removal)
{
	const struct indexed_entry *indexed = NULL;
	struct sync_entry entry = { 0 };
	struct entry_key key;
	struct err err;
	bool ok;

	if (!key_of(removal, &key, &err))
		return cannot_read(p, removal, &err);
	if (json_string_length(json_object_get(removal, "name")) > 0)
		indexed = entry_index_take_named(&p->sync->index, key);
	if (!indexed) {
		add_step(p, SYNC_REMOVE, NULL, json_incref(removal));
		return true;
	}
	ok = sync_load_entry(p->sync, indexed, p->mem, &entry);
	if (ok)
		add_step(p, SYNC_REPLACE, indexed, replacement(&entry, removal));
	json_decref(entry.request);
	return ok;
}

static bool plan_new(struct planning *p, const struct indexed_entry *indexed)
{
	struct sync *sync = p->sync;
	struct sync_entry entry = { 0 };
	const bool ok = sync_load_entry(sync, indexed, p->mem, &entry);

	if (ok && entry.ask.expires_at != 0 && entry.ask.expires_at <= sync->now_us) {
		sync->expired++;
	} else if (ok) {
		if (!json_object_get(entry.request, "tags"))
			json_object_set_new(entry.request, "tags", json_pack("[s]", sync->tag));
		add_step(p, SYNC_ADD, indexed, new_step(SYNC_ADD, &entry, NULL));
	}
	json_decref(entry.request);
	return ok;
}

/* If the last entry is cut off, the entries after it are lost, and their pins look as if they should go. */
static void settle_doubt(struct planning *p)
{
	struct sync *sync = p->sync;

	if (!p->doubtful_step)
		return;
	if (sync->steps[SYNC_REMOVE].n == 0)
		json_lines_add(&sync->steps[p->doubtful_action], p->doubtful_step);
	else
		sync_refuse(
			sync,
			(uint64_t)json_integer_value(json_object_get(p->doubtful_step, "line")),
			"The list ends without a line break, so this entry may be cut off. If it "
			"is whole, add a line break.");
}

static bool plan_rest(struct planning *p)
{
	struct sync *sync = p->sync;
	bool ok = json_lines_rewind(&p->unlisted);

	for (uint64_t i = 0; ok && i < p->unlisted.n; i++) {
		CLEANUP(json) json_t *removal = json_lines_next(&p->unlisted);

		arena_reset(p->mem);
		ok = removal && plan_unlisted(p, removal);
	}
	entry_index_keep_untaken(&sync->index);
	for (size_t i = 0; ok && i < sync->index.n; i++) {
		arena_reset(p->mem);
		ok = plan_new(p, &sync->index.at[i]);
	}
	if (ok)
		settle_doubt(p);
	return ok;
}

enum exit_code sync_plan(struct sync *sync)
{
	struct client *client = &sync->client;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct planning p = { .sync = sync, .mem = mem };
	enum exit_code code;

	if (!json_lines_open(&p.unlisted, client->in->mem))
		return EXIT_FAILED;
	progress_start(&p.progress);
	code = client_lines(client,
			    arena_printf(client->in->mem, "/v1/pins?tag=%s",
					 client_escape(client, sync->tag)),
			    on_pin, &p);
	progress_clear(&p.progress);
	if (!code && (p.has_failed || !plan_rest(&p)))
		code = EXIT_FAILED;
	json_decref(p.doubtful_step);
	json_lines_close(&p.unlisted);
	return code;
}
