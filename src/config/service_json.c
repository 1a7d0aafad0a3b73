#include "config/service_json.h"

#include <ctype.h>
#include <string.h>

#include "auth/password.h"
#include "config/config_ipfs_cluster.h"
#include "config/config_kubo.h"
#include "config/option_value.h"
#include "kubo/address.h"
#include "json/json_reader.h"

#define NODE_ADDRESS "ipfs_connector.ipfshttp.node_multiaddress"

static const struct conversion {
	const char *from, *to;
	enum { AS_IS, AS_LISTEN, AS_PATH } how;
} conversions[] = {
	{ "cluster.replication_factor_min", "owner.replicas_min", AS_IS },
	{ "cluster.replication_factor_max", "owner.replicas_max", AS_IS },
	{ "cluster.state_sync_interval", "ttl.scan_interval", AS_IS },
	{ "cluster.pin_recover_interval", "worker.compare", AS_IS },
	{ "api.pinsvcapi.http_listen_multiaddress", "listen", AS_LISTEN },
	{ "api.restapi.http_listen_multiaddress", "ipfs_cluster.listen", AS_LISTEN },
	{ "api.ipfsproxy.listen_multiaddress", "ipfs_cluster.proxy_listen", AS_LISTEN },
	{ "api.restapi.ssl_cert_file", "tls.cert_file", AS_PATH },
	{ "api.restapi.ssl_key_file", "tls.key_file", AS_PATH },
	{ "ipfs_connector.ipfshttp.pin_timeout", "worker.stall_timeout", AS_IS },
	{ "pin_tracker.stateless.concurrent_pins", "worker.max_fetches", AS_IS },
};

struct reason {
	const char *path, *text; /* a setting or a whole section */
};

/* Unless such a setting is false or empty, users would notice that it is gone. */
static const struct reason warnings[] = {
	{ "source", "Download the remote configuration and convert that." },
	{ "ipfs_connector.ipfshttp.unpin_disable",
	  "Pinfold unpins content whose pins are removed. To forbid that, deny pins:delete in a "
	  "policy." },
	{ "cluster.follower_mode", "Followers and collaborative clusters cannot move to Pinfold." },
	{ "cluster.disable_repinning",
	  "Pinfold replaces the copies of a lost node after peer.grace." },
	{ "cluster.pin_only_on_trusted_peers",
	  "Pinfold places copies on all of its nodes. Add only the trusted ones." },
	{ "cluster.pin_only_on_untrusted_peers",
	  "Pinfold places copies on all of its nodes. Add only those that should store content." },
	{ "api.pinsvcapi.basic_auth_credentials",
	  "Clients of the Pinning Service API need a key from `pinfold key create`." },
	{ "api.pinsvcapi.ssl_cert_file", "All ports use tls.cert_file." },
	{ "api.restapi.libp2p_listen_multiaddress",
	  "Pinfold serves the REST API only over HTTP and HTTPS." },
};

static const struct reason reasons[] = {
	{ "consensus", "Pinfold keeps its state in a store and needs no consensus." },
	{ "datastore", "Pinfold has its own store. Use `pinfold migrate` for the pins." },
	{ "monitor", "Pinfold probes the nodes itself; see the peer.* options." },
	{ "observations", "Pinfold serves /metrics and reads the OTEL_* variables." },
	{ "allocator", "Pinfold spreads copies over zones and skips full nodes." },
	{ "cluster.peername", "Name the node with `pinfold node set --name`." },
};

struct converter {
	json_t *service, *config, *left;
	const char *dir;
	struct arena *mem;
};

/* The object that holds the last part of a dotted path, which is returned in *name. */
static json_t *parent_of(struct converter *c, json_t *at, const char *path, bool create,
			 const char **name)
{
	for (const char *dot; at && (dot = strchr(path, '.')); path = dot + 1) {
		const char *key = arena_printf(c->mem, "%.*s", (int)(dot - path), path);

		if (create && !json_object_get(at, key))
			json_object_set_new(at, key, json_object());
		at = json_object_get(at, key);
	}
	*name = path;
	return at;
}

