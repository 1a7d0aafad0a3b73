/* POST /v1/bulk/parse: reads a list as `pinfold pin add -` does, and changes nothing. */
#include <inttypes.h>

#include "interop/list_reader.h"
#include "model/cid.h"
#include "model/utf8.h"
#include "role/api/call.h"

/* A short line can cause a long message, so their number bounds the reply. */
#define REFUSALS_MAX 1000

struct reading {
	struct json_writer *entries;
	struct arena *mem;
	struct refusal {
		uint64_t line;
		struct slice why;
	} *refused; /* the first REFUSALS_MAX */
	size_t n_refused;
};

static int append(const char *text, size_t len, void *buf)
{
	buf_add(buf, text, len);
	return 0;
}

static void on_refused(void *ctx, uint64_t line, const char *why)
{
	struct reading *r = ctx;

	if (r->n_refused++ < REFUSALS_MAX)
		r->refused[r->n_refused - 1] =
			(struct refusal){ line, arena_copy(r->mem, slice_str(why)) };
}

/* The reader passes on any text as a CID, but a review must not count that as a pin. */
static void on_entry(void *ctx, uint64_t line, json_t *entry)
{
	const struct slice given = json_slice(json_object_get(entry, "cid"));
	CLEANUP(buf_free) struct buf text = { 0 };
	struct reading *r = ctx;
	struct err why;
	struct cid cid;

	if (!cid_parse(given, &cid, NULL, &why)) {
		on_refused(r, line, why.text);
		return;
	}
	(void)json_dump_callback(entry, append, &text, JSON_COMPACT);
	json_begin_object(r->entries);
	json_key_u64(r->entries, "line", line);
	json_key(r->entries, "pin");
	json_raw(r->entries, buf_slice(&text));
	json_end_object(r->entries);
}

static void write_remark(struct json_writer *w, uint64_t line, struct slice detail, uint64_t count)
{
	json_begin_object(w);
	json_key_u64(w, "line", line);
	json_key_str(w, "detail", detail);
	json_key_u64(w, "count", count);
	json_end_object(w);
}

bool v1_bulk_parse(struct call *c, struct err *err)
{
	struct json_writer w = reply_writer(c);
	struct reading r = { &w, c->mem, arena_new_array(c->mem, struct refusal, REFUSALS_MAX) };
	CLEANUP(list_reader_free)
	struct list_reader *reader =
		list_reader_new(LIST_PIN_ADD, &(struct list_handler){ &r, on_entry, on_refused });
	const struct list_note *notes;
	size_t n_notes;

	if (!utf8_check(c->req->body, NULL, err)) /* the reader would recommend --encoding */
		return err_wrap(err, "the list must be UTF-8 text");
	json_begin_object(&w);
	json_key(&w, "entries");
	json_begin_array(&w);
	if (!list_reader_feed(reader, c->req->body, true, err))
		return false;
	if (r.n_refused > REFUSALS_MAX)
		return err_set(err, ERR_INVALID,
			       "%zu lines cannot be read. The first is line %" PRIu64 ": %.*s",
			       r.n_refused, r.refused[0].line, SLICE_FMT(r.refused[0].why));
	json_end_array(&w);
	json_key(&w, "refused");
	json_begin_array(&w);
	for (size_t i = 0; i < r.n_refused; i++)
		write_remark(&w, r.refused[i].line, r.refused[i].why, 1);
	json_end_array(&w);
	json_key(&w, "notes");
	json_begin_array(&w);
	n_notes = list_reader_notes(reader, &notes);
	for (size_t i = 0; i < n_notes; i++)
		write_remark(&w, notes[i].first_line, slice_str(notes[i].text), notes[i].count);
	json_end_array(&w);
	json_end_object(&w);
	return reply_json(c, 200);
}
