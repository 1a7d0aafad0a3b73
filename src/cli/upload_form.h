/* upload_form.h -- local files as the multipart body that Kubo's add expects. */
#pragma once

#include "cli/upload_files.h"
#include "cli/upload_source.h"

struct upload_form {
	const char *silent_input; /* the stream that was awaited for longest; NULL: there is none */
	int64_t silence_us;

	/* Private. */
	const char *boundary;
	struct local_reader reader;
	const struct local_file *file;
	uint64_t offset;
	bool has_head, has_ended;
};

/* Sets *form up.  It and `files` outlive the source. */
struct upload_source upload_form_source(struct upload_form *form, const struct upload_files *files);
