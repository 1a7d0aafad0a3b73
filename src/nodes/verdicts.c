#include "nodes/verdicts.h"

#include <inttypes.h>

#include "base/size_text.h"
#include "kubo/classify.h"
#include "kubo/gateway_call.h"
#include "model/excerpt.h"
#include "model/room.h"
#include "nodes/visitors.h"
#include "service/fields.h"

#define DEFAULT_STORAGE_MAX 10000000000 /* "10GB" */

struct judge {
	const struct verdict_facts *facts;
	json_t *json[PROBE_COMMANDS]; /* of each reply that is a success, or NULL */
	const char *peer;             /* "Peer 2" */
	struct arena *mem;
};

static struct node_result result(enum node_verdict verdict, const char *detail, const char *remedy)
{
	return (struct node_result){ .verdict = verdict, .detail = detail, .remedy = remedy };
}

static const struct err *error_of(const struct judge *j, unsigned probe)
{
	return &j->facts->replies[probe].err;
}

static struct node_result not_checked(const struct judge *j, unsigned probe)
{
	const struct err *why = error_of(j, probe);
	const char *command = kubo_probe_command(probe, j->mem);
	const int name_len = (int)strcspn(command, "?");

	if (why->code == ERR_DENIED)
		return result(VERDICT_NOT_CHECKED,
			      arena_printf(j->mem, "The node does not offer or allow %.*s.",
					   name_len, command),
			      NULL);
	return result(VERDICT_NOT_CHECKED,
		      arena_printf(j->mem, "The call of %.*s failed: %s.", name_len, command,
				   why->code == ERR_NONE ? "its reply is malformed" : why->text),
		      NULL);
}

static const json_t *setting(const struct judge *j, enum kubo_probe probe)
{
	return json_object_get(j->json[probe], "Value");
}

/* A setting that the configuration file omits has its default. */
static bool is_known(const struct judge *j, enum kubo_probe probe)
{
	return setting(j, probe) || kubo_setting_is_absent(error_of(j, probe));
}

static struct node_result judge_identity(const struct judge *j)
{
	if (!j->facts->has_clone)
		return result(VERDICT_OK, NULL, NULL);
	return result(
		VERDICT_FAILED,
		arena_printf(j->mem,
			     "%s has a clone: another repository answers with its peer ID, and is "
			     "ignored.",
			     j->peer),
		"`pinfold node ls` shows the clone's URL. Give it its own identity with a new "
		"`ipfs init`, or remove it with `pinfold node rm URL` or from the configuration.");
}

/* node_findings_compare() fails a node whose *import differs from that of the others. */
static struct node_result judge_import(const struct judge *j, const char **import)
{
	const enum import_profile profile = j->facts->profile;
	const char *name = import_profile_names[profile], *beyond;

	*import = NULL;
	if (!is_known(j, PROBE_IMPORT))
		return not_checked(j, PROBE_IMPORT);
	if (profile == IMPORT_PROFILE_NONE) {
		*import = import_settings_text(setting(j, PROBE_IMPORT), j->mem);
		return result(VERDICT_OK, arena_printf(j->mem, "Uploads use %s.", *import), NULL);
	}
	beyond = import_settings_beyond(profile, setting(j, PROBE_IMPORT), j->mem);
	if (!beyond)
		return result(VERDICT_OK, arena_printf(j->mem, "Uploads use %s.", name), NULL);
	return result(
		VERDICT_NOTE,
		arena_printf(j->mem, "Uploads use %s, except for the node's %s.", name, beyond),
		arena_printf(j->mem, "Run `ipfs config profile apply %s` on the node.", name));
}

/* NULL if the proxy, or the lack of one, passes everything on. */
static const char *proxy_fault(const struct judge *j)
{
	if (error_of(j, PROBE_LARGE_BODY)->code == ERR_DENIED)
		return arena_printf(j->mem, "%s cannot take an upload of 2 MiB: %s.", j->peer,
				    error_of(j, PROBE_LARGE_BODY)->text);
	return NULL;
}

static struct node_result judge_optional_commands(const struct judge *j)
{
	const char *refused = "";

	for (unsigned probe = PROBE_FILES_CP; probe <= PROBE_FILES_RM; probe++) {
		const char *command = kubo_probe_command(probe, j->mem);

		if (error_of(j, probe)->code == ERR_DENIED)
			refused = arena_printf(j->mem, "%s%s%.*s", refused, *refused ? ", " : "",
					       (int)strcspn(command, "?"), command);
	}
	if (!*refused)
		return result(VERDICT_OK, NULL, NULL);
	return result(VERDICT_NOTE,
		      arena_printf(j->mem,
				   "It refuses %s, so a garbage collection deletes what has "
				   "arrived of failed pins.",
				   refused),
		      "To keep those blocks, allow these optional commands in API.Authorizations "
		      "or in the proxy.");
}