/* Removes a setting from the input and returns a reference to it, or NULL. */
static json_t *take(struct converter *c, const char *path)
{
	const char *name;
	json_t *parent = parent_of(c, c->service, path, false, &name);
	json_t *value = json_incref(json_object_get(parent, name));

	json_object_del(parent, name);
	return value;
}

static void report(struct converter *c, const char *path, const char *reason, bool important)
{
	json_array_append_new(c->left, json_pack("{sssssb}", "setting", path, "reason", reason,
						 "important", important));
}

static void leave(struct converter *c, const char *path, const char *reason)
{
	report(c, path, reason, false);
}

static void warn(struct converter *c, const char *path, const char *reason)
{
	report(c, path, reason, true);
}

static bool is_set(const json_t *value)
{
	return json_is_true(value) || json_string_length(value) > 0 || json_array_size(value) > 0 ||
	       json_object_size(value) > 0;
}

static json_t *peek(struct converter *c, const char *path)
{
	const char *name;
	json_t *parent = parent_of(c, c->service, path, false, &name);

	return json_object_get(parent, name);
}

static const struct option_row *find_option(const char *name)
{
	for (size_t i = 0; i < n_option_rows; i++)
		if (strcmp(option_rows[i].name, name) == 0)
			return &option_rows[i];
	return NULL;
}

