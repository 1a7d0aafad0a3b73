/* source_list.h -- `pinfold migrate FILE` for the lists that `pin add -` reads. */
#pragma once

#include "cli/migrate/migration.h"
#include "interop/list_reader.h"

/* Reads the start of the file into `head`, until its kind is known. */
bool source_list_sniff(int fd, const char *encoding, struct buf *head, enum list_kind *kind,
		       struct err *err) MUST_CHECK;

/* Adds each pin of a list, of which `head` was already read. */
enum exit_code source_list(struct migration *m, int fd, struct slice head, const char *name);
