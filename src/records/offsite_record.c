#include "records/offsite_record.h"

#include <stdlib.h>

#include "records/value_fields.h"

const char *offsite_files_name(unsigned value)
{
	static const char *const names[] = {
		[FILES_NONE] = "none",
		[FILES_PARTIAL] = "partial",
		[FILES_WHOLE] = "whole",
		[FILES_DAMAGED] = "damaged",
	};

	return value < ARRAY_LEN(names) ? names[value] : NULL;
}

const char *offsite_state_name(unsigned value)
{
	static const char *const names[] = {
		[OFFSITE_WAITING] = "waiting",       [OFFSITE_WRITTEN] = "written",
		[OFFSITE_DAMAGED] = "damaged",       [OFFSITE_DENIED] = "denied",
		[OFFSITE_LEFT_OUT] = "left_out",     [OFFSITE_OTHER_ZONE] = "other_zone",
		[OFFSITE_OVER_QUOTA] = "over_quota",
	};

	return value < ARRAY_LEN(names) ? names[value] : NULL;
}

const char *offsite_mode_name(unsigned value)
{
	static const char *const names[] = {
		[PIN_DIRECT] = "direct",
		[PIN_RECURSIVE] = "recursive",
	};

	return value < ARRAY_LEN(names) ? names[value] : NULL;
}

const char *offsite_action_name(unsigned value)
{
	static const char *const names[] = {
		[ORDER_SCAN] = "scan",     [ORDER_SYNC] = "sync",     [ORDER_CHECK] = "check",
		[ORDER_REMOVE] = "remove", [ORDER_BACKUP] = "backup",
	};

	return value < ARRAY_LEN(names) ? names[value] : NULL;
}

static int compare_pins(const void *a, const void *b)
{
	return ulid_cmp(&((const struct offsite_pin *)a)->id, &((const struct offsite_pin *)b)->id);
}

struct offsite_pin *offsite_record_pin(const struct offsite_record *record, const struct ulid *id)
{
	const struct offsite_pin key = { .id = *id };

	return record->n_pins > 0
		       ? bsearch(&key, record->pins, record->n_pins, sizeof(key), compare_pins)
		       : NULL;
}

void offsite_record_sort(struct offsite_record *record)
{
	if (record->n_pins > 0)
		qsort(record->pins, record->n_pins, sizeof(*record->pins), compare_pins);
}

uint32_t offsite_record_checksum(const struct offsite_record *record)
{
	uint32_t sum = record->listed;

	for (size_t i = 0; i < record->n_pins; i++)
		sum += record->pins[i].listed;
	return sum;
}

bool offsite_record_serves(const struct offsite_record *record, struct slice owner)
{
	for (size_t i = 0; i < record->n_pins; i++)
		if (record->pins[i].indexed && slice_eq(record->pins[i].owner, owner))
			return true;
	return false;
}

#define RECORD struct offsite_pin
static const struct field pin_fields[] = {
	FIELD("id", field_ulid, id, "The id of the pin.", .flags = FIELD_REQUIRED),
	FIELD("owner", field_slice, owner, "Its owner."),
	FIELD("state", field_enum, state, "What `pin get` shows.", .name_of = offsite_state_name),
	FIELD("mode", field_enum, mode, "Its mode.", .name_of = offsite_mode_name),
	FIELD("indexed", field_int, indexed, "A fingerprint of its entry in the index.",
	      .max = UINT32_MAX),
	FIELD("listed", field_int, listed,
	      "The sum of checksums of the names and sizes of that entry's files.",
	      .max = UINT32_MAX),
	FIELD("ended_at", field_int, ended_at, "When the record of its end was first seen."),
	{ NULL },
};
#undef RECORD

#define RECORD struct offsite_record
const struct field offsite_record_fields[] = {
	FIELD("stamp", field_int, stamp,
	      "A hash of the URL, the marker and the restore epoch. With another stamp, the files "
	      "are listed again.",
	      .max = UINT32_MAX),
	FIELD("files", field_enum, files, "`partial`, `whole` or `damaged`.",
	      .name_of = offsite_files_name),
	FIELD("mode", field_enum, mode, "The mode in the manifest.", .name_of = offsite_mode_name),
	FIELD("bytes", field_int, bytes, "The size of the parts."),
	FIELD("listed", field_int, listed,
	      "The sum of those checksums for the parts and the manifest.", .max = UINT32_MAX),
	FIELD("extra", field_flag, is_extra,
	      "True if it may be deleted early, because it was written over its owner's limit."),
	FIELD("locked_at", field_int, locked_at, "When the bucket's lock last refused a deletion."),
	FIELD("pins", field_list, pins, "Its pins, by id.",
	      FIELD_ITEMS(n_pins, struct offsite_pin, field_object, .fields = pin_fields)),
	{ NULL },
};
#undef RECORD

