/* heap_text.h -- texts that outlive every arena at hand. */
#pragma once

#include "base/alloc.h"
#include "model/pin.h"

/* A copy with a NUL behind it. */
static inline struct slice heap_text(struct slice from)
{
	uint8_t *bytes = xcalloc(1, from.len + 1);

	if (from.len > 0)
		memcpy(bytes, from.ptr, from.len);
	return SLICE_OF(bytes, from.len);
}

static inline void heap_text_free(struct slice text)
{
	xfree((void *)(uintptr_t)text.ptr);
}

/* Frees a list and its texts. */
static inline void heap_texts_free(struct slice_list list)
{
	for (size_t i = 0; i < list.n; i++)
		heap_text_free(list.at[i]);
	xfree(list.at);
}
