/* Every enum in openapi.json lists exactly the values that the code produces or accepts. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "billing/price.h"
#include "content/upload.h"
#include "migrate/accounts.h"
#include "migrate/move_rows.h"
#include "migrate/writer.h"
#include "role/api/download_reply.h"
#include "role/api/query.h"
#include "role/api/v1/v1_billing.h"
#include "role/api/v1/v1_events.h"
#include "role/api/v1/v1_peer_find.h"
#include "role/api/v1/v1_slo.h"
#include "service/follows/follow.h"
#include "service/pins/gateway_default.h"
#include "service/redundancy.h"
#include "service/removal.h"

extern const unsigned char openapi_json[];
extern const unsigned openapi_json_len;

/* Each source returns its i-th value, or NULL after the last. */
typedef const char *value_fn(unsigned i);

static const char *status(unsigned i)
{
	return i < STATUS_COUNT ? pin_status_name((enum pin_status)i) : NULL;
}

static const char *psa_status(unsigned i)
{
	return status(i + (i >= STATUS_EXPIRING));
}

static const char *copy_state_of(unsigned i)
{
	return i <= COPY_UNPINNED ? copy_state_name((enum copy_state)i) : NULL;
}

/* planning/shortage.c reports the refusals between these two. */
static const char *refusal(unsigned i)
{
	unsigned why = PLACE_REMOVED + 1 + i;

	return why < PLACE_NOT_NEEDED ? place_refusal_text((enum place_refusal)why) : NULL;
}

static const char *wish(unsigned i)
{
	return i <= PEER_FORGOTTEN ? v1_wish_name((enum peer_wish)i) : NULL;
}

static const char *verification(unsigned i)
{
	return i + 1 < VERIFY_STATES ? verify_state_name((enum verify_state)(i + 1)) : NULL;
}

static const char *import_profile(unsigned i)
{
	return import_profile_names[IMPORT_PROFILE_V0_2015 + i];
}

static const char *node_verdict(unsigned i)
{
	return i < NODE_VERDICTS ? node_verdict_name((enum node_verdict)i) : NULL;
}

static const char *check_result(unsigned i)
{
	return i < CHECK_DAMAGED ? copy_check_name((enum copy_check)(i + 1)) : NULL;
}

static const char *dependence(unsigned i)
{
	return i < DEPENDS_WAITING ? dependence_name((enum dependence)(i + 1)) : NULL;
}

static const char *removal_cause(unsigned i)
{
	return removal_cause_name((enum removal_cause)i);
}

static const char *severity(unsigned i)
{
	return i < SEVERITIES ? severity_name((enum severity)i) : NULL;
}

static const char *scope(unsigned i)
{
	return 1U << i <= SCOPE_NONE ? key_scope_name(1U << i) : NULL;
}

static const char *event_type(unsigned i)
{
	return i < V1_EVENT_TYPES ? v1_event_type_name(i) : NULL;
}

static const char *role(unsigned i)
{
	return i < USER_ROLES ? user_role_name(i) : NULL;
}

static const char *pin_type(unsigned i)
{
	return i < KUBO_INDIRECT ? kubo_type_name((enum kubo_type)i) : NULL;
}

static const char *drift_op(unsigned i)
{
	return i < 2 ? v1_drift_op_name(i) : NULL;
}

static const char *objective_name(unsigned i)
{
	return i < SLO_OBJECTIVES ? v1_slo_name(i) : NULL;
}

static const char *slo_unit(unsigned i)
{
	return i < SLO_OBJECTIVES ? v1_slo_unit(i) : NULL;
}

static const char *slo_status(unsigned i)
{
	return i <= SLO_BREACHED ? v1_slo_status_name(i) : NULL;
}

static const char *gateway(unsigned i)
{
	static const char *const values[] = { "on", "off", NULL };

	return values[i];
}

