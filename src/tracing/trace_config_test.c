#include "tracing/trace_config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rand.h"

#define ENDPOINT "OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:4318"
#define ENV(...) ((const char *const[]){ __VA_ARGS__, NULL })

static struct trace_config read_ok(const char *const *env, struct arena *mem)
{
	struct trace_config config;
	struct err err;

	assert_true(trace_config_read(env, mem, &config, &err));
	return config;
}

static void endpoint_turns_tracing_on(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	assert_null(read_ok(NULL, mem).url);
	assert_null(read_ok(ENV("OTEL_EXPORTER_OTLP_ENDPOINT=", "OTEL_TRACES_SAMPLER=x"), mem).url);
	assert_null(read_ok(ENV(ENDPOINT, "OTEL_SDK_DISABLED=TRUE"), mem).url);
	assert_null(read_ok(ENV(ENDPOINT, "OTEL_TRACES_EXPORTER=none"), mem).url);
	assert_string_equal(read_ok(ENV(ENDPOINT), mem).url, "http://127.0.0.1:4318/v1/traces");
	assert_string_equal(read_ok(ENV("OTEL_EXPORTER_OTLP_ENDPOINT=https://c/x/"), mem).url,
			    "https://c/x/v1/traces");
	assert_string_equal(
		read_ok(ENV(ENDPOINT, "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=http://c/t"), mem).url,
		"http://c/t");
}

static void lists_are_decoded(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct trace_config config = read_ok(
		ENV(ENDPOINT, "OTEL_EXPORTER_OTLP_HEADERS=a=Basic%20x+y==, b = ",
		    "OTEL_SERVICE_NAME=wins", "OTEL_RESOURCE_ATTRIBUTES=service.name=loses,zone=a"),
		mem);

	assert_int_equal(config.headers.n, 2);
	assert_string_equal(config.headers.at[0].value, "Basic x+y==");
	assert_string_equal(config.headers.at[1].key, "b");
	assert_int_equal(config.resource.n, 3);
	assert_string_equal(config.resource.at[0].value, "wins");
}

static void variables_without_effect_are_listed(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	assert_string_equal(trace_config_unsupported(
				    ENV(ENDPOINT, "PATH=/bin", "OTEL_PROPAGATORS=tracecontext",
					"OTEL_LOG_LEVEL=", "OTEL_EXPORTER_OTLP_METRICS_HEADERS=a=b",
					"OTEL_EXPORTER_OTLP_COMPRESSION=gzip",
					"OTEL_EXPORTER_OTLP_TRACES_COMPRESSION=none"),
				    mem),
			    "");
	assert_string_equal(trace_config_unsupported(ENV("OTEL_EXPORTER_OTLP_COMPRESSION=gzip",
							 ENDPOINT, "OTEL_PROPAGATORS=b3"),
						     mem),
			    "OTEL_EXPORTER_OTLP_COMPRESSION, OTEL_PROPAGATORS");
}

static void the_instance_id_is_a_uuid_unless_it_is_set(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct trace_config plain = read_ok(ENV(ENDPOINT), mem);
	struct trace_config named =
		read_ok(ENV(ENDPOINT, "OTEL_RESOURCE_ATTRIBUTES=service.instance.id=a"), mem);
	const uint8_t random[16] = { 0xab };

	trace_config_name_instance(&plain, random, mem);
	trace_config_name_instance(&named, random, mem);
	assert_string_equal(plain.resource.at[2].value, "ab000000-0000-4000-8000-000000000000");
	assert_int_equal(named.resource.n, 3);
	assert_string_equal(named.resource.at[2].value, "a");
}

static void errors_name_the_variable(void **state UNUSED)
{
	static const char *const bad[] = {
		"OTEL_EXPORTER_OTLP_ENDPOINT=secret:4318",
		"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=http://",
		"OTEL_EXPORTER_OTLP_PROTOCOL=grpc",
		"OTEL_EXPORTER_OTLP_HEADERS=secret",
		"OTEL_EXPORTER_OTLP_HEADERS=a=secret%0d%0ab:c",
		"OTEL_EXPORTER_OTLP_TIMEOUT=10s",
		"OTEL_BSP_MAX_QUEUE_SIZE=0",
		"OTEL_BSP_MAX_EXPORT_BATCH_SIZE=0",
		"OTEL_EXPORTER_OTLP_CLIENT_KEY=key.pem",
		"OTEL_EXPORTER_OTLP_TRACES_CLIENT_CERTIFICATE=cert.pem",
		"OTEL_TRACES_EXPORTER=zipkin",
		"OTEL_TRACES_SAMPLER=parentbased_",
		"OTEL_TRACES_SAMPLER_ARG=1.5",
		"OTEL_TRACES_SAMPLER_ARG=nan",
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
		struct trace_config config;
		struct err err;

		assert_false(
			trace_config_read(ENV(bad[i], ENDPOINT, "OTEL_TRACES_SAMPLER=traceidratio"),
					  mem, &config, &err));
		assert_non_null(strstr(err.text, arena_printf(mem, "%.*s",
							      (int)strcspn(bad[i], "="), bad[i])));
		assert_null(strstr(err.text, "secret"));
	}
}

static void samplers_accept_their_share(void **state UNUSED)
{
	static const struct {
		const char *name;
		int percent, percent_with_sampled_parent;
	} cases[] = {
		{ "", 100, 100 },
		{ "always_on", 100, 100 },
		{ "always_off", 0, 0 },
		{ "traceidratio", 25, 25 },
		{ "parentbased_always_off", 0, 100 },
		{ "parentbased_traceidratio", 25, 100 },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct rand_seeded rand;

	rand_init_seeded(&rand, 1);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const char *name = arena_printf(mem, "OTEL_TRACES_SAMPLER=%s", cases[i].name);
		struct trace_config config =
			read_ok(ENV(ENDPOINT, name, "OTEL_TRACES_SAMPLER_ARG=0.25"), mem);
		struct trace_context parent = { .sampled = true };
		int roots = 0, children = 0;

		for (int k = 0; k < 100000; k++) {
			rand_fill(&rand.base, parent.trace_id, TRACE_ID_BYTES);
			roots += trace_sampler_accepts(&config.sampler, parent.trace_id, NULL);
			children +=
				trace_sampler_accepts(&config.sampler, parent.trace_id, &parent);
		}
		assert_int_equal((roots + 500) / 1000, cases[i].percent);
		assert_int_equal((children + 500) / 1000, cases[i].percent_with_sampled_parent);
		parent.sampled = false;
		if (cases[i].percent == 100)
			assert_int_equal(trace_sampler_accepts(&config.sampler, parent.trace_id,
							       &parent),
					 strcmp(cases[i].name, "always_on") == 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(variables_without_effect_are_listed),
		cmocka_unit_test(the_instance_id_is_a_uuid_unless_it_is_set),
		cmocka_unit_test(endpoint_turns_tracing_on),
		cmocka_unit_test(lists_are_decoded),
		cmocka_unit_test(errors_name_the_variable),
		cmocka_unit_test(samplers_accept_their_share),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
