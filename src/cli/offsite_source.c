#include "cli/offsite_source.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "backup/receiver.h"
#include "base/counted.h"
#include "cli/offline.h"
#include "cli/progress.h"
#include "cli/scratch_dir.h"
#include "offsite/verify.h"
#include "server/transfer_threads.h"
#include "service/documents.h"

static bool has_content(struct archive a, struct arena *mem, bool *has, struct err *err)
{
	struct object_cursor cursor = { 0 };
	struct object_page page = { 0 };
	bool ok = true;

	while (ok && page.n == 0 && !cursor.is_done)
		ok = objects_list(a.objects, archive_folder(a, ARCHIVE_CONTENT, NULL, mem).path,
				  &cursor, mem, &page, err);
	object_cursor_close(&cursor);
	*has = page.n > 0;
	return ok;
}

static void print_stores(struct objects *objects, const struct object_page *stores,
			 struct arena *mem)
{
	for (size_t i = 0; i < stores->n; i++) {
		const struct archive a = { .objects = objects, .store_id = stores->at[i].name };
		struct sealed_backups list;
		const bool has_backup =
			sealed_list(a, mem, &list, &(struct err){ 0 }) && list.n > 0;

		(void)fprintf(stderr, "%s  last backup: %s\n", a.store_id,
			      has_backup ? list.at[0].name : "none");
	}
}

/* A new server that was started before the restore has added a store without content. */
static bool choose_store(struct archive *a, const char *wanted, struct arena *mem, struct err *err)
{
	struct object_page all, stores = { 0 }, filled = { 0 };

	if (!objects_list_all(a->objects, "", mem, &all, err))
		return false;
	for (size_t i = 0; i < all.n; i++) {
		bool has;

		a->store_id = all.at[i].name;
		if (!archive_is_folder_name(a->store_id))
			continue;
		if (wanted && strcmp(wanted, a->store_id) == 0)
			return true;
		if (!has_content(*a, mem, &has, err))
			return false;
		object_page_add(&stores, all.at[i], mem);
		if (has)
			object_page_add(&filled, all.at[i], mem);
	}
	if (stores.n == 0)
		return err_set(err, ERR_INVALID, "the off-site copy is empty");
	a->store_id = filled.n == 1 ? filled.at[0].name : stores.at[0].name;
	if (!wanted && (filled.n == 1 || stores.n == 1))
		return true;
	print_stores(a->objects, &stores, mem);
	return err_set(err, ERR_INVALID,
		       "the off-site copy has these stores; pass the id of one as an argument");
}

enum exit_code offsite_source_open(const struct invocation *in, const char *store_id,
				   struct offsite_source *out)
{
	struct objects_options place;
	struct config_result result;
	struct err err;

	if (!command_config(in, NULL, &result, &err))
		return usage_error(in, "%s", err.text);
	place = offsite_place(&result.config);
	if (!*place.url)
		return usage_error(in, "offsite.url is not set; pass the server's configuration "
				       "with --config FILE");
	*out = (struct offsite_source){ .url = place.url,
					.backup_key = result.config.offsite.backup_key,
					.is_for_cluster =
						result.config.store.kind == STORE_SCYLLA };
	if (!objects_open(&place, &out->archive.objects, &err))
		return usage_error(in, "%s", err.text);
	return choose_store(&out->archive, store_id, in->mem, &err) ? EXIT_DONE
								    : offline_failed(&err);
}

bool offsite_source_backups(const struct offsite_source *source, struct arena *mem,
			    struct sealed_backups *out, struct err *err)
{
	struct sealed_backups all;

	if (!*source->backup_key)
		return err_set(err, ERR_INVALID,
			       "offsite.backup_key is not set, so the store cannot be restored");
	if (!sealed_list(source->archive, mem, &all, err))
		return false;
	*out = (struct sealed_backups){ .at = all.at };
	for (size_t i = 0; i < all.n; i++)
		if (all.at[i].manifest.n_parts > 0 || all.at[i].is_malformed)
			out->at[out->n++] = all.at[i];
	return out->n > 0 ||
	       err_set(err, ERR_INVALID, "the off-site copy has no backup of the store %s",
		       source->archive.store_id);
}

