#include "cli/migrate/state_export.h"

#include "base/counted.h"
#include "cli/migrate/migration.h"
#include "cli/offline.h"
#include "migrate/wire.h"

static uint64_t count_of(const json_t *reply, const char *name)
{
	return (uint64_t)json_integer_value(json_object_get(reply, name));
}

static enum exit_code ask_server(struct state_export *x, struct arena *mem,
				 struct export_page *page)
{
	CLEANUP(buf_free) struct buf body = { 0 };
	CLEANUP(json) json_t *reply = NULL;
	struct json_writer w = json_writer(&body);
	enum exit_code code;
	struct err err;

	json_begin_object(&w);
	json_key_str(&w, "owner", x->options.owner);
	json_key_str(&w, "peer_map", x->options.peer_map);
	json_key_str(&w, "source", x->options.source);
	wire_write_bytes(&w, "cursor", buf_slice(&x->cursor));
	json_end_object(&w);
	code = migration_post(x->client, "/v1/migration/export", buf_slice(&body), CALL_READS,
			      &reply);
	if (code)
		return code;
	*page = (struct export_page){ .text = slice_str(member(mem, reply, "text", "")),
				      .pins = count_of(reply, "pins"),
				      .lossy = count_of(reply, "lossy"),
				      .unmapped = count_of(reply, "unmapped"),
				      .kept = count_of(reply, "kept") };
	return wire_read_bytes(slice_str(member(mem, reply, "cursor", "?")), "The server's cursor",
			       mem, &page->cursor, &err)
		       ? EXIT_DONE
		       : failed(&err);
}

enum exit_code state_export_next(struct state_export *x, struct arena *mem, struct slice *text)
{
	struct export_page page = { 0 };
	enum exit_code code = EXIT_DONE;
	struct err err;

	if (!x->store)
		code = ask_server(x, mem, &page);
	else if (!export_page(x->store, &x->options, buf_slice(&x->cursor), mem, &page, &err))
		code = offline_failed(&err);
	x->cursor.len = 0;
	buf_add_slice(&x->cursor, page.cursor);
	x->pins += page.pins;
	x->lossy += page.lossy;
	x->unmapped += page.unmapped;
	x->kept += page.kept;
	*text = page.text;
	return code;
}

bool state_export_is_refused(const struct state_export *x)
{
	return !x->force && x->kept + x->unmapped > 0;
}

enum exit_code state_export_refuse(const struct state_export *x)
{
	(void)fputs("pinfold: The export failed, because ipfs-cluster would lose content by "
		    "importing it.\n",
		    stderr);
	if (x->unmapped > 0)
		(void)fprintf(
			stderr,
			"%s not allocated to the ipfs-cluster peers of the nodes that hold the "
			"content, so ipfs-cluster would unpin it. Export again with --peer-map "
			"FILE, once every pin is placed. FILE is the output of `ipfs-cluster-ctl "
			"--enc=json peers ls`.\n",
			counted(x->unmapped, "pin is|pins are").text);
	if (x->kept > 0)
		(void)fprintf(
			stderr,
			"The export lacks the kept content of %s. Export again when the "
			"replacements are pinned, or go back with `pinfold pin restore ID`. They "
			"are among the pins in `pinfold pin ls --all-owners --status "
			"queued,pinning,failed`.\n",
			counted(x->kept, "replaced pin").text);
	(void)fputs("If the export is not for ipfs-cluster, add --force.\n", stderr);
	return EXIT_FAILED;
}
