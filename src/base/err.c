#include "base/err.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

bool err_set_at(struct err *err, enum err_code code, const char *file, int line, const char *fmt,
		...)
{
	va_list ap;

	err->code = code;
	err->cause = ERR_CAUSE_NONE;
	err->file = file;
	err->line = line;
	va_start(ap, fmt);
	vsnprintf(err->text, sizeof(err->text), fmt, ap);
	va_end(ap);
	return false;
}

bool(err_wrap)(struct err *err, const char *fmt, ...)
{
	char inner[sizeof(err->text)];
	va_list ap;
	int n;

	memcpy(inner, err->text, sizeof(inner));
	va_start(ap, fmt);
	n = vsnprintf(err->text, sizeof(err->text), fmt, ap);
	va_end(ap);
	if (n >= 0 && (size_t)n < sizeof(err->text))
		snprintf(err->text + n, sizeof(err->text) - (size_t)n, ": %s", inner);
	return false;
}

const char *err_code_name(enum err_code code)
{
	static const char *const names[] = {
		[ERR_NONE] = "none",         [ERR_INVALID] = "invalid",
		[ERR_DENIED] = "denied",     [ERR_EXHAUSTED] = "exhausted",
		[ERR_TOO_MUCH] = "too-much", [ERR_NO_SPACE] = "no-space",
		[ERR_TIMEOUT] = "timeout",   [ERR_UNAVAILABLE] = "unavailable",
		[ERR_CORRUPT] = "corrupt",   [ERR_CANCELED] = "canceled",
		[ERR_INTERNAL] = "internal",
	};

	return names[code];
}
