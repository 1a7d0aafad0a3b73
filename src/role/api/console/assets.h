/* assets.h -- the files of the web console, which tools/embed_assets.py compiles in. */
#pragma once

#include <stddef.h>

struct console_asset {
	const char *name, *content_type;
	const char *etag; /* with its quotes */
	const unsigned char *bytes;
	size_t len;
};

extern const struct console_asset console_assets[];
extern const size_t console_assets_len;