static const char *text_of(struct converter *c, const struct conversion *rule, const json_t *value)
{
	const char *text = json_string_value(value), *scheme;

	if (json_is_integer(value))
		return arena_printf(c->mem, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
	if (text && rule->how == AS_PATH && *text != '/')
		return arena_printf(c->mem, "%s/%s", c->dir, text);
	if (!text || rule->how != AS_LISTEN)
		return text;
	text = kubo_address_url(slice_str(text), c->mem);
	scheme = strstr(text, "://");
	return scheme ? scheme + 3 : NULL;
}

static void convert(struct converter *c, const struct conversion *rule, json_t *value)
{
	const struct option_row *row = find_option(rule->to);
	const char *text, *name;
	json_t *parent;

	if (json_array_size(value) > 1)
		warn(c, rule->from, "Only the first address was converted.");
	if (json_is_array(value))
		value = json_array_get(value, 0);
	if (!value || json_is_null(value) ||
	    (json_is_string(value) && json_string_length(value) == 0))
		return;
	text = text_of(c, rule, value);
	if (!row || !text || !option_set(row, text, c->mem, arena_new_of(c->mem, struct config))) {
		warn(c, rule->from,
		     arena_printf(c->mem, "%s does not accept this value.", rule->to));
		return;
	}
	parent = parent_of(c, c->config, rule->to, true, &name);
	json_object_set_new(parent, name,
			    json_is_integer(value) ? json_incref(value) : json_string(text));
}

/* The tag that ipfs-cluster spreads copies by becomes the zone, and the others become tags. */
static void add_labels(struct converter *c, json_t *node)
{
	const char *name, *spread;
	json_t *allocator =
		parent_of(c, c->service, "allocator.balanced.allocate_by", false, &name);
	json_t *tags = take(c, "informer.tags.tags"), *list = json_array(), *value;

	spread = json_string_value(json_array_get(json_object_get(allocator, name), 0));
	json_object_foreach(tags, name, value)
	{
		const char *text = json_string_value(value);

		if (text && spread && strcmp(spread, arena_printf(c->mem, "tag:%s", name)) == 0)
			json_object_set(node, "zone", value);
		else if (text)
			json_array_append_new(list, json_sprintf("%s=%s", name, text));
	}
	if (json_array_size(list) > 0)
		json_object_set(node, "tags", list);
	json_decref(list);
	json_decref(tags);
}

static void convert_node(struct converter *c)
{
	static const char path[] = NODE_ADDRESS;
	json_t *address = take(c, path), *node, *nodes;
	struct err why;

	if (!address)
		return;
	node = json_pack("{ss}", "url",
			 kubo_address_url(slice_str(json_string_value(address)
							    ? json_string_value(address)
							    : ""),
					  c->mem));
	add_labels(c, node);
	nodes = json_pack("[o]", node);
	if (config_kubo_objects(nodes, c->mem, arena_new_of(c->mem, struct config), &why))
		json_object_set(c->config, "kubo", nodes);
	else
		warn(c, path, "kubo does not accept this address or the tags of the node.");
	json_decref(nodes);
	json_decref(address);
}

/* Pinfold already reads the ScyllaDB section as it is. */
static void convert_state(struct converter *c)
{
	CLEANUP(buf_free) struct buf notes = { 0 };
	json_t *root = json_pack("{so*}", "state", take(c, "state"));
	struct err why;

	if (config_from_ipfs_cluster(root, &notes, &why) && json_object_get(root, "store"))
		json_object_set(c->config, "store", json_object_get(root, "store"));
	else if (json_object_size(json_object_get(root, "state")) > 0)
		leave(c, "state", "Pinfold has its own store. Use `pinfold migrate` for the pins.");
	for (struct slice rest = buf_slice(&notes); rest.len > 0;)
		leave(c, "state.scylladb",
		      (const char *)arena_copy(c->mem, slice_cut(&rest, '\n')).ptr);
	json_decref(root);
}

#define OPEN_PORT                                                         \
	"This port needed no credentials. Give its clients keys, or set " \
	"ipfs_cluster.anonymous_owner to admin."

/* ipfs-cluster names a variable after the component and the setting, such as CLUSTER_IPFSHTTP_PINTIMEOUT. */
static bool is_variable_of(struct slice name, const char *path)
{
	CLEANUP(buf_free) struct buf expected = { 0 };

	buf_add_str(&expected, "CLUSTER");
	for (const char *at = strchr(path, '.'); *at; at++)
		if (*at != '_')
			buf_add_byte(&expected,
				     *at == '.' ? '_' : (uint8_t)toupper((unsigned char)*at));
	return slice_eq(name, buf_slice(&expected));
}

static bool has_credentials(struct converter *c, const char *path, char *const *environment)
{
	for (; *environment; environment++) {
		struct slice value = slice_str(*environment);

		if (is_variable_of(slice_cut(&value, '='), path))
			return value.len > 0;
	}
	return is_set(peek(c, path));
}

static void warn_of_open_ports(struct converter *c, char *const *environment)
{
	if (is_set(peek(c, "api.restapi")) &&
	    !has_credentials(c, "api.restapi.basic_auth_credentials", environment))
		warn(c, "api.restapi", OPEN_PORT);
	if (is_set(peek(c, "api.ipfsproxy")))
		warn(c, "api.ipfsproxy", OPEN_PORT " Only pin and content commands are served.");
	if (is_set(peek(c, "api.pinsvcapi")) &&
	    !has_credentials(c, "api.pinsvcapi.basic_auth_credentials", environment))
		warn(c, "api.pinsvcapi",
		     "This port needed no credentials. Its clients need a key from `pinfold key "
		     "create`.");
}

static void convert_users(struct converter *c, struct rand *rand)
{
	static const char path[] = "api.restapi.basic_auth_credentials";
	json_t *logins = take(c, path), *users = json_array(), *password, *parent;
	const char *name;

	json_object_foreach(logins, name, password)
	{
		const char *text = json_string_length(password) > 0 && !strchr(name, ':')
					   ? password_user_text(slice_str(name),
								json_slice(password), rand, c->mem)
					   : NULL;

		if (text)
			json_array_append_new(users, json_string(text));
	}
	if (json_array_size(users) < json_object_size(logins))
		warn(c, path,
		     "A user with an invalid name, or with an empty or very long name or password, "
		     "was left out.");
	if (json_array_size(users) > 0) {
		parent = parent_of(c, c->config, "ipfs_cluster.users", true, &name);
		json_object_set(parent, name, users);
	}
	json_decref(users);
	json_decref(logins);
}

/* ---- the settings that are in force ---- */

/* The setting that a variable overrides, if that is converted; otherwise NULL. */
static const char *path_of_variable(struct slice name)
{
	for (size_t i = 0; i < ARRAY_LEN(conversions); i++)
		if (is_variable_of(name, conversions[i].from))
			return conversions[i].from;
	return is_variable_of(name, NODE_ADDRESS) ? NODE_ADDRESS : NULL;
}

static void apply_variable(struct converter *c, struct slice value)
{
	const struct slice name = slice_cut(&value, '=');
	const char *path = path_of_variable(name), *key;
	json_t *number = json_loadb((const char *)value.ptr, value.len, JSON_DECODE_ANY, NULL);
	json_t *parent = path ? parent_of(c, c->service, path, true, &key) : NULL;

	if (!parent ||
	    json_object_set_new(parent, key,
				json_is_integer(number)
					? json_incref(number)
					: json_stringn((const char *)value.ptr, value.len)) != 0)
		warn(c, arena_printf(c->mem, "%.*s", SLICE_FMT(name)),
		     "This variable overrides the file in ipfs-cluster, and was not converted.");
	json_decref(number);
}

/* ipfs-cluster pins on every node unless a factor is set. */
static void apply_default_factors(struct converter *c)
{
	static const char *const names[] = { "replication_factor_min", "replication_factor_max" };
	json_t *cluster = json_object_get(c->service, "cluster");

	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		const json_t *factor = json_object_get(cluster, names[i]);

		if (!json_is_string(factor) && json_number_value(factor) == 0)
			json_object_set_new(cluster, names[i], json_integer(-1));
	}
}

