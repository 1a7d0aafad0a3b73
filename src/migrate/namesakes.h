/*
 * namesakes.h -- owners of another store whose names are in use here.
 *
 * Merging two such owners lets the keys of each read the other's files, so the operator must confirm
 * that they are one.  A merge records the names that it brings, or its second run would find them in
 * use.
 */
#pragma once

#include "service/documents.h"

/* Sets out[i] if names[i] belongs to an owner here that has not come from the store `source_id`. */
bool namesakes_find(const struct documents *docs, struct slice source_id, struct slice_list names,
		    bool *out, struct err *err) MUST_CHECK;

/* Records that these owners are the same here and in the store `source_id`. */
bool namesakes_accept(const struct documents *docs, struct slice source_id, struct slice_list names,
		      struct err *err) MUST_CHECK;
