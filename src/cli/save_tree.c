#include "cli/save_tree.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/counted.h"
#include "base/rand.h"
#include "cli/table.h"
#include "cli/unpack.h"

#define DEPTH_MAX 256 /* each level keeps a directory open */

struct place { /* of one entry */
	struct saving *s;
	int dir_fd;
	const char *name;
	const char *path;  /* in the pin */
	const char *shown; /* on this machine */
	unsigned depth;
};

static struct arena *mem_of(const struct place *p)
{
	return p->s->receiver.client->in->mem;
}

const char *content_route(struct client *client, const char *id, const char *what, const char *path)
{
	return arena_printf(client->in->mem, "/v1/pins/%s/%s%cpath=%s", client_escape(client, id),
			    what, strchr(what, '?') ? '&' : '?', client_escape(client, path));
}

enum exit_code content_entries(struct receiver *r, const char *id, const char *path, entry_fn *each,
			       void *ctx)
{
	CLEANUP(buf_free) struct buf lines = { 0 };
	enum exit_code code =
		receive_to_buf(r, content_route(r->client, id, "entries", path), &lines);

	for (struct slice rest = buf_slice(&lines); !code && rest.len > 0;) {
		const struct slice line = slice_cut(&rest, '\n');
		CLEANUP(json)
		json_t *entry = json_loadb((const char *)line.ptr, line.len, JSON_ALLOW_NUL, NULL);

		if (!entry) {
			fprintf(stderr, "pinfold: the listing from %s is not JSON\n",
				r->client->base);
			return EXIT_FAILED;
		}
		code = each(ctx, entry);
	}
	return code;
}

static enum exit_code cannot_save(const struct place *p, const char *why)
{
	progress_clear(&p->s->receiver.progress);
	fprintf(stderr, "pinfold: cannot save %s: %s\n", text_cleaned(p->shown, mem_of(p)), why);
	return EXIT_FAILED;
}

static enum exit_code save_file(const struct place *p)
{
	struct receiver *r = &p->s->receiver;
	const char *route = content_route(r->client, p->s->id, "content", p->path);
	const char *temporary;
	enum exit_code code;
	struct rand rand;
	int fd;

	rand_init_system(&rand);
	temporary = arena_printf(mem_of(p), "pinfold-%016" PRIx64 ".part", rand_u64(&rand));
	fd = openat(p->dir_fd, temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
	if (fd < 0)
		return cannot_save(p, strerror(errno));
	code = receive_to_fd(r, route, fd, p->shown);
	if (close(fd) != 0 && !code)
		code = cannot_save(p, strerror(errno));
	if (!code && !rename_to_new(p->dir_fd, temporary, p->name))
		code = cannot_save(p, strerror(errno));
	if (code)
		unlinkat(p->dir_fd, temporary, 0);
	p->s->files += !code;
	return code;
}

/* The content of a link is its target. */
static enum exit_code save_link(const struct place *p)
{
	struct receiver *r = &p->s->receiver;
	CLEANUP(buf_free) struct buf target = { 0 };
	enum exit_code code =
		receive_to_buf(r, content_route(r->client, p->s->id, "content", p->path), &target);

	if (code)
		return code;
	if (slice_count(buf_slice(&target), '\0') > 0)
		return cannot_save(p, "the target of this link contains a NUL");
	buf_add_byte(&target, '\0');
	return symlinkat((const char *)target.ptr, p->dir_fd, p->name) == 0
		       ? EXIT_DONE
		       : cannot_save(p, strerror(errno));
}

static enum exit_code save(const struct place *p, const char *type);

/* Each entry has an arena of its own, so memory does not grow with their number. */
static enum exit_code save_entry(void *ctx, const json_t *entry)
{
	const struct place *dir = ctx;
	struct invocation *in = dir->s->receiver.client->in;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *name = member(mem, entry, "name", "");
	const struct place p = { dir->s,
				 dir->dir_fd,
				 name,
				 arena_printf(mem, "%s/%s", dir->path, name),
				 arena_printf(mem, "%s/%s", dir->shown, name),
				 dir->depth + 1 };
	struct arena *outer = in->mem;
	enum exit_code code;

	if (!*name || strchr(name, '/') || !strcmp(name, ".") || !strcmp(name, "..") ||
	    strlen(name) != json_string_length(json_object_get(entry, "name")))
		return cannot_save(&p, "that is not the name of a file. Use --car to get the DAG.");
	in->mem = mem;
	code = save(&p, member(mem, entry, "type", ""));
	in->mem = outer;
	return code;
}

static enum exit_code save_directory(const struct place *p)
{
	struct place inside = *p;
	enum exit_code code;

	if (p->depth > DEPTH_MAX)
		return cannot_save(p,
				   "directories are nested too deeply. Use --car to get the DAG.");
	if (mkdirat(p->dir_fd, p->name, 0777) != 0)
		return cannot_save(p, strerror(errno));
	inside.dir_fd = openat(p->dir_fd, p->name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (inside.dir_fd < 0)
		return cannot_save(p, strerror(errno));
	code = content_entries(&p->s->receiver, p->s->id, p->path, save_entry, &inside);
	close(inside.dir_fd);
	if (code && p->depth == 0)
		fprintf(stderr, "%s is incomplete. The %s whole.\n",
			text_cleaned(p->shown, mem_of(p)),
			counted(p->s->files, "file in it is|files in it are").text);
	return code;
}

static enum exit_code save(const struct place *p, const char *type)
{
	struct stat existing;

	if (fstatat(p->dir_fd, p->name, &existing, AT_SYMLINK_NOFOLLOW) == 0)
		return cannot_save(p, p->depth == 0 ? "it exists already. Choose another with -o."
						    : "the directory has this name twice");
	if (!strcmp(type, "directory"))
		return save_directory(p);
	if (!strcmp(type, "symlink"))
		return save_link(p);
	if (!strcmp(type, "file"))
		return save_file(p);
	return cannot_save(p, "it is not a UnixFS file or directory. Use --car to get the DAG.");
}

enum exit_code save_tree(struct saving *s, const char *path, const char *type, const char *dest)
{
	struct arena *mem = s->receiver.client->in->mem;
	const char *parent = dirname(arena_printf(mem, "%s", dest));
	const struct place p = { s, open(parent, O_PATH | O_DIRECTORY | O_CLOEXEC),
				 basename(arena_printf(mem, "%s", dest)), path, dest };
	enum exit_code code;

	if (p.dir_fd < 0)
		return cannot_save(&p, strerror(errno));
	code = save(&p, type);
	close(p.dir_fd);
	return code;
}
