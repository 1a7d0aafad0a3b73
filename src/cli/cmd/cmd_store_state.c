#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/counted.h"
#include "cli/ask.h"
#include "cli/commands.h"
#include "cli/list_encoding.h"
#include "cli/migrate/pin_file.h"
#include "cli/migrate/placement.h"
#include "cli/migrate/state_export.h"
#include "cli/offline.h"
#include "cli/progress.h"
#include "interop/import_repair.h"
#include "migrate/writer.h"
#include "model/peer_id.h"
#include "server/runtime/server_file.h"
#include "service/adoption.h"
#include "store/state.h"
#include "json/json_writer.h"

/*
 * The pins of an owner, or of all, as ipfs-cluster-service has them in `state export` and `state
 * import`; an import needs the server stopped, unless the store is in a cluster.
 */

#define OWNER "admin" /* whose key `pinfold up` makes, and the other commands use */
#define CHUNK ((size_t)64 << 10)

/* NULL: it is none, and that was said. */
static const char *owner_of(const struct invocation *in)
{
	const char *owner = is_given(in, "owner") ? given(in, "owner") : OWNER;

	if (owner_valid(slice_str(owner)))
		return owner;
	usage_error(in, "--owner: at most %d printable characters without a space", OWNER_MAX);
	return NULL;
}

static bool system_failed(const char *name, struct err *err)
{
	return err_set(err, errno == ENOSPC ? ERR_NO_SPACE : ERR_UNAVAILABLE, "%s: %s", name,
		       strerror(errno));
}

static enum exit_code open_failed(const struct offline *o, const struct err *err,
				  const char *remedy)
{
	offline_failed(err);
	if (err->code == ERR_UNAVAILABLE && !o->cluster)
		fprintf(stderr, "%s\n", remedy);
	return EXIT_FAILED;
}

/* ---- export ------------------------------------------------------------------------------- */

static bool write_all(int fd, const char *name, struct slice text, struct err *err)
{
	for (size_t done = 0; done < text.len;) {
		ssize_t n = write(fd, text.ptr + done, text.len - done);

		if (n > 0)
			done += (size_t)n;
		else if (n == 0 || errno != EINTR)
			return system_failed(name, err);
	}
	return true;
}

/* A pipe may lead to an import, so nothing is written from the first harmful page on.  The later
 * pages are only counted. */
static enum exit_code export_to(int fd, const char *name, struct state_export *x,
				struct progress *progress)
{
	enum exit_code code;
	struct err err;

	do {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct slice text;

		code = state_export_next(x, mem, &text);
		if (!code && !state_export_is_refused(x) && !write_all(fd, name, text, &err))
			code = offline_failed(&err);
		progress_show(progress, x->pins, 0, -1);
	} while (!code && x->cursor.len > 0);
	progress_clear(progress);
	buf_free(&x->cursor);
	return code || !state_export_is_refused(x) ? code : state_export_refuse(x);
}

/* A file that is there is whole: what failed is taken away. */
static enum exit_code export_to_file(const char *name, struct state_export *x,
				     struct progress *progress)
{
	int fd = open(name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	enum exit_code code;
	struct err err;
	bool synced;

	if (fd < 0 && errno == EEXIST)
		err_set(&err, ERR_INVALID, "%s already exists; choose a new file", name);
	else if (fd < 0)
		system_failed(name, &err);
	if (fd < 0)
		return offline_failed(&err);
	code = export_to(fd, name, x, progress);
	synced = fsync(fd) == 0 || errno == EINVAL || system_failed(name, &err);
	if (close(fd) < 0 && synced)
		synced = system_failed(name, &err);
	if (!code && !synced)
		code = offline_failed(&err);
	if (code)
		unlink(name);
	return code;
}

/* Opens the store, or connects to the server that has it open. */
static enum exit_code open_export(struct invocation *in, const char *path, struct offline *o,
				  struct state_export *x)
{
	struct err err;

	if (offline_open(path, OFFLINE_READ, o, &err)) {
		x->store = o->store;
		return EXIT_DONE;
	}
	if (err.code != ERR_UNAVAILABLE || o->cluster)
		return offline_failed(&err);
	return client_open_store(in, path, x->client) ? offline_failed(&err) : EXIT_DONE;
}

enum exit_code cmd_store_export(struct invocation *in)
{
	CLEANUP(offline_close) struct offline o = { 0 };
	CLEANUP(client_close) struct client client = { 0 };
	const char *path = offline_path(in, &o), *owner = owner_of(in);
	struct state_export x = { .client = &client, .force = is_given(in, "force") };
	bool owners = is_given(in, "all-owners");
	struct peer_map map = { 0 };
	struct progress progress;
	enum exit_code code;

