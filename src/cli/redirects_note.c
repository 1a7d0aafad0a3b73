#include "cli/redirects_note.h"

#include "cli/receive.h"
#include "cli/table.h"
#include "role/api/ipfs_gateway/redirects.h"

#define FILE_NAME         "_redirects"
#define SKIPPED_NAMED_MAX 20

struct skipped {
	const char *path;
	struct arena *mem;
	unsigned n;
};

static void note_skipped(void *ctx, unsigned line, const char *why)
{
	struct skipped *s = ctx;

	if (s->n++ < SKIPPED_NAMED_MAX)
		(void)fprintf(stderr, "warning: %s: line %u is skipped: %s.\n",
			      text_cleaned(s->path, s->mem), line, text_cleaned(why, s->mem));
}

static void note(const char *path, struct slice text, bool is_site, struct arena *mem)
{
	struct skipped skipped = { .path = path, .mem = mem };
	struct redirect unused;
	struct err err;

	if (is_site)
		redirects_list_skipped(text, note_skipped, &skipped);
	if (skipped.n > SKIPPED_NAMED_MAX)
		(void)fprintf(stderr, "warning: %s: %u more lines are skipped.\n",
			      text_cleaned(path, mem), skipped.n - SKIPPED_NAMED_MAX);
	if (!is_site && !redirects_match(text, SLICE_LIT(""), mem, &unused, &err))
		(void)fprintf(stderr,
			      "warning: %s: %s. Until that is corrected, the gateway answers 500 "
			      "for each path that does not exist.\n",
			      text_cleaned(path, mem), text_cleaned(err.text, mem));
	else if (redirects_lone_cr(text) > 0)
		(void)fprintf(stderr,
			      "warning: %s: line %u ends with CR alone. Pinfold reads that, but "
			      "other gateways need LF or CRLF.\n",
			      text_cleaned(path, mem), redirects_lone_cr(text));
}

void redirects_note_local(const struct upload_files *files, bool wrap)
{
	CLEANUP(buf_free) struct buf text = { 0 };
	struct local_reader reader = { .files = files };
	struct err ignored; /* the upload reports it */

	for (const struct local_file *file = files->first; file; file = file->next) {
		struct slice name = slice_str(file->name);

		if (!wrap)
			slice_cut(&name, '/');
		if (file->kind != LOCAL_FILE || file->size == 0 || !slice_eq_str(name, FILE_NAME))
			continue;
		if (local_read(&reader, file, 0,
			       file->size > REDIRECTS_MAX ? REDIRECTS_MAX + 1 : file->size, &text,
			       &ignored))
			note(file->path, buf_slice(&text), files->is_site, files->mem);
		break;
	}
	local_reader_close(&reader);
}

static bool take_bytes(void *ctx, struct slice bytes)
{
	struct buf *text = ctx;

	buf_add_slice(text, bytes);
	return text->len <= REDIRECTS_MAX;
}

void redirects_note_pinned(struct client *client, const char *id)
{
	struct arena *mem = client->in->mem;
	CLEANUP(buf_free) struct buf refusal = { 0 };
	CLEANUP(buf_free) struct buf text = { 0 };

	(void)receive_once(client,
			   arena_printf(mem, "/v1/pins/%s/content?path=" FILE_NAME,
					client_escape(client, id)),
			   (struct receive_taker){ .take = take_bytes, .ctx = &text }, &refusal);
	if (text.len > 0)
		note(FILE_NAME, buf_slice(&text), true, mem);
}
