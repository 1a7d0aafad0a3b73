#include "cli/cmd/pin_ref.h"

#include <ctype.h>

#include "cli/client_pages.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/cmd/pin_kept.h"
#include "cli/table.h"
#include "model/cid.h"
#include "model/cid_ref.h"
#include "model/pin.h"
#include "model/utf8.h"
#include "net/url.h"

#define IDS_MAX  10 /* that are listed to choose from */
#define PAGE_MAX 1000
#define WORD_MAX 32 /* a longer run of letters and digits is no word of a name */

enum ref_use { TO_NAME, TO_READ, TO_REMOVE };

/* 26 characters of Crockford's alphabet: no CID looks like that. */
bool pin_ref_is_id(const char *text)
{
	return strlen(text) == 26 && text[0] >= '0' && text[0] <= '7' &&
	       strspn(text, "0123456789ABCDEFGHJKMNPQRSTVWXYZ") == 26;
}

/* An IPNS key has the form of a CID, but it is the name of a follow's pins. */
static bool is_cid(struct slice text)
{
	struct err ignored;
	struct cid cid;

	return cid_parse(text, &cid, NULL, &ignored) && cid_codec(&cid) != CODEC_LIBP2P_KEY;
}

static bool can_be_name(const char *text)
{
	struct err ignored;
	size_t points;

	return utf8_check(slice_str(text), &points, &ignored) && points > 0 &&
	       points <= PIN_NAME_MAX;
}

/* A page may be empty and still have a successor. */
enum exit_code pin_ref_list_named(struct client *client, const char *name, json_t *found)
{
	const char *path = arena_printf(client->in->mem, "/v1/pins?limit=%d&name=%s", IDS_MAX,
					client_escape(client, name));
	CLEANUP(pages) struct pages pages = { .client = client, .path = path };

	while (json_array_size(found) < 2 && pages_next(&pages))
		json_array_extend(found, json_object_get(pages.page, "pins"));
	return pages.code;
}

enum exit_code pin_ref_only_one(struct client *client, const char *ref, const json_t *pins,
				const char **id)
{
	struct arena *mem = client->in->mem;

	*id = member(mem, json_array_get(pins, 0), "id", "");
	if (json_array_size(pins) == 1)
		return EXIT_DONE;
	fprintf(stderr, "pinfold: %s has several pins; choose one by its id:\n",
		text_cleaned(ref, mem));
	for (size_t i = 0; i < json_array_size(pins) && i < IDS_MAX; i++) {
		const json_t *pin = json_array_get(pins, i);

		fprintf(stderr, "  %s  %s  %.19sZ  %s  %s\n    %s\n", member(mem, pin, "id", "?"),
			member(mem, pin, "status", "?"), member(mem, pin, "created", "?"),
			member_size(mem, pin, "size"),
			text_cleaned(member(mem, pin, "name", ""), mem),
			text_cleaned(member(mem, pin, "cid", "?"), mem));
	}
	return EXIT_FAILED;
}

/* A recursive pin that has a copy is best. */
static const char *most_readable(const json_t *pins, struct arena *mem)
{
	const json_t *best = NULL, *pin;
	int highest = -1;
	size_t i;

	json_array_foreach(pins, i, pin)
	{
		const int rank = 2 * (strcmp(member(mem, pin, "mode", ""), "direct") != 0) +
				 (json_integer_value(json_object_get(pin, "pinned_copies")) > 0);

		if (rank > highest) {
			highest = rank;
			best = pin;
		}
	}
	return member(mem, best, "id", "");
}

bool pin_ref_has_cid(const json_t *pin, const char *cid, struct arena *mem)
{
	struct cid asked, has;
	struct err ignored;

	return cid_parse(slice_str(plain_cid(cid, mem)), &asked, NULL, &ignored) &&
	       cid_parse(slice_str(member(mem, pin, "cid", "")), &has, NULL, &ignored) &&
	       cid_eq(&asked, &has);
}

enum exit_code pin_ref_list_cid(struct client *client, const char *cid, json_t *exact,
				json_t *other)
{
	struct arena *mem = client->in->mem;
	const char *path = arena_printf(mem, "/v1/pins?cid=%s&limit=%d&with_kept=true",
					client_escape(client, plain_cid(cid, mem)), PAGE_MAX);
	CLEANUP(pages) struct pages pages = { .client = client, .path = path };

	while (pages_next(&pages)) {
		json_t *pins = kept_with_pins(pages.page);

		for (size_t i = 0; i < json_array_size(pins); i++) {
			json_t *pin = json_array_get(pins, i);

			json_array_append(pin_ref_has_cid(pin, cid, mem) ? exact : other, pin);
		}
	}
	return pages.code;
}