	if (!path || !owner)
		return EXIT_USAGE;
	if (owners && is_given(in, "owner"))
		return usage_error(in, "--owner cannot be combined with --all-owners");
	code = peer_map_option(in, &map);
	if (!code)
		code = open_export(in, path, &o, &x);
	if (code)
		return code;
	x.options = (struct export_options){ .owner = slice_str(owners ? "" : owner),
					     .peer_map = peer_map_text(&map, in->mem) };
	progress_start(&progress);
	code = in->n_args ? export_to_file(in->args[0], &x, &progress)
			  : export_to(STDOUT_FILENO, "stdout", &x, &progress);
	if (code)
		return code;
	fprintf(stderr, "exported %s of %s in %.1f s\n", counted(x.pins, "pin").text,
		owners ? "all owners" : owner, progress_seconds(&progress));
	if (x.lossy)
		fprintf(stderr,
			"%s had settings that ipfs-cluster's JSON format cannot "
			"hold, such as origin URLs; they were exported without them\n",
			counted(x.lossy, "pin").text);
	return EXIT_DONE;
}

/* ---- import ------------------------------------------------------------------------------- */

struct overrides { /* of every pin that is read */
	bool replicas;
	int32_t rf_min, rf_max;
	struct slice_list allocations; /* binary peer ids; none: each pin's own */
};

struct import {
	const char *owner; /* of every pin; NULL: of those that name one their own, else OWNER */
	struct overrides overrides;
	const char *name; /* of the file */
	int fd;
	uint64_t bytes, total; /* read; 0: nobody knows */
	struct pin_file file;
	struct placement placement;
	bool take;              /* ownership of the unnamed Kubo pins */
	uint64_t owned_after;   /* with `take`: see struct pin_migration */
	uint64_t sharded;       /* roots of sharded pins */
	bool sized;             /* the store knows how many pins to expect */
	struct import_pin read; /* the pin that is being added */
	uint64_t from_status;   /* pins that came without replication factors */
	struct import_seen seen;
	struct arena *seen_mem;
	struct store *store;
	struct state_batch *batch;
	uint64_t taken, refused, denied; /* of `refused`: on the deny list */
	bool told;                       /* of the pin that is being added */
	struct err why;
	struct progress progress;
};

static void on_told(void *ctx, struct slice cid UNUSED, bool taken, const struct err *err)
{
	struct import *m = ctx;

	m->told = !taken;
	m->why = *err;
}

static void refuse(struct import *m, const struct err *why)
{
	m->refused++;
	progress_clear(&m->progress);
	fprintf(stderr, "line %" PRIu64 ": %s\n", m->file.lines.line, why->text);
}

static void override(const struct overrides *with, struct cluster_pin *pin)
{
	if (with->replicas) {
		pin->rf_min = with->rf_min;
		pin->rf_max = with->rf_max;
	}
	if (with->allocations.n > 0)
		pin->allocations = with->allocations;
}

/* *denied: it is on the deny list, and that was told.  A CID that is none the batch refuses. */
static bool check_denied(struct import *m, struct slice bytes, struct arena *mem, bool *denied,
			 struct err *err)
{
	const char *refusal;
	struct err why;
	struct cid cid;

