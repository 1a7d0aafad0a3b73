/* `pinfold store backup`. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/receiver.h"
#include "backup/sender.h"
#include "base/dir.h"
#include "cli/backup_files.h"
#include "cli/client.h"
#include "cli/client_tries.h"
#include "cli/commands.h"
#include "cli/copy_dir.h"
#include "cli/offline.h"
#include "cli/progress.h"
#include "cli/scratch_dir.h"
#include "server/runtime/server_file.h"

#define STALL_S     300 /* a server may need long for its checkpoint */
#define REFUSAL_MAX 65536
#define KEEP_MAX    100000

struct transfer {
	struct client client;   /* the source, if it is a server */
	struct offline offline; /* or a store that no server has open */
	const char *source;     /* the store's path, or the server's URL */
	bool to_stdout;
	struct backup_receiver *receiver;
	struct progress progress;
	uint64_t bytes, total;
	struct buf refusal;
	struct err err;      /* of the receiver or of stdout */
	enum exit_code code; /* of a failure that the client has reported */
};

static void transfer_close_at_scope_end(struct transfer *t)
{
	client_close(&t->client);
	offline_close(&t->offline);
	buf_free(&t->refusal);
}

static bool take_bytes(struct transfer *t, struct slice bytes, struct err *err)
{
	t->bytes += bytes.len;
	progress_show_received(&t->progress, t->bytes, t->total > t->bytes ? t->total : 0);
	return backup_receiver_add(t->receiver, bytes, err) &&
	       (!t->to_stdout || fwrite(bytes.ptr, 1, bytes.len, stdout) == bytes.len ||
		err_set(err, ERR_INVALID, "cannot write to stdout: %s", strerror(errno)));
}

/* Its checksums have matched, so any damage is that of the store itself. */
static bool check_new_backup(const char *dir, struct err *err)
{
	return backup_read_whole(dir, err) ||
	       err_wrap(err, err->code == ERR_CORRUPT
				     ? "the store is damaged, so keep your earlier backups"
				     : "cannot verify the backup");
}

/* ---- the two sources of a backup ---- */

static long reply_status(const struct transfer *t)
{
	long status = 0;

	curl_easy_getinfo(t->client.curl, CURLINFO_RESPONSE_CODE, &status);
	return status;
}

static size_t take_reply(char *bytes, size_t size, size_t n, void *transfer)
{
	struct transfer *t = transfer;
	struct curl_header *header;

	if (reply_status(t) != 200) {
		buf_add(&t->refusal, bytes, size * n);
		return t->refusal.len < REFUSAL_MAX ? size * n : 0;
	}
	if (t->bytes == 0 && curl_easy_header(t->client.curl, "Pinfold-Backup-Size", 0,
					      CURLH_HEADER, -1, &header) == CURLHE_OK)
		t->total = strtoull(header->value, NULL, 10);
	return take_bytes(t, SLICE_OF(bytes, size * n), &t->err) ? size * n : 0;
}

static CURLcode request_backup(struct transfer *t)
{
	struct curl_slist *headers =
		client_prepare(&t->client, "GET", "/v1/store/backup", "application/x-tar", NULL);
	CURL *curl = t->client.curl;
	CURLcode sent;

	curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, 0L);
	curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
	curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, (long)STALL_S);
	curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take_reply);
	curl_easy_setopt(curl, CURLOPT_WRITEDATA, t);
	t->refusal.len = 0;
	sent = curl_easy_perform(curl);
	curl_slist_free_all(headers);
	return sent;
}

static bool download(struct transfer *t, struct err *err)
{
	struct client_tries tries = client_tries_begin(&t->client, CALL_READS);
	CURLcode sent;

	do
		sent = request_backup(t);
	while (reply_status(t) != 200 && client_tries_again(&tries, sent, buf_slice(&t->refusal)));
	progress_clear(&t->progress);
	*err = t->err;
	if (t->err.code)
		return false;
	t->code = client_outcome(&t->client, sent, buf_slice(&t->refusal));
	return t->code == EXIT_DONE || err_set(err, ERR_UNAVAILABLE, "the download failed");
}

