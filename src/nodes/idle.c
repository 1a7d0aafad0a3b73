#include "nodes/idle.h"

#include "kubo/route.h"

struct known_gateway {
	struct gateway_address *address;
	struct kubo_route route;
};

/* The lock is held. */
static struct kubo_connection *remove_at(struct idle_connections *idle, size_t i)
{
	struct kubo_connection *connection = idle->at[i].connection;

	idle->n--;
	memmove(&idle->at[i], &idle->at[i + 1], (idle->n - i) * sizeof(*idle->at));
	return connection;
}

struct kubo_connection *idle_take(struct idle_connections *idle, const char *url)
{
	struct kubo_connection *found = NULL;

	pthread_mutex_lock(&idle->lock);
	for (size_t i = idle->n; i > 0 && !found; i--)
		if (idle->at[i - 1].url == url)
			found = remove_at(idle, i - 1);
	pthread_mutex_unlock(&idle->lock);
	return found;
}

void idle_put(struct idle_connections *idle, const char *url, struct kubo_connection *connection)
{
	struct kubo_connection *oldest = NULL;

	if (kubo_connection_failed(connection)) {
		do
			kubo_connection_free(connection);
		while ((connection = idle_take(idle, url)));
		return;
	}
	pthread_mutex_lock(&idle->lock);
	if (idle->n == IDLE_MAX)
		oldest = remove_at(idle, 0);
	idle->at[idle->n++] = (struct idle_connection){ url, connection };
	pthread_mutex_unlock(&idle->lock);
	kubo_connection_free(oldest);
}

struct gateway_address *idle_gateway_of(struct idle_connections *idle, const char *url,
					const struct kubo_route *route)
{
	const uintptr_t node = (uintptr_t)url;
	struct gateway_address *found;
	struct known_gateway *known;

	pthread_mutex_lock(&idle->lock);
	known = map_ensure(&idle->gateways, MAP_KEY(node), sizeof(*known));
	if (!known->address)
		known->address = gateway_address_new();
	if (!route_equals(&known->route, route))
		gateway_address_forget(known->address);
	known->route = *route;
	found = known->address;
	pthread_mutex_unlock(&idle->lock);
	return found;
}

void idle_close_all(struct idle_connections *idle)
{
	pthread_mutex_lock(&idle->lock);
	while (idle->n > 0)
		kubo_connection_free(remove_at(idle, idle->n - 1));
	for (struct known_gateway *at = map_first(&idle->gateways); at; at = map_next(at))
		gateway_address_free(at->address);
	map_free(&idle->gateways);
	pthread_mutex_unlock(&idle->lock);
}
