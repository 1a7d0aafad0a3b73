/* pin_sync_plan.c -- compares the list with the pins, and writes the steps that make them match. */
#include <string.h>

#include "cli/client_pages.h"
#include "cli/cmd/pin_sync.h"
#include "cli/progress.h"
#include "cli/sync/sync_rules.h"
#include "cli/table.h"
#include "interop/settings_json.h"
#include "model/cid.h"

struct planning {
	struct sync *sync;
	struct arena *mem;          /* of one pin or entry */
	json_t *versions;           /* the ids of the versions of follows and sites, as keys */
	struct json_lines unlisted; /* the pins whose CID and name no entry has */
	struct json_lines unnamed;  /* those of them whose name no new entry has either */
	json_t *last_step;          /* that of the last entry, if it may be cut off */
	enum sync_action last_action;
	bool last_is_unchanged;
	bool has_kept_weaker; /* an entry was given a pin, and a stronger one followed */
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

	if (!entry)
		return step;
	json_object_set_new(step, "line", json_integer(entry->line));
	json_object_set_new(step, "request", json_copy(entry->request));
	if (pin && entry->ask.name.len == 0) /* or the pin would keep its own */
		json_object_set_new(json_object_get(step, "request"), "name", json_string(""));
	return step;
}

/* Releases the step. */
static void add_step(struct planning *p, enum sync_action action,
		     const struct indexed_entry *indexed, json_t *step)
{
	if (indexed && indexed->offset == p->sync->last_offset &&
	    p->sync->ending != LIST_ENDS_WHOLE) {
		p->last_step = step;
		p->last_action = action;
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

/* Plans what the pin needs to match its entry, which has the pin's CID or name. */
static bool plan_match(struct planning *p, const struct indexed_entry *indexed, const json_t *pin,
		       const struct pin_settings *settings, bool has_other_cid)
{
	const bool is_direct = slice_eq_str(json_slice(json_object_get(pin, "mode")), "direct");
	const struct slice status = json_slice(json_object_get(pin, "status"));
	struct sync *sync = p->sync;
	struct sync_entry entry = { 0 };
	unsigned differ;

	if (!sync_load_entry(sync, indexed, p->mem, &entry)) {
		json_decref(entry.request);
		return false;
	}
	entry.ask.given |= SETTING_NAME;
	differ = sync_differences(&entry.ask, settings, sync->now_us, p->mem);
	if (has_other_cid || entry.ask.direct != is_direct) {
		add_step(p, SYNC_REPLACE, indexed, replacement(&entry, pin));
	} else if (differ) {
		add_step(p, SYNC_UPDATE, indexed, update(&entry, pin, settings, differ));
	} else {
		sync->unchanged++;
		sync->failed_pins += slice_eq_str(status, "failed");
		p->last_is_unchanged |= indexed->offset == sync->last_offset;
		if (is_given(sync->client.in, "wait") && !slice_eq_str(status, "pinned"))
			pin_watch_add(sync->watch, pin);
	}
	json_decref(entry.request);
	return true;
}

static bool read_pin(struct planning *p, const json_t *pin, struct entry_key *key,
		     struct pin_settings *settings)
{
	struct err err;

	arena_reset(p->mem);
	if (key_of(pin, key, &err) && read_settings(pin, p->mem, settings, &err))
		return true;
	(void)fprintf(stderr, "pinfold: Cannot read pin %s in the server's listing: %s\n",
		      text_cleaned(member(p->mem, pin, "id", "?"), p->mem),
		      text_cleaned(err.text, p->mem));
	return false;
}

static bool plan_pin(struct planning *p, const json_t *pin)
{
	struct indexed_entry *indexed;
	struct pin_settings settings;
	struct entry_key key;
	uint64_t rank;

	if (!read_pin(p, pin, &key, &settings))
		return false;
	indexed = entry_index_find(&p->sync->index, key);
	rank = sync_rank(&settings);
	if (indexed && !indexed->is_taken && rank >= indexed->rank) {
		indexed->is_taken = true;
		indexed->rank = rank;
		return plan_match(p, indexed, pin, &settings, false);
	}
	if (indexed && rank > indexed->rank) {
		indexed->rank = rank;
		p->has_kept_weaker = true;
	}
	json_lines_add(&p->unlisted, pin);
	return true;
}

static void on_pin(void *ctx, const json_t *pin)
{
	const char *id = json_string_value(json_object_get(pin, "id"));
	struct planning *p = ctx;

	if (id && json_object_get(p->versions, id)) {
		p->sync->versions++;
		return;
	}
	p->has_failed = p->has_failed || !plan_pin(p, pin);
	progress_show(&p->progress, ++p->sync->pins, 0, -1);
}

/* A pin that the list lacks is replaced by a new entry of its name, or else renamed by one of its CID, or else removed. */
static bool plan_unlisted(struct planning *p, const json_t *pin, enum entry_order order)
{
	const struct indexed_entry *indexed = NULL;
	struct pin_settings settings;
	struct entry_key key;

	if (!read_pin(p, pin, &key, &settings))
		return false;
	if (order == ENTRIES_BY_CID || settings.name.len > 0)
		indexed = entry_index_take_alike(&p->sync->index, key);
	if (indexed)
		return plan_match(p, indexed, pin, &settings,
				  memcmp(indexed->key.cid, key.cid, sizeof(key.cid)) != 0);
	if (order == ENTRIES_BY_NAME)
		json_lines_add(&p->unnamed, pin);
	else
		add_step(p, SYNC_REMOVE, NULL, new_step(SYNC_REMOVE, NULL, pin));
	return true;
}

static bool plan_all_unlisted(struct planning *p, struct json_lines *pins, enum entry_order order)
{
	bool ok = json_lines_rewind(pins);

	if (pins->n > 0)
		entry_index_sort(&p->sync->index, order);
	for (uint64_t i = 0; ok && i < pins->n; i++) {
		CLEANUP(json) json_t *pin = json_lines_next(pins);

		ok = pin && plan_unlisted(p, pin, order);
	}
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

/* If the last entry is cut off, the entries after it are lost, and their pins look as if they should go.  An entry that
 * equals its pin is whole, unless it leaves columns out. */
static void judge_ending(struct planning *p)
{
	struct sync *sync = p->sync;
	const bool is_whole = sync->ending == LIST_ENDS_WHOLE ||
			      (sync->ending == LIST_ENDS_IN_TEXT && p->last_is_unchanged);

	if (!is_whole && sync->steps[SYNC_REMOVE].n > 0 && sync->entries.n > 0)
		sync_refuse(sync, sync->last_line,
			    "The list ends without a line break, so this entry may be cut off. If "
			    "it is whole, add a line break.");
	else if (p->last_step)
		json_lines_add(&sync->steps[p->last_action], p->last_step);
}

static bool plan_rest(struct planning *p)
{
	struct entry_index *index = &p->sync->index;
	bool ok = plan_all_unlisted(p, &p->unlisted, ENTRIES_BY_NAME) &&
		  plan_all_unlisted(p, &p->unnamed, ENTRIES_BY_CID);

	entry_index_sort(index, ENTRIES_AS_LISTED);
	for (size_t i = 0; ok && i < index->n; i++) {
		arena_reset(p->mem);
		ok = plan_new(p, &index->at[i]);
	}
	if (ok)
		judge_ending(p);
	return ok;
}

/* Their follow or site decides when they go. */
static enum exit_code read_versions(struct planning *p)
{
	CLEANUP(pages) struct pages pages = { .client = &p->sync->client, .path = "/v1/follows" };
	const json_t *follow, *version;
	size_t i, k;

	while (pages_next(&pages)) {
		json_array_foreach(json_object_get(pages.page, "follows"), i, follow)
		{
			json_array_foreach(json_object_get(follow, "versions"), k, version)
			{
				json_object_set_new(p->versions, member(p->mem, version, "id", ""),
						    json_true());
			}
		}
	}
	return pages.code;
}

/* Forgets all that an earlier listing has led to, but for the ranks. */
static enum exit_code compare_pins(struct planning *p)
{
	struct sync *sync = p->sync;
	struct client *client = &sync->client;
	enum exit_code code;

	for (size_t i = 0; i < sync->index.n; i++)
		sync->index.at[i].is_taken = false;
	for (size_t i = 0; i < SYNC_ACTIONS; i++)
		json_lines_clear(&sync->steps[i]);
	json_lines_clear(&p->unlisted);
	json_decref(p->last_step);
	p->last_step = NULL;
	p->last_is_unchanged = false;
	sync->pins = sync->unchanged = sync->versions = sync->failed_pins = 0;
	pin_watch_clear(sync->watch);
	progress_start(&p->progress);
	code = client_lines(client,
			    arena_printf(client->in->mem, "/v1/pins?tag=%s",
					 client_escape(client, sync->tag)),
			    on_pin, p);
	progress_clear(&p->progress);
	return !code && p->has_failed ? EXIT_FAILED : code;
}

enum exit_code sync_plan(struct sync *sync)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json) json_t *versions = json_object();
	struct planning p = { .sync = sync, .mem = mem, .versions = versions };
	enum exit_code code = EXIT_FAILED;

	if (json_lines_open(&p.unlisted, mem) && json_lines_open(&p.unnamed, mem))
		code = read_versions(&p);
	if (!code)
		code = compare_pins(&p);
	if (!code && p.has_kept_weaker)
		code = compare_pins(&p);
	if (!code && !plan_rest(&p))
		code = EXIT_FAILED;
	json_decref(p.last_step);
	json_lines_close(&p.unlisted);
	json_lines_close(&p.unnamed);
	return code;
}
