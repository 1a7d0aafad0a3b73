#include "migrate/peer_map.h"

#include "base/text_input.h"
#include "model/peer_id.h"
#include "store/store.h"
#include "json/json_reader.h"
#include "json/json_split.h"

#define SETTING   SLICE_LIT("migration.peers")
#define SWAPS_MAX 10

struct slice peer_text_of(struct slice binary, struct arena *mem)
{
	char text[PEER_ID_TEXT_MAX];
	struct err ignored;
	struct peer_id id;

	if (!peer_id_decode(binary, &id, &ignored))
		return SLICE_LIT("");
	return arena_copy(mem, SLICE_OF(text, peer_id_text(&id, text)));
}

struct slice peer_binary_of(struct slice text, struct arena *mem)
{
	struct err ignored;
	struct peer_id id;

	return peer_id_parse(text, &id, &ignored) ? arena_copy(mem, peer_id_slice(&id))
						  : SLICE_LIT("");
}

static struct peer_pair *find_pair(const struct peer_map *map, struct slice cluster)
{
	for (size_t i = 0; i < map->n; i++)
		if (slice_eq(map->at[i].cluster, cluster))
			return &map->at[i];
	return NULL;
}

static bool add_pair(struct peer_map *map, struct slice cluster_text, struct slice kubo_text,
		     struct arena *mem, struct err *err)
{
	struct peer_id cluster, kubo;
	struct peer_pair *pair;

	if (!peer_id_parse(cluster_text, &cluster, err))
		return err_wrap(err, "cluster peer");
	if (!peer_id_parse(kubo_text, &kubo, err))
		return err_wrap(err, "Kubo node");
	pair = find_pair(map, peer_id_slice(&cluster));
	if (pair) { /* the newest pair goes last, for peer_map_cluster() */
		map->n--;
		memmove(pair, pair + 1, (size_t)(map->at + map->n - pair) * sizeof(*pair));
	}
	map->at = arena_grow(mem, map->at, map->n, &map->cap, sizeof(*map->at));
	map->at[map->n++] = (struct peer_pair){ arena_copy(mem, peer_id_slice(&cluster)),
						arena_copy(mem, peer_id_slice(&kubo)) };
	return true;
}

static bool add_peer(struct peer_map *map, const json_t *peer, struct arena *mem, struct err *err)
{
	const json_t *id = json_object_get(peer, "id");
	const json_t *kubo = json_object_get(json_object_get(peer, "ipfs"), "id");

	if (!json_is_string(id))
		return err_set(err, ERR_INVALID,
			       "Each peer in the peer map must be a JSON object with the fields id "
			       "and ipfs.id.");
	if (json_string_length(kubo) > 0)
		return add_pair(map, json_slice(id), json_slice(kubo), mem, err);
	map->offline++;
	return true;
}

/* One peer, or an array of peers. */
static bool add_value(struct peer_map *map, struct slice text, struct arena *mem, struct err *err)
{
	static const struct json_limits limits = { .max_depth = 8 };
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	const json_t *peer;
	size_t i;

	if (!json_parse(text, &limits, &doc, err))
		return false;
	json_array_foreach(json_root(doc), i,
			   peer) if (!add_peer(map, peer, mem, err)) return false;
	return json_is_array(json_root(doc)) || add_peer(map, json_root(doc), mem, err);
}

#define SEPARATORS  " \t,;|\"'"
#define ID_TEXT_MIN 40 /* a longer word is taken for a peer id, even a damaged one */

struct line_reader {
	const uint8_t *start; /* of the text */
	bool has_pairs;
	bool kubo_first;    /* as the header says */
	struct slice title; /* the first line above the pairs that holds no id */
};

static struct slice next_word(struct slice *rest)
{
	size_t from = 0, to;
	struct slice word;

	while (from < rest->len && strchr(SEPARATORS, rest->ptr[from]))
		from++;
	for (to = from; to < rest->len && !strchr(SEPARATORS, rest->ptr[to]);)
		to++;
	word = SLICE_OF(rest->ptr + from, to - from);
	*rest = SLICE_OF(rest->ptr + to, rest->len - to);
	return word;
}

static bool holds_id(struct slice line)
{
	while (line.len > 0)
		if (next_word(&line).len >= ID_TEXT_MIN)
			return true;
	return false;
}

static bool names_kubo_first(struct slice header, struct arena *mem)
{
	const char *text = (const char *)arena_copy(mem, header).ptr;
	const char *kubo = strcasestr(text, "kubo"), *cluster = strcasestr(text, "cluster");
	const char *ipfs = strcasestr(text, "ipfs");

	if (!cluster)
		return false;
	return (kubo && kubo < cluster) || (ipfs && ipfs + strlen("ipfs-") < cluster);
}

static bool not_a_pair(struct err *err)
{
	return err_set(err, ERR_INVALID,
		       "Expected a cluster peer id and a Kubo peer id on each line.");
}

/* Below a header, a table may have further columns, such as a host name. */
static bool find_two_ids(struct slice line, struct slice *first, struct slice *second)
{
	struct slice ids[2];
	size_t n = 0;

	while (line.len > 0) {
		struct slice word = next_word(&line);

		if (word.len < ID_TEXT_MIN || slice_count(word, '.') > 0)
			continue;
		if (n == ARRAY_LEN(ids))
			return false;
		ids[n++] = word;
	}
	if (n < ARRAY_LEN(ids))
		return false;
	*first = ids[0];
	*second = ids[1];
	return true;
}