/* Lists the members of each section, and of each component within it. */
static void leave_rest(struct converter *c)
{
	const char *section, *name, *key, *reason = "Pinfold has no equivalent.";
	json_t *members, *value, *inner;

	json_object_foreach(c->service, section, members)
	{
		if (!json_is_object(members))
			leave(c, section, reason);
		json_object_foreach(members, name, value)
		{
			if (!json_is_object(value))
				leave(c, arena_printf(c->mem, "%s.%s", section, name), reason);
			json_object_foreach(value, key, inner) leave(
				c, arena_printf(c->mem, "%s.%s.%s", section, name, key), reason);
		}
	}
}

bool service_json_convert(json_t *service, const char *dir, char *const *environment,
			  struct rand *rand, json_t **out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct converter c = { .service = service, .dir = dir, .mem = mem };

	if (!json_is_object(json_object_get(service, "cluster")) &&
	    !json_object_get(service, "source"))
		return err_set(err, ERR_INVALID,
			       "This is not a service.json of ipfs-cluster: it has no \"cluster\" "
			       "section.");
	c.config = json_object();
	c.left = json_array();
	for (char *const *variable = environment; *variable; variable++)
		if (slice_starts_with(slice_str(*variable), "CLUSTER_"))
			apply_variable(&c, slice_str(*variable));
	apply_default_factors(&c);
	warn_of_open_ports(&c, environment);
	convert_users(&c, rand);
	convert_node(&c);
	convert_state(&c);
	for (size_t i = 0; i < ARRAY_LEN(conversions); i++) {
		json_t *value = take(&c, conversions[i].from);

		convert(&c, &conversions[i], value);
		json_decref(value);
	}
	for (size_t i = 0; i < ARRAY_LEN(warnings); i++) {
		if (!is_set(peek(&c, warnings[i].path)))
			continue;
		warn(&c, warnings[i].path, warnings[i].text);
		json_decref(take(&c, warnings[i].path));
	}
	for (size_t i = 0; i < ARRAY_LEN(reasons); i++) {
		json_t *value = take(&c, reasons[i].path);

		if (value && !json_is_null(value))
			leave(&c, reasons[i].path, reasons[i].text);
		json_decref(value);
	}
	leave_rest(&c);
	*out = json_pack("{soso}", "config", c.config, "not_converted", c.left);
	return true;
}
