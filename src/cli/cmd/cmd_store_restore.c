/* `pinfold store restore`. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/receiver.h"
#include "base/counted.h"
#include "base/dir.h"
#include "cli/access_carry.h"
#include "cli/backup_files.h"
#include "cli/client.h"
#include "cli/cmd/cmd_recovery.h"
#include "cli/commands.h"
#include "cli/copy_dir.h"
#include "cli/deny_carry.h"
#include "cli/offline.h"
#include "cli/offsite_source.h"
#include "cli/progress.h"
#include "cli/scratch_dir.h"
#include "server/runtime/restore_marker.h"
#include "server/runtime/server_file.h"
#include "service/recovery.h"

static bool check_backup(const char *dir, struct err *err)
{
	return backup_read_whole(dir, err) ||
	       err_wrap(err,
			err->code == ERR_CORRUPT ? "the backup %s is damaged; use another one"
						 : "backup %s",
			dir);
}

static bool mark(const char *path, struct err *err)
{
	CLEANUP(offline_close) struct offline o = { 0 };

	return (offline_open(path, OFFLINE_CHANGE, &o, err) &&
		recovery_mark_and_close(&(struct documents){ o.store, &o.clock }, err)) ||
	       err_wrap(err, "cannot mark %s as restored", path);
}

static bool unpack(void *file, const char *part, int fd, struct err *err)
{
	CLEANUP(backup_receiver_free) struct backup_receiver *receiver = backup_receiver_new(fd);
	struct progress progress;
	uint64_t total = 0;
	uint8_t bytes[1 << 16];
	bool ok = true;
	size_t n;

	progress_start(&progress);
	while (ok && (n = fread(bytes, 1, sizeof(bytes), file)) > 0) {
		total += n;
		progress_show_received(&progress, total, 0);
		ok = backup_receiver_add(receiver, SLICE_OF(bytes, n), err);
	}
	progress_clear(&progress);
	if (ok && ferror(file))
		return err_set(err, ERR_INVALID, "cannot read the archive: %s", strerror(errno));
	return ok && backup_receiver_end(receiver, err) && check_backup(part, err);
}

/* The operator chooses, because the newest backup may already contain the mistake to undo. */
static bool check_not_series(const char *dir, struct arena *mem, struct err *err)
{
	const char *newest;
	glob_t found;

	if (!backup_find_series(dir, mem, &found))
		return true;
	newest = arena_printf(mem, "%s", found.gl_pathv[found.gl_pathc - 1]);
	globfree(&found);
	return err_set(
		err, ERR_INVALID,
		"that directory holds a series of backups, so name one of them; the newest is %s",
		newest);
}

static bool restore_local(const char *backup, const char *path, struct arena *mem, struct err *err)
{
	const bool from_stdin = strcmp(backup, "-") == 0;
	struct stat st;
	FILE *file;
	bool ok;

	if (!from_stdin && stat(backup, &st) == 0 && S_ISDIR(st.st_mode))
		return check_not_series(backup, mem, err) && check_backup(backup, err) &&
		       offline_make_parent(path, err) && copy_dir(backup, path, mark, err);
	file = from_stdin ? stdin : fopen(backup, "re");
	if (!file)
		return err_set(err, ERR_INVALID, "cannot open %s: %s", backup, strerror(errno));
	ok = offline_make_parent(path, err) && build_dir(path, unpack, file, mark, err);
	if (!from_stdin)
		(void)fclose(file);
	return ok || err_wrap(err, "%s", from_stdin ? "stdin" : backup);
}

struct restore_source {
	const char *name; /* a path or "-", or the URL of the off-site backup that was used */
	const struct offsite_source *offsite; /* NULL: it is local */
	const char *wanted; /* the name of an off-site backup; NULL: the newest intact one */
	const struct sealed_backup *backup;
	size_t n_damaged; /* newer off-site backups that were skipped */
};

static bool unpack_offsite(void *source, const char *part, int fd, struct err *err)
{
	const struct restore_source *from = source;

	return offsite_source_unpack(from->offsite, from->backup, fd, err) &&
	       check_backup(part, err);
}

