#include "store/rocksdb/store_rocksdb.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "store/kv/format.h"
#include "store/kv/kv.h"
#include "store/rocksdb/committer.h"
#include "store/rocksdb/current.h"
#include "store/rocksdb/database.h"
#include "store/rocksdb/directory.h"
#include "store/rocksdb/upgrade.h"

#define CACHE_BYTES       ((size_t)96 << 20)
#define LOG_BYTES         ((size_t)24 << 20)
#define WHOLE_BYTES       ((size_t)64 << 20)
#define PROBE_BYTES       ((size_t)1 << 20)
#define FILTER_PREFIX_MAX 8

enum deny_list { DENY_LIST_UNKNOWN, DENY_LIST_EMPTY, DENY_LIST_USED };

struct store_rocksdb {
	struct kv kv;
	struct kv_locks locks;
	struct directory dir;
	struct database_settings settings;
	size_t whole_bytes;
	bool keep_format;
	struct current current;      /* the database that is open */
	struct committer *committer; /* NULL: opened read-only */
	uint64_t end_at_failure;     /* 0: there was none */
	rocksdb_writeoptions_t *write_options;
	_Atomic uint64_t writes, bytes_written;
	_Atomic enum deny_list deny_list; /* becomes DENY_LIST_USED before a write to it */
};

static struct store_rocksdb *store_of(struct store_backend *b)
{
	return CONTAINER_OF(b, struct store_rocksdb, kv.backend);
}

/* ---- writing --------------------------------------------------------------------------- */

static bool check_writable(struct store_rocksdb *s, struct err *err)
{
	if (!s->committer)
		return err_set(err, ERR_DENIED, "%s was opened read-only", s->dir.path);
	return committer_ok(s->committer, err);
}

static void add_change(const struct opened *o, const struct kv_change *c,
		       rocksdb_writebatch_t *batch)
{
	rocksdb_column_family_handle_t *table = o->db.tables[c->table];
	const char *key = (const char *)c->key.ptr, *value = (const char *)c->value.ptr;

	switch (c->kind) {
	case KV_PUT:
		rocksdb_writebatch_put_cf(batch, table, key, c->key.len, value, c->value.len);
		break;
	case KV_DELETE:
		rocksdb_writebatch_delete_cf(batch, table, key, c->key.len);
		break;
	case KV_ADD:
		assert(c->table == TABLE_OWNER_TOTALS);
		rocksdb_writebatch_merge_cf(batch, table, key, c->key.len, value, c->value.len);
		break;
	case KV_DROP:
		rocksdb_writebatch_delete_range_cf(batch, table, key, c->key.len, value,
						   c->value.len);
		break;
	}
}

/* What the committer is to know of a write or a sync that failed: the disk may take the next, but
 * damage stays. */
static void name_remedy(const struct store_rocksdb *s, struct err *err)
{
	struct err moved;

	if (err->code == ERR_CORRUPT && !directory_in_place(&s->dir, &moved))
		*err = moved;
	else if (err->code == ERR_CORRUPT)
		err_wrap(err, "the store is damaged, restore it from a backup");
	else if (err->code != ERR_NO_SPACE)
		err->code = ERR_UNAVAILABLE;
}

/* A failure that is none of space may have come behind the writing: then nobody knows. */
static bool failed_to_write(struct store_rocksdb *s, struct err *err)
{
	struct err why = *err;

	name_remedy(s, &why);
	committer_fail(s->committer, &why);
	if (err->code != ERR_NO_SPACE)
		err->code = ERR_TIMEOUT;
	return false;
}

static bool write_batch(struct store_rocksdb *s, struct opened *o, const struct kv_change *changes,
			size_t n, struct err *err)
{
	rocksdb_writebatch_t *batch = rocksdb_writebatch_create();
	char *message = NULL;
	size_t bytes = 0;

	for (size_t i = 0; i < n; i++) {
		if (changes[i].table == TABLE_DENY_LIST)
			s->deny_list = DENY_LIST_USED;
		if (!s->settings.absent[changes[i].table])
			add_change(o, &changes[i], batch);
		bytes += changes[i].key.len + changes[i].value.len;
	}
	rocksdb_write(o->db.db, s->write_options, batch, &message);
	rocksdb_writebatch_destroy(batch);
	if (!database_ok(message, s->dir.path, err))
		return failed_to_write(s, err);
	atomic_fetch_add_explicit(&s->writes, 1, memory_order_relaxed);
	atomic_fetch_add_explicit(&s->bytes_written, bytes, memory_order_relaxed);
	return true;
}

