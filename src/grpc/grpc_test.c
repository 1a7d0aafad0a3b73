/* The encodings, and the client against the server over loopback. */
#include <pinfold/v1/pins.pb-c.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/rand.h"
#include "grpc/client.h"
#include "grpc/message_json.h"
#include "grpc/server.h"
#include "net/url.h"

static void timeouts_round_up_and_saturate(void **state UNUSED)
{
	static const struct {
		const char *text;
		unsigned ms;
	} good[] = { { "1n", 1 },     { "0S", 1 },      { "1500u", 2 },
		     { "250m", 250 }, { "2M", 120000 }, { "99999999H", UINT32_MAX } };
	static const char *const bad[] = { "", "S", "5", "5s", "-5S", "123456789S", "1 S" };
	unsigned ms;

	for (size_t i = 0; i < ARRAY_LEN(good); i++) {
		assert_true(grpc_parse_timeout(slice_str(good[i].text), &ms));
		assert_int_equal(ms, good[i].ms);
	}
	for (size_t i = 0; i < ARRAY_LEN(bad); i++)
		assert_false(grpc_parse_timeout(slice_str(bad[i]), &ms));
}

static void any_text_survives_escaping(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct rand_seeded rand;

	rand_init_seeded(&rand, 29);
	for (int round = 0; round < 1000; round++) {
		struct buf escaped = { 0 };
		struct slice back;
		uint8_t text[12];
		struct err err;

		for (size_t i = 0; i < sizeof(text); i++)
			text[i] = (uint8_t)(1 + rand_u64(&rand.base) % 255);
		grpc_escape(&escaped, SLICE_OF(text, sizeof(text)));
		for (size_t i = 0; i < escaped.len; i++)
			assert_in_range(escaped.ptr[i], ' ', '~');
		assert_true(url_decode(mem, buf_slice(&escaped), &back, &err));
		assert_true(slice_eq(back, SLICE_OF(text, sizeof(text))));
		buf_free(&escaped);
	}
}

static void json_survives_the_wire(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const ProtobufCMessageDescriptor *type = &pinfold__v1__pin__descriptor;
	json_auto_t *pin = json_loads(
		"{\"name\":\"n\",\"tags\":[\"a\",\"b\"],\"meta\":{\"k\":\"v\",\"l\":\"\"},"
		"\"replicas\":{\"min\":-1,\"max\":0},\"size\":5000000000,\"size_estimated\":true}",
		0, NULL);
	struct slice packed = grpc_pack(message_from_json(type, pin, mem), mem);
	json_auto_t *back = NULL;
	struct err err;

	assert_true(message_to_json(grpc_unpack(type, packed, mem), &back, &err));
	assert_true(json_equal(pin, back));
}

/* ---- calls ---- */

static void never_resume(void *arg UNUSED, struct http_request *req UNUSED,
			 struct http_response *res, enum http_wake why UNUSED)
{
	res->status = 503;
}

static bool echo(struct grpc_call *call, struct err *err)
{
	const Pinfold__V1__GetPinRequest *request = call->request;

	if (strcmp(request->wait, "fail") == 0)
		return err_set(err, ERR_DENIED, "100%% not allowed: %s", request->id);
	if (strcmp(request->wait, "hang") == 0) {
		http_token_release(http_response_wait(call->res, 600000, never_resume, NULL));
		return true;
	}
	return grpc_reply(call, &request->base);
}

struct fixture {
	struct grpc_server grpc;
	struct http_server *http;
	struct grpc_client *client;
	struct arena *mem;
	uint16_t port;
};

static void listen_on(struct fixture *f)
{
	const struct http_server_options options = { .app = grpc_server_app(&f->grpc),
						     .port = f->port };
	struct err err;

	assert_true(http_server_start(&options, &f->http, &err));
	f->port = http_server_port(f->http);
}

static int set_up(void **state)
{
	static const struct grpc_method methods[] = {
		{ "Echo", &pinfold__v1__get_pin_request__descriptor, echo },
	};
	struct fixture *f = test_calloc(1, sizeof(*f));
	struct err err;

	f->mem = arena_new();
	grpc_server_init(&f->grpc, NULL);
	grpc_server_add(&f->grpc, (struct grpc_service){ "test.Test", methods, ARRAY_LEN(methods),
							 .max_request = 6 << 20 });
	listen_on(f);
	*state = f;
	return !grpc_client_new(
		&(struct grpc_client_options){
			.url = arena_printf(f->mem, "http://127.0.0.1:%u", f->port) },
		&f->client, &err);
}

static int tear_down(void **state)
{
	struct fixture *f = *state;

	grpc_client_free(f->client);
	http_server_free(f->http);
	arena_free(f->mem);
	test_free(f);
	return 0;
}

static const char *call_echo(struct fixture *f, const char *id, const char *how, struct err *err)
{
	Pinfold__V1__GetPinRequest request = PINFOLD__V1__GET_PIN_REQUEST__INIT, *reply;
	const struct grpc_unary call = { "/test.Test/Echo", &request.base, request.base.descriptor,
					 strcmp(how, "hang") ? US_PER_MIN : 50 * US_PER_MS };

	request.id = grpc_cstr(id);
	request.wait = grpc_cstr(how);
	reply = grpc_invoke(f->client, &call, f->mem, err);
	return reply ? reply->id : NULL;
}

static void messages_larger_than_every_window_pass(void **state)
{
	struct fixture *f = *state;
	const char *large = arena_printf(f->mem, "%*s", 5 << 20, "x");
	struct err err;

	assert_string_equal(call_echo(f, large, "", &err), large);
	assert_null(call_echo(f, arena_printf(f->mem, "%s%s", large, large), "", &err));
	assert_int_equal(err.code, ERR_EXHAUSTED);
	assert_string_equal(call_echo(f, "next", "", &err), "next");
}

static void an_error_keeps_its_code_and_text(void **state)
{
	struct err err;

	assert_null(call_echo(*state, "Zo\xc3\xab", "fail", &err));
	assert_int_equal(err.code, ERR_DENIED);
	assert_string_equal(err.text, "100% not allowed: Zo\xc3\xab");
}

static void a_deadline_or_cancellation_ends_the_call(void **state)
{
	struct fixture *f = *state;
	struct err err;

	assert_null(call_echo(f, "", "hang", &err));
	assert_int_equal(err.code, ERR_TIMEOUT);
	grpc_client_cancel(f->client);
	assert_null(call_echo(f, "", "", &err));
	assert_int_equal(err.code, ERR_CANCELED);
}

static void the_client_reconnects_after_a_restart(void **state)
{
	struct fixture *f = *state;
	struct err err;

	assert_non_null(call_echo(f, "a", "", &err));
	http_server_free(f->http);
	listen_on(f);
	assert_non_null(call_echo(f, "b", "", &err));
	http_server_free(f->http);
	f->http = NULL;
	assert_null(call_echo(f, "c", "", &err));
	assert_int_equal(err.code, ERR_UNAVAILABLE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(timeouts_round_up_and_saturate),
		cmocka_unit_test(any_text_survives_escaping),
		cmocka_unit_test(json_survives_the_wire),
		cmocka_unit_test_setup_teardown(messages_larger_than_every_window_pass, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(an_error_keeps_its_code_and_text, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(a_deadline_or_cancellation_ends_the_call, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(the_client_reconnects_after_a_restart, set_up,
						tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
