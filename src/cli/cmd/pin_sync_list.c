/* pin_sync_list.c -- reads and checks the list of `pin sync`. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "cli/cmd/cmd_pin.h"
#include "cli/cmd/pin_sync.h"
#include "cli/list_notes.h"
#include "cli/progress.h"
#include "cli/sync/sync_rules.h"

#define READ_SIZE (64 << 10)

struct reading {
	struct sync *sync;
	const json_t *defaults;
	struct arena *mem; /* of one entry */
	struct progress progress;
	bool is_too_long;
};

void sync_refuse(struct sync *sync, uint64_t line, const char *why)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	(void)fprintf(stderr, "line %" PRIu64 ": %s\n", line, text_cleaned(why, mem));
	sync->refused++;
}

bool sync_load_entry(const struct sync *sync, const struct indexed_entry *indexed,
		     struct arena *mem, struct sync_entry *out)
{
	struct err err;

	out->request = json_lines_at(&sync->entries, indexed);
	if (!out->request)
		return false;
	out->line = json_integer_value(json_object_get(out->request, "line"));
	json_object_del(out->request, "line");
	if (sync_check_entry(out->request, mem, &out->ask, &err))
		return true;
	(void)fprintf(stderr, "pinfold: A temporary file has changed: %s\n", err.text);
	return false;
}

static void on_refused(void *ctx, uint64_t line, const char *why)
{
	struct reading *r = ctx;

	progress_clear(&r->progress);
	sync_refuse(r->sync, line, why);
}

/* An entry that names no tags leaves those of its pin alone, so it gets the tag only when it is added. */
static void add_tag(json_t *entry, const char *tag)
{
	json_t *tags = json_object_get(entry, "tags");

	if (json_is_array(tags))
		json_array_append_new(tags, argument_json(tag));
}

static void on_entry(void *ctx, uint64_t line, json_t *entry)
{
	struct reading *r = ctx;
	struct sync *sync = r->sync;
	const uint64_t offset = sync->entries.bytes;
	struct pin_ask ask;
	struct err why;

	arena_reset(r->mem);
	json_object_del(entry, "key"); /* a replay could stand for a pin that has been removed */
	pin_add_defaults(entry, r->defaults);
	add_tag(entry, sync->tag);
	if (!sync_check_entry(entry, r->mem, &ask, &why)) {
		on_refused(r, line, why.text);
		return;
	}
	r->is_too_long |= sync->index.n == ENTRY_INDEX_MAX;
	if (r->is_too_long)
		return;
	json_object_set_new(entry, "line", json_integer((json_int_t)line));
	json_lines_add(&sync->entries, entry);
	sync->last_offset = offset;
	sync->last_line = line;
	entry_index_add(&sync->index, entry_key_of(ask.cid, ask.name), offset,
			(uint32_t)(sync->entries.bytes - offset));
	progress_show(&r->progress, sync->index.n, sync->refused, -1);
}

static bool feed(struct reading *r, struct list_reader *reader, int fd, struct err *err)
{
	uint8_t chunk[READ_SIZE];
	ssize_t n;

	do {
		n = read(fd, chunk, sizeof(chunk));
		if (n < 0)
			return err_set(err, ERR_INVALID, "Cannot read the list: %s",
				       strerror(errno));
		if (!list_reader_feed(reader, SLICE_OF(chunk, (size_t)n), n == 0, err))
			return false;
		if (r->is_too_long)
			return err_set(err, ERR_INVALID,
				       "The list has more than %d entries. Split it, and give each "
				       "part its own tag.",
				       ENTRY_INDEX_MAX);
	} while (n > 0);
	return true;
}

static bool judge_repeat(struct sync *sync, const struct indexed_entry *first,
			 const struct indexed_entry *again, struct arena *mem)
{
	struct sync_entry a = { 0 }, b = { 0 };
	const bool ok =
		sync_load_entry(sync, first, mem, &a) && sync_load_entry(sync, again, mem, &b);

	if (ok && sync_entries_agree(&a.ask, &b.ask, mem))
		sync->repeated++;
	else if (ok)
		sync_refuse(sync, (uint64_t)b.line,
			    arena_printf(mem,
					 "Line %lld has the same CID and name, but other settings.",
					 (long long)a.line));
	json_decref(a.request);
	json_decref(b.request);
	return ok;
}

/* Of the entries with one CID and name, the first counts. */
static bool take_repeats(struct sync *sync, struct arena *mem)
{
	struct indexed_entry *entries = sync->index.at;

	for (size_t first = 0, i = 1; i < sync->index.n; i++) {
		if (!entry_key_eq(&entries[i].key, &entries[first].key)) {
			first = i;
			continue;
		}
		arena_reset(mem);
		entries[i].is_taken = true;
		if (!judge_repeat(sync, &entries[first], &entries[i], mem))
			return false;
	}
	if (sync->repeated + sync->refused > 0)
		entry_index_sort(&sync->index, ENTRIES_BY_NAME);
	return true;
}

enum exit_code sync_read_list(struct sync *sync, int fd, const json_t *defaults)
{
	const struct invocation *in = sync->client.in;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct reading r = { .sync = sync, .defaults = defaults, .mem = mem };
	CLEANUP(list_reader_free)
	struct list_reader *reader = list_reader_new(
		LIST_PIN_ADD, &(struct list_handler){ .ctx = &r,
						      .entry = on_entry,
						      .refused = on_refused,
						      .encoding = given(in, "encoding") });
	struct err err;
	bool is_read;

	progress_start(&r.progress);
	is_read = feed(&r, reader, fd, &err);
	progress_clear(&r.progress);
	print_list_notes(reader, in->mem);
	if (!is_read) {
		(void)fprintf(stderr, "pinfold: %s\nNothing was changed.\n",
			      text_cleaned(err.text, in->mem));
		return EXIT_FAILED;
	}
	sync->ending = list_reader_ending(reader);
	if (sync->index.n == 0)
		sync->defect = "it has no entries";
	if (list_reader_lacks_pages(reader))
		sync->defect = "it is only one page of a listing";
	entry_index_sort(&sync->index, ENTRIES_BY_NAME);
	return json_lines_rewind(&sync->entries) && take_repeats(sync, mem) ? EXIT_DONE
									    : EXIT_FAILED;
}
