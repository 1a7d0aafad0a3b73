/* id, version and repo/stat of the IPFS proxy, from what the nodes have last reported. */
#include "role/api/ipfs_cluster/proxy.h"

/* *out is NULL if it has replied. */
static bool read_local_node(struct call *c, const struct peer_row **out, struct err *err)
{
	struct slice_list none;
	struct ic_peers peers;
	struct ic_query q;

	if (!ic_query_read(c, &q, err) || !proxy_args(c, &q, 0, 0, &none, err) ||
	    !ic_peers_read(c, true, &peers, err))
		return false;
	*out = peers.n > 0 ? &peers.at[0] : NULL;
	return *out || reply_error(c, API_UNAVAILABLE, "Pinfold has no Kubo node yet");
}

bool proxy_id(struct call *c, struct err *err)
{
	struct json_writer w = reply_writer(c);
	const struct peer_row *node;

	if (!read_local_node(c, &node, err))
		return false;
	if (!node)
		return true;
	json_begin_object(&w);
	json_key_str(&w, "ID", node->peer_id);
	json_key_cstr(&w, "PublicKey", "");
	json_key_strings(&w, "Addresses", node->addresses);
	json_key_str(&w, "AgentVersion", node->agent);
	json_key_strings(&w, "Protocols", (struct slice_list){ 0 });
	json_end_object(&w);
	return reply_json(c, 200);
}

bool proxy_version(struct call *c, struct err *err)
{
	struct json_writer w = reply_writer(c);
	const struct peer_row *node;
	struct slice agent;

	if (!read_local_node(c, &node, err))
		return false;
	if (!node)
		return true;
	agent = node->agent; /* kubo/VERSION/COMMIT */
	slice_cut(&agent, '/');
	json_begin_object(&w);
	json_key_str(&w, "Version", slice_cut(&agent, '/'));
	json_key_str(&w, "Commit", slice_cut(&agent, '/'));
	json_key_cstr(&w, "Repo", "");
	json_key_cstr(&w, "System", "");
	json_key_cstr(&w, "Golang", "");
	json_end_object(&w);
	return reply_json(c, 200);
}

bool proxy_repo_stat(struct call *c, struct err *err)
{
	struct json_writer w = reply_writer(c);
	uint64_t used = 0, capacity = 0;
	struct ic_peers peers;

	if (!call_sees_node_usage(c))
		return reply_denied(c, VERDICT_DENIED,
				    "the disk use of nodes is shown only to operators");
	if (!ic_peers_read(c, false, &peers, err))
		return false;
	for (size_t i = 0; i < peers.n; i++) {
		if (!peer_is_up(&peers.at[i], call_liveness(c)))
			continue;
		used += peers.at[i].used_bytes;
		capacity += peers.at[i].capacity_bytes;
	}
	json_begin_object(&w);
	json_key_u64(&w, "RepoSize", used);
	json_key_u64(&w, "StorageMax", capacity);
	/* As Kubo answers with size-only.  kubo-rpc-client fails without these members. */
	json_key_u64(&w, "NumObjects", 0);
	json_key_cstr(&w, "RepoPath", "");
	json_key_cstr(&w, "Version", "");
	json_end_object(&w);
	return reply_json(c, 200);
}
