#include "cli/migrate/saved_pages.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "auth/bytes.h"

#define MAX_AGE_S (24L * 60 * 60)

/* NULL if the environment names none. */
static char *directory(struct arena *mem)
{
	const char *state = getenv("XDG_STATE_HOME"), *home = getenv("HOME");

	if (state && *state)
		return arena_printf(mem, "%s/pinfold/", state);
	return home && *home ? arena_printf(mem, "%s/.local/state/pinfold/", home) : NULL;
}

static void give_up(struct saved_pages *saved, const char *why)
{
	fprintf(stderr, "warning: Cannot save the progress (%s), so a new run would start again.\n",
		why);
	if (saved->file)
		(void)fclose(TAKE(saved->file));
}

void saved_pages_open(struct saved_pages *saved, const struct slice *key, size_t n,
		      struct arena *mem)
{
	const struct digest digest = digest_of_parts(key, n);
	char *dir = directory(mem);
	struct stat st;
	int fd;

	if (!dir) {
		give_up(saved, "HOME is not set");
		return;
	}
	for (char *slash = strchr(dir + 1, '/'); slash; slash = strchr(slash + 1, '/'))
		(void)mkdir(arena_printf(mem, "%.*s", (int)(slash - dir), dir), 0700);
	saved->path =
		arena_printf(mem, "%smigrate-%.16s", dir, hex_text(digest_slice(&digest), mem));
	if (stat(saved->path, &st) == 0 && labs(time(NULL) - st.st_mtime) > MAX_AGE_S)
		(void)unlink(saved->path);
	fd = open(saved->path, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	saved->file = fd < 0 ? NULL : fdopen(fd, "a+");
	if (!saved->file)
		give_up(saved, arena_printf(mem, "%s: %s", saved->path, strerror(errno)));
	if (!saved->file && fd >= 0)
		close(fd);
}

/* A line that a kill has cut short is skipped, and its page is fetched again. */
json_t *saved_pages_next(struct saved_pages *saved)
{
	json_t *page = NULL;
	char *line = NULL;
	size_t cap = 0;
	ssize_t len;

	while (saved->file && !page && (len = getline(&line, &cap, saved->file)) > 0)
		page = json_loadb(line, (size_t)len, JSON_ALLOW_NUL, NULL);
	free(line);
	return page;
}

void saved_pages_add(struct saved_pages *saved, const json_t *page)
{
	if (saved->file &&
	    (fputc('\n', saved->file) == EOF || json_dumpf(page, saved->file, JSON_COMPACT) != 0 ||
	     fflush(saved->file) != 0))
		give_up(saved, strerror(errno));
}

void saved_pages_close(struct saved_pages *saved, bool complete)
{
	struct stat st;

	if (saved->file)
		(void)fclose(TAKE(saved->file));
	if (saved->path && (complete || (stat(saved->path, &st) == 0 && st.st_size == 0)))
		(void)unlink(saved->path);
}
