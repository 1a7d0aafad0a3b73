/* The HTTP client and its callers, against a server on loopback that sends scripted replies. */
#include <arpa/inet.h>
#include <pthread.h>
#include <unistd.h>

#include "role/billing/emitter.h"
#include "service/access/discovery.h"
#include "service/billing/invoices.h"
#include "service/store_test.h"

#define RESET "" /* a reply that resets the connection */
#define REPLY(status, headers)                                    \
	("HTTP/1.1 " status " x\r\nConnection: close\r\n" headers \
	 "Content-Length: 3\r\n\r\n" status)

struct scripted {
	struct test_store store;
	struct fetcher *fetcher;
	const char *url;
	int listener;
	pthread_t thread;
	const char *const *replies; /* ends with NULL; the last one is repeated */
	atomic_uint calls;
};

static void answer(struct scripted *s, int fd)
{
	const char *reply = *s->replies;
	char request[4096];

	if (s->replies[1])
		s->replies++;
	if (read(fd, request, sizeof(request)) <= 0)
		return;
	s->calls++;
	if (!*reply) {
		setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){ 1, 0 },
			   sizeof(struct linger));
		return;
	}
	send(fd, reply, strlen(reply), MSG_NOSIGNAL);
	shutdown(fd, SHUT_WR);
	while (read(fd, request, sizeof(request)) > 0) /* unread bytes would cause a reset */
		continue;
}

static void *serve(void *ctx)
{
	struct scripted *s = ctx;

	for (int fd; (fd = accept(s->listener, NULL, NULL)) >= 0; close(fd))
		answer(s, fd);
	return NULL;
}

static void start(struct scripted *s, const char *const *replies)
{
	struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
	socklen_t len = sizeof(at);

	*s = (struct scripted){ .fetcher = fetcher_new(NULL), .replies = replies };
	test_store_open(&s->store, NULL);
	s->listener = socket(AF_INET, SOCK_STREAM, 0);
	assert_int_equal(bind(s->listener, (struct sockaddr *)&at, len), 0);
	assert_int_equal(getsockname(s->listener, (struct sockaddr *)&at, &len), 0);
	assert_int_equal(listen(s->listener, 8), 0);
	s->url = arena_printf(s->store.mem, "http://127.0.0.1:%u", ntohs(at.sin_port));
	assert_int_equal(pthread_create(&s->thread, NULL, serve, s), 0);
}

static void stop(struct scripted *s)
{
	fetcher_free(s->fetcher);
	shutdown(s->listener, SHUT_RDWR);
	pthread_join(s->thread, NULL);
	close(s->listener);
	test_store_close(&s->store);
}

static void only_repeatable_calls_are_repeated(void **state UNUSED)
{
	static const struct {
		const char *replies[4];
		const char *body; /* NULL: no reply */
		unsigned calls;
		bool repeatable;
	} cases[] = {
		{ { REPLY("503", ""), REPLY("200", "") }, "503", 1, false },
		{ { RESET, REPLY("200", "") }, NULL, 1, false },
		{ { REPLY("502", ""), RESET, REPLY("200", "") }, "200", 3, true },
		{ { "HTTP/1.1 200 x\r\nContent-Length: 9\r\n\r\ncut", REPLY("200", "") },
		  "200",
		  2,
		  true },
		{ { REPLY("504", "") }, "504", 3, true },
		{ { REPLY("503", ""), RESET }, NULL, 3, true },
		{ { REPLY("500", ""), REPLY("200", "") }, "500", 1, true },
		{ { REPLY("429", "Retry-After: 2\r\n"), REPLY("200", "") }, "429", 1, true },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct fetch_request request = { .timeout_us = US_PER_MIN,
						 .repeatable = cases[i].repeatable };
		struct fetch_reply reply;
		struct scripted s;
		struct err err;

		start(&s, cases[i].replies);
		request.url = s.url;
		assert_int_equal(fetch_url(s.fetcher, &request, s.store.mem, &reply, &err),
				 cases[i].body != NULL);
		if (cases[i].body)
			assert_string_equal((const char *)reply.body.ptr, cases[i].body);
		assert_int_equal(s.calls, cases[i].calls);
		stop(&s);
	}
}

