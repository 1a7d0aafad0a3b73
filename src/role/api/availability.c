#include "role/api/availability.h"

#include "role/api/call.h"

struct counted_request availability_count(struct api *api, enum metric_service service)
{
	metrics_add(api->options.metrics, METRIC_AVAILABILITY_REQUESTS, service, 0, 1);
	return (struct counted_request){ .api = api, .service = service };
}

void availability_fail(struct counted_request *request)
{
	if (!request->api || request->has_failed)
		return;
	request->has_failed = true;
	metrics_add(request->api->options.metrics, METRIC_AVAILABILITY_FAILURES, request->service,
		    0, 1);
}

bool availability_blames_service(enum err_code code, bool store_has_just_failed)
{
	switch (code) {
	case ERR_INTERNAL:
	case ERR_CORRUPT:
	case ERR_NO_SPACE:
		return true;
	/* These also come from a lost race, or from a name or a server that the client chose. */
	case ERR_TIMEOUT:
	case ERR_UNAVAILABLE:
	case ERR_DENIED:
		return store_has_just_failed;
	case ERR_NONE:
	case ERR_INVALID:
	case ERR_EXHAUSTED:
	case ERR_TOO_MUCH:
	case ERR_CANCELED:
		break;
	}
	return false;
}

void availability_fault(struct counted_request *request, const struct err *fault)
{
	struct store_counters counters = { 0 };

	if (!request->api)
		return;
	store_counters(request->api->options.store, &counters);
	if (availability_blames_service(fault->code,
					counters.has_just_failed || counters.read_only))
		availability_fail(request);
}
