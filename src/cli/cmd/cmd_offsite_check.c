/* `pinfold offsite check`: reads the off-site copy as a restore would, and changes nothing. */
#include <inttypes.h>

#include "cli/client.h"
#include "cli/commands.h"
#include "cli/offsite_source.h"
#include "cli/progress.h"
#include "cli/table.h"

struct check {
	struct archive archive;
	bool is_quick, is_quiet;
	struct progress progress;
	uint64_t n_whole, n_unfinished, bytes;
	json_t *damaged; /* an array */
};

static enum exit_code print_error(const struct err *err)
{
	(void)fprintf(stderr, "pinfold: %s\n", err->text);
	return EXIT_FAILED;
}

static void add_damage(struct check *c, const struct cid *cid, const char *problem,
		       struct arena *mem)
{
	char text[CID_TEXT_MAX];

	cid_text(cid, 0, text);
	problem = text_cleaned(problem, mem);
	json_array_append_new(c->damaged, json_pack("{ss ss}", "cid", text, "problem", problem));
	progress_clear(&c->progress);
	if (!c->is_quiet)
		printf("%s  %s\n", text, problem);
}

/* Entries are written last, so files without one are those of a write that has not ended. */
static bool check_content(struct check *c, const struct cid *cid, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct archive_survey found;
	struct index_entries index;

	if (!archive_read_entries(c->archive, cid, mem, &index, err) ||
	    !archive_survey(c->archive, cid, !c->is_quick, mem, &found, err))
		return false;
	if (found.good.n == 0)
		return true;
	if (index.n + index.n_malformed == 0 && (found.manifest.n_parts == 0 || !found.problem))
		c->n_unfinished++;
	else if (found.problem)
		add_damage(c, cid, found.problem, mem);
	else if (index.n_malformed > 0)
		add_damage(c, cid, "an entry of the index is malformed", mem);
	else
		c->n_whole++;
	c->bytes += manifest_bytes(&found.manifest);
	progress_show(&c->progress, c->n_whole, json_array_size(c->damaged), -1);
	return true;
}

static bool check_presence(struct check *c, const struct cid *cid, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct index_entries index = { 0 };
	struct object_page files;

	if (!objects_list_all(c->archive.objects,
			      archive_folder(c->archive, ARCHIVE_CONTENT, cid, mem).path, mem,
			      &files, err))
		return false;
	if (files.n == 0 && !archive_read_entries(c->archive, cid, mem, &index, err))
		return false;
	if (index.n > 0)
		add_damage(c, cid, "all its files are missing", mem);
	return true;
}

static bool check_each(struct check *c, const char *kind, typeof(check_content) *check,
		       struct err *err)
{
	struct object_cursor cursor = { 0 };
	bool ok = true;

	while (ok && !cursor.is_done) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct object_page page = { 0 };
		struct cid cid;

		ok = objects_list(c->archive.objects,
				  archive_folder(c->archive, kind, NULL, mem).path, &cursor, mem,
				  &page, err);
		for (size_t i = 0; ok && i < page.n; i++)
			ok = !archive_entry_cid(&page.at[i], &cid) || check(c, &cid, err);
	}
	object_cursor_close(&cursor);
	progress_clear(&c->progress);
	return ok;
}

static bool check_backup(const struct offsite_source *source, json_t *result, struct arena *mem)
{
	struct sealed_backups list;
	struct err err;

	if (source->is_for_cluster)
		return true;
	if (!offsite_source_backups(source, mem, &list, &err) ||
	    !offsite_source_unpack(source, &list.at[0], -1, &err)) {
		json_object_set_new(result, "backup_error", json_string(err.text));
		(void)print_error(&err);
		return false;
	}
	json_object_set_new(result, "backup", json_string(list.at[0].name));
	(void)fprintf(stderr, "Decrypted and verified the backup %s of the store.\n",
		      list.at[0].name);
	return true;
}

static void print_totals(const struct check *c, struct arena *mem)
{
	printf("%s %s: %s intact, %zu damaged, %" PRIu64 " not finished.\n",
	       c->is_quick ? "Listed" : "Read", size_text((double)c->bytes, mem),
	       counted(c->n_whole, "CID").text, json_array_size(c->damaged), c->n_unfinished);
	if (json_array_size(c->damaged) > 0)
		puts("To write them again, run `pinfold offsite sync CID...`.");
}

enum exit_code cmd_offsite_check(struct invocation *in)
{
	CLEANUP(offsite_source_close) struct offsite_source source = { 0 };
	const enum exit_code code =
		offsite_source_open(in, in->n_args > 0 ? in->args[0] : NULL, &source);
	CLEANUP(json) json_t *result = json_pack("{s[]}", "damaged");
	struct check c = { .archive = source.archive,
			   .is_quick = is_given(in, "quick"),
			   .is_quiet = is_given(in, "json"),
			   .damaged = json_object_get(result, "damaged") };
	bool has_backup;
	struct err err;

	if (code)
		return code;
	(void)fprintf(stderr, "Checking the store %s in %s.\n", c.archive.store_id, source.url);
	has_backup = check_backup(&source, result, in->mem);
	progress_start(&c.progress);
	if (!check_each(&c, ARCHIVE_CONTENT, check_content, &err) ||
	    !check_each(&c, ARCHIVE_INDEX, check_presence, &err))
		return print_error(&err);
	json_object_update_new(result,
			       json_pack("{ss sI sI sI}", "store_id", c.archive.store_id, "intact",
					 (json_int_t)c.n_whole, "unfinished",
					 (json_int_t)c.n_unfinished, "bytes", (json_int_t)c.bytes));
	if (c.is_quiet)
		print_json(result);
	else
		print_totals(&c, in->mem);
	return has_backup && json_array_size(c.damaged) == 0 ? EXIT_DONE : EXIT_FAILED;
}
