/* Pins of ipfs-cluster, from its REST API or from an export.  Other files are lists. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "cli/migrate/fetch.h"
#include "cli/migrate/source_list.h"
#include "cli/migrate/sources.h"
#include "cli/migrate/temp_file.h"

/* ipfs-cluster does not name its Kubo pins. */
static void prepare(struct migration *m, struct import_pin *pin, struct arena *mem,
		    void *ctx UNUSED)
{
	struct pin_migration *migration = &pin->pin.migration;

	migration->owned_names = (struct slice_list){ arena_new_of(mem, struct slice), 1 };
	if (pin->pin.type != CLUSTER_META) /* its allocations say nothing about its blocks */
		migration->holders = peer_map_holders(&m->map, &pin->pin, mem);
}

static enum exit_code add_all(struct migration *m, int fd, struct slice head, const char *name)
{
	enum exit_code code = migration_use_map(m);

	m->source = SLICE_LIT(CLUSTER_SOURCE);
	return code ? code : migration_add_file(m, fd, head, name, prepare, NULL);
}

static enum exit_code add_file(struct migration *m, int fd, const char *name)
{
	CLEANUP(buf_free) struct buf head = { 0 };
	enum list_kind kind;
	struct err err;

	if (!source_list_sniff(fd, given(m->in, "encoding"), &head, &kind, &err)) {
		err_wrap(&err, "%s", name);
		return failed(&err);
	}
	return kind == LIST_KIND_EXPORT ? add_all(m, fd, buf_slice(&head), name)
					: source_list(m, fd, buf_slice(&head), name);
}

enum exit_code source_cluster_export(struct migration *m, const char *from)
{
	enum exit_code code;
	int fd;

	if (strcmp(from, "-") == 0)
		return add_file(m, STDIN_FILENO, "stdin");
	fd = open(from, O_RDONLY | O_CLOEXEC);
	if (fd < 0) {
		fprintf(stderr, "pinfold: Cannot open %s: %s.\n", from, strerror(errno));
		return EXIT_FAILED;
	}
	code = add_file(m, fd, from);
	close(fd);
	return code;
}

static bool read_peers(struct migration *m, const struct remote *remote, struct err *err)
{
	struct slice peers;

	if (!fetch_text(remote, "/peers", m->in->mem, &peers, err))
		return false;
	if (!peer_map_parse(peers, m->in->mem, &m->map, err))
		return err_wrap(err, "%s is not the REST API of ipfs-cluster", remote->shown);
	if (m->map.offline > 0)
		fprintf(stderr,
			"warning: %zu cluster peers did not report their Kubo node. Add them with "
			"--peer-map if you later export pins back to ipfs-cluster.\n",
			m->map.offline);
	return true;
}

/* The list is downloaded first, so that a broken stream imports nothing. */
enum exit_code source_cluster(struct migration *m, const char *from)
{
	CLEANUP(temp_file_close) FILE *pins = NULL;
	struct remote remote;
	struct err err;

	if (!remote_init(from, given(m->in, "token-file"), m->in->mem, &remote, &err))
		return usage_error(m->in, "%s", err.text);
	if (!read_peers(m, &remote, &err) || !temp_file_open(&pins, &err) ||
	    !fetch_to_file(&remote, "/allocations?filter=all", pins, &err) ||
	    !temp_file_rewind(pins, &err))
		return failed(&err);
	return add_all(m, fileno(pins), SLICE_LIT(""), remote.shown);
}
