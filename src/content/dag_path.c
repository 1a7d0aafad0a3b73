#include "content/dag_path.h"

#include "base/buf.h"

bool dag_path_clean(struct slice text, struct arena *mem, struct slice *out, struct err *err)
{
	CLEANUP(buf_free) struct buf path = { 0 };

	if (text.len > DAG_PATH_MAX)
		return err_set(err, ERR_INVALID, "path has %zu bytes; at most %d are allowed",
			       text.len, DAG_PATH_MAX);
	while (text.len > 0) {
		const struct slice segment = slice_cut(&text, '/');

		if (slice_eq_str(segment, ".") || slice_eq_str(segment, "..") ||
		    slice_count(segment, '\0') > 0)
			return err_set(err, ERR_INVALID,
				       "path must not contain a NUL or the segments . and ..");
		if (segment.len > 0)
			buf_add_byte(&path, '/');
		buf_add_slice(&path, segment);
	}
	*out = arena_copy(mem, buf_slice(&path));
	return true;
}