static struct node_result judge_commands(const struct judge *j)
{
	const char *refused = NULL, *reason = NULL, *proxy = proxy_fault(j);
	unsigned unanswered = 0;

	for (unsigned probe = PROBE_COMMANDS; probe < KUBO_PROBES; probe++) {
		const char *name = kubo_needed_command(probe - PROBE_COMMANDS);

		if (!batch_call_is_answered(&j->facts->replies[probe]))
			unanswered = probe;
		if (error_of(j, probe)->code != ERR_DENIED)
			continue;
		refused = refused ? arena_printf(j->mem, "%s, %s", refused, name) : name;
		reason = exchange_refusal_cause(error_of(j, probe));
	}
	if (refused)
		return result(
			VERDICT_FAILED,
			arena_printf(j->mem, "%s refuses %s: %s.", j->peer, refused, reason),
			"Allow these commands in AllowedPaths of API.Authorizations and restart "
			"Kubo, or allow them in the proxy.");
	if (proxy)
		return result(VERDICT_FAILED, proxy,
			      "Use a proxy that passes on large bodies; the manual's page "
			      "\"Checking nodes\" has a configuration.");
	return unanswered ? not_checked(j, unanswered) : judge_optional_commands(j);
}

static struct node_result judge_gateway(const struct judge *j)
{
	const struct batch_call *call = &j->facts->replies[PROBE_GATEWAY];
	const bool fetches =
		is_known(j, PROBE_NO_FETCH) && !json_is_true(setting(j, PROBE_NO_FETCH));
	struct gateway_head head = { 0 };
	struct err why = call->err;

	if (!j->facts->has_gateway)
		return result(VERDICT_NOT_CHECKED, "Pinfold's gateway is off.", NULL);
	/* A worker that cannot make the other calls may have refused this one too. */
	if (why.code != ERR_NONE && !batch_call_is_answered(&j->facts->replies[PROBE_VERSION]))
		return not_checked(j, PROBE_VERSION);
	if (why.code != ERR_NONE || !gateway_head_parse(call->reply, j->mem, &head, &why))
		return result(
			VERDICT_FAILED,
			arena_printf(j->mem, "%s has no gateway that Pinfold can use: %s.", j->peer,
				     why.text),
			"Set Addresses.Gateway and restart Kubo, or set the node's gateway_url.");
	if (head.status == 406)
		return result(VERDICT_FAILED,
			      arena_printf(j->mem,
					   "%s has a gateway that serves only blocks and CARs "
					   "(HTTP status 406).",
					   j->peer),
			      "Run `ipfs config --json Gateway.DeserializedResponses true` and "
			      "restart Kubo.");
	if (head.status != 200)
		return result(VERDICT_FAILED,
			      arena_printf(j->mem,
					   "%s has a gateway that answers a request for a file "
					   "with HTTP status %u.",
					   j->peer, head.status),
			      "Check the node's gateway_url and Gateway settings.");
	if (fetches)
		return result(VERDICT_NOTE, "Its gateway fetches blocks that the node has lost.",
			      "Run `ipfs config --json Gateway.NoFetch true` and restart Kubo.");
	return result(VERDICT_OK, NULL, NULL);
}

static struct node_result judge_hash_on_read(const struct judge *j)
{
	if (!is_known(j, PROBE_HASH_ON_READ))
		return not_checked(j, PROBE_HASH_ON_READ);
	if (json_is_true(setting(j, PROBE_HASH_ON_READ)))
		return result(VERDICT_OK, NULL, NULL);
	return result(VERDICT_FAILED,
		      arena_printf(j->mem,
				   "%s would give other peers a corrupt block, because "
				   "Datastore.HashOnRead is off.",
				   j->peer),
		      "Run `ipfs config --json Datastore.HashOnRead true` and restart Kubo.");
}

static struct node_result judge_storage_max(const struct judge *j)
{
	const json_t *max = json_object_get(j->json[PROBE_REPO], "StorageMax");