static void say_other(const char *cid, const json_t *other, struct arena *mem)
{
	(void)fprintf(stderr, "%s is the same content as the pinned CID %s.\n",
		      text_cleaned(cid, mem),
		      text_cleaned(member(mem, json_array_get(other, 0), "cid", "?"), mem));
}

void pin_ref_say_kept(const json_t *other, struct arena *mem)
{
	(void)fprintf(stderr, "note: The same content stays pinned as %s.\n",
		      text_cleaned(member(mem, json_array_get(other, 0), "cid", "?"), mem));
}

enum exit_code pin_ref_confirm_other(struct client *client, const char *cid, const json_t *other)
{
	say_other(cid, other, client->in->mem);
	if (is_given(client->in, "yes"))
		return EXIT_DONE;
	(void)fprintf(stderr, "pinfold: Add --yes to remove %s, or name that CID.\n",
		      json_array_size(other) == 1 ? "its pin" : "its pins");
	return EXIT_FAILED;
}

static void move_kept(json_t *rows, json_t *kept)
{
	for (size_t i = json_array_size(rows); i-- > 0;) {
		if (!kept_is(json_array_get(rows, i)))
			continue;
		json_array_append(kept, json_array_get(rows, i));
		json_array_remove(rows, i);
	}
}

static void say_keepers(const json_t *kept)
{
	for (size_t i = 0; i < json_array_size(kept) && i < IDS_MAX; i++)
		kept_say_keeper(json_array_get(kept, i));
}

/* `kept` is not empty. */
static enum exit_code only_kept(struct client *client, const char *cid, const json_t *kept,
				json_t **out)
{
	if (json_array_size(kept) > 1) {
		say_keepers(kept);
		(void)fputs("pinfold: Several pins keep this content. Add --all to remove it from "
			    "each.\n",
			    stderr);
		return EXIT_FAILED;
	}
	*out = json_incref(json_array_get(kept, 0));
	return pin_ref_has_cid(*out, cid, client->in->mem)
		       ? EXIT_DONE
		       : pin_ref_confirm_other(client, cid, kept);
}

/* `kept_out` is used only for TO_REMOVE. */
static enum exit_code by_cid(struct client *client, const char *cid, enum ref_use use,
			     const char **id, json_t **kept_out)
{
	CLEANUP(json) json_t *kept = json_array();
	CLEANUP(json) json_t *exact = json_array();
	CLEANUP(json) json_t *other = json_array();
	enum exit_code code = pin_ref_list_cid(client, cid, exact, other);
	struct arena *mem = client->in->mem;
	const json_t *pins = json_array_size(exact) > 0 ? exact : other;

	if (code)
		return code;
	move_kept(exact, kept);
	move_kept(other, kept);
	if (use == TO_REMOVE && json_array_size(pins) == 0 && json_array_size(kept) > 0)
		return only_kept(client, cid, kept, kept_out);
	if (json_array_size(pins) == 0)
		pins = other;
	if (use == TO_REMOVE || json_array_size(pins) == 0)
		say_keepers(kept);
	if (json_array_size(pins) == 0) {
		fprintf(stderr, "pinfold: %s is not pinned for this owner\n", cid);
		return EXIT_FAILED;
	}
	if (use == TO_READ) {
		*id = most_readable(pins, mem);
		return EXIT_DONE;
	}
	code = pin_ref_only_one(client, cid, pins, id);
	if (json_array_size(pins) > IDS_MAX)
		fprintf(stderr, "  and more: pinfold pin ls --cid %s --all\n", cid);
	if (code)
		return code;
	if (use == TO_REMOVE && pins == other)
		return pin_ref_confirm_other(client, cid, other);
	if (pins == other)
		say_other(cid, other, mem);
	else if (use == TO_REMOVE && json_array_size(other) > 0)
		pin_ref_say_kept(other, mem);
	return EXIT_DONE;
}

/* *id is NULL if no pin has that name. */
static enum exit_code by_name(struct client *client, const char *name, const char **id)
{
	CLEANUP(json) json_t *pins = json_array();
	enum exit_code code =
		can_be_name(name) ? pin_ref_list_named(client, name, pins) : EXIT_DONE;

	*id = NULL;
	return code || json_array_size(pins) == 0 ? code : pin_ref_only_one(client, name, pins, id);
}

/* Whether the user may have meant a CID or a link to one. */
static bool may_mean_cid(const char *ref)
{
	const struct slice text = slice_str(ref);
	const bool has_prefix = slice_starts_with(text, "Qm") || slice_starts_with(text, "baf");
	size_t n = 0;

	while (isalnum(text.ptr[n]))
		n++;
	if (has_prefix || n >= WORD_MAX)
		return true;
	return cid_ref_split(text).cid.len < text.len || !can_be_name(ref);
}

static enum exit_code no_such_name(struct client *client, const char *name)
{
	fprintf(stderr, "pinfold: no pin is named \"%s\". List the pins with `pinfold pin ls`.\n",
		text_cleaned(name, client->in->mem));
	return EXIT_FAILED;
}

