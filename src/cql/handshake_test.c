#include "cql/handshake.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/arena.h"

static void put_str(struct buf *out, const char *s)
{
	wire_put_string(out, slice_str(s));
}

/* The body of SUPPORTED with one value for each key: "KEY=value KEY=value". */
static struct slice supported(struct arena *mem, const char *text)
{
	__attribute__((cleanup(buf_free_at_scope_end))) struct buf out = { 0 };
	uint16_t n = 0;

	wire_put_short(&out, 0);
	while (*text) {
		size_t len = strcspn(text, " "), name = strcspn(text, "=");

		wire_put_string(&out, SLICE_OF(text, name));
		wire_put_short(&out, 1);
		wire_put_string(&out, SLICE_OF(text + name + 1, len - name - 1));
		text += len + (text[len] == ' ');
		n++;
	}
	out.ptr[1] = (uint8_t)n;
	return arena_copy(mem, buf_slice(&out));
}

#define SHARDS "SCYLLA_SHARD=3 SCYLLA_NR_SHARDS=8 SCYLLA_SHARDING_IGNORE_MSB=12 "

static struct cql_features features(struct arena *mem, const char *text, struct cql_without without)
{
	struct cql_features f;

	assert_true(cql_features_read(supported(mem, text), &without, &f));
	return f;
}

static void what_scylla_says_of_itself(void **state)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cql_features f =
		features(mem,
			 SHARDS
			 "SCYLLA_SHARD_AWARE_PORT=19042 SCYLLA_SHARD_AWARE_PORT_SSL=19142 "
			 "SCYLLA_SHARDING_ALGORITHM=biased-token-round-robin COMPRESSION=lz4 "
			 "SCYLLA_PARTITIONER=org.apache.cassandra.dht.Murmur3Partitioner "
			 "SCYLLA_LWT_ADD_METADATA_MARK=LWT_OPTIMIZATION_META_BIT_MASK=2147483648 "
			 "SCYLLA_RATE_LIMIT_ERROR=ERROR_CODE=61440 TABLETS_ROUTING_V1= "
			 "SCYLLA_USE_METADATA_ID=",
			 (struct cql_without){ 0 });
	char texts[CQL_FEATURE_OPTIONS][CQL_FEATURE_TEXT];
	struct cql_option options[CQL_FEATURE_OPTIONS];

	(void)state;
	assert_true(f.shards == 8 && f.shard == 3 && f.ignore_msb == 12);
	assert_true(f.shard_port == 19042 && f.shard_port_tls == 19142);
	assert_true(f.metadata_id);
	assert_int_equal(f.lwt_mask, 1U << 31);
	assert_int_equal(f.rate_limit, 0xf000);
	assert_true(f.scylla && f.lz4);
	assert_true(f.tablets);
	assert_int_equal(cql_features_startup(&f, options, texts), 5);
	assert_string_equal(options[0].key, "COMPRESSION");
	assert_string_equal(options[2].key, "TABLETS_ROUTING_V1");
	assert_string_equal(options[4].key, "SCYLLA_LWT_ADD_METADATA_MARK");
	assert_string_equal(options[4].value, "LWT_OPTIMIZATION_META_BIT_MASK=2147483648");
}

/* As with `enable_shard_aware_drivers: false`. */
static void scylla_is_known_also_if_it_tells_of_no_shards(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct cql_without without = { .lwt_mark = true };
	struct cql_features f = features(
		mem, "SCYLLA_LWT_ADD_METADATA_MARK=LWT_OPTIMIZATION_META_BIT_MASK=1", without);

	assert_true(f.scylla && f.shards == 1);
	assert_false(features(mem, "CQL_VERSION=3.4.7 COMPRESSION=lz4", without).scylla);
}

static void shards_that_cannot_be_count_as_one(void **state)
{
	static const char *const texts[] = {
		"CQL_VERSION=3.4.5",
		"SCYLLA_SHARD=0 SCYLLA_NR_SHARDS=8",
		"SCYLLA_SHARD=8 SCYLLA_NR_SHARDS=8 SCYLLA_SHARDING_IGNORE_MSB=12",
		"SCYLLA_SHARD=0 SCYLLA_NR_SHARDS=0 SCYLLA_SHARDING_IGNORE_MSB=12",
		"SCYLLA_SHARD=0 SCYLLA_NR_SHARDS=8 SCYLLA_SHARDING_IGNORE_MSB=64",
		"SCYLLA_SHARD=0 SCYLLA_NR_SHARDS=1025 SCYLLA_SHARDING_IGNORE_MSB=12",
		"SCYLLA_SHARD=-1 SCYLLA_NR_SHARDS=8 SCYLLA_SHARDING_IGNORE_MSB=12",
		"SCYLLA_SHARD=0 SCYLLA_NR_SHARDS=99999999999999999999 SCYLLA_SHARDING_IGNORE_MSB=1",
		SHARDS "SCYLLA_SHARDING_ALGORITHM=another",
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cql_features f;

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
		f = features(mem, texts[i], (struct cql_without){ 0 });
		if (f.shards != 1 || f.shard != 0 || f.ignore_msb != 0)
			fail_msg("%s: %u shards", texts[i], f.shards);
	}
}