static const char *provider(unsigned i)
{
	static char name[16];
	struct slice rest = SLICE_LIT(PROVIDER_NAMES), word;

	do
		word = slice_cut(&rest, ' ');
	while (i-- > 0);
	snprintf(name, sizeof(name), "%.*s", SLICE_FMT(word));
	return *name ? name : NULL;
}

static const struct source {
	const char *path_end;
	value_fn *values;
} sources[] = {
	{ "/Follow/properties/status", follow_status_name },
	{ "/PsaPinStatus/properties/status", psa_status },
	{ "/Pin/properties/status", status },
	{ "//pins/get/parameters/status/schema/items", psa_status },
	{ "/v1/pins/get/parameters/status/schema/items", status },
	{ "/Copy/properties/state", copy_state_of },
	{ "/scrub/properties/result", check_result },
	{ "/RemovedPin/properties/cause", removal_cause },
	{ "/pins/items/properties/cause", dependence },
	{ "/left_out/items/properties/reason", refusal },
	{ "/objectives/items/properties/name", objective_name },
	{ "/objectives/items/properties/unit", slo_unit },
	{ "/objectives/items/properties/status", slo_status },
	{ "/results/items/properties/found", migrate_outcome_name },
	{ "/properties/owners/items", account_state_name },
	{ "/properties/keys/items", account_state_name },
	{ "/schema/properties/table", move_table_name },
	{ "/schema/properties/results/items", row_outcome_name },
	{ "/properties/wish", wish },
	{ "/parameters/addProfile/schema", import_profile },
	{ "/NodeCheck/properties/result", node_verdict },
	{ "/verification/properties/state", verification },
	{ "/collection/properties/state", v1_collection_state_name },
	{ "/properties/scope", scope },
	{ "/properties/severity", severity },
	{ "/schemas/Role", role },
	{ "/properties/provider", provider },
	{ "/Event/properties/type", event_type },
	{ "/properties/mode", pin_type },
	{ "/properties/gateway", gateway },
	{ "/parameters/addGateway/schema", gateway },
	{ "/GatewaySettings/properties/default", gateway },
	{ "/GatewayDefault/properties/default", gateway_default_name },
	{ "/ForeignPin/properties/type", pin_type },
	{ "/copies/items/properties/op", drift_op },
};

static void check_values(const char *path, const json_t *listed, value_fn *values)
{
	json_t *unseen = json_object();

	for (size_t i = 0; i < json_array_size(listed); i++)
		json_object_set_new(unseen, json_string_value(json_array_get(listed, i)),
				    json_true());
	for (unsigned i = 0; values(i); i++) {
		if (!json_object_get(unseen, values(i)))
			fail_msg("%s lacks \"%s\"", path, values(i));
		json_object_set_new(unseen, values(i), json_false());
	}
	for (size_t i = 0; i < json_array_size(listed); i++) {
		const char *value = json_string_value(json_array_get(listed, i));

		if (json_is_true(json_object_get(unseen, value)))
			fail_msg("%s has \"%s\", which the code never produces", path, value);
	}
	json_decref(unseen);
}

/* A query parameter: each listed value parses, and to a different one of the `n` results. */
static void check_parameter(const char *name, const json_t *listed, unsigned n, struct arena *mem)
{
	unsigned seen = 0;

	for (size_t i = 0; i < json_array_size(listed); i++) {
		const char *text = arena_printf(mem, "%s=%s", name,
						json_string_value(json_array_get(listed, i)));
		struct query q;
		struct err err;

		if (!query_read(slice_str(text), QUERY_V1, mem, &q, &err))
			fail_msg("%s: %s", text, err.text);
		seen |= 1U << (q.filter.match + q.store_order);
	}
	assert_int_equal(json_array_size(listed), n);
	assert_int_equal(seen, (1U << n) - 1);
}

static void check_bits(const json_t *listed, struct arena *mem)
{
	size_t n = 0;

	for (unsigned bits = 1; bits <= BUCKET_BITS; bits++)
		if (v1_bucket_bits(slice_str(arena_printf(mem, "%u", bits))) == bits)
			assert_int_equal(json_integer_value(json_array_get(listed, n++)), bits);
	assert_int_equal(json_array_size(listed), n);
}