/* It may be a mistyped CID, so the reason why it is none is shown too. */
static enum exit_code not_found(struct client *client, const char *ref)
{
	struct arena *mem = client->in->mem;
	struct err why = { 0 };
	struct cid cid;

	if (!may_mean_cid(ref))
		return no_such_name(client, ref);
	(void)(cid_parse(cid_ref_split(slice_str(ref)).cid, &cid, NULL, &why) &&
	       cid_check_pinnable(&cid, &why));
	fprintf(stderr, "pinfold: no pin is named \"%s\", and it is not a pin id or a CID: %s\n",
		text_cleaned(ref, mem), text_cleaned(why.text, mem));
	return EXIT_FAILED;
}

static enum exit_code find_id(struct client *client, const char *ref, enum ref_use use,
			      const char **id, json_t **kept)
{
	enum exit_code code;

	*id = ref;
	if (pin_ref_is_id(ref))
		return EXIT_DONE;
	if (is_cid(cid_ref_split(slice_str(ref)).cid))
		return by_cid(client, ref, use, id, kept);
	code = by_name(client, ref, id);
	if (code || *id)
		return code;
	if (!may_mean_cid(ref))
		return no_such_name(client, ref);
	code = by_cid(client, ref, use, id, kept); /* the server says why it is no CID */
	if (code == EXIT_FAILED)
		fprintf(stderr, "No pin is named \"%s\" either.\n",
			text_cleaned(ref, client->in->mem));
	return code;
}

enum exit_code pin_ref_id(struct client *client, const char *ref, const char **id)
{
	return find_id(client, ref, TO_NAME, id, NULL);
}

enum exit_code pin_ref_to_remove(struct client *client, const char *ref, const char **id,
				 json_t **kept)
{
	return find_id(client, ref, TO_REMOVE, id, kept);
}

enum exit_code pin_ref_with_path(struct client *client, const char *text, const char **id,
				 const char **path)
{
	struct arena *mem = client->in->mem;
	const struct cid_ref ref = cid_ref_split(slice_str(text));
	size_t len = strcspn(text, "/");

	*id = arena_printf(mem, "%.*s", (int)len, text);
	*path = text + len;
	if (pin_ref_is_id(*id))
		return EXIT_DONE;
	if (is_cid(ref.cid)) {
		struct slice decoded;

		/* Browsers leave a % alone that starts no escape. */
		if (!ref.is_url || !url_decode(mem, ref.path, &decoded, &(struct err){ 0 }))
			decoded = ref.path;
		*path = (const char *)arena_copy(mem, decoded).ptr;
		return by_cid(client, (const char *)arena_copy(mem, ref.cid).ptr, TO_READ, id,
			      NULL);
	}
	for (len = strlen(text); len > 0; len--) {
		enum exit_code code;

		if (text[len] && text[len] != '/' && text[len - 1] != '/')
			continue;
		code = by_name(client, arena_printf(mem, "%.*s", (int)len, text), id);
		*path = text + len;
		if (code || *id)
			return code;
	}
	return not_found(client, text);
}

static json_t *pins_of_all_owners(struct client *client, const char *ref)
{
	struct arena *mem = client->in->mem;
	CLEANUP(json) json_t *page = NULL;

	if (pin_ref_is_id(ref))
		return json_pack(
			"[o*]",
			client_get_for_note(client,
					    arena_printf(mem, "/v1/pins/%s?all_owners=true", ref)));
	page = client_get_for_note(
		client, arena_printf(mem, "/v1/pins?all_owners=true&cid=%s&limit=%d",
				     client_escape(client, plain_cid(ref, mem)), IDS_MAX));
	return json_incref(json_object_get(page, "pins"));
}

/* The scope is checked first, so that a tenant's typo leaves no denial in the audit log. */
void pin_ref_say_owners(struct client *client, const char *ref)
{
	struct arena *mem = client->in->mem;
	CLEANUP(json) json_t *status = NULL;
	CLEANUP(json) json_t *pins = NULL;

	if (client->owner || (!pin_ref_is_id(ref) && !is_cid(cid_ref_split(slice_str(ref)).cid)))
		return;
	status = client_get_for_note(client, "/v1/status");
	if (strcmp(member(mem, status, "scope", ""), "admin") == 0)
		pins = pins_of_all_owners(client, ref);
	for (size_t i = 0; i < json_array_size(pins); i++) {
		const json_t *pin = json_array_get(pins, i);
		const char *owner = text_cleaned(member(mem, pin, "owner", ""), mem);

		if (*owner && strcmp(owner, member(mem, status, "owner", "")) != 0)
			(void)fprintf(stderr,
				      "Pin %s belongs to owner %s. Add --owner %s to show it.\n",
				      member(mem, pin, "id", "?"), owner, owner);
	}
}
