#include "cli/migrate/source_list.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/text_input.h"
#include "cli/list_notes.h"
#include "model/time_text.h"

#define CHUNK ((size_t)64 << 10)

/* Appends the next bytes; none at the end of the file. */
static bool read_more(int fd, struct buf *out, struct err *err)
{
	ssize_t n;

	while ((n = read(fd, buf_reserve(out, CHUNK), CHUNK)) < 0)
		if (errno != EINTR)
			return err_set(err, ERR_INVALID, "%s", strerror(errno));
	out->len += (size_t)n;
	return true;
}

bool source_list_sniff(int fd, const char *encoding, struct buf *head, enum list_kind *kind,
		       struct err *err)
{
	CLEANUP(buf_free) struct buf text = { 0 };
	CLEANUP(text_decoder_free) struct text_decoder decoder = { .encoding = encoding };

	do {
		size_t before = head->len;

		if (!read_more(fd, head, err) ||
		    !text_decode(&decoder, SLICE_OF(head->ptr + before, head->len - before),
				 head->len == before, &text, err))
			return false;
		*kind = list_kind_of(buf_slice(&text), head->len == before);
	} while (*kind == LIST_KIND_UNKNOWN);
	return true;
}

struct source {
	struct migration *m;
	enum exit_code code;
};

static void on_refused(void *ctx, uint64_t line, const char *why)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct source *s = ctx;

	migration_refuse(s->m, arena_printf(mem, "line %" PRIu64, line), why);
}

/* An import would drop an expiry that it cannot read. */
static bool check_expiry(const json_t *entry, struct err *err)
{
	const json_t *expires = json_object_get(entry, "expires");

	return !json_is_string(expires) ||
	       time_text_parse(json_slice(expires), &(int64_t){ 0 }, err) ||
	       err_wrap(err, "expires");
}

static void on_entry(void *ctx, uint64_t line, json_t *entry)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct source *s = ctx;
	struct import_pin pin;
	struct err err;
	char *text;
	bool ok;

	if (s->code)
		return;
	if (!check_expiry(entry, &err)) {
		on_refused(s, line, err.text);
		return;
	}
	text = json_dumps(entry, JSON_COMPACT);
	ok = migration_parse(s->m, slice_str(text ? text : ""),
			     arena_printf(mem, "line %" PRIu64, line), mem, &pin);
	free(text);
	if (!ok)
		return;
	/* A service may list one CID under several names. */
	pin.pin.migration.source_id =
		slice_str(arena_printf(mem, "%08x", slice_hash(pin.pin.name)));
	pin.pin.migration.owned_names = (struct slice_list){ &pin.pin.name, 1 };
	s->code = migration_add(s->m, &pin);
}

enum exit_code source_list(struct migration *m, int fd, struct slice head, const char *name)
{
	struct source s = { m };
	const struct list_handler handler = { .ctx = &s,
					      .entry = on_entry,
					      .refused = on_refused,
					      .encoding = given(m->in, "encoding") };
	CLEANUP(list_reader_free)
	struct list_reader *reader = list_reader_new(LIST_PIN_ADD, &handler);
	CLEANUP(buf_free) struct buf bytes = { 0 };
	struct err err;
	bool ok;

	m->source = SLICE_LIT("list");
	m->take = is_given(m->in, "take");
	ok = list_reader_feed(reader, head, false, &err);
	for (bool end = false; ok && !end && !s.code; bytes.len = 0) {
		ok = read_more(fd, &bytes, &err);
		end = bytes.len == 0;
		ok = ok && list_reader_feed(reader, buf_slice(&bytes), end, &err);
	}
	progress_clear(&m->progress);
	print_list_notes(reader, m->in->mem);
	if (ok && !s.code && m->counts.read == 0)
		ok = err_set(&err, ERR_INVALID, "It contains no pins to import.");
	if (ok || s.code)
		return s.code;
	err_wrap(&err, "%s", name);
	return failed(&err);
}
