/* GET /v1/slo: the service level objectives over the last 30 minutes. */
#include "role/api/v1/v1_slo.h"

#include "role/api/call.h"

static const char *const units[SLO_OBJECTIVES] = {
	[SLO_PIN_LATENCY] = "seconds",
	[SLO_ASSIGN_LATENCY] = "seconds",
	[SLO_DRIFT] = "ratio",
	[SLO_HOT_PREFIX] = "times_mean",
	[SLO_API_AVAILABILITY] = "ratio",
	[SLO_GATEWAY_AVAILABILITY] = "ratio",
};

static const char *const status_names[] = {
	[SLO_NO_DATA] = "no_data",
	[SLO_MET] = "met",
	[SLO_BREACHED] = "breached",
};

const char *v1_slo_name(enum slo_objective objective)
{
	return slo_name(objective);
}

const char *v1_slo_unit(enum slo_objective objective)
{
	return units[objective];
}

const char *v1_slo_status_name(enum slo_status status)
{
	return status_names[status];
}

static void write_number(struct json_writer *w, const char *name, double value, struct arena *mem)
{
	json_key(w, name);
	json_raw(w, slice_str(arena_printf(mem, "%.6g", value)));
}

bool v1_slo(struct call *c, struct err *err UNUSED)
{
	const struct api_options *options = &c->api->options;
	struct json_writer w = reply_writer(c);
	struct slo_others others = { 0 };
	struct slo_report report;

	if (!options->slo)
		return reply_error(
			c, API_UNAVAILABLE,
			"Tracking of service level objectives is not enabled in this server.");
	if (options->orders.refresh_gauges)
		options->orders.refresh_gauges(options->orders.ctx);
	if (options->orders.slo_others)
		others = options->orders.slo_others(options->orders.ctx, c->mem);
	report = slo_tracker_report(options->slo, &others, c->mem);
	json_begin_object(&w);
	json_key_i64(&w, "window_seconds", SLO_WINDOW_US / US_PER_S);
	json_key_i64(&w, "covered_seconds", report.covered_us / US_PER_S);
	json_key_u64(&w, "servers", others.n + 1);
	json_key_bool(&w, "complete", !others.incomplete);
	json_key(&w, "objectives");
	json_begin_array(&w);
	for (unsigned i = 0; i < SLO_OBJECTIVES; i++) {
		const struct slo_result *result = &report.results[i];

		json_begin_object(&w);
		json_key_cstr(&w, "name", v1_slo_name(i));
		json_key_cstr(&w, "status", v1_slo_status_name(result->status));
		if (result->count > 0)
			write_number(&w, "value", result->value, c->mem);
		write_number(&w, "target", result->target, c->mem);
		json_key_cstr(&w, "unit", v1_slo_unit(i));
		json_key_u64(&w, "count", result->count);
		if (result->prefix >= 0)
			json_key_cstr(&w, "prefix",
				      arena_printf(c->mem, "%02x", (unsigned)result->prefix));
		json_end_object(&w);
	}
	json_end_array(&w);
	json_end_object(&w);
	return reply_json(c, 200);
}
