/* hex.h -- strict decoding of hexadecimal text.  Pure. */
#pragma once

#include <stdbool.h>

#include "base/attr.h"
#include "base/slice.h"

/* Decodes exactly 2 * `n` digits of either case into `n` bytes.  `out` is undefined after a failure. */
bool hex_parse(struct slice text, uint8_t *out, size_t n) MUST_CHECK;

/* The same for a format that allows only lower-case digits. */
bool hex_parse_lower(struct slice text, uint8_t *out, size_t n) MUST_CHECK;