/* While it is used the state cannot change from failed to open anew. */
static bool apply(struct kv *kv, const struct kv_change *changes, size_t n, struct err *err)
{
	struct store_rocksdb *s = store_of(&kv->backend);
	struct opened *o = current_use(&s->current);
	bool ok = check_writable(s, err) && write_batch(s, o, changes, n, err);

	opened_leave(o);
	return ok;
}

/* ---- reading --------------------------------------------------------------------------- */

/* All keys from `from` to before `end` begin with the bytes the filter is made of. */
static bool in_one_prefix(enum table table, struct slice from, struct slice end)
{
	size_t n = database_filter_prefix(table);
	uint8_t bytes[FILTER_PREFIX_MAX];
	struct buf next = { .ptr = bytes, .len = n, .cap = sizeof(bytes) };

	if (n == 0 || from.len < n || end.len == 0)
		return false;
	memcpy(bytes, from.ptr, n);
	return format_next(&next) && slice_cmp(end, buf_slice(&next)) <= 0;
}

static rocksdb_readoptions_t *scan_options(enum table table, struct slice from, struct slice end)
{
	rocksdb_readoptions_t *o = rocksdb_readoptions_create();

	if (end.len > 0)
		rocksdb_readoptions_set_iterate_upper_bound(o, (const char *)end.ptr, end.len);
	if (in_one_prefix(table, from, end)) {
		rocksdb_readoptions_set_prefix_same_as_start(o, 1);
	} else {
		rocksdb_readoptions_set_total_order_seek(o, 1);
		/* Who walks past many CIDs does not come back soon: what is asked for by CID stays.
		 */
		rocksdb_readoptions_set_fill_cache(o, database_filter_prefix(table) == 0);
	}
	return o;
}

static void walk(rocksdb_iterator_t *it, struct slice from, kv_record_fn *each, void *ctx)
{
	struct slice key, value;

	for (rocksdb_iter_seek(it, (const char *)from.ptr, from.len); rocksdb_iter_valid(it);
	     rocksdb_iter_next(it)) {
		key.ptr = (const uint8_t *)rocksdb_iter_key(it, &key.len);
		value.ptr = (const uint8_t *)rocksdb_iter_value(it, &value.len);
		if (!each(ctx, key, value))
			break;
	}
}

static bool scan(struct kv *kv, enum table table, struct slice from, struct slice end,
		 kv_record_fn *each, void *ctx, struct err *err)
{
	struct store_rocksdb *s = store_of(&kv->backend);
	rocksdb_readoptions_t *options;
	rocksdb_iterator_t *it;
	char *message = NULL;
	struct opened *o;

	if (s->settings.absent[table])
		return true;
	options = scan_options(table, from, end);
	o = current_use(&s->current);
	it = rocksdb_create_iterator_cf(o->db.db, options, o->db.tables[table]);
	walk(it, from, each, ctx);
	rocksdb_iter_get_error(it, &message);
	rocksdb_iter_destroy(it);
	opened_leave(o);
	rocksdb_readoptions_destroy(options);
	return database_ok(message, s->dir.path, err);
}

static bool get(struct kv *kv, enum table table, struct slice key, kv_record_fn *each, void *ctx,
		struct err *err)
{
	struct store_rocksdb *s = store_of(&kv->backend);
	rocksdb_readoptions_t *options;
	rocksdb_pinnableslice_t *found;
	struct slice value;
	char *message = NULL;
	struct opened *o;

	if (s->settings.absent[table])
		return true;
	options = rocksdb_readoptions_create();
	o = current_use(&s->current);
	found = rocksdb_get_pinned_cf(o->db.db, options, o->db.tables[table], (const char *)key.ptr,
				      key.len, &message);
	if (!message && found) {
		value.ptr = (const uint8_t *)rocksdb_pinnableslice_value(found, &value.len);
		each(ctx, key, value);
	}
	if (found)
		rocksdb_pinnableslice_destroy(found);
	opened_leave(o);
	rocksdb_readoptions_destroy(options);
	return database_ok(message, s->dir.path, err);
}

static bool note_used(void *ctx, struct slice key UNUSED, struct slice value UNUSED)
{
	*(enum deny_list *)ctx = DENY_LIST_USED;
	return false;
}

