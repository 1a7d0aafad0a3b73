/*
 * upload_links.h -- tokens that allow a number of uploads with the rights of their creator.
 *
 * The token holds the creator and the id of a document, which has the limits and counts the uses.  A restore
 * discards these documents, so that a count never goes backwards.
 */
#pragma once

#include "records/upload_link_record.h"
#include "service/access/sessions.h"

struct upload_link_token {
	const char *text;
	struct slice id; /* not a secret */
};

/* Stores a link.  The caller makes it durable. */
bool upload_link_create(struct access *access, const struct principal *who,
			const struct session_origin *origin, const struct upload_link *link,
			struct arena *mem, struct upload_link_token *out,
			struct err *err) MUST_CHECK;

/* As access_authenticate(), for the creator.  It checks neither the link's lifetime nor its uses. */
bool upload_link_identify(struct access *access, struct slice token, struct arena *mem,
			  struct authentication *out, struct slice *id, struct err *err) MUST_CHECK;

/* Reads a link.  One that is no longer stored reads as expired. */
bool upload_link_read(struct access *access, struct slice id, struct arena *mem,
		      struct upload_link *out, struct err *err) MUST_CHECK;

/* Takes one use atomically, unless none is left. */
bool upload_link_take_use(struct access *access, struct slice id, bool *taken,
			  struct err *err) MUST_CHECK;

/* Gives back a use that was taken. */
bool upload_link_return_use(struct access *access, struct slice id, struct err *err) MUST_CHECK;

/* Counts the bytes of a failed upload. */
bool upload_link_add_waste(struct access *access, struct slice id, uint64_t bytes,
			   struct err *err) MUST_CHECK;
