/* The pure part of node_checks.h: the codec, and the results that concern several nodes. */
#include <assert.h>
#include <inttypes.h>

#include "service/fields.h"
#include "service/node_checks.h"

const char *node_check_name(enum node_check check)
{
	static const char *const names[NODE_CHECKS] = {
		[NODE_CHECK_CONNECT] = "connect",
		[NODE_CHECK_IDENTITY] = "identity",
		[NODE_CHECK_IMPORT] = "import",
		[NODE_CHECK_COMMANDS] = "commands",
		[NODE_CHECK_GATEWAY] = "gateway",
		[NODE_CHECK_HASH_ON_READ] = "hash_on_read",
		[NODE_CHECK_STORAGE_MAX] = "storage_max",
		[NODE_CHECK_DISK] = "disk",
		[NODE_CHECK_ADDRESS] = "address",
		[NODE_CHECK_BLOCK_STORE] = "block_store",
		[NODE_CHECK_FINDABLE] = "findable",
		[NODE_CHECK_BROWSERS] = "browsers",
		[NODE_CHECK_OWN_GC] = "own_gc",
		[NODE_CHECK_VERSION] = "version",
		[NODE_CHECK_REACHABILITY] = "reachability",
		[NODE_CHECK_PROVIDING] = "providing",
		[NODE_CHECK_FILESTORE] = "filestore",
	};

	assert(check < NODE_CHECKS);
	return names[check];
}

const char *node_verdict_name(enum node_verdict verdict)
{
	static const char *const names[NODE_VERDICTS] = {
		[VERDICT_NOT_CHECKED] = "not_checked",
		[VERDICT_OK] = "ok",
		[VERDICT_NOTE] = "note",
		[VERDICT_FAILED] = "failed",
	};

	assert(verdict < NODE_VERDICTS);
	return names[verdict];
}

void sharers_add(struct sharers *sharers, uint32_t peer)
{
	for (size_t i = 0; i < sharers->n; i++)
		if (sharers->peers[i] == peer)
			return;
	if (sharers->n < SHARERS_MAX)
		sharers->peers[sharers->n++] = peer;
}

static bool is_dismissed(const struct node_findings *f, enum node_check check)
{
	return f->dismissed.checks >> check & 1;
}

bool node_check_needs_attention(const struct node_findings *f, enum node_check check)
{
	const enum node_verdict verdict = f->results[check].verdict;

	if (is_dismissed(f, check))
		return false;
	if (check == NODE_CHECK_BROWSERS)
		return verdict == VERDICT_NOTE;
	return check < NODE_CHECKS_THAT_FAIL && verdict == VERDICT_FAILED;
}

/* ---- the codec ---- */

/* A node's words may have been cut within a character. */
static void set_text(json_t *object, const char *name, const char *text)
{
	CLEANUP(arena_free) struct arena *mem = NULL;
	char *ascii;

	if (!text || json_object_set_new(object, name, json_string(text)) == 0)
		return;
	mem = arena_new();
	ascii = arena_printf(mem, "%s", text);
	for (char *c = ascii; *c; c++)
		if ((unsigned char)*c > '~')
			*c = '?';
	doc_set_text(object, name, ascii);
}

json_t *node_findings_encode(const struct node_findings *f)
{
	json_t *results = json_object(), *gaps = json_array();
	json_t *body = json_pack("{sI so so sb}", "checked_at", (json_int_t)f->checked_at,
				 "results", results, "gaps", gaps, "relayed", f->relayed);

	set_text(body, "import", f->import);
	for (enum node_check check = 0; check < NODE_CHECKS; check++) {
		const struct node_result *r = &f->results[check];
		json_t *result = json_pack("{ss}", "verdict", node_verdict_name(r->verdict));

		set_text(result, "detail", r->detail);
		set_text(result, "remedy", r->remedy);
		if (is_dismissed(f, check))
			json_object_set_new(result, "dismissed", json_true());
		json_object_set_new(results, node_check_name(check), result);
	}
	for (size_t i = 0; i < f->n_gaps; i++) {
		json_t *gap = json_pack("{sI}", "peer", (json_int_t)f->gaps[i].peer);

		set_text(gap, "reason", f->gaps[i].reason);
		json_array_append_new(gaps, gap);
	}
	if (f->dismissed.corrupt_blocks > 0)
		json_object_set_new(body, "dismissed_corrupt_blocks",
				    json_integer((json_int_t)f->dismissed.corrupt_blocks));
	if (f->sharers.n > 0)
		json_object_set_new(body, "sharers", json_array());
	for (size_t i = 0; i < f->sharers.n; i++)
		json_array_append_new(json_object_get(body, "sharers"),
				      json_integer(f->sharers.peers[i]));
	return body;
}

