/* `pinfold offsite check`: reads the off-site copy as a restore would, and changes nothing. */
#include "cli/client.h"
#include "cli/commands.h"
#include "cli/offsite_source.h"
#include "cli/progress.h"
#include "cli/table.h"
#include "offsite/verify.h"

struct check {
	const struct offsite_source *source;
	bool is_quick, is_quiet;
	struct progress progress;
	uint64_t n_whole, bytes;
	json_t *result;
};

static enum exit_code print_error(const struct err *err)
{
	(void)fprintf(stderr, "pinfold: %s\n", err->text);
	return EXIT_FAILED;
}

static size_t count_of(const struct check *c, const char *list)
{
	return json_array_size(json_object_get(c->result, list));
}

static void add_finding(struct check *c, const char *list, json_t *item, const char *subject,
			const char *text)
{
	json_array_append_new(json_object_get(c->result, list), item);
	progress_clear(&c->progress);
	if (!c->is_quiet)
		printf("%s  %s\n", subject, text);
}

static void take_result(void *check, const struct verified *found)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *problem = text_cleaned(found->problem ? found->problem : "", mem);
	struct check *c = check;
	char cid[CID_TEXT_MAX];

	cid_text(&found->cid, 0, cid);
	c->bytes += found->bytes;
	c->n_whole += found->verdict == VERDICT_INTACT;
	if (found->verdict == VERDICT_DAMAGED)
		add_finding(c, "damaged", json_pack("{ss ss}", "cid", cid, "problem", problem), cid,
			    problem);
	if (found->verdict == VERDICT_REMOVED)
		add_finding(c, "damaged_removed",
			    json_pack("{ss ss}", "cid", cid, "problem", problem), cid,
			    arena_printf(mem, "%s; it has no pin any more", problem));
	if (found->verdict == VERDICT_UNFINISHED)
		add_finding(c, "unfinished_cids", json_string(cid), cid, "its write has not ended");
	progress_show(&c->progress, c->n_whole, count_of(c, "damaged"), -1);
}

static void take_stray(void *check, const char *raw_key)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *key = text_cleaned(raw_key, mem);

	add_finding(check, "stray_files", json_string(key), key,
		    "is ignored, because Pinfold reads no file of that name");
}

/* NULL after a failure. */
static struct opened_backup *open_newest_backup(struct check *c, struct arena *mem, struct err *err)
{
	struct opened_backup *backup;
	struct sealed_backups list;

	if (!offsite_source_backups(c->source, mem, &list, err))
		return NULL;
	for (size_t i = 0; i < list.n; i++)
		json_array_append_new(json_object_get(c->result, "backups"),
				      json_string(list.at[i].name));
	if (list.n > 1)
		(void)fprintf(stderr, "Backups that are kept: %s\n",
			      member_list(mem, c->result, "backups"));
	if (!offsite_source_open_backup(c->source, &list.at[0], mem, &backup, err))
		return NULL;
	json_object_set_new(c->result, "backup", json_string(list.at[0].name));
	(void)fprintf(stderr, "Decrypted and verified the backup %s of the store.\n",
		      list.at[0].name);
	return backup;
}

static bool check_all(struct check *c, struct arena *mem, struct err *err)
{
	struct opened_backup *backup =
		c->source->is_for_cluster ? NULL : open_newest_backup(c, mem, err);
	const struct verify_options options = { .archive = c->source->archive,
						.backup = backup ? opened_backup_records(backup)
								 : NULL,
						.is_quick = c->is_quick,
						.report = take_result,
						.stray = take_stray,
						.ctx = c };
	bool ok;

	if (!backup && !c->source->is_for_cluster) {
		json_object_set_new(c->result, "backup_error",
				    json_string(text_cleaned(err->text, mem)));
		(void)print_error(err);
	}
	json_object_set_new(c->result, "compared", json_boolean(backup));
	if (!backup)
		(void)fputs("Cannot compare the files with the pins, because there is no backup of "
			    "the store to read. A CID "
			    "whose files are all gone is not noticed here; `pinfold offsite sync` "
			    "finds it.\n",
			    stderr);
	progress_start(&c->progress);
	ok = archive_verify(&options, err);
	progress_clear(&c->progress);
	opened_backup_close(backup);
	return ok;
}

static void print_totals(const struct check *c, struct arena *mem)
{
	printf("%s %s: %s intact, %zu damaged, %zu not finished.\n",
	       c->is_quick ? "Listed" : "Read", size_text((double)c->bytes, mem),
	       counted(c->n_whole, "CID").text, count_of(c, "damaged"),
	       count_of(c, "unfinished_cids"));
	if (count_of(c, "damaged") > 0)
		puts("To write them again, run `pinfold offsite sync CID...`. If a CID has no pin "
		     "any more, `pinfold offsite rm CID` deletes the rest of it.");
	if (count_of(c, "damaged_removed") > 0)
		printf("Removed content that is damaged: %s. `pinfold pin restore` may fail for "
		       "it.\n",
		       counted(count_of(c, "damaged_removed"), "CID").text);
}

enum exit_code cmd_offsite_check(struct invocation *in)
{
	CLEANUP(offsite_source_close) struct offsite_source source = { 0 };
	const enum exit_code code =
		offsite_source_open(in, in->n_args > 0 ? in->args[0] : NULL, &source);
	CLEANUP(json)
	json_t *result = json_pack("{s[] s[] s[] s[] s[]}", "damaged", "damaged_removed",
				   "unfinished_cids", "stray_files", "backups");
	struct check c = { .source = &source,
			   .is_quick = is_given(in, "quick"),
			   .is_quiet = is_given(in, "json"),
			   .result = result };
	struct err err;

	if (code)
		return code;
	(void)fprintf(stderr, "Checking the store %s in %s.\n", source.archive.store_id,
		      source.url);
	if (!check_all(&c, in->mem, &err))
		return print_error(&err);
	json_object_update_new(result,
			       json_pack("{ss sI sI sI}", "store_id", source.archive.store_id,
					 "intact", (json_int_t)c.n_whole, "unfinished",
					 (json_int_t)count_of(&c, "unfinished_cids"), "bytes",
					 (json_int_t)c.bytes));
	if (c.is_quiet)
		print_json(result);
	else
		print_totals(&c, in->mem);
	return json_object_get(result, "backup_error") || count_of(&c, "damaged") > 0 ? EXIT_FAILED
										      : EXIT_DONE;
}
