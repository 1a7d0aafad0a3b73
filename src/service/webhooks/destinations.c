#include "service/webhooks/destinations.h"

#include <netdb.h>
#include <netinet/in.h>
#include <unistd.h>

#define NODES_CACHE_US (5 * US_PER_S)
#define REFUSAL \
	"the destination is not a public address, or belongs to this service; see webhooks.allow"

struct node_list {
	struct host_port *at;
	size_t n;
};

static bool is_ipv4(const struct ip *ip)
{
	const struct ip mapped = ip_from_v4(ip->bytes + 12);

	return memcmp(ip, &mapped, sizeof(mapped)) == 0;
}

/* Only an address of this machine, or the wildcard, can be bound. */
static bool is_local(const struct ip *ip)
{
	struct sockaddr_in6 v6 = { .sin6_family = AF_INET6 };
	struct sockaddr_in v4 = { .sin_family = AF_INET };
	const int fd = socket(is_ipv4(ip) ? AF_INET : AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	bool bound;

	if (fd < 0)
		return true;
	memcpy(&v6.sin6_addr, ip->bytes, sizeof(v6.sin6_addr));
	memcpy(&v4.sin_addr, ip->bytes + 12, sizeof(v4.sin_addr));
	bound = is_ipv4(ip) ? bind(fd, (struct sockaddr *)&v4, sizeof(v4)) == 0
			    : bind(fd, (struct sockaddr *)&v6, sizeof(v6)) == 0;
	close(fd);
	return bound;
}

static struct ip address_of(const struct addrinfo *info)
{
	const void *address = info->ai_addr;

	return info->ai_family == AF_INET
		       ? ip_from_v4(
				 (const uint8_t *)&((const struct sockaddr_in *)address)->sin_addr)
		       : ip_from_v6(((const struct sockaddr_in6 *)address)->sin6_addr.s6_addr);
}

static bool host_has(const char *host, const struct ip *ip)
{
	const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
	struct addrinfo *found;
	bool has = false;

	if (getaddrinfo(host, NULL, &hints, &found) != 0)
		return false;
	for (const struct addrinfo *one = found; one && !has; one = one->ai_next) {
		const struct ip address = address_of(one);

		has = memcmp(&address, ip, sizeof(address)) == 0 ||
		      (is_local(&address) && is_local(ip));
	}
	freeaddrinfo(found);
	return has;
}

static bool is_listed(const struct host_port *list, size_t n, const struct ip *ip, uint16_t port)
{
	struct err ignored;
	const bool by_port = port != 80 && port != 443 && !origin_filter_ip(ip, NULL, 0, &ignored);

	for (size_t i = 0; i < n; i++)
		if (list[i].port == port && (by_port || host_has(list[i].host, ip)))
			return true;
	return false;
}

static bool read_nodes(const struct destinations *d, struct cached **out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct node_list *nodes;
	struct peer_row *peers;
	uint64_t epoch;
	size_t n;

	*out = cache_get(d->cache, SLICE_LIT("webhook nodes"), &epoch);
	if (*out)
		return true;
	if (!store_peers(d->store, mem, &peers, &n, err))
		return false;
	*out = cached_new();
	(*out)->value = nodes = arena_new_of((*out)->mem, struct node_list);
	nodes->at = arena_new_array((*out)->mem, struct host_port, n);
	for (size_t i = 0; i < n; i++)
		nodes->n += fetch_url_host((const char *)arena_copy(mem, peers[i].url).ptr,
					   (*out)->mem, &nodes->at[nodes->n]);
	cache_put(d->cache, SLICE_LIT("webhook nodes"), *out, NODES_CACHE_US, epoch);
	return true;
}

bool destination_check(const void *destinations, const struct ip *ip, uint16_t port,
		       struct err *err)
{
	CLEANUP(cached_release) struct cached *entry = NULL;
	const struct destinations *d = destinations;
	const struct node_list *nodes;

	if (!origin_filter_ip(ip, d->allowed, d->n_allowed, err) ||
	    is_listed(d->services, d->n_services, ip, port))
		return err_set(err, ERR_INVALID, REFUSAL);
	if (!d->store)
		return true;
	if (!read_nodes(d, &entry, err))
		return err_set(err, ERR_UNAVAILABLE, "the destination cannot be checked now");
	nodes = entry->value;
	return !is_listed(nodes->at, nodes->n, ip, port) || err_set(err, ERR_INVALID, REFUSAL);
}

bool destination_check_url(const struct destinations *destinations, const char *url,
			   struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct host_port to;
	struct ip ip;

	if ((strncmp(url, "http://", 7) != 0 && strncmp(url, "https://", 8) != 0) ||
	    !fetch_url_host(url, mem, &to))
		return err_set(err, ERR_INVALID, "url must be an http or https URL");
	return !ip_parse(slice_str(to.host), &ip, err) ||
	       destination_check(destinations, &ip, to.port, err) || err_wrap(err, "%s", to.host);
}

const char *destination_shown_error(const char *error)
{
	return strstr(error, "the webhook's address ") ? REFUSAL : error;
}
