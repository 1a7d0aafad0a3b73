#include "server/webhook_rules.h"

#define NATS_PORT 4222

/* The default ports that these servers open beside the configured one. */
static const uint16_t nats_ports[] = { 6222, 7422, 8222 }; /* routes, leaf nodes, monitoring */
static const uint16_t database_ports[] = {
	7000,  7001,         /* between nodes */
	7199,  9180,  10000, /* JMX, metrics, REST API */
	19042, 19142,        /* shard-aware CQL */
};

struct service_list {
	struct arena *mem;
	struct host_port *at;
	size_t n, cap;
};

static void add_service(struct service_list *list, struct host_port service)
{
	list->at = arena_grow(list->mem, list->at, list->n, &list->cap, sizeof(*list->at));
	list->at[list->n++] = service;
}

/* `address` is a URL, HOST:PORT or HOST, or empty. */
static void add_address(struct service_list *list, const char *address, uint16_t default_port)
{
	const char *url =
		strstr(address, "://") ? address : arena_printf(list->mem, "tcp://%s", address);
	struct host_port service = { address }; /* such as an IPv6 address without brackets */

	if (!*address || (!fetch_url_host(url, list->mem, &service) && !default_port))
		return;
	service.port = service.port ? service.port : default_port;
	add_service(list, service);
}

static void add_server(struct service_list *list, const char *address, uint16_t default_port,
		       const uint16_t *other_ports, size_t n)
{
	const size_t at = list->n;

	add_address(list, address, default_port);
	for (size_t i = 0; i < n && list->n > at; i++)
		add_service(list, (struct host_port){ list->at[at].host, other_ports[i] });
}

bool webhook_rules_read(const struct config *c, struct arena *mem, struct destinations *out,
			struct err *err)
{
	const char *const own[] = {
		c->listen,          c->ipfs_cluster.listen, c->ipfs_cluster.proxy_listen,
		c->cluster.address, c->auth.server,         c->auth.opa.url,
		c->auth.vault.url,  c->offsite.url
	};
	struct ip_net *allowed = arena_new_array(mem, struct ip_net, c->webhooks.allow.n);
	struct service_list list = { mem };

	for (size_t i = 0; i < c->webhooks.allow.n; i++)
		if (!ip_net_parse(slice_str(c->webhooks.allow.items[i]), &allowed[i], err))
			return err_wrap(err, "webhooks.allow");
	for (size_t i = 0; i < ARRAY_LEN(own); i++)
		add_address(&list, own[i], 0);
	for (size_t i = 0; i < c->n_kubo; i++)
		add_address(&list, c->kubo[i].url, 0);
	for (size_t i = 0; i < c->nats.urls.n; i++)
		add_server(&list, c->nats.urls.items[i], NATS_PORT, nats_ports,
			   ARRAY_LEN(nats_ports));
	for (size_t i = 0; c->store.kind == STORE_SCYLLA && i < c->store.scylla.hosts.n; i++)
		add_server(&list, c->store.scylla.hosts.items[i], (uint16_t)c->store.scylla.port,
			   database_ports, ARRAY_LEN(database_ports));
	out->allowed = allowed;
	out->n_allowed = c->webhooks.allow.n;
	out->services = list.at;
	out->n_services = list.n;
	return true;
}