	if (!json_is_number(max))
		return not_checked(j, PROBE_REPO);
	if (json_number_value(max) <= (double)j->facts->keep_free_bytes)
		return result(
			VERDICT_NOTE, /* the item nodes_full has the warning */
			arena_printf(j->mem,
				     "It gets no copies, because its Datastore.StorageMax of %s "
				     "does not exceed planner.keep_free.",
				     size_text(json_number_value(max), j->mem)),
			"Raise Datastore.StorageMax and restart Kubo, or lower planner.keep_free.");
	if (json_number_value(max) != DEFAULT_STORAGE_MAX)
		return result(VERDICT_OK, NULL, NULL);
	return result(
		VERDICT_FAILED,
		arena_printf(j->mem,
			     "%s takes only 10 GB, because Datastore.StorageMax still has Kubo's "
			     "default.",
			     j->peer),
		"Run `ipfs config Datastore.StorageMax SIZE` with a size below that of its disk.");
}

/* On Linux, Kubo's total_space is the space that is available, and free_space includes the reserve of root. */
static struct node_result judge_disk(const struct judge *j)
{
	const json_t *disk = json_object_get(j->json[PROBE_SYSTEM], "diskinfo");
	const json_t *free = json_object_get(disk, "free_space");
	const double total = json_number_value(json_object_get(disk, "total_space"));
	const double max = json_number_value(json_object_get(j->json[PROBE_REPO], "StorageMax"));
	const double used = json_number_value(json_object_get(j->json[PROBE_REPO], "RepoSize"));
	const double room =
		used + (total < json_number_value(free) ? total : json_number_value(free));

	if (!json_is_number(free))
		return not_checked(j, PROBE_SYSTEM);
	if (max <= 0)
		return not_checked(j, PROBE_REPO);
	if (max >= (double)KUBO_STORAGE_UNLIMITED)
		return result(
			VERDICT_NOTE,
			"It has no Datastore.StorageMax, so nothing warns before its disk is full.",
			NULL);
	if ((double)room_nearly_full((uint64_t)max) <= room)
		return result(VERDICT_OK, NULL, NULL);
	return result(VERDICT_FAILED,
		      arena_printf(j->mem,
				   "%s has a Datastore.StorageMax of %s, but its disk can hold "
				   "only %s of content.",
				   j->peer, size_text(max, j->mem), size_text(room, j->mem)),
		      arena_printf(j->mem,
				   "Run `ipfs config Datastore.StorageMax %.0fMB` on the node, or "
				   "give it a larger disk.",
				   0.9 * room / 1e6));
}

static bool enables_gc(const char *argument)
{
	static const char flag[] = "--enable-gc";
	const char *value;

	if (!argument || !slice_starts_with(slice_str(argument), flag))
		return false;
	value = argument + strlen(flag);
	if (*value != '=')
		return *value == '\0';
	return value[1] != '\0' && strchr("tT1", value[1]);
}

static struct node_result judge_own_gc(const struct judge *j)
{
	const json_t *arguments = json_object_get(j->json[PROBE_COMMAND_LINE], "cmdline");

	if (!json_is_array(arguments))
		return not_checked(j, PROBE_COMMAND_LINE);
	for (size_t i = 0; i < json_array_size(arguments); i++)
		if (enables_gc(json_string_value(json_array_get(arguments, i))))
			return result(
				VERDICT_FAILED,
				arena_printf(j->mem,
					     "%s collects garbage by itself, which deletes the "
					     "blocks of running uploads and of lost pins.",
					     j->peer),
				"Restart Kubo without --enable-gc. Pinfold collects its garbage.");
	return result(VERDICT_OK, NULL, NULL);
}

/* The vulnerabilities need a hostile peer, which a node without routing on loopback never meets. */
static struct node_result judge_version(const struct judge *j)
{
	const char *version = doc_string(j->json[PROBE_VERSION], "Version"), *agent;
	const char *remedy = "Upgrade it to Kubo 0.43.2 or newer.";
	const bool isolated = j->facts->only_loopback &&
			      slice_eq_str(json_slice(setting(j, PROBE_ROUTING)), "none");

	if (!*version)
		return not_checked(j, PROBE_VERSION);
	version = arena_printf(j->mem, "%s", excerpt(slice_str(version)).text);
	agent = arena_printf(j->mem, "kubo/%s", version);
	if (kubo_is_vulnerable(agent))
		return result(
			isolated ? VERDICT_NOTE : VERDICT_FAILED,
			arena_printf(j->mem,
				     "%s runs Kubo %s, whose memory a remote peer can exhaust%s.",
				     j->peer, version,
				     isolated ? "; it meets none on loopback" : ""),
			remedy);
	if (kubo_leaks_connections(agent) &&
	    doc_is(j->json[PROBE_REACHABILITY], "reachability", "Public"))
		return result(VERDICT_FAILED,
			      arena_printf(j->mem,
					   "%s is public and runs Kubo %s, which leaks inbound "
					   "connections until it refuses them all.",
					   j->peer, version),
			      remedy);
	if (kubo_leaks_connections(agent) && !isolated)
		return result(VERDICT_NOTE,
			      arena_printf(j->mem,
					   "%s runs Kubo %s, which leaks inbound connections.",
					   j->peer, version),
			      remedy);
	return result(VERDICT_OK, arena_printf(j->mem, "Kubo %s.", version), NULL);
}