static void every_feature_can_be_left(void **state)
{
	static const char all[] =
		SHARDS "SCYLLA_SHARD_AWARE_PORT=19042 "
		       "SCYLLA_LWT_ADD_METADATA_MARK=LWT_OPTIMIZATION_META_BIT_MASK=1 "
		       "SCYLLA_RATE_LIMIT_ERROR=ERROR_CODE=2 SCYLLA_USE_METADATA_ID= "
		       "TABLETS_ROUTING_V1=";
	CLEANUP(arena_free) struct arena *mem = arena_new();
	char texts[CQL_FEATURE_OPTIONS][CQL_FEATURE_TEXT];
	struct cql_option options[CQL_FEATURE_OPTIONS];
	struct cql_features f;

	(void)state;
	f = features(mem, all, (struct cql_without){ .shard_port = true });
	assert_true(f.shards == 8 && f.shard_port == 0);
	f = features(mem, all, (struct cql_without){ .shards = true });
	assert_true(f.shards == 1 && f.shard_port == 0);
	f = features(mem, all,
		     (struct cql_without){ .metadata_id = true,
					   .lwt_mark = true,
					   .rate_limit = true,
					   .tablets = true });
	assert_int_equal(cql_features_startup(&f, options, texts), 0);
}

/* ---- the handshake ----------------------------------------------------------------------- */

struct talk {
	struct arena *mem;
	struct cql_handshake h;
	struct buf out;
	struct err err;
};

/* Answers the last request; returns the opcode of the next one, 0 if there is none, -1 if it has
 * failed. */
static int answer(struct talk *t, enum cql_opcode opcode, struct slice body)
{
	struct cql_frame frame = { .version = 4, .opcode = opcode, .body = body };

	t->out.len = 0;
	t->err = (struct err){ 0 };
	if (!cql_handshake_feed(&t->h, &frame, &t->out, &t->err))
		return -1;
	return t->out.len > 0 ? t->out.ptr[4] : 0;
}

static void begin(struct talk *t, const struct cql_handshake_options *options)
{
	t->out.len = 0;
	cql_handshake_begin(&t->h, options, &t->out);
	assert_int_equal(t->out.ptr[4], CQL_OPTIONS);
	assert_int_equal(answer(t, CQL_SUPPORTED, supported(t->mem, "COMPRESSION=lz4")),
			 CQL_STARTUP);
}

static struct slice string_of(struct arena *mem, const char *s)
{
	__attribute__((cleanup(buf_free_at_scope_end))) struct buf out = { 0 };

	put_str(&out, s);
	return arena_copy(mem, buf_slice(&out));
}

static struct slice error_of(struct arena *mem, int32_t code)
{
	__attribute__((cleanup(buf_free_at_scope_end))) struct buf out = { 0 };

	wire_put_int(&out, code);
	put_str(&out, "because");
	return arena_copy(mem, buf_slice(&out));
}

/* Rows of one column, which has no name of its own; NULL: no rows. */
static struct slice name_of(struct arena *mem, const char *cluster)
{
	__attribute__((cleanup(buf_free_at_scope_end))) struct buf out = { 0 };

	wire_put_int(&out, CQL_ROWS);
	wire_put_int(&out, 4); /* no specs */
	wire_put_int(&out, 1);
	wire_put_int(&out, cluster != NULL);
	if (cluster)
		wire_put_bytes(&out, slice_str(cluster));
	return arena_copy(mem, buf_slice(&out));
}

#define PASSWORDS "org.apache.cassandra.auth.PasswordAuthenticator"