/* A list that cannot be scanned counts as used: each lookup then meets its own damage or none. */
static bool deny_list_used(struct store_backend *b, bool *used, struct err *err UNUSED)
{
	struct store_rocksdb *s = store_of(b);
	enum deny_list unknown = DENY_LIST_UNKNOWN, found = DENY_LIST_EMPTY;
	struct err ignored;

	if (s->deny_list == DENY_LIST_UNKNOWN) {
		if (!scan(&s->kv, TABLE_DENY_LIST, SLICE_LIT(""), SLICE_LIT(""), note_used, &found,
			  &ignored))
			found = DENY_LIST_USED;
		atomic_compare_exchange_strong(&s->deny_list, &unknown, found);
	}
	*used = s->deny_list == DENY_LIST_USED;
	return true;
}

static const struct kv_engine engine = { .apply = apply, .scan = scan, .get = get };

/* ---- durability ------------------------------------------------------------------------- */

static uint64_t log_end(void *ctx)
{
	struct store_rocksdb *s = ctx;
	struct opened *o = current_use(&s->current);
	uint64_t end = opened_end(o);

	opened_leave(o);
	return end;
}

/* What RocksDB found out in the background it says to who writes: here nothing, nowhere. */
static bool takes_writes(const struct store_rocksdb *s, const struct opened *o, struct err *err)
{
	rocksdb_writeoptions_t *options = rocksdb_writeoptions_create();
	rocksdb_writebatch_t *nothing = rocksdb_writebatch_create();
	char *message = NULL;

	rocksdb_writeoptions_disable_WAL(options, 1);
	rocksdb_write(o->db.db, options, nothing, &message);
	rocksdb_writebatch_destroy(nothing);
	rocksdb_writeoptions_destroy(options);
	return database_ok(message, s->dir.path, err);
}

/* Before RocksDB flushes it syncs the log that it leaves.  If that failed, the kernel has told it,
 * and tells nobody who opens that log afterwards. */
static bool log_sync(void *ctx, uint64_t end, struct err *err)
{
	struct store_rocksdb *s = ctx;
	struct opened *o = current_use(&s->current);
	uint64_t newest = s->dir.log;
	bool ok = directory_in_place(&s->dir, err) && directory_sync_logs(&s->dir, err) &&
		  (s->dir.log == newest || takes_writes(s, o, err));

	if (ok)
		directory_set_synced(&s->dir, end, database_kept_log(&o->db));
	else
		name_remedy(s, err);
	opened_leave(o);
	return ok;
}

/* Readers go on with a database that takes no writes, so that the one that failed can be closed. */
static bool make_room(struct store_rocksdb *s, struct err *err)
{
	struct opened *readable;

	if (s->current.opened->read_only)
		return true;
	s->end_at_failure = opened_end(s->current.opened);
	/* It still merges tables: what the other is about to open must not go. */
	database_keep_files(&s->current.opened->db);
	readable = opened_open(&s->settings, DATABASE_READ_ONLY, err);
	if (readable)
		current_replace(&s->current, readable);
	return readable;
}

/* Opening reads the log back, and flushing writes it into tables and syncs those, so
 * whatever the failed sync left behind is made good.  Everything that had been written must
 * be there again: others have acted on it. */
static bool open_anew(struct store_rocksdb *s, struct err *err)
{
	CLEANUP(opened_close)
	struct opened *o = opened_open(&s->settings, DATABASE_READ_WRITE, err);

	if (!o || !database_flush(&o->db, err))
		return false;
	if (opened_end(o) < s->end_at_failure)
		return err_set(err, ERR_UNAVAILABLE,
			       "%s: the disk lost writes that it had accepted; restart the server",
			       s->dir.path);
	directory_set_synced(&s->dir, opened_end(o), database_kept_log(&o->db));
	directory_forget_log(&s->dir);
	current_replace(&s->current, TAKE(o));
	return true;
}

/* Only here is another database opened, so s->current.opened need not be guarded against that. */
static bool log_recover(void *ctx, struct err *err)
{
	struct store_rocksdb *s = ctx;
	bool ok = directory_in_place(&s->dir, err) &&
		  directory_try_write(&s->dir, PROBE_BYTES, err) && make_room(s, err) &&
		  open_anew(s, err);

	if (!ok)
		name_remedy(s, err);
	return ok;
}

static uint64_t mark(struct store_backend *b)
{
	struct store_rocksdb *s = store_of(b);

	return s->committer ? committer_mark(s->committer) : 0;
}

static void when_durable(struct store_backend *b, uint64_t point, store_durable_fn *fn, void *ctx)
{
	struct store_rocksdb *s = store_of(b);

	if (s->committer)
		committer_when_durable(s->committer, point, fn, ctx);
	else
		fn(ctx, NULL); /* nothing was written */
}

/* ---- care --------------------------------------------------------------------------------- */