static const char *text_of(const json_t *object, const char *name, struct arena *mem)
{
	const char *text = json_string_value(json_object_get(object, name));

	return text ? arena_printf(mem, "%s", text) : NULL;
}

static struct node_result decode_result(const json_t *object, struct arena *mem)
{
	struct node_result r = { .detail = text_of(object, "detail", mem),
				 .remedy = text_of(object, "remedy", mem) };

	for (enum node_verdict verdict = 0; verdict < NODE_VERDICTS; verdict++)
		if (doc_is(object, "verdict", node_verdict_name(verdict)))
			r.verdict = verdict;
	if (r.verdict == VERDICT_FAILED && (!r.detail || !r.remedy))
		r.verdict = VERDICT_NOT_CHECKED;
	return r;
}

struct node_findings node_findings_decode(uint32_t peer, const json_t *body, struct arena *mem)
{
	const json_t *results = json_object_get(body, "results");
	const json_t *gaps = json_object_get(body, "gaps");
	const json_t *sharers = json_object_get(body, "sharers");
	const int64_t checked_at = doc_int(body, "checked_at");
	const int64_t corrupt_blocks = doc_int(body, "dismissed_corrupt_blocks");
	struct node_findings f = {
		.peer = peer,
		.dismissed.corrupt_blocks = corrupt_blocks > 0 ? (uint64_t)corrupt_blocks : 0,
		.checked_at = checked_at > 0 && checked_at < TIME_TEXT_END ? checked_at : 0,
		.import = text_of(body, "import", mem),
		.gaps = arena_new_array(mem, struct node_gap, json_array_size(gaps) + 1),
		.relayed = json_is_true(json_object_get(body, "relayed")),
	};

	for (enum node_check check = 0; check < NODE_CHECKS; check++) {
		const json_t *result = json_object_get(results, node_check_name(check));

		f.results[check] = decode_result(result, mem);
		if (json_is_true(json_object_get(result, "dismissed")))
			f.dismissed.checks |= UINT32_C(1) << check;
	}
	for (size_t i = 0; i < json_array_size(gaps); i++) {
		const int64_t other = doc_int(json_array_get(gaps, i), "peer");
		const char *reason = text_of(json_array_get(gaps, i), "reason", mem);

		if (other > 0 && other <= UINT32_MAX && reason)
			f.gaps[f.n_gaps++] =
				(struct node_gap){ .peer = (uint32_t)other, .reason = reason };
	}
	for (size_t i = 0; i < json_array_size(sharers); i++) {
		const int64_t other = json_integer_value(json_array_get(sharers, i));

		if (other > 0 && other <= UINT32_MAX && other != peer)
			sharers_add(&f.sharers, (uint32_t)other);
	}
	return f;
}

/* ---- results that concern several nodes ---- */

const struct node_findings *node_findings_of(const struct node_findings *all, size_t n,
					     uint32_t peer)
{
	for (size_t i = 0; i < n; i++)
		if (all[i].peer == peer)
			return &all[i];
	return NULL;
}

static void drop_gaps_to_strangers(struct node_findings *f, const struct node_findings *all,
				   size_t n)
{
	size_t kept = 0;

	for (size_t i = 0; i < f->n_gaps; i++)
		if (node_findings_of(all, n, f->gaps[i].peer))
			f->gaps[kept++] = f->gaps[i];
	f->n_gaps = kept;
}

static struct node_result judge_gaps(const struct node_findings *f, struct arena *mem)
{
	const char *peers = "";
	const char *detail;

