/* A list gives the same entries and refusals, on the same lines, however it is split. */
#include <stdlib.h>

#include "base/buf.h"
#include "fuzz_target.h"
#include "interop/list_reader.h"

static void on_entry(void *out, uint64_t line, json_t *entry)
{
	char *text = json_dumps(entry, JSON_COMPACT);

	assert(text && line > 0);
	buf_printf(out, "%llu %s\n", (unsigned long long)line, text);
	free(text);
}

static void on_refused(void *out, uint64_t line, const char *why)
{
	assert(line > 0 && *why);
	buf_printf(out, "%llu %s\n", (unsigned long long)line, why);
}

static bool transcribe(enum list_use use, struct slice input, size_t piece, struct buf *out)
{
	CLEANUP(list_reader_free)
	struct list_reader *reader =
		list_reader_new(use, &(struct list_handler){ out, on_entry, on_refused });
	struct err err;

	for (; input.len > piece; input = SLICE_OF(input.ptr + piece, input.len - piece))
		if (!list_reader_feed(reader, SLICE_OF(input.ptr, piece), false, &err))
			return false;
	return list_reader_feed(reader, input, true, &err);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	(void)list_kind_of(SLICE_OF(data, size), false);
	if (list_kind_of(SLICE_OF(data, size), true) == LIST_KIND_UNKNOWN)
		assert(!"a whole input has a kind");
	for (int use = LIST_PIN_ADD; use <= LIST_DENY; use++) {
		CLEANUP(buf_free) struct buf whole = { 0 }, pieces = { 0 };
		bool ok = transcribe((enum list_use)use, SLICE_OF(data, size), size, &whole);
		bool again = transcribe((enum list_use)use, SLICE_OF(data, size), 7, &pieces);

		assert(ok == again && slice_eq(buf_slice(&whole), buf_slice(&pieces)));
	}
	return 0;
}
