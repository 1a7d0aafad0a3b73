#include "records/traffic_record.h"

#include <assert.h>

#define BYTES_BY_DAY FIELD_ITEM(int64_t, field_int, .max = TRAFFIC_DAY_MAX)

#define RECORD struct traffic_record
const struct field traffic_fields[] = {
	[TRAFFIC_DOWNLOADS] = FIELD(
		"downloads", field_array, days.bytes[TRAFFIC_DOWNLOADS],
		"The bytes of downloads with a credential, for each of 31 days.", BYTES_BY_DAY),
	[TRAFFIC_LINKS] = FIELD("links", field_array, days.bytes[TRAFFIC_LINKS],
				"The same for download links.", BYTES_BY_DAY),
	[TRAFFIC_PROXY] = FIELD("proxy", field_array, days.bytes[TRAFFIC_PROXY],
				"The same for the IPFS proxy.", BYTES_BY_DAY),
	[TRAFFIC_GATEWAY] = FIELD("gateway", field_array, days.bytes[TRAFFIC_GATEWAY],
				  "The same for the gateway.", BYTES_BY_DAY),
	FIELD("batches", field_int, batches, "The number of batches that servers have added.",
	      .max = INT64_C(1) << 53),
	FIELD("recent", field_array, recent,
	      "The ids of the last 16 batches, so that none is added twice.",
	      FIELD_ITEM(int64_t, field_int, .max = INT64_MAX)),
	{ NULL },
};
#undef RECORD

#define RECORD struct traffic_cap_record
const struct field traffic_cap_fields[] = {
	FIELD("max_bytes", field_int, max_bytes, "The bytes per calendar month; 0 is unlimited.",
	      .flags = FIELD_REQUIRED, .max = INT64_MAX),
	{ NULL },
};
#undef RECORD

const char *traffic_kind_name(enum traffic_kind kind)
{
	assert(kind < TRAFFIC_KINDS);
	return traffic_fields[kind].name;
}

void traffic_days_add(struct traffic_days *days, enum traffic_kind kind, int64_t day, int64_t bytes)
{
	int64_t *count;

	assert(day >= 0 && day < TRAFFIC_DAYS);
	count = &days->bytes[kind][day];
	*count = bytes < TRAFFIC_DAY_MAX - *count ? *count + bytes : TRAFFIC_DAY_MAX;
}

int64_t traffic_days_sum(const struct traffic_days *days, int64_t first, int64_t n)
{
	int64_t sum = 0;

	assert(first >= 0 && first + n <= TRAFFIC_DAYS);
	for (enum traffic_kind kind = 0; kind < TRAFFIC_KINDS; kind++)
		for (int64_t day = first; day < first + n; day++)
			sum += days->bytes[kind][day];
	return sum;
}

enum traffic_merge traffic_record_merge(struct traffic_record *record, struct traffic_batch *batch)
{
	assert(batch->id > 0);
	for (size_t i = 0; i < TRAFFIC_RECENT; i++)
		if (record->recent[i] == batch->id)
			return TRAFFIC_KNOWN;
	if (batch->tried && record->batches - batch->tried_at > TRAFFIC_RECENT)
		return TRAFFIC_UNKNOWN;
	/* No earlier try has stored it, and one that is still under way expects an older record. */
	batch->tried = true;
	batch->tried_at = record->batches;
	record->recent[record->batches++ % TRAFFIC_RECENT] = batch->id;
	for (enum traffic_kind kind = 0; kind < TRAFFIC_KINDS; kind++)
		for (int64_t day = 0; day < TRAFFIC_DAYS; day++) {
			traffic_days_add(&record->days, kind, day, batch->days.bytes[kind][day]);
			if (record->days.bytes[kind][day] < 0)
				record->days.bytes[kind][day] = 0;
		}
	return TRAFFIC_ADDED;
}

bool traffic_record_decode(const json_t *body, struct traffic_record *out, struct err *err)
{
	*out = (struct traffic_record){ 0 };
	return fields_read(&(struct field_context){ 0 }, traffic_fields, body, out, err) ||
	       err_wrap(err, "a stored month of traffic is damaged");
}

void traffic_record_encode(const struct traffic_record *record, json_t *body)
{
	fields_write(&(struct field_context){ 0 }, traffic_fields, record, body);
}