	assert(f->n_gaps > 0);
	for (size_t i = 0; i < f->n_gaps; i++)
		peers = arena_printf(mem, "%s%s%" PRIu32, peers, i > 0 ? ", " : "",
				     f->gaps[i].peer);
	detail = arena_printf(mem, "Node %" PRIu32 " cannot connect to node%s %s: %s.", f->peer,
			      f->n_gaps > 1 ? "s" : "", peers, f->gaps[0].reason);
	if (f->relayed)
		return (struct node_result){
			.verdict = VERDICT_NOTE,
			.detail = arena_printf(mem, "%s The server relays their copies.", detail),
		};
	return (struct node_result){
		.verdict = VERDICT_FAILED,
		.detail = detail,
		.remedy =
			"Open the swarm port, and compare Swarm.AddrFilters, Addresses.NoAnnounce "
			"and swarm.key on these nodes. Or set peer.relay to copy through the "
			"server.",
	};
}

static size_t count_alike(const struct node_findings *all, size_t n, const char *import)
{
	size_t alike = 0;

	for (size_t i = 0; i < n; i++)
		alike += all[i].import && strcmp(all[i].import, import) == 0;
	return alike;
}

/* The first of the nodes with the most common settings, which is the oldest member among them. */
static const struct node_findings *usual_importer(const struct node_findings *all, size_t n)
{
	const struct node_findings *usual = NULL;
	size_t most = 0;

	for (size_t i = 0; i < n && most <= n / 2; i++) {
		const size_t alike = all[i].import ? count_alike(all, n, all[i].import) : 0;

		if (alike <= most)
			continue;
		most = alike;
		usual = &all[i];
	}
	return usual;
}

static struct node_result judge_odd_import(const struct node_findings *f,
					   const struct node_findings *usual, struct arena *mem)
{
	return (struct node_result){
		.verdict = VERDICT_FAILED,
		.detail = arena_printf(mem,
				       "The same upload gets different CIDs: node %" PRIu32
				       " imports with %s, and node %" PRIu32 " with %s.",
				       f->peer, f->import, usual->peer, usual->import),
		.remedy = "Give all nodes the same Import settings, or set upload.profile.",
	};
}

/* Sharing is mutual, and ends when the other node is removed. */
static void match_sharers(struct node_findings *f, struct node_findings *all, size_t n)
{
	const struct sharers found = f->sharers;

	f->sharers.n = 0;
	for (size_t i = 0; i < found.n; i++) {
		const struct node_findings *other = node_findings_of(all, n, found.peers[i]);

		if (!other)
			continue;
		sharers_add(&f->sharers, other->peer);
		sharers_add(&all[other - all].sharers, f->peer);
	}
}

static struct node_result judge_sharing(const struct node_findings *f, struct arena *mem)
{
	const char *peers = "";

	for (size_t i = 0; i < f->sharers.n; i++)
		peers = arena_printf(mem, "%s%s%" PRIu32, peers, i > 0 ? ", " : "",
				     f->sharers.peers[i]);
	return (struct node_result){
		.verdict = VERDICT_FAILED,
		.detail = arena_printf(
			mem,
			"Node %" PRIu32
			" shares its block store with node%s %s. Their copies are one copy, and a "
			"garbage collection on one deletes the content of the other.",
			f->peer, f->sharers.n > 1 ? "s" : "", peers),
		.remedy = "Give each node its own directory, bucket or prefix, with a copy of the "
			  "blocks, and run `pinfold node check`. Never run `ipfs repo gc` on these "
			  "nodes before that.",
	};
}

void node_findings_compare(struct node_findings *all, size_t n, struct arena *mem)
{
	const struct node_findings *usual = usual_importer(all, n);

	for (struct node_findings *f = all; f < all + n; f++)
		match_sharers(f, all, n);
	for (struct node_findings *f = all; f < all + n; f++) {
		if (f->sharers.n > 0)
			f->results[NODE_CHECK_BLOCK_STORE] = judge_sharing(f, mem);
		if (is_dismissed(f, NODE_CHECK_FINDABLE) &&
		    f->results[NODE_CHECK_FINDABLE].verdict == VERDICT_FAILED)
			f->results[NODE_CHECK_FINDABLE].verdict = VERDICT_NOTE;
		drop_gaps_to_strangers(f, all, n);
		if (f->n_gaps > 0)
			f->results[NODE_CHECK_CONNECT] = judge_gaps(f, mem);
		if (f->import && strcmp(f->import, usual->import) != 0)
			f->results[NODE_CHECK_IMPORT] = judge_odd_import(f, usual, mem);
	}
}
