#include "base/size_text.h"

const char *size_text(double bytes, struct arena *mem)
{
	static const char *const units[] = { "B", "KiB", "MiB", "GiB", "TiB", "PiB" };
	unsigned unit = 0;

	for (; bytes >= 1024 && unit + 1 < ARRAY_LEN(units); unit++)
		bytes /= 1024;
	return arena_printf(mem, unit && bytes < 100 ? "%.1f %s" : "%.0f %s", bytes, units[unit]);
}
