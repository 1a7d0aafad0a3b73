/* Orders of events that a real NATS server does not produce on demand.  The test is the server. */
#include "bus/nats/link.h"

#include <arpa/inet.h>
#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

struct server {
	int listener;
	FILE *client;
	char url[40];
	char line[1024];
};

/* Reads up to the next line that starts with `start`, and returns the rest of that line. */
static const char *await_line(struct server *s, const char *start)
{
	while (fgets(s->line, sizeof(s->line), s->client))
		if (slice_starts_with(slice_str(s->line), start))
			return s->line + strlen(start);
	return "";
}

static void *greet(void *arg)
{
	struct server *s = arg;

	s->client = fdopen(accept(s->listener, NULL, NULL), "r");
	dprintf(fileno(s->client), "INFO {\"max_payload\":65536,\"headers\":true,\"proto\":1}\r\n");
	await_line(s, "PING");
	dprintf(fileno(s->client), "PONG\r\n");
	return NULL;
}

static void listen_on_loopback(struct server *s)
{
	struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
	socklen_t len = sizeof(at);

	s->listener = socket(AF_INET, SOCK_STREAM, 0);
	assert_int_equal(bind(s->listener, (struct sockaddr *)&at, len), 0);
	assert_int_equal(listen(s->listener, 1), 0);
	assert_int_equal(getsockname(s->listener, (struct sockaddr *)&at, &len), 0);
	snprintf(s->url, sizeof(s->url), "nats://127.0.0.1:%u", ntohs(at.sin_port));
}

static void count_lost(void *ctx, enum bus_topic topic UNUSED, uint32_t key UNUSED)
{
	++*(unsigned *)ctx;
}

/* A server that stops gives up its shards while requests for their consumers are in flight. */
static void a_reply_after_the_last_consumer_is_gone_is_ignored(void **state UNUSED)
{
	struct server s = { 0 };
	const char *url = s.url;
	unsigned lost = 0;
	const struct nats_link_options options = { .target = { &url, 1, "", "", "", "", "", "" },
						   .store_id = "store",
						   .ctx = &lost,
						   .lost = count_lost };
	char reply[201];
	struct nats_link *link;
	pthread_t greeter;
	struct err err;

	listen_on_loopback(&s);
	assert_int_equal(pthread_create(&greeter, NULL, greet, &s), 0);
	assert_true(nats_link_start(&options, &link, &err));
	pthread_join(greeter, NULL);

	nats_link_follow(link, BUS_PIN_REQUEST, &(uint32_t){ 7 }, 1);
	assert_int_equal(sscanf(await_line(&s, "PUB $JS.API.CONSUMER."), "%*s %200s", reply), 1);
	nats_link_follow(link, BUS_PIN_REQUEST, NULL, 0);
	/* The link is up once it has heard from the server and has no consumer to wait for. */
	dprintf(fileno(s.client), "MSG unrelated 1 0\r\n\r\n");
	while (!nats_link_is_up(link))
		poll(NULL, 0, 1);

	/* Messages are handled in order, so the acknowledgement shows that the reply was handled. */
	dprintf(fileno(s.client), "MSG %s 1 2\r\n{}\r\nMSG pin.request.7 1 ack 0\r\n\r\n", reply);
	assert_string_equal(await_line(&s, "PUB ack "), "4\r\n");
	nats_link_free(link);
	assert_int_equal(lost, 0);
	fclose(s.client);
	close(s.listener);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_reply_after_the_last_consumer_is_gone_is_ignored),
	};

	return cmocka_run_group_tests_name("bus/nats/link", tests, NULL, NULL);
}