static bool restore(struct restore_source *from, const char *path, struct arena *mem,
		    struct err *err)
{
	struct sealed_backups list;

	if (!from->offsite)
		return restore_local(from->name, path, mem, err);
	if (!offsite_source_backups(from->offsite, mem, &list, err) ||
	    (from->wanted && !offsite_source_choose(&list, from->wanted, err)) ||
	    !offline_make_parent(path, err))
		return false;
	for (size_t i = 0;; i++) {
		from->backup = &list.at[i];
		from->name =
			arena_printf(mem, "%s/%s", from->offsite->url, from->backup->folder.path);
		if (build_dir(path, unpack_offsite, from, mark, err))
			return true;
		if (err->code != ERR_CORRUPT || i + 1 == list.n)
			return false;
		from->n_damaged++;
		(void)fprintf(stderr, "warning: Cannot use %s. Trying an older backup.\n",
			      err->text);
	}
}

/* A name beside `path` that is not taken. */
static const char *sibling(const char *path, const char *kind, struct arena *mem)
{
	const char *dated = arena_printf(mem, "%s.%s-%s", path, kind, backup_time_stamp(mem));
	const char *name = dated;

	for (unsigned n = 2; access(name, F_OK) == 0; n++)
		name = arena_printf(mem, "%s-%u", dated, n);
	return name;
}

static bool swap_stores(const char *path, const char *fresh, const char *old, struct err *err)
{
	if (rename(path, old) != 0)
		return err_set(err, ERR_INVALID, "cannot move %s aside: %s", path, strerror(errno));
	if (rename(fresh, path) != 0)
		return err_set(err, ERR_INVALID, "cannot rename %s: %s; the old store is now %s",
			       fresh, strerror(errno), old);
	return dir_sync_parent(path) ||
	       err_set(err, ERR_UNAVAILABLE, "cannot sync the directory of %s: %s", path,
		       strerror(errno));
}

/* What the restored store takes over from the old one. */
struct carried {
	struct deny_carry denied;
	struct access_carry access;
};

static bool carry_over(struct carried *carried, const char *path, struct err *err)
{
	if (!deny_carry_write(&carried->denied, path, err))
		return false;
	if (carried->denied.gap)
		carried->access.gap = carried->denied.gap;
	return access_carry_write(&carried->access, path, err);
}

/* The old store may be damaged, so only its restrictions are read, before it is locked.  The lock keeps
 * out a server that has another data directory.  *old is its new name. */