static bool add_line(struct peer_map *map, struct line_reader *r, struct slice line,
		     struct arena *mem, struct err *err)
{
	struct slice rest = text_trim(slice_cut(&line, '#')), whole = rest;
	struct slice first = next_word(&rest), second = next_word(&rest), more = next_word(&rest);

	if (first.len == 0 || slice_starts_with(first, "//") || slice_starts_with(first, "```"))
		return true;
	if (!r->has_pairs && !holds_id(whole)) {
		r->title = r->title.ptr ? r->title : whole;
		r->kubo_first = names_kubo_first(whole, mem);
		return true;
	}
	if (second.len == 0)
		return not_a_pair(err);
	if (more.len > 0 && !slice_starts_with(more, "//") &&
	    !(r->title.ptr && find_two_ids(whole, &first, &second)))
		return err_set(err, ERR_INVALID, "Text follows the id of the Kubo node.");
	r->has_pairs = true;
	return add_pair(map, r->kubo_first ? second : first, r->kubo_first ? first : second, mem,
			err);
}

static bool add_json(struct peer_map *map, struct slice *text, struct arena *mem, struct err *err)
{
	struct json_scan scan = { 0 };
	struct slice value = *text;

	if (!json_scan_value(&scan, *text, &value.len))
		return err_set(err, ERR_INVALID, "The list of peers ends inside a JSON value.");
	*text = SLICE_OF(text->ptr + value.len, text->len - value.len);
	return add_value(map, value, mem, err);
}

static bool name_line(const struct line_reader *r, const uint8_t *at, struct err *err)
{
	return err_wrap(err, "line %zu",
			1 + slice_count(SLICE_OF(r->start, (size_t)(at - r->start)), '\n'));
}

bool peer_map_parse(struct slice text, struct arena *mem, struct peer_map *map, struct err *err)
{
	struct line_reader r = { text.ptr };

	for (text = text_trim(text); text.len > 0; text = text_trim(text)) {
		const uint8_t *at = text.ptr;
		bool is_json = *at == '{' || *at == '[';

		r.has_pairs |= is_json;
		if (is_json ? !add_json(map, &text, mem, err)
			    : !add_line(map, &r, slice_cut(&text, '\n'), mem, err))
			return name_line(&r, at, err);
	}
	return r.has_pairs || !r.title.ptr || not_a_pair(err) || name_line(&r, r.title.ptr, err);
}

struct slice peer_map_text(const struct peer_map *map, struct arena *mem)
{
	CLEANUP(buf_free) struct buf text = { 0 };

	for (size_t i = 0; i < map->n; i++) {
		buf_add_slice(&text, peer_text_of(map->at[i].cluster, mem));
		buf_add_byte(&text, ' ');
		buf_add_slice(&text, peer_text_of(map->at[i].kubo, mem));
		buf_add_byte(&text, '\n');
	}
	return arena_copy(mem, buf_slice(&text));
}

struct slice_list peer_map_holders(const struct peer_map *map, const struct cluster_pin *pin,
				   struct arena *mem)
{
	bool everywhere = pin->rf_max == REPLICAS_EVERYWHERE;
	size_t n = everywhere ? map->n : pin->allocations.n;
	struct slice_list holders = { arena_new_array(mem, struct slice, n), 0 };

	for (size_t i = 0; i < n; i++) {
		const struct peer_pair *pair =
			everywhere ? &map->at[i] : find_pair(map, pin->allocations.at[i]);

		if (!pair)
			return (struct slice_list){ 0 };
		if (!slice_list_has(holders, pair->kubo))
			holders.at[holders.n++] = pair->kubo;
	}
	return holders;
}

struct slice peer_map_cluster(const struct peer_map *map, struct slice kubo)
{
	for (size_t i = map->n; i-- > 0;)
		if (slice_eq(map->at[i].kubo, kubo))
			return map->at[i].cluster;
	return (struct slice){ 0 };
}

bool peer_map_load(struct store *store, struct arena *mem, struct peer_map *map, struct err *err)
{
	const struct setting *row;

	return store_setting(store, SETTING, mem, &row, err) &&
	       (!row || peer_map_parse(row->value, mem, map, err));
}

bool peer_map_save(struct store *store, const struct peer_map *map, struct err *err)
{
	for (int i = 0; i < SWAPS_MAX; i++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct setting next = { .name = SETTING };
		struct peer_map all = { 0 };
		const struct setting *row;
		bool done;

		if (!store_setting(store, SETTING, mem, &row, err) ||
		    (row && !peer_map_parse(row->value, mem, &all, err)) ||
		    !peer_map_parse(peer_map_text(map, mem), mem, &all, err))
			return false;
		next.value = peer_map_text(&all, mem);
		if (!store_swap_row(store, TABLE_SETTINGS, row, &next, &done, err))
			return false;
		if (done)
			return store_sync(store, store_mark(store), err);
	}
	return err_set(err, ERR_UNAVAILABLE,
		       "Another migration is changing the mapping of ipfs-cluster peers to Kubo "
		       "nodes; retry.");
}
