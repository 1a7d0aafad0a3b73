#include "cli/site_files_note.h"

#include "cli/pin_content.h"
#include "cli/table.h"

#define NAMES_MAX 20 /* of each kind */
#define NO_INDEX  "has no index.html, so visitors get a list of its files."

static void note_entries(const struct upload_files *files, bool links)
{
	size_t n = 0;

	for (const struct upload_note *note = files->notes; note; note = note->next) {
		if (links != (note->left_out != NULL) || n++ >= NAMES_MAX)
			continue;
		if (links)
			(void)fprintf(stderr, "warning: The link %s is left out, because it %s.\n",
				      text_cleaned(note->path, files->mem), note->left_out);
		else
			(void)fprintf(stderr, "warning: --hidden publishes %s.\n",
				      text_cleaned(note->path, files->mem));
	}
	if (n > NAMES_MAX)
		(void)fprintf(stderr, "warning: %zu more %s.\n", n - NAMES_MAX,
			      links ? "links are left out" : "hidden entries are published");
}

static size_t depth_of(const struct local_file *file)
{
	return slice_count(slice_str(file->name), '/');
}

/* The file of that name that is nearest to the top, or NULL. */
static const struct local_file *find_nearest(const struct upload_files *files, const char *suffix)
{
	const struct local_file *nearest = NULL;

	for (const struct local_file *file = files->first; file; file = file->next) {
		if (file->kind != LOCAL_FILE || !slice_ends_with(slice_str(file->name), suffix))
			continue;
		if (!nearest || depth_of(file) < depth_of(nearest))
			nearest = file;
	}
	return nearest;
}

static void note_index(const struct upload_files *files)
{
	const struct local_file *index = find_nearest(files, "/index.html");
	const char *folder;

	if (index && depth_of(index) == 1)
		return;
	(void)fprintf(stderr, "warning: %s " NO_INDEX,
		      text_cleaned(files->first->path, files->mem));
	if (index) {
		folder = arena_printf(files->mem, "%.*s",
				      (int)(strrchr(index->path, '/') - index->path), index->path);
		(void)fprintf(stderr, " The folder %s has one.", text_cleaned(folder, files->mem));
	}
	(void)fputc('\n', stderr);
}

void site_files_note(const struct upload_files *files)
{
	const struct local_file *headers = find_nearest(files, "/_headers");

	if (!files->first || files->first->kind != LOCAL_DIRECTORY)
		return;
	note_entries(files, true);
	note_entries(files, false);
	if (files->n_files > 0)
		note_index(files);
	if (headers && depth_of(headers) == 1)
		(void)fprintf(
			stderr,
			"warning: The gateway does not apply %s. Set such headers in its proxy.\n",
			text_cleaned(headers->path, files->mem));
}

/* The type of an entry of a pin; "" if it is absent or cannot be read. */
static const char *type_at(struct client *client, const char *id, const char *path)
{
	CLEANUP(json)
	json_t *entry = client_get_for_note(client, content_route(client, id, "stat", path));

	return member(client->in->mem, entry, "type", "");
}

void site_files_note_pinned(struct client *client, const char *id)
{
	if (strcmp(type_at(client, id, ""), "directory") != 0)
		return;
	if (!*type_at(client, id, "index.html") && client->status == 404)
		(void)fputs("warning: This version " NO_INDEX "\n", stderr);
}
