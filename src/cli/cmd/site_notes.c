#include "cli/cmd/site_notes.h"

#include <string.h>

#include "cli/client_pages.h"
#include "cli/table.h"

/* All follows of an owner; empty if they cannot be read. */
static json_t *follows_of(struct client *client, const char *owner)
{
	CLEANUP(pages)
	struct pages pages = { .client = client, .path = "/v1/follows", .is_for_note = true };
	const char *own = client->owner;
	json_t *follows = json_array();

	client->owner = owner ? owner : own;
	while (pages_next(&pages))
		json_array_extend(follows, json_object_get(pages.page, "follows"));
	client->owner = own;
	return follows;
}

static const char *title_of(const json_t *follow, const char *owner, struct arena *mem)
{
	const char *label = member(mem, json_object_get(follow, "site"), "label", NULL);
	const char *name = member(mem, follow, "name", "?");

	return arena_printf(mem, "%s%s%s",
			    label ? arena_printf(mem, "site %s (%s)", label, name)
				  : arena_printf(mem, "follow %s", name),
			    owner ? " of owner " : "", owner ? owner : "");
}

/* The values of `field` in `rows`, but for the row that has the id `except`. */
static const char *joined(const json_t *rows, const char *field, const char *except,
			  struct arena *mem)
{
	const char *text = NULL;

	for (size_t i = 0; i < json_array_size(rows); i++) {
		const json_t *row = json_array_get(rows, i);
		const char *value = member(mem, row, field, "?");

		if (!except || strcmp(member(mem, row, "id", ""), except) != 0)
			text = text ? arena_printf(mem, "%s, %s", text, value) : value;
	}
	return text ? text : "none";
}

static void say_version(const json_t *follow, const char *owner, const char *id, struct arena *mem)
{
	const json_t *versions = json_object_get(follow, "versions");

	for (size_t i = 0; i < json_array_size(versions); i++)
		if (strcmp(member(mem, json_array_get(versions, i), "id", ""), id) == 0)
			(void)fprintf(
				stderr, "%s\n",
				text_cleaned(
					arena_printf(
						mem,
						"Pin %s is a version of the %s. Other versions, "
						"which can be served in its place: %s",
						id, title_of(follow, owner, mem),
						joined(versions, "cid", id, mem)),
					mem));
}

void site_notes_for_pins(struct client *client, const json_t *pins)
{
	CLEANUP(json) json_t *by_owner = json_object();

	for (size_t i = 0; i < json_array_size(pins); i++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		const json_t *pin = json_array_get(pins, i);
		const char *owner = member(mem, pin, "owner", NULL);
		json_t *follows = json_object_get(by_owner, owner ? owner : "");

		if (!follows)
			json_object_set_new(by_owner, owner ? owner : "",
					    follows = follows_of(client, owner));
		for (size_t k = 0; k < json_array_size(follows); k++)
			say_version(json_array_get(follows, k), owner, member(mem, pin, "id", "?"),
				    mem);
	}
}

static void say_follow(const json_t *follow, const char *owner, struct arena *mem)
{
	const json_t *domains = json_object_get(json_object_get(follow, "site"), "domains");
	const char *text =
		arena_printf(mem,
			     "The %s is stopped%s%s. Its versions are still pinned, and served by "
			     "their CIDs: %s",
			     title_of(follow, owner, mem),
			     json_array_size(domains) > 0 ? ", also on " : "",
			     json_array_size(domains) > 0 ? joined(domains, "name", NULL, mem) : "",
			     joined(json_object_get(follow, "versions"), "cid", NULL, mem));

	(void)fprintf(stderr, "%s\n", text_cleaned(text, mem));
}

void site_notes_for_name(struct client *client, const json_t *entry)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const json_t *follows = json_object_get(entry, "follows");
	const char *own = client->owner;

	for (size_t i = 0; i < json_array_size(follows); i++) {
		CLEANUP(json) json_t *follow = NULL;

		client->owner = member(mem, json_array_get(follows, i), "owner", own);
		follow = client_get_for_note(
			client,
			arena_printf(mem, "/v1/follows/%s",
				     client_escape(client, member(mem, json_array_get(follows, i),
								  "name", ""))));
		if (follow)
			say_follow(follow, client->owner, mem);
	}
	client->owner = own;
}