static struct node_result judge_reachability(const struct judge *j)
{
	const json_t *reply = j->json[PROBE_REACHABILITY];

	if (!reply)
		return not_checked(j, PROBE_REACHABILITY);
	if (!*doc_string(reply, "reachability"))
		return result(VERDICT_NOT_CHECKED, "This version of Kubo does not report it.",
			      NULL);
	if (doc_is(reply, "reachability", "Public"))
		return result(VERDICT_OK, "It can be dialled from the internet.", NULL);
	if (doc_is(reply, "reachability", "Private"))
		return result(VERDICT_NOTE, "It cannot be dialled from the internet.",
			      "Open or forward its swarm port if others are to fetch from it.");
	return result(VERDICT_NOTE,
		      "Kubo does not know whether it can be dialled from the internet.", NULL);
}

static struct node_result judge_providing(const struct judge *j)
{
	const json_t *sweep = json_object_get(j->json[PROBE_PROVIDING], "Sweep");
	const json_t *queues = json_object_get(sweep, "queues");
	const bool online = doc_is(json_object_get(sweep, "connectivity"), "status", "online");

	if (kubo_providing_is_off(error_of(j, PROBE_PROVIDING)))
		return result(
			VERDICT_NOTE,
			"Providing is off, so only nodes that are connected to it find its "
			"content.",
			"For public content, set Provide.Enabled and a Routing.Type with a DHT.");
	if (json_is_object(json_object_get(j->json[PROBE_PROVIDING], "Legacy")))
		return result(VERDICT_OK, "It uses the legacy provider, which reports no backlog.",
			      NULL);
	if (!queues)
		return not_checked(j, PROBE_PROVIDING);
	return result(online ? VERDICT_OK : VERDICT_NOTE,
		      arena_printf(j->mem,
				   "%" PRId64 " CIDs wait to be announced, and %" PRId64
				   " regions to be announced again%s.",
				   doc_int(queues, "pending_key_provides"),
				   doc_int(queues, "pending_region_reprovides"),
				   online ? "" : "; it is not connected to the DHT"),
		      NULL);
}

/* Kubo does not tell whether it has a swarm key.  A private swarm has bootstrap peers of its own, or none. */
static bool has_joined_public_network(const struct judge *j)
{
	const json_t *peers = setting(j, PROBE_BOOTSTRAP);

	if (j->facts->only_loopback || j->facts->addresses.n == 0)
		return false;
	for (size_t i = 0; i < json_array_size(peers); i++)
		if (visitors_is_public_bootstrap(json_slice(json_array_get(peers, i))))
			return true;
	return false;
}

static struct node_result judge_findable(const struct judge *j)
{
	const json_t *current = setting(j, PROBE_STRATEGY);
	const struct slice strategy =
		json_slice(json_is_string(current) ? current : setting(j, PROBE_OLD_STRATEGY));

	if (!is_known(j, PROBE_BOOTSTRAP))
		return not_checked(j, PROBE_BOOTSTRAP);
	if (!has_joined_public_network(j))
		return result(VERDICT_OK, "It is not part of the public network.", NULL);
	if (kubo_providing_is_off(error_of(j, PROBE_PROVIDING)) ||
	    slice_eq_str(json_slice(setting(j, PROBE_ROUTING)), "none"))
		return result(VERDICT_FAILED,
			      arena_printf(j->mem,
					   "%s announces no content, because providing is off.",
					   j->peer),
			      "Set Provide.Enabled and a Routing.Type with a DHT, and restart "
			      "Kubo. If it is "
			      "meant to be off, run `pinfold status --dismiss nodes_unfindable`.");
	if (!visitors_strategy_has_pins(strategy))
		return result(
			VERDICT_FAILED,
			arena_printf(j->mem,
				     "%s announces no pins, because its provide strategy is %s.",
				     j->peer, excerpt(strategy).text),
			arena_printf(j->mem,
				     "Run `ipfs config %s.Strategy pinned`, and restart Kubo. If "
				     "that strategy "
				     "is meant, run `pinfold status --dismiss nodes_unfindable`.",
				     json_is_string(current) ? "Provide" : "Reprovider"));
	return is_known(j, PROBE_STRATEGY) ? result(VERDICT_OK, NULL, NULL)
					   : not_checked(j, PROBE_STRATEGY);
}