	*denied = false;
	if (!cid_decode(bytes, &cid, &why))
		return true;
	if (!migrate_admit(m->store, bytes, mem, &refusal, err))
		return false;
	*denied = refusal != NULL;
	if (!*denied)
		return true;
	err_set(&why, ERR_DENIED, "%s", refusal);
	m->denied++;
	refuse(m, &why);
	return true;
}

static bool place(struct import *m, struct cluster_pin *pin, struct arena *mem, struct err *err)
{
	if (m->take)
		pin->migration =
			(struct pin_migration){ .owned_names = { arena_new_of(mem, struct slice),
								 1 },
						.owned_after = m->owned_after };
	m->sharded += pin->type == CLUSTER_META;
	return m->overrides.allocations.n > 0 || placement_find(&m->placement, pin, mem, err);
}

static void warn(struct import *m, const char *warning)
{
	progress_clear(&m->progress);
	fprintf(stderr, "line %" PRIu64 ": warning: %s\n", m->file.lines.line, warning);
}

/* Before the first write: if all pins go to one owner, a cluster spreads that owner for as many
 * pins as the file seems to hold. */
static bool announce_size(struct import *m, struct slice owner, size_t pin_bytes, struct err *err)
{
	struct owner_stripes stripes;

	if (m->sized || m->total == 0 || (!m->owner && m->read.owner.ptr))
		return true;
	m->sized = true;
	return store_expect_pins(m->store, owner, m->total / (pin_bytes + 1), &stripes, err);
}

/* False if the store or a node fails. */
static bool take_pin(void *ctx, struct slice text, struct err *err)
{
	struct import *m = ctx;
	const char *warning;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf bytes = { 0 };
	struct cluster_pin pin;
	struct slice owner;
	struct err why;
	struct clock clock;
	bool denied;

	clock_init_system(&clock);
	if (!import_pin_repair(text, clock_wall_us(&clock), mem, &m->read, &warning, &why)) {
		refuse(m, &why);
		return true;
	}
	if (warning)
		warn(m, warning);
	pin = m->read.pin;
	owner = m->read.owner;
	m->from_status += m->read.from_status;
	if (!check_denied(m, pin.cid, mem, &denied, err))
		return false;
	if (denied)
		return true;
	if (m->owner || !owner.ptr)
		owner = slice_str(m->owner ? m->owner : OWNER);
	if (!import_seen_add(&m->seen, &m->read, owner, m->file.lines.line, m->seen_mem, &why)) {
		refuse(m, &why);
		return true;
	}
	if (m->overrides.replicas)
		m->read.settings.unknown &= ~(unsigned)SETTING_REPLICAS;
	state_batch_of_owner(m->batch, owner);
	state_batch_with_settings(m->batch, &m->read.settings);
	if (!announce_size(m, owner, text.len, err) || !place(m, &pin, mem, err))
		return false;
	override(&m->overrides, &pin);
	cluster_pin_encode(&pin, &bytes);
	m->told = false;
	if (!state_batch_add(m->batch, pin.cid, buf_slice(&bytes), err))
		return false;
	if (m->told)
		refuse(m, &m->why);
	else
		m->taken++;
	return true;
}

/* Returns when there is something to read.  What was read does not wait for it longer than a batch
 * may. */
static bool await_input(const struct import *m, struct err *err)
{
	struct pollfd input = { .fd = m->fd, .events = POLLIN };

	for (;;) {
		int64_t left_us = state_batch_left_us(m->batch);
		int n = poll(&input, 1, left_us < 0 ? -1 : (int)(left_us / US_PER_MS) + 1);

		if (n > 0)
			return true;
		if (n == 0 && !state_batch_send(m->batch, err))
			return false;
		if (n < 0 && errno != EINTR)
			return system_failed(m->name, err);
	}
}

static bool import_from(struct import *m, struct err *err)
{
	uint8_t chunk[CHUNK];
	ssize_t n;

	do {
		if (!await_input(m, err))
			return false;
		n = read(m->fd, chunk, sizeof(chunk));
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return system_failed(m->name, err);
		m->bytes += (size_t)n;
		if (!pin_file_feed(&m->file, SLICE_OF(chunk, (size_t)n), n == 0, take_pin, m, err))
			return false;
		progress_show(&m->progress, m->taken, m->refused,
			      m->total ? (double)m->bytes / (double)m->total : -1);
	} while (n != 0);
	return true;
}

/* What was read before a failure is kept: repeating it changes nothing.  Pins that were refused
 * have been told. */
static bool import_all(struct import *m, const struct offline *o, struct err *err)
{
	struct state_batch_options options = { .tell = on_told, .ctx = m };
	struct err second, *why;
	struct stat st;
	bool ok, kept;

	if (o->cluster) {
		options.size = (size_t)o->cluster->store.scylla.batch_size;
		options.timeout_us = o->cluster->store.scylla.batch_us;
	}
	m->store = o->store;
	m->batch = state_batch_new(o->store, slice_str(OWNER), &options);
	if (fstat(m->fd, &st) == 0 && S_ISREG(st.st_mode))
		m->total = (uint64_t)st.st_size;
	progress_start(&m->progress);
	ok = import_from(m, err);
	why = ok ? err : &second;
	kept = state_batch_commit(m->batch, why) || why->code == ERR_INVALID;
	progress_clear(&m->progress);
	pin_file_free(&m->file);
	return ok && kept;
}

static void print_counts(const struct import *m, bool json)
{
	const struct state_counts counts = state_batch_counts(m->batch);
	CLEANUP(buf_free) struct buf out = { 0 };
	struct json_writer w = json_writer(&out);

	fprintf(stderr,
		"%s read in %.1f s: %" PRIu64 " written, %" PRIu64 " unchanged, %" PRIu64
		" refused, including %" PRIu64 " on the deny list\n",
		counted(m->taken + m->refused, "pin").text, progress_seconds(&m->progress),
		counts.changed, counts.unchanged, m->refused, m->denied);
	if (m->from_status > 0 && !m->overrides.replicas)
		fprintf(stderr,
			"warning: %" PRIu64
			" pins came from `ipfs-cluster-ctl status`, which has no "
			"replication factors, mode or expiry. Each gets 1 copy. Import the "
			"output of "
			"`pin ls` instead, or pass --copies.\n",
			m->from_status);
	if (m->sharded > 0)
		fprintf(stderr,
			"warning: %" PRIu64 " sharded pins were imported as unrelated parts. "
			"`pinfold migrate` keeps each as one pin.\n",
			m->sharded);
	if (m->taken > 0 &&
	    m->placement.map.n + m->placement.n_nodes + m->overrides.allocations.n == 0)
		fputs("warning: Without --peer-map or a reachable node in the option kubo, it is "
		      "unknown "
		      "which nodes hold these pins, so their content may be fetched again. Use "
		      "`pinfold migrate` with a running server to keep it in place.\n",
		      stderr);
	if (m->take)
		fputs("When ipfs-cluster has stopped, run `pinfold migrate finish`. Until then, no "
		      "imported content is unpinned.\n",
		      stderr);
	if (!json)
		return;
	json_begin_object(&w);
	json_key_u64(&w, "written", counts.changed);
	json_key_u64(&w, "unchanged", counts.unchanged);
	json_key_u64(&w, "refused", m->refused);
	json_key_u64(&w, "denied", m->denied);
	json_end_object(&w);
	printf("%.*s\n", SLICE_FMT(buf_slice(&out)));
}

static enum exit_code import_into(struct import *m, struct invocation *in, const char *path,
				  const struct offline *like)
{
	CLEANUP(offline_close)
	struct offline o = { .expiring_us = like->expiring_us, .cluster = like->cluster };
	struct err err;
	bool ok;

	if (!like->cluster && !offline_may_create(in, path, like->data, &err))
		return offline_failed(&err);
	if (!offline_open(path, OFFLINE_CREATE, &o, &err))
		return open_failed(&o, &err, "Stop the server, import, and start it again.");
	if (!adoption_finished(o.store, &m->owned_after, &err) ||
	    (m->take && !adoption_begin(o.store, m->owned_after, &err)) ||
	    !placement_open(&m->placement, in, o.store, &err))
		return offline_failed(&err);
	m->owned_after++;
	ok = import_all(m, &o, &err);
	print_counts(m, is_given(in, "json"));
	state_batch_free(m->batch);
	if (!ok)
		return offline_failed(&err);
	return m->refused ? EXIT_FAILED : EXIT_DONE;
}

static enum exit_code read_peers(const struct invocation *in, struct overrides *out)
{
	struct texts texts = given_all(in, "node");
	struct peer_id id;
	struct err err;

