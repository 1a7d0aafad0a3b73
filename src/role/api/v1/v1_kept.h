/* v1_kept.h -- kept content (store/kept.h) in replies. */
#pragma once

#include "role/api/call.h"

/* Writes a KeptContent for a row that is row_is_kept(). */
bool v1_write_kept(struct call *c, struct json_writer *w, const struct owner_pin *row,
		   struct err *err) MUST_CHECK;