static struct node_result judge_browsers(const struct judge *j)
{
	if (!is_known(j, PROBE_BOOTSTRAP))
		return not_checked(j, PROBE_BOOTSTRAP);
	if (!has_joined_public_network(j))
		return result(VERDICT_OK, "It is not part of the public network.", NULL);
	for (size_t i = 0; i < j->facts->addresses.n; i++)
		if (visitors_browser_can_dial(j->facts->addresses.at[i]))
			return result(VERDICT_OK, NULL, NULL);
	return result(VERDICT_NOTE, "It announces no public address that a browser can dial.",
		      "Open its swarm port, or announce Pinfold's gateway; see \"Reaching "
		      "browsers\" on the "
		      "manual's page \"Setting up a Kubo node\".");
}

static struct node_result judge_filestore(const struct judge *j)
{
	if (!is_known(j, PROBE_FILESTORE))
		return not_checked(j, PROBE_FILESTORE);
	if (!json_is_true(setting(j, PROBE_FILESTORE)))
		return result(VERDICT_OK, NULL, NULL);
	return result(VERDICT_NOTE,
		      "Its filestore is enabled, so copies that were added with --nocopy depend on "
		      "files outside its repository.",
		      "Do not move or change those files, or keep a second copy on another node. "
		      "`ipfs filestore ls` lists them.");
}

/* Kubo's counters are unsigned, and jansson's integers are not. */
static json_t *parse(const struct batch_call *call, enum kubo_probe probe)
{
	const bool has_large_numbers =
		probe == PROBE_REPO || probe == PROBE_COMMAND_LINE || probe == PROBE_SYSTEM;

	if (call->err.code != ERR_NONE || call->reply.len == 0)
		return NULL;
	return json_loadb((const char *)call->reply.ptr, call->reply.len,
			  has_large_numbers ? JSON_DECODE_INT_AS_REAL : 0, NULL);
}

struct node_result verdicts_judge_address(const struct batch_call *calls,
					  const struct peer_row *peer, struct arena *mem)
{
	bool is_answered = false;

	for (size_t i = 0; i < PROBE_ID_CALLS; i++) {
		CLEANUP(json_decref) json_t *reply = parse(&calls[i], PROBE_VERSION);
		const char *id = doc_string(reply, "ID");

		is_answered |= *id != '\0';
		if (*id && !slice_eq_str(peer->peer_id, id))
			return result(
				VERDICT_FAILED,
				arena_printf(mem,
					     "The URL of node %" PRIu32
					     " leads to several nodes: %s has answered there too.",
					     peer->peer_no, excerpt(slice_str(id)).text),
				"Give each Kubo its own URL, without a load balancer. Then run "
				"`pinfold node verify` on each, because pins may be on the wrong "
				"one.");
	}
	return is_answered ? result(VERDICT_OK, NULL, NULL)
			   : result(VERDICT_NOT_CHECKED, "No call of id was answered.", NULL);
}

void verdicts_judge(const struct verdict_facts *facts, struct arena *mem, struct node_findings *out)
{
	struct judge j = { .facts = facts,
			   .peer = arena_printf(mem, "Node %" PRIu32, out->peer),
			   .mem = mem };

	for (enum kubo_probe probe = 0; probe < PROBE_COMMANDS; probe++)
		j.json[probe] = parse(&facts->replies[probe], probe);
	out->results[NODE_CHECK_IDENTITY] = judge_identity(&j);
	out->results[NODE_CHECK_IMPORT] = judge_import(&j, &out->import);
	out->results[NODE_CHECK_COMMANDS] = judge_commands(&j);
	out->results[NODE_CHECK_GATEWAY] = judge_gateway(&j);
	out->results[NODE_CHECK_HASH_ON_READ] = judge_hash_on_read(&j);
	out->results[NODE_CHECK_STORAGE_MAX] = judge_storage_max(&j);
	out->results[NODE_CHECK_OWN_GC] = judge_own_gc(&j);
	out->results[NODE_CHECK_VERSION] = judge_version(&j);
	out->results[NODE_CHECK_DISK] = judge_disk(&j);
	out->results[NODE_CHECK_REACHABILITY] = judge_reachability(&j);
	out->results[NODE_CHECK_PROVIDING] = judge_providing(&j);
	out->results[NODE_CHECK_FINDABLE] = judge_findable(&j);
	out->results[NODE_CHECK_BROWSERS] = judge_browsers(&j);
	out->results[NODE_CHECK_FILESTORE] = judge_filestore(&j);
	for (enum kubo_probe probe = 0; probe < PROBE_COMMANDS; probe++)
		json_decref(j.json[probe]);
}