struct unpacking {
	struct backup_receiver *receiver;
	struct progress progress;
	uint64_t bytes, total;
};

static bool take_bytes(void *unpacking, struct slice bytes, struct err *err)
{
	struct unpacking *u = unpacking;

	u->bytes += bytes.len;
	progress_show_received(&u->progress, u->bytes, u->total);
	return backup_receiver_add(u->receiver, bytes, err);
}

bool offsite_source_unpack(const struct offsite_source *source, const struct sealed_backup *backup,
			   int dir_fd, struct err *err)
{
	CLEANUP(backup_receiver_free)
	struct backup_receiver *receiver = backup_receiver_new(dir_fd);
	struct unpacking u = { .receiver = receiver, .total = manifest_bytes(&backup->manifest) };
	bool ok;

	progress_start(&u.progress);
	ok = sealed_read(backup, source->backup_key,
			 (struct byte_sink){ .put = take_bytes, .ctx = &u }, err) &&
	     backup_receiver_end(receiver, err);
	progress_clear(&u.progress);
	return ok || err_wrap(err, "the backup %s", backup->name);
}

struct opened_backup {
	struct scratch_dir dir;
	struct offline store;
	struct documents records;
};

static bool unpack_into(const struct offsite_source *source, const struct sealed_backup *backup,
			const char *dir, struct err *err)
{
	const int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	bool ok;

	if (fd < 0)
		return err_set(err, ERR_UNAVAILABLE, "cannot open %s: %s", dir, strerror(errno));
	ok = offsite_source_unpack(source, backup, fd, err);
	close(fd);
	return ok;
}

bool offsite_source_open_backup(const struct offsite_source *source,
				const struct sealed_backup *backup, struct arena *mem,
				struct opened_backup **out, struct err *err)
{
	struct opened_backup *b = arena_new_of(mem, struct opened_backup);

	if (!scratch_dir_make(mem, &b->dir, err))
		return false;
	if (!unpack_into(source, backup, b->dir.path, err) ||
	    !offline_open(b->dir.path, OFFLINE_READ, &b->store, err)) {
		opened_backup_close(b);
		return scratch_dir_explain(err);
	}
	b->records = (struct documents){ .store = b->store.store, .clock = &b->store.clock };
	*out = b;
	return true;
}

const struct documents *opened_backup_records(const struct opened_backup *backup)
{
	return &backup->records;
}

void opened_backup_close(struct opened_backup *backup)
{
	if (!backup)
		return;
	offline_close(&backup->store);
	scratch_dir_remove(&backup->dir);
}

bool offsite_source_choose(struct sealed_backups *list, const char *name, struct err *err)
{
	for (size_t i = 0; i < list->n; i++) {
		if (strcmp(list->at[i].name, name) != 0)
			continue;
		*list = (struct sealed_backups){ .at = &list->at[i], .n = 1 };
		return true;
	}
	for (size_t i = 0; i < list->n; i++)
		(void)fprintf(stderr, "%s\n", list->at[i].name);
	return err_set(err, ERR_INVALID,
		       "the off-site copy has no backup of that name; pass one of the names above "
		       "to --backup");
}

static void count_damage(void *count, const struct verified *found)
{
	char cid[CID_TEXT_MAX];

	if (found->verdict != VERDICT_DAMAGED)
		return;
	++*(uint64_t *)count;
	cid_text(&found->cid, 0, cid);
	(void)fprintf(stderr, "%s  %s\n", cid, found->problem);
}

bool offsite_source_compare(const struct offsite_source *source, const struct documents *backup,
			    struct err *err)
{
	uint64_t n_damaged = 0;
	const struct verify_options options = { .archive = source->archive,
						.backup = backup,
						.is_quick = true,
						.report = count_damage,
						.ctx = &n_damaged };

	if (!archive_verify(&options, err))
		return false;
	return n_damaged == 0 || err_set(err, ERR_CORRUPT,
					 "the backup can be restored, but the off-site copy lacks "
					 "the whole content of %s",
					 counted(n_damaged, "CID").text);
}