static bool replace(struct restore_source *from, const char *link, struct arena *mem,
		    const char **old, struct carried *carried, struct err *err)
{
	char path[PATH_MAX];
	const int lock = realpath(link, path) ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
	const char *fresh;
	bool ok;

	if (lock < 0)
		return err_set(err, ERR_INVALID, "cannot open %s: %s", link, strerror(errno));
	fresh = sibling(path, "new", mem);
	*old = sibling(path, "old", mem);
	carried->denied = deny_carry_read(path, mem);
	carried->access = access_carry_read(path, mem);
	if (flock(lock, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
		ok = err_set(err, ERR_UNAVAILABLE,
			     "%s is in use; stop the program that has it open", path);
	else
		ok = restore(from, fresh, mem, err) && carry_over(carried, fresh, err);
	ok = ok && offline_give_back(fresh, path, err) && swap_stores(path, fresh, *old, err);
	if (!ok)
		dir_remove_flat(fresh);
	close(lock);
	return ok;
}

/* What tells the operator that it is the intended store. */
struct store_summary {
	const char *id;
	uint64_t pins;
	const char *text;
};

static bool summarize(const char *path, struct arena *mem, struct store_summary *out,
		      struct err *err)
{
	CLEANUP(offline_close) struct offline o = { 0 };
	struct owner_usage usage;

	if (!offline_open(path, OFFLINE_READ, &o, err) ||
	    !store_usage(o.store, (struct slice){ 0 }, &usage, err))
		return false;
	*out = (struct store_summary){ .id = arena_printf(mem, "%s", store_id(o.store)) };
	for (size_t i = 0; i < ARRAY_LEN(usage.pins); i++)
		out->pins += usage.pins[i];
	out->text = arena_printf(mem, "It has the id %s and %s.", out->id,
				 counted(out->pins, "pin").text);
	return true;
}

static const char *describe_store(const char *path, struct arena *mem)
{
	struct store_summary summary;
	struct err err;

	return summarize(path, mem, &summary, &err)
		       ? summary.text
		       : arena_printf(mem, "warning: Cannot count its pins: %s", err.text);
}

static void report_carried(const struct carried *carried)
{
	const struct deny_carry *denied = &carried->denied;
	const struct access_counts *n = &carried->access.changed;

	if (!denied->gap || denied->added > 0)
		(void)fprintf(stderr,
			      "Carried over the deny list of the old store. Entries that the "
			      "backup lacked: %zu.\n",
			      denied->added);
	if (denied->added > 0)
		(void)fputs("Pins of that content may be back. They are not fetched or served; "
			    "remove them again.\n",
			    stderr);
	if (carried->access.gap)
		(void)fprintf(
			stderr,
			"Not all restrictions could be carried over, because %s.\n" CLOSED_ADVICE,
			carried->access.gap);
	else
		(void)fprintf(stderr,
			      "Carried over the restrictions since the backup: %zu of keys and "
			      "tokens, %zu of roles, %zu of owners, and %zu of the "
			      "gateway.\n",
			      n->credentials, n->roles, n->owners, n->opt_outs);
}

/* No server and no other restore can run meanwhile. */
static void delete_unfinished(const char *link, struct arena *mem)
{
	char real[PATH_MAX];
	const char *path = realpath(link, real) ? real : link;
	glob_t found;

	dir_remove_flat(arena_printf(mem, "%s.part", path));
	if (glob(arena_printf(mem, "%s.new-*", path), 0, NULL, &found) != 0)
		return;
	for (size_t i = 0; i < found.gl_pathc; i++)
		dir_remove_flat(found.gl_pathv[i]);
	globfree(&found);
}

/* A failure that changes nothing leaves the marker as it was. */
static bool restore_marked(const struct invocation *in, struct restore_source *from,
			   const char *path, const char **old, struct carried *carried,
			   struct err *err)
{
	const bool had_store = access(path, F_OK) == 0;
	bool was_marked, is_unchanged, ok;
	struct err why;

	if (had_store && !is_given(in, "replace"))
		return err_set(err, ERR_INVALID,
			       "%s already exists; add --replace to move it aside once the backup "
			       "is verified",
			       path);
	if (!offline_make_parent(path, err) || !restore_marker_set(path, &was_marked, err))
		return false;
	if (was_marked)
		delete_unfinished(path, in->mem);
	ok = had_store ? replace(from, path, in->mem, old, carried, err)
		       : restore(from, path, in->mem, err);
	if (ok)
		return restore_marker_clear(path, err);
	is_unchanged = had_store == (access(path, F_OK) == 0);
	if (!was_marked && is_unchanged && !restore_marker_clear(path, &why))
		(void)fprintf(stderr, "pinfold: %s\n", why.text);
	return false;
}

static enum exit_code restore_store(struct invocation *in, struct restore_source *from)
{
	const char *const no_store = "there was no old store";
	struct carried carried = { .denied.gap = no_store, .access.gap = no_store };
	struct offline like = { 0 };
	const char *path = offline_path(in, &like), *old = NULL, *description;
	struct err err;
	bool ok, is_new;
	int lock;

	if (!path)
		return EXIT_USAGE;
	if (like.cluster)
		return usage_error(in, "a cluster store must be restored from snapshots of its "
				       "database nodes; then run `pinfold store mark-restored`");
	is_new = access(like.data, F_OK) != 0;
	if (!offline_keep_servers_out(like.data, &lock, &err))
		return offline_failed(&err);
	ok = restore_marked(in, from, path, &old, &carried, &err);
	description = ok ? describe_store(path, in->mem) : NULL;
	ok = ok && offline_give_back(path, like.data, &err);
	server_file_remove(like.data, lock);
	if (!ok && is_new)
		rmdir(like.data);
	if (!ok)
		return offline_failed(&err);
	backup_print_result(in, path, from->name, old);
	if (old)
		(void)fprintf(stderr,
			      "Moved the old store to %s. Delete it when you no longer need it.\n",
			      old);
	(void)fprintf(stderr, "Restored %s from %s.\n%s\n" RESTORE_ADVICE, path, from->name,
		      description);
	report_carried(&carried);
	return EXIT_DONE;
}

/* A restore accepts records that disagree, because `store check --repair` fixes them afterwards. */
static bool check_records(const char *path, struct err *err)
{
	CLEANUP(offline_close) struct offline o = { 0 };
	struct store_check found;
	char first[240] = "";

	if (!offline_open(path, OFFLINE_READ, &o, err) ||
	    !store_check(o.store, false, NULL, NULL, &found, first, err))
		return false;
	return found.wrong + found.orphans == 0 ||
	       err_set(err, ERR_CORRUPT,
		       "the backup can be restored, but then needs `pinfold store check --repair`: "
		       "%s",
		       first);
}

static bool check_offsite_content(const char *path, const struct offsite_source *offsite,
				  struct err *err)
{
	CLEANUP(offline_close) struct offline o = { 0 };

	return offline_open(path, OFFLINE_READ, &o, err) &&
	       offsite_source_compare(
		       offsite, &(struct documents){ .store = o.store, .clock = &o.clock }, err);
}

static void print_rehearsal(const struct invocation *in, const struct restore_source *from,
			    const struct store_summary *summary)
{
	CLEANUP(json)
	json_t *result = json_pack("{so ss sI sI}", "backup", path_json(from->name), "store_id",
				   summary->id, "pins", (json_int_t)summary->pins,
				   "damaged_backups", (json_int_t)from->n_damaged);

	if (is_given(in, "json"))
		print_json(result);
	(void)fprintf(stderr, "The backup %s can be restored. Nothing was changed.\n%s\n",
		      strcmp(from->name, "-") == 0 ? "on stdin" : from->name, summary->text);
	if (from->n_damaged > 0)
		(void)fputs("pinfold: the newest backup is damaged; run `pinfold offsite sync` to "
			    "write a new one\n",
			    stderr);
}

/* Restores into a temporary directory, and never opens the configured store. */
static enum exit_code rehearse(struct invocation *in, struct restore_source *from)
{
	struct store_summary summary;
	struct scratch_dir scratch;
	const char *path;
	struct err err;
	bool ok;

	if (!scratch_dir_make(in->mem, &scratch, &err))
		return offline_failed(&err);
	path = arena_printf(in->mem, "%s/store", scratch.path);
	ok = restore(from, path, in->mem, &err) && check_records(path, &err) &&
	     summarize(path, in->mem, &summary, &err);
	ok = ok && (!from->offsite || check_offsite_content(path, from->offsite, &err));
	dir_remove_flat(path);
	scratch_dir_remove(&scratch);
	if (!ok) {
		(void)scratch_dir_explain(&err);
		return offline_failed(&err);
	}
	print_rehearsal(in, from, &summary);
	return from->n_damaged > 0 ? EXIT_FAILED : EXIT_DONE;
}

enum exit_code cmd_store_restore(struct invocation *in)
{
	CLEANUP(offsite_source_close) struct offsite_source offsite = { 0 };
	const char *argument = in->n_args > 0 ? in->args[0] : NULL;
	struct restore_source from = { .name = argument };

	if (is_given(in, "from-offsite")) {
		const enum exit_code code = offsite_source_open(in, argument, &offsite);

		if (code)
			return code;
		from.offsite = &offsite;
		from.wanted = given(in, "backup");
	} else if (is_given(in, "backup")) {
		return usage_error(
			in, "--backup needs --from-offsite; name a local backup as the argument");
	} else if (!argument || !*argument) {
		return usage_error(in, "name a backup, or add --from-offsite");
	}
	return is_given(in, "dry-run") ? rehearse(in, &from) : restore_store(in, &from);
}
