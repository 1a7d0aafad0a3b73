#include "through_nats.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/alloc.h"
#include "bus/local/bus_local.h"
#include "bus/nats/link.h"

#define PATIENCE_MS 60000

struct through_nats {
	struct bus *bus;
	struct nats_link *link;
	const char *url;
	atomic_uint on_the_way, refused;
};

static bool divert(void *ctx, const struct bus_msg *msg)
{
	struct through_nats *t = ctx;

	if (msg->topic == BUS_PIN_CONFIRM) /* never goes through NATS */
		return false;
	t->on_the_way++;
	assert_true(nats_link_send(t->link, msg, 0));
	return true;
}

static bool deliver(void *ctx, const struct bus_msg *msg, struct err *err UNUSED)
{
	struct through_nats *t = ctx;

	bus_local_deliver(t->bus, msg, 1);
	t->on_the_way--;
	return true;
}

static void undelivered(void *ctx, const struct bus_msg *msg UNUSED)
{
	((struct through_nats *)ctx)->refused++;
}

static void lost(void *ctx, enum bus_topic topic, uint32_t key)
{
	bus_local_lose(((struct through_nats *)ctx)->bus, topic, key);
}

static size_t room(void *ctx, enum bus_topic topic, uint32_t key)
{
	return bus_room(((struct through_nats *)ctx)->bus, topic, key);
}

struct through_nats *through_nats_new(struct bus *bus, const char *url)
{
	static const uint32_t shards[] = { 0 }, peers[] = { 1, 2, 3, 4, 5, 6, 7, 8 };
	struct through_nats *t = xcalloc(1, sizeof(*t));
	const struct nats_link_options options = { { &t->url, 1, "", "", "", "", "", "" },
						   "contract",
						   1,
						   t,
						   deliver,
						   undelivered,
						   lost,
						   room };
	struct err err;

	t->bus = bus;
	t->url = url;
	if (!nats_link_start(&options, &t->link, &err))
		fail_msg("%s", err.text);
	nats_link_follow(t->link, BUS_PIN_REQUEST, shards, ARRAY_LEN(shards));
	nats_link_follow(t->link, BUS_PIN_STATUS, shards, ARRAY_LEN(shards));
	nats_link_follow(t->link, BUS_PIN_ASSIGN, peers, ARRAY_LEN(peers));
	for (int ms = 0; !nats_link_is_up(t->link); ms++) {
		assert_true(ms < PATIENCE_MS);
		usleep(1000);
	}
	bus_local_route(bus, (struct bus_router){ t, divert });
	return t;
}

void through_nats_free(struct through_nats *t)
{
	if (t)
		nats_link_free(t->link);
	xfree(t);
}

void through_nats_await(struct through_nats *t)
{
	for (int ms = 0; t && t->on_the_way > 0; ms++) {
		assert_int_equal(t->refused, 0);
		assert_true(ms < PATIENCE_MS);
		usleep(1000);
	}
}
