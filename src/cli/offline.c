#include "cli/offline.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dir.h"
#include "config/scylla_hosts.h"
#include "server/runtime/server_file.h"
#include "store/rocksdb/store_rocksdb.h"

bool offline_make_parent(const char *path, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *parent = dirname(arena_printf(mem, "%s", path));

	return dir_make(parent) ||
	       err_set(err, errno == EACCES ? ERR_DENIED : ERR_INVALID,
		       "cannot create the directory %s: %s", parent, strerror(errno));
}

static bool open_cluster(enum offline_use use, struct offline *out, struct err *err)
{
	const struct cluster_use how = { .create = use == OFFLINE_CREATE,
					 .restored = use == OFFLINE_RESTORED,
					 .expiring_us = out->expiring_us };

	if (!cluster_store_open(out->cluster, &how, &out->clock, &out->rand, &out->opened, err))
		return false;
	out->store = cluster_store_of(out->opened);
	return true;
}

bool offline_open(const char *path, enum offline_use use, struct offline *out, struct err *err)
{
	struct store_rocksdb_options where = { .path = path,
					       .create = use == OFFLINE_CREATE,
					       .read_only = use == OFFLINE_READ,
					       .keep_format = use == OFFLINE_CHANGE ||
							      use == OFFLINE_RESTORED };
	struct store_options options = { .clock = &out->clock,
					 .rand = &out->rand,
					 .expiring_us = out->expiring_us };
	struct store_backend *backend;

	clock_init_system(&out->clock);
	rand_init_system(&out->rand);
	if (out->cluster)
		return open_cluster(use, out, err);
	if (use == OFFLINE_CREATE && !offline_make_parent(path, err))
		return false;
	if (!store_rocksdb_open(&where, &backend, err))
		return false;
	out->written = use == OFFLINE_READ ? NULL : path;
	return store_open(backend, &options, &out->store, err);
}

bool offline_give_back(const char *path, const char *data, struct err *err)
{
	struct dirent *entry;
	struct stat owner;
	bool ok = true;
	DIR *dir;

	if (geteuid() != 0 || stat(path, &owner) != 0 ||
	    (owner.st_uid == 0 && (!data || stat(data, &owner) != 0)) || owner.st_uid == 0)
		return true;
	dir = opendir(path);
	while (dir && ok && (entry = readdir(dir)))
		ok = strcmp(entry->d_name, "..") == 0 ||
		     fchownat(dirfd(dir), entry->d_name, owner.st_uid, owner.st_gid,
			      AT_SYMLINK_NOFOLLOW) == 0;
	ok = (dir && ok) || err_set(err, ERR_DENIED, "cannot give %s to user %u: %s", path,
				    (unsigned)owner.st_uid, strerror(errno));
	if (dir)
		closedir(dir);
	return ok;
}

void offline_close(struct offline *offline)
{
	struct err err;

	if (offline->opened)
		cluster_store_close(offline->opened);
	else
		store_close(offline->store);
	if (offline->written && !offline_give_back(offline->written, offline->data, &err))
		fprintf(stderr, "warning: %s\n", err.text);
}

static bool has_env(const struct invocation *in, const char *assignment)
{
	size_t n = strlen(assignment);

	for (const char *const *e = in->env; e && *e; e++)
		if (strncmp(*e, assignment, n) == 0 && (*e)[n])
			return true;
	return false;
}

static bool names_store(const struct invocation *in)
{
	return in->n_flags > 0 || is_given(in, "config") || has_env(in, "PINFOLD_DATA=") ||
	       has_env(in, "PINFOLD_CONFIG=") || has_env(in, "PINFOLD_STORE");
}

bool offline_means_server(const struct invocation *in)
{
	struct config_result result;

	if (is_given(in, "server"))
		return true;
	return has_env(in, "PINFOLD_SERVER=") && !names_store(in) &&
	       command_config(in, NULL, &result, &(struct err){ 0 }) &&
	       result.config.store.kind == STORE_ROCKSDB &&
	       access(store_path(&result.config, in->mem), F_OK) != 0;
}

bool offline_is_ambiguous(const struct invocation *in)
{
	return has_env(in, "PINFOLD_SERVER=") && !names_store(in);
}

static void name_store(const struct invocation *in, const struct config *config)
{
	if (config->store.kind == STORE_SCYLLA)
		fprintf(stderr, "Store: keyspace %s\n", config->store.scylla.keyspace);
	else
		fprintf(stderr, "Store: %s\n", dir_absolute(store_path(config, in->mem), in->mem));
	if (scylla_hosts_are_unused(config))
		fputs("warning: " SCYLLA_HOSTS_UNUSED "\n", stderr);
	if (offline_is_ambiguous(in))
		fputs("warning: This is the default store of this machine, not that of "
		      "PINFOLD_SERVER. "
		      "Name the one you mean with --data or, for a backup or a check, with "
		      "--server.\n",
		      stderr);
}

const char *offline_path(struct invocation *in, struct offline *out)
{
	struct config_result result;
	struct err err;

	if (!command_config(in, NULL, &result, &err)) {
		fprintf(stderr, "pinfold: %s\n", err.text);
		return NULL;
	}
	out->expiring_us = result.config.ttl.scan_us;
	out->data = result.config.data;
	if (result.config.store.kind == STORE_SCYLLA) {
		struct config *kept = arena_new_of(in->mem, struct config);

		*kept = result.config;
		out->cluster = kept;
	}
	name_store(in, &result.config);
	return store_path(&result.config, in->mem);
}

bool offline_keep_servers_out(const char *data, int *lock, struct err *err)
{
	*lock = -1;
	if (access(data, F_OK) != 0 || server_file_lock(data, lock, err))
		return true;
	if (err->code == ERR_UNAVAILABLE)
		err_set(err, ERR_UNAVAILABLE,
			"a server is using the data directory %s; stop it before you move or "
			"replace its store",
			data);
	return false;
}

static bool has_file(const char *dir, const char *name, struct arena *mem)
{
	return access(arena_printf(mem, "%s/%s", dir, name), F_OK) == 0 || errno != ENOENT;
}

/* Every release writes admin.key once it has opened its store.  A store that lacks only some of its
 * files is refused when it is opened, with a better reason. */
bool offline_may_create(const struct invocation *in, const char *path, const char *data,
			struct err *err)
{
	if (is_given(in, "new-store") || !has_file(data, "admin.key", in->mem))
		return true;
	if (has_file(path, "FORMAT", in->mem) || has_file(path, "CURRENT", in->mem))
		return true;
	return err_set(
		err, ERR_INVALID,
		"%s is missing or empty, but its data directory has had a store. Put it "
		"back, run `pinfold store restore`, or pass --new-store to start an empty one",
		path);
}

enum exit_code offline_failed(const struct err *err)
{
	fprintf(stderr, "pinfold: %s\n", err->text);
	return EXIT_FAILED;
}