static void with_and_without_a_password(void **state)
{
	struct cql_handshake_options none = { 0 }, both = { .user = "u", .password = "p" };
	struct talk t = { .mem = arena_new() };

	(void)state;
	begin(&t, &none);
	assert_int_equal(answer(&t, CQL_READY, SLICE_OF(NULL, 0)), CQL_QUERY);
	assert_int_equal(answer(&t, CQL_RESULT, name_of(t.mem, "one")), 0);
	assert_int_equal(t.h.state, CQL_OPEN);
	assert_true(slice_eq_str(t.h.cluster, "one"));

	begin(&t, &both);
	assert_int_equal(answer(&t, CQL_AUTHENTICATE, string_of(t.mem, PASSWORDS)),
			 CQL_AUTH_RESPONSE);
	assert_int_equal(answer(&t, CQL_AUTH_SUCCESS, SLICE_OF(NULL, 0)), CQL_QUERY);
	assert_int_equal(answer(&t, CQL_RESULT, name_of(t.mem, "one")), 0);
	assert_int_equal(t.h.state, CQL_OPEN);
	buf_free(&t.out);
	arena_free(t.mem);
}

static void who_belongs_to_another_cluster_is_refused(void **state)
{
	struct cql_handshake_options one = { .cluster = SLICE_LIT("one") };
	struct talk t = { .mem = arena_new() };
	struct slice answers[] = { name_of(t.mem, "one"), name_of(t.mem, "on"), name_of(t.mem, ""),
				   name_of(t.mem, NULL), SLICE_LIT("nonsense") };

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(answers); i++) {
		begin(&t, &one);
		assert_int_equal(answer(&t, CQL_READY, SLICE_OF(NULL, 0)), CQL_QUERY);
		assert_int_equal(answer(&t, CQL_RESULT, answers[i]), i == 0 ? 0 : -1);
		assert_int_equal(t.err.code, i == 0 ? ERR_NONE : ERR_INVALID);
		assert_int_equal(t.h.state == CQL_OPEN, i == 0);
	}
	buf_free(&t.out);
	arena_free(t.mem);
}

static void passwords_stay_here_unless_it_is_safe(void **state)
{
	static const struct {
		const char *class;
		struct cql_handshake_options options;
	} cases[] = {
		{ PASSWORDS, { 0 } },
		{ PASSWORDS, { .user = "u", .password = "p", .exposed = true } },
		{ "com.example.Passwords", { .user = "u", .password = "p" } },
	};
	struct talk t = { .mem = arena_new() };

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		begin(&t, &cases[i].options);
		assert_int_equal(answer(&t, CQL_AUTHENTICATE, string_of(t.mem, cases[i].class)),
				 -1);
		assert_int_equal(t.err.code, ERR_DENIED);
		assert_int_equal(t.out.len, 0);
	}
	buf_free(&t.out);
	arena_free(t.mem);
}

static void refusals_say_what_to_do(void **state)
{
	static const struct {
		int32_t code;
		enum err_code want;
	} cases[] = {
		{ CQL_BAD_CREDENTIALS, ERR_DENIED },
		{ CQL_PROTOCOL_ERROR, ERR_INVALID },
		{ CQL_BOOTSTRAPPING, ERR_UNAVAILABLE },
	};
	struct cql_handshake_options none = { 0 };
	struct talk t = { .mem = arena_new() };

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		begin(&t, &none);
		assert_int_equal(answer(&t, CQL_ERROR, error_of(t.mem, cases[i].code)), -1);
		assert_int_equal(t.err.code, cases[i].want);
		assert_non_null(strstr(t.err.text, "because"));
	}
	/* Out of turn, or nonsense. */
	begin(&t, &none);
	assert_int_equal(answer(&t, CQL_RESULT, SLICE_OF(NULL, 0)), -1);
	assert_int_equal(t.err.code, ERR_INVALID);
	begin(&t, &none);
	assert_int_equal(answer(&t, CQL_AUTH_SUCCESS, SLICE_OF(NULL, 0)), -1);
	assert_int_equal(answer(&t, CQL_ERROR, SLICE_OF(NULL, 0)), -1);
	assert_int_equal(answer(&t, CQL_AUTHENTICATE, SLICE_OF(NULL, 0)), -1);
	cql_handshake_begin(&t.h, &none, &t.out);
	assert_int_equal(answer(&t, CQL_SUPPORTED, SLICE_OF(NULL, 0)), -1);
	buf_free(&t.out);
	arena_free(t.mem);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_scylla_says_of_itself),
		cmocka_unit_test(scylla_is_known_also_if_it_tells_of_no_shards),
		cmocka_unit_test(shards_that_cannot_be_count_as_one),
		cmocka_unit_test(every_feature_can_be_left),
		cmocka_unit_test(with_and_without_a_password),
		cmocka_unit_test(who_belongs_to_another_cluster_is_refused),
		cmocka_unit_test(passwords_stay_here_unless_it_is_safe),
		cmocka_unit_test(refusals_say_what_to_do),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