static bool read_store(struct transfer *t, struct err *err)
{
	CLEANUP(backup_sender_free) struct backup_sender *sender = NULL;
	CLEANUP(buf_free) struct buf part = { 0 };
	bool done = false;

	if (!backup_sender_new(t->offline.store, t->source, BACKUP_FOR_CLIENT, &sender, err))
		return false;
	t->total = backup_sender_size(sender);
	for (; !done; part.len = 0)
		if (!backup_sender_next(sender, &part, &done, err) ||
		    !take_bytes(t, buf_slice(&part), err))
			return false;
	return true;
}

static bool receive_backup(void *transfer, const char *part UNUSED, int fd, struct err *err)
{
	CLEANUP(backup_receiver_free) struct backup_receiver *receiver = backup_receiver_new(fd);
	struct transfer *t = transfer;
	bool ok;

	t->receiver = receiver;
	progress_start(&t->progress);
	ok = (t->offline.store ? read_store(t, err) : download(t, err)) &&
	     backup_receiver_end(receiver, err);
	progress_clear(&t->progress);
	t->receiver = NULL;
	return ok && (!t->to_stdout || fflush(stdout) == 0 ||
		      err_set(err, ERR_INVALID, "cannot write to stdout: %s", strerror(errno)));
}

/* Only a store on disk can be opened, so the stream is also unpacked into a scratch directory. */
static bool stream_backup(struct transfer *t, struct arena *mem, struct err *err)
{
	struct scratch_dir scratch;
	bool ok;
	int fd;

	(void)signal(SIGPIPE, SIG_IGN); /* a reader that exits is reported as an error */
	if (!scratch_dir_make(mem, &scratch, err))
		return false;
	fd = open(scratch.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd >= 0) {
		ok = receive_backup(t, scratch.path, fd, err) &&
		     check_new_backup(scratch.path, err);
		close(fd);
	} else {
		ok = err_set(err, ERR_INVALID, "cannot open %s: %s", scratch.path, strerror(errno));
	}
	scratch_dir_remove(&scratch);
	return ok || scratch_dir_explain(err);
}

/* Is it the usual directory, while the server was told to have none?  What lies there is from before. */
static bool is_not_the_servers(const char *path, const char *data, struct arena *mem)
{
	struct server_file server;

	return strcmp(path, arena_printf(mem, "%s/store", data)) == 0 &&
	       server_file_read(data, mem, &server) && !*server.store;
}

static enum exit_code open_source(struct invocation *in, struct transfer *t)
{
	enum exit_code code;
	struct err err;

	if (offline_means_server(in)) {
		code = client_open(in, &t->client);
		t->source = t->client.base;
		return code;
	}
	t->source = offline_path(in, &t->offline);
	if (!t->source)
		return EXIT_USAGE;
	if (is_not_the_servers(t->source, t->offline.data, in->mem))
		return usage_error(in,
				   "the server of %s has no embedded store to back up; for a "
				   "cluster, run `nodetool snapshot KEYSPACE` on each node",
				   t->offline.data);
	if (offline_open(t->source, OFFLINE_CHANGE, &t->offline, &err))
		return EXIT_DONE;
	if (err.code != ERR_UNAVAILABLE || t->offline.cluster)
		return offline_failed(&err);
	return client_open_store(in, t->source, &t->client);
}

/* ---- a series of backups ---- */

/* The serial number keeps the order when the clock is wrong. */
static const char *dated_name(const char *parent, struct arena *mem)
{
	unsigned long last = 0;
	glob_t found;

	if (backup_find_series(parent, mem, &found)) {
		last = strtoul(strrchr(found.gl_pathv[found.gl_pathc - 1], '/') +
				       strlen("/pinfold-"),
			       NULL, 10);
		globfree(&found);
	}
	return arena_printf(mem, "%s/pinfold-%06lu-%s", parent, last + 1, backup_time_stamp(mem));
}

/* NULL if the backup cannot be opened. */
static const char *id_of_backup(const char *dir, struct arena *mem, struct err *err)
{
	CLEANUP(offline_close) struct offline o = { 0 };

	return offline_open(dir, OFFLINE_READ, &o, err) ? arena_printf(mem, "%s", store_id(o.store))
							: NULL;
}

/* Known before the download, because a server that has sent a backup records it as made. */
static enum exit_code id_of_source(struct transfer *t, struct arena *mem, const char **id)
{
	CLEANUP(json) json_t *status = NULL;
	enum exit_code code;

	if (t->offline.store) {
		*id = store_id(t->offline.store);
		return EXIT_DONE;
	}
	code = client_call(&t->client, "GET", "/v1/status", NULL, &status);
	if (!code)
		*id = member(mem, status, "store_id", "?");
	return code;
}

