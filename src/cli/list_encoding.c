#include "cli/list_encoding.h"

#include "base/text_input.h"
#include "cli/table.h"

enum exit_code list_encoding_check(const struct invocation *in, bool reads_list)
{
	const char *encoding = given(in, "encoding");
	struct err err;

	if (!encoding)
		return EXIT_DONE;
	if (!reads_list)
		return usage_error(in, "--encoding applies only to a list in a file or on stdin.");
	if (!text_encoding_check(encoding, &err))
		return usage_error(in, "%s", text_cleaned(err.text, in->mem));
	return EXIT_DONE;
}
