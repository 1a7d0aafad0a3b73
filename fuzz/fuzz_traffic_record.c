/* A stored month of traffic. */
#include "fuzz_target.h"

#include "records/traffic_record.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	json_auto_t *body = json_loadb((const char *)data, size, 0, NULL);
	struct traffic_batch batch = { .id = 7 };
	struct traffic_record record, same;
	struct err err;

	if (!json_is_object(body) || !traffic_record_decode(body, &record, &err))
		return 0;
	traffic_record_encode(&record, body);
	assert(traffic_record_decode(body, &same, &err));
	assert(memcmp(&record, &same, sizeof(same)) == 0);
	traffic_days_add(&batch.days, TRAFFIC_GATEWAY, 0, TRAFFIC_DAY_MAX);
	assert(traffic_record_merge(&record, &batch) != TRAFFIC_UNKNOWN);
	assert(traffic_record_merge(&record, &batch) == TRAFFIC_KNOWN);
	assert(traffic_days_sum(&record.days, 0, TRAFFIC_DAYS) >=
	       traffic_days_sum(&same.days, 0, TRAFFIC_DAYS));
	return 0;
}