/* Fails if the newest readable backup is of another store, such as the one that a new, empty store
 * has replaced.  Also fails if none is readable and one is denied to this user. */
static bool check_series(const char *parent, const char *id, struct arena *mem, struct err *err)
{
	const char *newest = NULL;
	struct err why, denied = { 0 };
	glob_t found;

	if (!backup_find_series(parent, mem, &found))
		return true;
	for (size_t i = found.gl_pathc; i > 0 && !newest; i--) {
		newest = id_of_backup(found.gl_pathv[i - 1], mem, &why);
		if (!newest && why.code == ERR_DENIED)
			denied = why;
	}
	globfree(&found);
	if (!newest && denied.code) {
		*err = denied;
		return err_wrap(err, "cannot tell which store the earlier backups belong to");
	}
	return !newest || strcmp(newest, id) == 0 ||
	       err_set(err, ERR_INVALID,
		       "the newest backup in this directory is of another store (%s, not %s). "
		       "Restore it, move that store's backups away, or use another directory",
		       newest, id);
}

/* A directory without FORMAT is what an interrupted removal has left. */
static bool may_remove(const char *dir, const char *id, struct arena *mem)
{
	const char *its_id;
	struct err err;

	if (access(arena_printf(mem, "%s/FORMAT", dir), F_OK) != 0 && errno == ENOENT)
		return true;
	its_id = id_of_backup(dir, mem, &err);
	if (its_id && strcmp(its_id, id) == 0)
		return true;
	(void)fprintf(stderr, "warning: Kept %s, which %s: %s\n", dir,
		      its_id ? "is a backup of another store" : "cannot be read",
		      its_id ? its_id : err.text);
	return false;
}

/* It counts backups instead of days, and keeps the new one, so a wrong clock deletes no more. */
static void remove_oldest(const char *parent, const char *newest, const char *id, uint64_t keep,
			  struct arena *mem)
{
	glob_t found;
	size_t surplus;

	if (!backup_find_series(parent, mem, &found))
		return;
	surplus = found.gl_pathc > keep ? found.gl_pathc - keep : 0;
	for (size_t i = 0; surplus > 0; i++) {
		if (strcmp(strrchr(found.gl_pathv[i], '/'), strrchr(newest, '/')) == 0)
			continue;
		surplus--;
		if (!may_remove(found.gl_pathv[i], id, mem))
			continue;
		dir_remove_flat(found.gl_pathv[i]);
		(void)fprintf(stderr,
			      access(found.gl_pathv[i], F_OK) ? "Removed the old backup %s.\n"
							      : "warning: Cannot remove %s.\n",
			      found.gl_pathv[i]);
	}
	globfree(&found);
}

enum exit_code cmd_store_backup(struct invocation *in)
{
	CLEANUP(transfer_close) struct transfer t = { .to_stdout = strcmp(in->args[0], "-") == 0 };
	const char *target = in->args[0], *id = NULL;
	enum exit_code code;
	struct err err;
	uint64_t keep;
	bool ok;

	if (!given_number(in, "keep", 0, KEEP_MAX, &keep, &code))
		return code;
	if (t.to_stdout && (keep || is_given(in, "json") || isatty(STDOUT_FILENO)))
		return usage_error(in,
				   "- writes a tar archive to stdout. Redirect it, and use neither "
				   "--keep nor --json.");
	code = open_source(in, &t);
	if (!code && keep)
		code = id_of_source(&t, in->mem, &id);
	if (code)
		return code;
	if (keep && !check_series(target, id, in->mem, &err))
		return offline_failed(&err);
	if (keep)
		target = dated_name(target, in->mem);
	ok = t.to_stdout ? stream_backup(&t, in->mem, &err)
			 : (!keep || offline_make_parent(target, &err)) &&
				   build_dir(target, receive_backup, &t, check_new_backup, &err);
	if (!ok)
		return t.code ? t.code : offline_failed(&err);
	if (t.offline.store)
		backup_note_time(t.offline.store, clock_wall_us(&t.offline.clock));
	backup_print_result(in, t.source, target, NULL);
	(void)fprintf(stderr, "Created and verified the backup %s of %s.\n",
		      t.to_stdout ? "stream" : target, t.source);
	if (keep)
		remove_oldest(in->args[0], target, id, keep, in->mem);
	return EXIT_DONE;
}