#define RECORD                    struct offsite_status
#define COUNT(name, member, text) FIELD(name, field_int, member, text, .flags = FIELD_ALWAYS)
const struct field offsite_status_fields[] = {
	COUNT("cids", totals.cids, "The number of CIDs that are whole in the off-site copy."),
	COUNT("bytes", totals.bytes, "The size of all content there."),
	COUNT("ended_bytes", totals.ended_bytes,
	      "The size of the content whose pins have all ended."),
	COUNT("pins_written", totals.pins[OFFSITE_WRITTEN], "The number of pins that are written."),
	COUNT("pins_damaged", totals.pins[OFFSITE_DAMAGED],
	      "The number of pins whose files are damaged."),
	COUNT("pins_denied", totals.pins[OFFSITE_DENIED], "The number of pins of denied content."),
	COUNT("pins_left_out", totals.pins[OFFSITE_LEFT_OUT],
	      "The number of pins whose owner is left out."),
	COUNT("pins_other_zone", totals.pins[OFFSITE_OTHER_ZONE],
	      "The number of pins whose zones exclude the off-site copy."),
	COUNT("pins_over_quota", totals.pins[OFFSITE_OVER_QUOTA],
	      "The number of pins that wait because of their owner's quota. A scan sets it to 0."),
	FIELD("over_quota_owners", field_list, over_quota_owners.at,
	      "Up to 1,000 owners whose newer content may be deleted early, because their ended "
	      "content exceeds their quota.",
	      FIELD_ITEMS(over_quota_owners.n, struct slice, field_slice)),
	FIELD("damaged_cids", field_list, damaged_cids.at,
	      "Up to 100 CIDs of the pins whose files are damaged.",
	      FIELD_ITEMS(damaged_cids.n, struct slice, field_slice)),
	FIELD("abandoned", field_int, totals.abandoned,
	      "The number of CIDs that have unfinished files and no pin."),
	FIELD("abandoned_bytes", field_int, totals.abandoned_bytes, "The size of those files."),
	FIELD("abandoned_cids", field_list, abandoned_cids.at, "Up to 100 of those CIDs.",
	      FIELD_ITEMS(abandoned_cids.n, struct slice, field_slice)),
	COUNT("backlog", backlog, "The number of CIDs that wait for a write or a deletion."),
	COUNT("failing", failing, "The number of those whose last attempt has failed."),
	COUNT("sent_bytes", sent_bytes,
	      "The bytes that the writing server has sent since its start."),
	FIELD("searching", field_flag, is_searching, "True while the backlog is not fully known.",
	      .flags = FIELD_ALWAYS),
	FIELD("error", field_text, error, "The latest error, while something fails."),
	FIELD("backup_error", field_text, backup_error,
	      "Why the last backup of the store has failed."),
	FIELD("other_writer", field_text, other_writer,
	      "The host of another installation that writes the copy. This one only reads it."),
	FIELD("other_writer_active", field_flag, is_other_active,
	      "True if it was seen to renew its mark."),
	FIELD("deletions_wait", field_flag, delays_deletions, "True while nothing is deleted."),
	FIELD("deletions_wait_for", field_text, deletions_wait_for,
	      "What they wait for, as a phrase."),
	FIELD("backlog_since", field_int, backlog_since, "Since when the oldest CID waits.",
	      .flags = FIELD_PRIVATE),
	FIELD("backup_at", field_int, backup_at, "The time of the last backup of the store.",
	      .flags = FIELD_PRIVATE),
	FIELD("checked_at", field_int, checked_at, "The end of the last background check.",
	      .flags = FIELD_PRIVATE),
	FIELD("compared_at", field_int, compared_at,
	      "When the records were last compared with a listing.", .flags = FIELD_PRIVATE),
	FIELD("mark_serial", field_int, mark_serial,
	      "The serial number of the last mark that it has written.", .flags = FIELD_PRIVATE),
	FIELD("dismissed", field_flag, is_dismissed,
	      "True if an operator has confirmed that offsite.url is no longer set.",
	      .flags = FIELD_PRIVATE),
	FIELD("check_scope", field_int, check_scope, "Where the running check continues.",
	      .flags = FIELD_PRIVATE, .max = 4095),
	FIELD("url_hash", field_int, url_hash, "A hash of the URL that was last used.",
	      .flags = FIELD_PRIVATE, .max = UINT32_MAX),
	FIELD("folder_hash", field_int, folder_hash,
	      "A hash of the folder that was last used, unless that was the store's own.",
	      .flags = FIELD_PRIVATE, .max = UINT32_MAX),
	FIELD("started_at", field_int, started_at, "When that URL was first used.",
	      .flags = FIELD_PRIVATE),
	FIELD("listed_stamp", field_int, listed_stamp,
	      "The stamp under which every CID there has got a document.", .flags = FIELD_PRIVATE,
	      .max = UINT32_MAX),
	{ NULL },
};
#undef RECORD

#define RECORD struct offsite_folder
const struct field offsite_folder_fields[] = {
	FIELD("name", field_text, name, "The id of the store that has begun the folder.",
	      .flags = FIELD_REQUIRED),
	FIELD("arriving", field_flag, is_arriving, "True until the move has brought all pins."),
	FIELD("moved_at", field_int, moved_at, "When the move began."),
	FIELD("finishes", field_int, finishes,
	      "The number of `migrate finish` calls before the move."),
	FIELD("source_writer", field_int, source_writer, "The `epoch` in the source's mark."),
	FIELD("source_serial", field_int, source_serial,
	      "The serial number of that mark, unless the source was a backup."),
	{ NULL },
};
#undef RECORD

#define RECORD struct offsite_order
const struct field offsite_order_fields[] = {
	FIELD("action", field_enum, action,
	      "`scan`, `sync`, `check`, `remove`, or in an embedded store `backup`.",
	      .flags = FIELD_REQUIRED, .name_of = offsite_action_name),
	FIELD("at", field_int, at, "When it was given, which tells it from a repetition."),
	FIELD("take_over", field_flag, takes_over,
	      "True for a sync that takes the copy from another installation."),
	FIELD("awaited", field_flag, is_awaited, "True for a backup that `offsite rm` waits for."),
	{ NULL },
};
#undef RECORD

#define RECORD struct origin_status
const struct field origin_status_fields[] = {
	FIELD("status", field_text, text, "The outcome, for people."),
	FIELD("at", field_int, at, "Its time."),
	{ NULL },
};
#undef RECORD