static void check_upload_formats(const json_t *listed, struct arena *mem)
{
	assert_int_equal(json_array_size(listed), 2);
	for (size_t i = 0; i < 2; i++) {
		struct upload_options options = { 0 };
		struct err err;
		bool known;

		assert_true(upload_option(&options, SLICE_LIT("format"),
					  slice_str(json_string_value(json_array_get(listed, i))),
					  mem, &known, &err));
		assert_int_equal(options.car, i == 1);
	}
}

static void check_invoice_formats(const json_t *listed)
{
	assert_int_equal(json_array_size(listed), INVOICE_AS_ARTICLE + 1);
	for (size_t i = 0; i < json_array_size(listed); i++) {
		enum invoice_format format;

		assert_true(invoice_format_parse(
			slice_str(json_string_value(json_array_get(listed, i))), &format,
			&(struct err){ 0 }));
		assert_int_equal(format, i);
	}
}

static void check_download_formats(const json_t *listed, struct arena *mem)
{
	assert_int_equal(json_array_size(listed), DOWNLOAD_WALK);
	for (size_t i = 0; i < DOWNLOAD_WALK; i++) {
		struct download_ask ask = { 0 };
		struct err err;

		assert_true(download_ask_set(&ask, SLICE_LIT(""),
					     json_slice(json_array_get(listed, i)), mem, &err));
		assert_int_equal(ask.part.format, DOWNLOAD_CAR + i);
	}
}

static void check_enum(const char *path, const json_t *listed, struct arena *mem)
{
	for (size_t i = 0; i < ARRAY_LEN(sources); i++) {
		if (!slice_ends_with(slice_str(path), sources[i].path_end))
			continue;
		check_values(path, listed, sources[i].values);
		return;
	}
	if (slice_ends_with(slice_str(path), "/match/schema"))
		check_parameter("match", listed, MATCH_IPARTIAL + 1, mem);
	else if (slice_ends_with(slice_str(path), "/order/schema"))
		check_parameter("order", listed, 2, mem);
	else if (slice_ends_with(slice_str(path), "/bits/schema"))
		check_bits(listed, mem);
	else if (slice_ends_with(slice_str(path), "/content/get/parameters/format/schema") ||
		 slice_ends_with(slice_str(path), "/schema/properties/format"))
		check_download_formats(listed, mem);
	else if (strstr(path, "/v1/invoices/") &&
		 slice_ends_with(slice_str(path), "/format/schema"))
		check_invoice_formats(listed);
	else if (slice_ends_with(slice_str(path), "/addFormat/schema"))
		check_upload_formats(listed, mem);
	else
		fail_msg("%s has an enum that this test does not compare with the code", path);
}

/* Returns the number of enums in `value`.  Array elements appear in the path by their "name". */
static unsigned walk(const char *path, json_t *value, struct arena *mem)
{
	unsigned n = json_is_array(json_object_get(value, "enum"));
	const char *key;
	json_t *child;
	size_t i;

	if (n)
		check_enum(path, json_object_get(value, "enum"), mem);
	json_object_foreach(value, key, child) n +=
		walk(arena_printf(mem, "%s/%s", path, key), child, mem);
	json_array_foreach(value, i, child)
	{
		key = json_string_value(json_object_get(child, "name"));
		n += walk(arena_printf(mem, "%s/%s", path, key ? key : "-"), child, mem);
	}
	return n;
}

static void every_enum_matches_the_code(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	json_t *spec = json_loadb((const char *)openapi_json, openapi_json_len, 0, NULL);

	assert_true(walk("", spec, mem) >= ARRAY_LEN(sources));
	json_decref(spec);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_enum_matches_the_code),
	};

	return cmocka_run_group_tests_name("role/api/openapi_enums", tests, NULL, NULL);
}