static void a_retry_without_a_reply_names_the_status_before_it(void **state UNUSED)
{
	struct fetch_request request = { .timeout_us = US_PER_MIN, .repeatable = true };
	struct fetch_reply reply;
	struct scripted s;
	struct err err;

	start(&s, (const char *[]){ REPLY("503", ""), RESET, NULL });
	request.url = s.url;
	assert_false(fetch_url(s.fetcher, &request, s.store.mem, &reply, &err));
	stop(&s);
	assert_non_null(strstr(err.text, "HTTP status 503"));
}

static void oidc_discovery_survives_a_bad_gateway(void **state UNUSED)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct scripted s;
	struct err err;

	start(&s, (const char *[]){ REPLY("502", ""), REPLY("404", ""), NULL });
	assert_false(oidc_discover(s.fetcher, s.url, &doc, &err));
	assert_non_null(strstr(err.text, "HTTP status 404"));
	stop(&s);
}

static void ignore_invoice(void *ctx UNUSED, const struct invoice *invoice UNUSED)
{
}

/* The wait after the first call to a payment provider that answers with `reply`. */
static int64_t emitter_wait_us(const char *reply)
{
	struct billing_settings settings = { US_PER_DAY, US_PER_H, US_PER_MIN,
					     .external.token = "" };
	const struct invoice_ref ref = { SLICE_LIT("acme"), SLICE_LIT("2027-01-001") };
	CLEANUP(json_decref)
	json_t *invoice = json_pack("{ssssssss}", "kind", "invoice", "status", "issued", "provider",
				    "http", "total", "5.00");
	const char *const replies[] = { reply, NULL };
	const atomic_bool stopping = false;
	struct billing_role role = { .providers = { &settings },
				     .stopping = &stopping,
				     .invoice_changed = ignore_invoice };
	struct scripted s;
	int64_t wait_us = 0;
	struct err err;

	start(&s, replies);
	settings.external.http_url = s.url;
	role.docs = (struct documents){ s.store.store, &s.store.clock };
	role.fetcher = s.fetcher;
	assert_true(documents_put(&role.docs, invoice_name(ref), invoice, 0, &err));
	assert_true(open_invoices_add(&role.docs, ref, &err));
	assert_true(emitter_step(&role, &(struct emitter_state){ 0 }, &wait_us, &err));
	assert_int_equal(s.calls, 1);
	stop(&s);
	return wait_us;
}

static void a_payment_provider_gets_the_wait_that_it_asks_for(void **state UNUSED)
{
	assert_in_range(emitter_wait_us(REPLY("503", "")), US_PER_S / 2, US_PER_S);
	assert_in_range(emitter_wait_us(REPLY("429", "Retry-After: 120\r\n")), 120 * US_PER_S,
			121 * US_PER_S);
	assert_in_range(emitter_wait_us(REPLY("503",
					      "Date: Sun, 06 Nov 1994 08:49:37 GMT\r\n"
					      "retry-after: Sun, 06 Nov 1994 08:50:07 GMT\r\n")),
			30 * US_PER_S, 31 * US_PER_S);
	assert_int_equal(emitter_wait_us(REPLY("429", "Retry-After: 999999\r\n")), US_PER_H);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_repeatable_calls_are_repeated),
		cmocka_unit_test(a_retry_without_a_reply_names_the_status_before_it),
		cmocka_unit_test(oidc_discovery_survives_a_bad_gateway),
		cmocka_unit_test(a_payment_provider_gets_the_wait_that_it_asks_for),
	};

	return cmocka_run_group_tests_name("http_client", tests, NULL, NULL);
}