/* What is still in the log alone is flushed first, so that all is read. */
static bool verify(struct store_backend *b, bool (*go_on)(void *ctx), void *ctx, struct err *err)
{
	struct store_rocksdb *s = store_of(b);
	struct opened *o = current_use(&s->current);
	bool ok = (o->read_only || database_flush(&o->db, err)) &&
		  (database_verify(&o->db, go_on, ctx, err) || err_wrap(err, "%s", s->dir.path));

	opened_leave(o);
	return ok;
}

static bool make_checkpoint(const struct opened *o, const char *path, struct err *err)
{
	char *message = NULL;
	rocksdb_checkpoint_t *checkpoint = rocksdb_checkpoint_object_create(o->db.db, &message);

	if (!database_ok(message, path, err))
		return false;
	rocksdb_checkpoint_create(checkpoint, path, 0, &message);
	rocksdb_checkpoint_object_destroy(checkpoint);
	return database_ok(message, path, err);
}

/* Whether a directory can be made at `path`, found out by making it: what RocksDB says of
 * it is no text for who asked.  The path is cut so that the remedy is not. */
static bool can_be_made(const char *path, struct err *err)
{
	struct stat st;

	if (lstat(path, &st) == 0)
		return err_set(err, ERR_INVALID, "%.120s already exists; choose a new directory",
			       path);
	if (mkdir(path, 0777) == 0 && rmdir(path) == 0)
		return true;
	switch (errno) {
	case ENOSPC:
	case EDQUOT:
		return err_set(err, ERR_NO_SPACE, "%.120s: %s", path, strerror(errno));
	case EACCES:
	case EPERM:
	case EROFS:
		return err_set(err, ERR_INVALID,
			       "cannot create %.120s: %s; give the server's user write access, or "
			       "choose another path",
			       path, strerror(errno));
	default:
		return err_set(
			err, ERR_INVALID,
			"cannot create %.120s: %s; choose a new directory whose parent exists",
			path, strerror(errno));
	}
}

static bool backup(struct store_backend *b, const char *path, struct err *err)
{
	struct store_rocksdb *s = store_of(b);
	struct opened *o;
	uint64_t end;
	bool ok;

	if (!can_be_made(path, err))
		return false;
	o = current_use(&s->current);
	ok = check_writable(s, err);
	if (ok) {
		end = opened_end(o);
		ok = make_checkpoint(o, path, err) &&
		     directory_seal_backup(path, s->dir.format, end, err);
	}
	opened_leave(o);
	return ok;
}

static void counters(struct store_backend *b, struct store_counters *out)
{
	struct store_rocksdb *s = store_of(b);

	*out = (struct store_counters){
		.writes = atomic_load_explicit(&s->writes, memory_order_relaxed),
		.bytes_written = atomic_load_explicit(&s->bytes_written, memory_order_relaxed),
	};
	if (s->committer)
		committer_counters(s->committer, out);
}

static void close_store(struct store_backend *b);

static const struct store_ops ops = {
	.name = "rocksdb",
	.lock = kv_lock,
	.unlock = kv_unlock,
	.memos = kv_memos,
	.close = close_store,
	.deny_list_used = deny_list_used,
	.write = kv_write,
	.read = kv_read,
	.swap = kv_swap,
	.drop = kv_drop,
	.mark = mark,
	.when_durable = when_durable,
	.verify = verify,
	.backup = backup,
	.counters = counters,
};

/* ---- opening and closing -------------------------------------------------------------------- */

static void free_store(struct store_rocksdb *s)
{
	if (!s)
		return;
	current_close(&s->current);
	directory_close(&s->dir);
	rocksdb_writeoptions_destroy(s->write_options);
	kv_locks_destroy(&s->locks);
	xfree(s);
}
DEFINE_CLEANUP(struct store_rocksdb, free_store)

static void close_store(struct store_backend *b)
{
	struct store_rocksdb *s = store_of(b);

	if (s->committer)
		committer_free(s->committer);
	free_store(s);
}

static struct store_rocksdb *make_store(const struct store_rocksdb_options *o)
{
	struct store_rocksdb *s = xcalloc(1, sizeof(*s));

	s->kv = (struct kv){ .backend.ops = &ops, .engine = &engine, .locks = &s->locks };
	kv_locks_init(&s->locks);
	current_init(&s->current);
	s->write_options = rocksdb_writeoptions_create();
	s->dir = DIRECTORY_CLOSED;
	s->keep_format = o->keep_format;
	s->settings.cache_bytes = o->cache_bytes ? o->cache_bytes : CACHE_BYTES;
	s->settings.log_bytes = o->log_bytes ? o->log_bytes : LOG_BYTES;
	s->whole_bytes = o->whole_bytes ? o->whole_bytes : WHOLE_BYTES;
	return s;
}

