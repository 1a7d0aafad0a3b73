#include "model/ipns.h"

#include <assert.h>
#include <ctype.h>

#include "model/cid.h"
#include "model/excerpt.h"
#include "model/multibase.h"
#include "model/peer_id.h"

#define LABEL_MAX 63

static void skip(struct slice *text, const char *prefix)
{
	const size_t n = strlen(prefix);

	if (slice_starts_with(*text, prefix))
		*text = SLICE_OF(text->ptr + n, text->len - n);
}

struct ipns_name ipns_name_of_peer(struct slice id)
{
	uint8_t bytes[2 + PEER_ID_MAX] = { 1, CODEC_LIBP2P_KEY };
	struct ipns_name name = { .is_key = true };
	char encoded[MULTIBASE_TEXT_MAX];
	size_t len;

	assert(id.len <= PEER_ID_MAX);
	memcpy(bytes + 2, id.ptr, id.len);
	len = multibase_encode('k', SLICE_OF(bytes, 2 + id.len), encoded);
	assert(len <= IPNS_NAME_MAX);
	memcpy(name.text, encoded, len);
	return name;
}

static bool parse_key(struct slice text, struct ipns_name *out)
{
	struct err ignored;
	struct peer_id id;

	if (!peer_id_parse(text, &id, &ignored))
		return false;
	*out = ipns_name_of_peer(peer_id_slice(&id));
	return true;
}

static bool parse_domain(struct slice text, struct ipns_name *out)
{
	struct ipns_name name = { 0 };
	size_t label = 0;

	text.len -= slice_ends_with(text, ".");
	if (text.len > IPNS_NAME_MAX || slice_count(text, '.') == 0)
		return false;
	for (size_t i = 0; i < text.len; i++) {
		const uint8_t c = text.ptr[i] >= 'A' && text.ptr[i] <= 'Z' ? text.ptr[i] + 'a' - 'A'
									   : text.ptr[i];

		if (c == '.' ? label == 0
			     : !c || !strchr("abcdefghijklmnopqrstuvwxyz0123456789-_", c))
			return false;
		label = c == '.' ? 0 : label + 1;
		if (label > LABEL_MAX)
			return false;
		name.text[i] = (char)c;
	}
	if (label > 0)
		*out = name;
	return label > 0;
}

bool ipns_name_parse(struct slice text, struct ipns_name *out, struct err *err)
{
	struct slice name = text;
	struct err ignored;
	struct cid cid;

	skip(&name, slice_starts_with(name, "/") ? "/ipns/" : "ipns://");
	name.len -= slice_ends_with(name, "/");
	if (parse_key(name, out) || parse_domain(name, out))
		return true;
	if (slice_starts_with(name, "/ipfs/") || slice_starts_with(name, "ipfs://") ||
	    cid_parse(name, &cid, NULL, &ignored))
		return err_set(err, ERR_INVALID,
			       "\"%s\" is a CID, which never changes; use `pinfold pin add`",
			       excerpt(text).text);
	if (slice_count(name, '/') > 0)
		return err_set(err, ERR_INVALID,
			       "\"%s\" is a path or URL; give only the IPNS key or the domain",
			       excerpt(text).text);
	return err_set(err, ERR_INVALID,
		       "\"%s\" is neither an IPNS key (k51...) nor a domain in ASCII (example.org)",
		       excerpt(text).text);
}

bool site_label_parse(struct slice text, struct site_label *out, struct err *err)
{
	bool ok = text.len > 0 && text.len <= SITE_LABEL_MAX && isalnum(text.ptr[0]);

	*out = (struct site_label){ 0 };
	for (size_t i = 0; ok && i < text.len; i++) {
		ok = isalnum(text.ptr[i]) || text.ptr[i] == '-' || text.ptr[i] == '_';
		out->text[i] = (char)tolower(text.ptr[i]);
	}
	return ok || err_set(err, ERR_INVALID,
			     "\"%s\" cannot be the name of a site; use up to %d letters, digits, "
			     "hyphens and underscores, such as docs",
			     excerpt(text).text, SITE_LABEL_MAX);
}

static const struct ipns_record *find(const struct ipns_records *all, const struct ipns_name *key)
{
	for (size_t i = 0; i < all->n; i++)
		if (strcmp(all->at[i].key.text, key->text) == 0)
			return &all->at[i];
	return NULL;
}

static int record_cmp(const struct ipns_record *a, const struct ipns_record *b)
{
	if (a->sequence != b->sequence)
		return a->sequence > b->sequence ? 1 : -1;
	return (a->valid_until > b->valid_until) - (a->valid_until < b->valid_until);
}

int ipns_records_cmp(const struct ipns_records *a, const struct ipns_records *b)
{
	int order = 0;

	for (size_t i = 0; i < a->n && order >= 0; i++) {
		const struct ipns_record *other = find(b, &a->at[i].key);

		if (other && record_cmp(&a->at[i], other) != 0)
			order = record_cmp(&a->at[i], other);
	}
	return order;
}

void ipns_records_merge(struct ipns_records *known, const struct ipns_records *seen)
{
	struct ipns_records all = *seen;

	for (size_t i = 0; i < known->n; i++) {
		const struct ipns_record *same = find(&all, &known->at[i].key);

		if (same && record_cmp(&known->at[i], same) > 0)
			all.at[same - all.at] = known->at[i];
		else if (!same && all.n < IPNS_RECORDS_MAX)
			all.at[all.n++] = known->at[i];
	}
	*known = all;
}
