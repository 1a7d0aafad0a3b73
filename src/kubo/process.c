#include "kubo/process.h"

#include <jansson.h>

#define NS_PER_US 1000

bool kubo_process_read(struct slice line, struct kubo_process *out)
{
	struct kubo_process p = { 0 };
	const json_t *times;
	json_t *stats;

	if (!slice_eq_str(slice_cut(&line, ':'), "\"memstats\""))
		return false;
	stats = json_loadb((const char *)line.ptr, line.len, JSON_DISABLE_EOF_CHECK, NULL);
	times = json_object_get(stats, "PauseEnd");
	for (size_t i = 0; i < json_array_size(times); i++) {
		const int64_t at_us = json_integer_value(json_array_get(times, i)) / NS_PER_US;

		p.from_start |= at_us == 0; /* the ring is not full yet */
		if (at_us > 0 && (p.from_us == 0 || at_us < p.from_us))
			p.from_us = at_us;
		if (at_us > p.until_us)
			p.until_us = at_us;
	}
	json_decref(stats);
	if (p.from_us > 0)
		*out = p;
	return p.from_us > 0;
}
