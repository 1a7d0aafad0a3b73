#include "cli/list_notes.h"

#include <inttypes.h>
#include <stdio.h>

#include "cli/table.h"

void print_list_notes(const struct list_reader *reader, struct arena *mem)
{
	const struct list_note *notes;
	size_t n = list_reader_notes(reader, &notes);

	for (size_t i = 0; i < n; i++) {
		const char *text = text_cleaned(notes[i].text, mem);

		if (notes[i].count == 1)
			fprintf(stderr, "note: %s (line %" PRIu64 ").\n", text,
				notes[i].first_line);
		else
			fprintf(stderr,
				"note: %s (%" PRIu64 " entries, the first on line %" PRIu64 ").\n",
				text, notes[i].count, notes[i].first_line);
	}
}