/* SYNCED never tells of more than was synced, so no loss of power takes any of that away. */
static bool check_end(const struct store_rocksdb *s, uint64_t end, struct err *err)
{
	uint64_t synced = directory_synced(&s->dir);

	return end >= synced ||
	       err_set(err, ERR_CORRUPT,
		       "%s: writes %" PRIu64 " to %" PRIu64 " were synced and are missing: "
		       "restore the directory from a backup",
		       s->dir.path, end + 1, synced);
}

struct found {        /* in tables and logs */
	uint64_t end; /* the last write; none before it is missing */
	bool torn;    /* a log goes on behind its last whole record */
};

/* Finds out whether all is there, and changes nothing. */
static bool inspect(struct store_rocksdb *s, struct found *out, struct err *err)
{
	CLEANUP(opened_close) struct opened *o = NULL;
	uint64_t logged;

	if (!directory_check_logs(&s->dir, &logged, &out->torn, err))
		return false;
	if (upgrade_find_absent(&s->dir, &s->settings, err))
		o = opened_open(&s->settings, DATABASE_INSPECT, err);
	if (!o)
		return err->code == ERR_CORRUPT
			       ? err_wrap(err,
					  "files are missing or damaged, restore the directory "
					  "from a backup")
			       : false;
	out->end = opened_end(o) > logged ? opened_end(o) : logged;
	/* What was synced in a log that is still needed must be in it, whatever of it tables have.
	 */
	if (!check_end(s, out->torn && logged > 0 ? logged : out->end, err))
		return false;
	if (directory_table_bytes(&s->dir) > s->whole_bytes ||
	    database_verify(&o->db, NULL, NULL, err))
		return true;
	return err_wrap(err, "%s is damaged, restore it from a backup", s->dir.path);
}

static bool open_new(struct store_rocksdb *s, struct err *err)
{
	if (s->dir.read_only)
		return err_set(err, ERR_INVALID,
			       "%s: the creation of this store was never completed", s->dir.path);
	s->current.opened = opened_open(&s->settings, DATABASE_CREATE, err);
	return s->current.opened && directory_make_ready(&s->dir, STORE_ROCKSDB_FORMAT, err);
}

/* Nothing can be cut off here, and RocksDB reads on behind a hole where a block begins with a
 * record. */
static bool open_read_only(struct store_rocksdb *s, uint64_t end, struct err *err)
{
	s->current.opened = opened_open(&s->settings, DATABASE_READ_ONLY, err);
	return s->current.opened &&
	       (opened_end(s->current.opened) <= end ||
		err_set(err, ERR_CORRUPT,
			"%s: the write-ahead log has a gap from a power loss; start the server "
			"once to drop the unsynced writes after it",
			s->dir.path));
}

static bool open_database(struct store_rocksdb *s, struct err *err)
{
	struct found found;

	if (s->dir.state == DIRECTORY_NEW)
		return open_new(s, err);
	if (!inspect(s, &found, err))
		return false;
	if (s->dir.read_only)
		return open_read_only(s, found.end, err);
	if (found.torn && !directory_cut_logs(&s->dir, err))
		return false;
	s->current.opened = opened_open(&s->settings, DATABASE_READ_WRITE, err);
	if (!s->current.opened)
		return false;
	directory_set_synced(&s->dir, opened_end(s->current.opened),
			     database_kept_log(&s->current.opened->db));
	if (s->keep_format && s->dir.state == DIRECTORY_READY)
		return true;
	return upgrade_run(&s->dir, &s->settings, &s->current.opened->db, err);
}

bool store_rocksdb_open(const struct store_rocksdb_options *options, struct store_backend **out,
			struct err *err)
{
	CLEANUP(free_store) struct store_rocksdb *s = make_store(options);
	struct committer_log log = { .end = log_end, .sync = log_sync, .recover = log_recover };

	if (!directory_open(options->path, options->create, options->read_only,
			    STORE_ROCKSDB_FORMAT, &s->dir, err))
		return false;
	s->settings.path = s->dir.path;
	s->settings.dir = s->dir.fd;
	if (!open_database(s, err))
		return false;
	log.ctx = s;
	if (!options->read_only)
		s->committer = committer_new(&log);
	*out = &TAKE(s)->kv.backend;
	return true;
}