	out->allocations.at = arena_new_array(in->mem, struct slice, texts.n + 1);
	for (size_t i = 0; i < texts.n; i++) {
		if (!peer_id_parse(slice_str(texts.items[i]), &id, &err))
			return usage_error(in, "--node: %s", err.text);
		out->allocations.at[out->allocations.n++] = arena_copy(in->mem, peer_id_slice(&id));
	}
	return EXIT_DONE;
}

enum exit_code cmd_store_import(struct invocation *in)
{
	struct import m = { .name = in->n_args ? in->args[0] : "stdin",
			    .fd = STDIN_FILENO,
			    .file.decoder.encoding = given(in, "encoding"),
			    .seen_mem = in->mem };
	struct offline like = { 0 };
	const char *path = offline_path(in, &like), *owner = owner_of(in);
	enum exit_code code;
	struct err err;
	int lock;

	if (!path || !owner)
		return EXIT_USAGE;
	m.owner = is_given(in, "owner") ? owner : NULL;
	m.take = is_given(in, "take");
	code = ask_replicas(in, &m.overrides.replicas, &m.overrides.rf_min, &m.overrides.rf_max);
	if (!code)
		code = peer_map_option(in, &m.placement.map);
	if (!code)
		code = read_peers(in, &m.overrides);
	if (!code)
		code = list_encoding_check(in, true);
	if (code)
		return code;
	if (in->n_args && (m.fd = open(m.name, O_RDONLY | O_CLOEXEC)) < 0) {
		system_failed(m.name, &err);
		return offline_failed(&err);
	}
	if (like.cluster)
		lock = -1;
	if (like.cluster || offline_keep_servers_out(like.data, &lock, &err))
		code = import_into(&m, in, path, &like);
	else
		code = offline_failed(&err);
	placement_close(&m.placement);
	server_file_remove(like.data, lock);
	if (in->n_args)
		close(m.fd);
	return code;
}
