#include "service/follows/publish.h"

#include <assert.h>
#include <inttypes.h>

#include "model/copy_status.h"
#include "service/deny.h"
#include "service/follows/author.h"
#include "service/follows/current.h"
#include "service/pins/pin_ask.h"
#include "service/recovery.h"
#include "service/removal.h"

static bool refuse(struct pins_result *result, enum pins_outcome outcome, const char *why)
{
	*result = (struct pins_result){ .outcome = outcome, .why = why };
	return true;
}

static bool is_done(const struct pins_result *result)
{
	return result->outcome == PINS_DONE;
}

static bool take_verdict(const struct publishing *p, enum site_verdict verdict,
			 struct pins_result *result)
{
	const char *label = p->ref.label.text;

	switch (verdict) {
	case SITE_OVERTAKEN:
		return refuse(result, PINS_PRECONDITION,
			      arena_printf(p->mem,
					   "another call has changed %s in the meantime, so this "
					   "one has had no effect",
					   label));
	case SITE_BUSY:
		return refuse(result, PINS_KEY_IN_USE,
			      "an earlier publish is being completed; retry in a few seconds");
	case SITE_NO_EARLIER:
		return refuse(result, PINS_PRECONDITION,
			      arena_printf(p->mem, "%s has no earlier version", label));
	case SITE_CHANGED:
	case SITE_UNCHANGED:
		break;
	}
	*result = (struct pins_result){ .outcome = PINS_DONE, .why = "" };
	return true;
}

static struct follow *copy_of(const struct follow *f, struct arena *mem)
{
	return memcpy(arena_new_of(mem, struct follow), f, sizeof(*f));
}

/* ---- finding and creating the site ---- */

bool publish_find(const struct documents *docs, const struct site_ref *ref, struct arena *mem,
		  struct follow **out, struct err *err)
{
	const struct site_key *key;
	struct follow *f = NULL;

	*out = NULL;
	if (!site_key_get(docs, ref, mem, &key, err))
		return false;
	if (key && !follows_get(docs,
				(struct follow_ref){ .owner = ref->owner,
						     .name = slice_str(key->name.text) },
				mem, &f, err))
		return false;
	if (!f || strcmp(f->site.label.text, ref->label.text) != 0)
		return true;
	if (!follows_read_states(docs, f, mem, NULL, err))
		return false;
	follow_see_states(f, copy_of(f, mem));
	*out = f;
	return true;
}

static bool reread(struct publishing *p, struct err *err)
{
	return publish_find(&p->vault.docs, &p->ref, p->mem, &p->f, err);
}

static struct follow *new_site(const struct publishing *p)
{
	struct follow *f = arena_new_of(p->mem, struct follow);

	f->owner = p->ref.owner;
	f->id = (int64_t)(rand_u64(p->vault.rand) >> 2);
	f->created_at = clock_wall_us(p->vault.docs.clock);
	f->every_us = FOLLOW_EVERY_US;
	f->keep = SITE_KEEP;
	f->author = p->author;
	f->site = (struct site){ .label = p->ref.label, .rival = "" };
	return f;
}

static bool refuse_for_limit(const struct publishing *p, struct pins_result *result)
{
	return refuse(result, PINS_QUOTA,
		      arena_printf(p->mem,
				   "an owner can follow or publish at most %zu names "
				   "(owner.max_follows); remove one first",
				   p->max_follows));
}

/* `name` is that of a key to import, or "". */
static bool check_new_key(const struct publishing *p, const char *name, struct pins_result *result,
			  struct err *err)
{
	struct pair_list keys;
	size_t others = 0;

	if (!site_keys_list(&p->vault.docs, p->ref.owner, p->mem, &keys, err))
		return false;
	for (size_t i = 0; i < keys.n; i++) {
		if (slice_eq_str(keys.at[i].key, p->ref.label.text))
			continue;
		if (slice_eq_str(keys.at[i].value, name))
			return refuse(result, PINS_PRECONDITION,
				      arena_printf(p->mem, "this is already the key of %.*s",
						   SLICE_FMT(keys.at[i].key)));
		others++;
	}
	return others < p->max_follows + SITE_KEYS_SPARE ||
	       refuse(result, PINS_QUOTA,
		      "too many keys of removed sites are kept; `pinfold follow ls` lists them, "
		      "and `pinfold follow rm NAME --delete-key` deletes one");
}

static bool check_new_site(const struct publishing *p, const struct site_key *key,
			   struct pins_result *result, struct err *err)
{
	struct follow_ref ref = { .owner = p->ref.owner, .name = SLICE_LIT("") };
	struct slice_list names;
	struct follow *other;

	if (!follows_list(&p->vault.docs, ref, p->max_follows + 1, p->mem, &names, err))
		return false;
	if (names.n >= p->max_follows)
		return refuse_for_limit(p, result);
	if (!key)
		return check_new_key(p, "", result, err);
	ref.name = slice_str(key->name.text);
	if (!follows_get(&p->vault.docs, ref, p->mem, &other, err))
		return false;
	return !other || follow_is_site(other) ||
	       refuse(result, PINS_PRECONDITION,
		      arena_printf(
			      p->mem,
			      "this owner follows the site's key; run `pinfold follow rm %s` first",
			      key->name.text));
}

static bool create_site(struct publishing *p, struct pins_result *result, struct err *err)
{
	struct follow *f = new_site(p);
	enum follow_put outcome;
	struct site_key stored;
	struct ipns_key key;

	rand_fill(p->vault.rand, key.seed, sizeof(key.seed));
	if (!site_key_put(&p->vault, &p->ref, &key, p->mem, &stored, err))
		return false;
	f->name = stored.name;
	f->site.sequence = stored.sequence;
	f->site.last_number = stored.last_number;
	if (!follows_put(&p->vault.docs, f, p->max_follows, &outcome, err) || !reread(p, err))
		return false;
	if (outcome == FOLLOW_TOO_MANY)
		return refuse_for_limit(p, result);
	return take_verdict(p, p->f ? SITE_CHANGED : SITE_OVERTAKEN, result);
}

static bool check_name(const struct publishing *p, const struct ipns_name *name,
		       struct pins_result *result, struct err *err)
{
	bool is_denied;

	return deny_has_name(p->vault.docs.store, name, &is_denied, err) &&
	       (!is_denied || refuse(result, PINS_DENIED, FOLLOW_NAME_DENIED));
}

bool publish_import_key(struct publishing *p, const struct ipns_key *key,
			struct pins_result *result, struct err *err)
{
	const struct ipns_name name = ipns_key_name(key);
	struct site_key stored;

	*result = (struct pins_result){ .outcome = PINS_DONE, .why = "" };
	if (!check_name(p, &name, result, err))
		return false;
	if (is_done(result) && !check_new_key(p, name.text, result, err))
		return false;
	if (!is_done(result))
		return true;
	if (!site_key_put(&p->vault, &p->ref, key, p->mem, &stored, err))
		return false;
	return strcmp(stored.name.text, name.text) == 0 ||
	       refuse(result, PINS_PRECONDITION,
		      arena_printf(p->mem, "%s already has another key; choose another name",
				   p->ref.label.text));
}

/* ---- settings ---- */

static bool names_pin_settings(const struct publishing *p)
{
	return pin_ask_sets(&p->options.pin) != 0 || p->options.pin.allocations.n > 0;
}

/* Such a date was meant for the earlier versions. */
static bool expiry_has_passed(const struct publishing *p, const struct pin_ask *settings)
{
	return settings->expires_at != 0 &&
	       settings->expires_at <= clock_wall_us(p->vault.docs.clock);
}

static bool merge_settings(struct publishing *p, const struct pin_ask *old, struct err *err)
{
	struct pin_ask named = p->options.pin;
	const unsigned kept =
		pin_ask_sets(old) & ~(expiry_has_passed(p, old) ? (unsigned)SETTING_EXPIRY : 0);
	unsigned inherited;

	if (named.direct)
		return err_set(err, ERR_INVALID, "the versions of a site are pinned recursively");
	named.cid = SLICE_LIT(
		"\x01\x55\x00\x00"); /* the empty block, so that it is checked as a new pin */
	if (!pin_ask_check(&named, true, p->mem, &p->settings, err) ||
	    !pin_ask_inherit(&p->settings, &old->settings, kept, p->mem, &inherited, err))
		return false;
	if (inherited & SETTING_EXPIRY)
		p->settings.ttl_us = old->ttl_us;
	if (named.allocations.n == 0)
		p->settings.allocations = old->allocations;
	return true;
}

static void apply_settings(const struct publishing *p, struct follow *f)
{
	f->author = p->author;
	f->site.changed_at = clock_wall_us(p->vault.docs.clock);
	if (p->options.keep > 0)
		f->keep = p->options.keep;
	if (p->options.names_domains)
		site_set_domains(&f->site, p->options.domains, p->options.n_domains);
	if (names_pin_settings(p) || expiry_has_passed(p, &f->pin))
		f->pin = p->settings;
}

/* The versions that a lower `keep` removes leave as well. */
static void credit_lower_keep(struct publishing *p, const struct follow *next)
{
	for (size_t i = 0; p->f && i < next->n_versions; i++) {
		if (!follow_is_surplus(next, i) || follow_is_surplus(p->f, i))
			continue;
		p->leaving.pins++;
		p->leaving.bytes += next->versions[i].size;
	}
}

bool publish_begin(struct publishing *p, struct pins_result *result, struct err *err)
{
	const struct site_key *key;
	struct follow *next;

	*result = (struct pins_result){ .outcome = PINS_DONE, .why = "" };
	if (!reread(p, err) || !site_key_get(&p->vault.docs, &p->ref, p->mem, &key, err))
		return false;
	if (key && !site_key_open(&p->vault, &p->ref, &(struct ipns_key){ 0 }, err))
		return false;
	if (key && !check_name(p, &key->name, result, err))
		return false;
	if (!is_done(result))
		return true;
	next = p->f ? copy_of(p->f, p->mem) : new_site(p);
	if (next->n_versions >= FOLLOW_VERSIONS_MAX - 1)
		return refuse(result, PINS_QUOTA,
			      "too many old versions could not be removed; remove their pins");
	if (p->options.base == PUBLISH_ANY_BASE)
		p->options.base = next->serial;
	if (!merge_settings(p, &next->pin, err))
		return false;
	apply_settings(p, next);
	next->site.last_number++;
	p->ask = follow_wanted_ask(next, &p->leaving, p->mem);
	credit_lower_keep(p, next);
	p->ask.cid = p->ask.key = SLICE_LIT("");
	p->ask.is_upload = false;
	return p->f || check_new_site(p, key, result, err);
}

/* ---- changing the site ---- */

struct decision_step {
	const struct publishing *p;
	enum { SETTINGS, VERSION, ROLLBACK } what;
	struct cid cid;
	struct site_call call;
	enum site_verdict verdict;
};

static void decide(void *ctx, struct follow *f)
{
	struct decision_step *d = ctx;

	d->call.base = d->p->options.base;
	if (d->what == VERSION)
		d->verdict = site_publish(f, &d->cid, d->call);
	else if (d->what == ROLLBACK)
		d->verdict = site_roll_back(f, d->call);
	else /* the pin of `wanted` must be made with the settings that it was claimed with */
		d->verdict = f->wanted.len > 0 ? SITE_BUSY : SITE_UNCHANGED;
	if (d->verdict == SITE_CHANGED || d->verdict == SITE_UNCHANGED)
		apply_settings(d->p, f);
}

static bool change_site(struct publishing *p, struct decision_step *d, struct pins_result *result,
			struct err *err)
{
	const struct documents *docs = &p->vault.docs;
	const struct site before = p->f->site;
	struct holds holds;
	bool found;

	if (!recovery_read(docs, p->mem, &holds, err) ||
	    !follows_list_site(docs, follow_ref_of(p->f), &p->f->name, true, err))
		return false;
	d->call = (struct site_call){ .now_us = clock_wall_us(docs->clock), .epoch = holds.epoch };
	if (!follows_change(docs, p->f, decide, d, p->mem, &found, err))
		return false;
	for (const struct site_domain *old = before.domains;
	     old < before.domains + before.n_domains; old++)
		if (!site_find_domain(&p->f->site, old->name.text) &&
		    !follows_list_site(docs, follow_ref_of(p->f), &old->name, false, err))
			return false;
	if (!found)
		d->verdict = SITE_OVERTAKEN;
	return take_verdict(p, d->verdict, result) && schedule_wake(docs, follow_ref_of(p->f), err);
}

static bool remove_pin(const struct publishing *p, struct pins_call call, struct ulid id,
		       struct pins_result *result, struct err *err)
{
	call.reason = SLICE_LIT(REASON_FOLLOW);
	call.reservation = NULL;
	if (!pins_remove(p->pins, &call, &(struct pin_target){ .id = id }, 1, p->mem, result,
			 &(uint64_t){ 0 }, err))
		return false;
	if (result->outcome == PINS_NOT_FOUND)
		result->outcome = PINS_DONE;
	return true;
}

/* Unlike the other settings, this one applies to all versions, or a rollback would publish a hidden site. */
static bool revise_gateway(struct publishing *p, const struct pins_call *call,
			   struct pins_result *result, struct err *err)
{
	const struct slice *value = pin_meta_gateway(p->options.pin.meta);

	return !value || !is_done(result) ||
	       follows_set_gateway(p->pins, call, p->f, *value, p->mem, result, err);
}

/* Without a new version, the named pin settings apply to the newest one. */
static bool revise_newest(struct publishing *p, const struct pins_call *call,
			  struct pins_result *result, struct err *err)
{
	const struct follow_version *newest = follow_newest(p->f);
	struct pin_ask named = p->options.pin;

	if (!newest)
		return true;
	named.inherit = true;
	if (named.origins.n > 0)
		named.given |= SETTING_ORIGINS;
	if (named.given && !pins_revise(p->pins, call, newest->pin, 0, &named, p->mem, result,
					&(uint64_t){ 0 }, err))
		return false;
	if (is_done(result) && newest->state == VERSION_FAILED)
		return pins_retry(p->pins, call, &(struct pin_target){ .id = newest->pin }, p->mem,
				  result, &(uint64_t){ 0 }, err);
	return true;
}

bool publish_settings(struct publishing *p, const struct pins_call *call,
		      struct pins_result *result, struct err *err)
{
	struct decision_step d = { .p = p, .what = SETTINGS };

	if (!pins_check_create(p->pins, call, NULL, &p->ask, p->mem, result,
			       &(struct pins_prospect){ 0 }, err))
		return false;
	if (!is_done(result) && result->outcome != PINS_QUOTA) /* a lower `keep` frees quota */
		return true;
	return change_site(p, &d, result, err) && revise_gateway(p, call, result, err) &&
	       (!is_done(result) || revise_newest(p, call, result, err));
}

/* ---- a rollback ---- */

/* Removes the pins of the dropped versions that follow the served one. */
static bool remove_abandoned(const struct publishing *p, const struct follow *f,
			     struct pins_call call, struct pins_result *result, struct err *err)
{
	for (size_t i = f->n_versions; is_done(result) && i-- > 0 && f->versions[i].is_dropped;)
		if (!remove_pin(p, call, f->versions[i].pin, result, err))
			return false;
	return true;
}

/* A rollback removes a version that works, so the earlier one must work too.  One whole copy is enough. */
static bool check_earlier(const struct publishing *p, const struct follow_version *earlier,
			  struct pins_result *result, struct err *err)
{
	struct store *store = p->vault.docs.store;
	const struct deny *deny;
	char id[ULID_TEXT_MAX];
	struct cid_view view;
	bool has_copy = false;

	if (!deny_find(store, &earlier->cid, p->mem, &deny, err) ||
	    !store_copies(store, cid_slice(&earlier->cid), p->mem, &view, err))
		return false;
	for (size_t i = 0; i < view.n_copies; i++)
		has_copy |= copy_use(&view.copies[i],
				     copy_need(PIN_RECURSIVE, cid_slice(&earlier->cid)))
				    .serves;
	ulid_text(&earlier->pin, id);
	return (has_copy && !deny) ||
	       refuse(result, deny ? PINS_DENIED : PINS_PRECONDITION,
		      arena_printf(p->mem,
				   "version %" PRId64
				   " %s; to go further back, run `pinfold pin rm %s` first",
				   earlier->number,
				   deny ? "is on the deny list" : "has no whole copy", id));
}

bool publish_rollback(struct publishing *p, const struct pins_call *call,
		      struct pins_result *result, struct err *err)
{
	struct decision_step d = { .p = p, .what = ROLLBACK };
	struct follow *trial = copy_of(p->f, p->mem);
	struct pins_call dry = *call;

	dry.dry_run = true;
	decide(&d, trial);
	take_verdict(p, d.verdict, result);
	if (is_done(result) && follow_newest(p->f) == follow_served(p->f) &&
	    !check_earlier(p, follow_newest(trial), result, err))
		return false;
	if (!remove_abandoned(p, trial, dry, result, err))
		return false;
	return !is_done(result) ||
	       (change_site(p, &d, result, err) && remove_abandoned(p, p->f, *call, result, err));
}

/* ---- a version ---- */

static bool try_version(struct publishing *p, struct decision_step *d, const struct pins_call *call,
			const struct pin_ask *ask, struct pins_result *result, struct err *err)
{
	decide(d, p->f ? copy_of(p->f, p->mem) : new_site(p));
	take_verdict(p, d->verdict, result);
	if (!is_done(result)) /* the other call may have been interrupted */
		return !p->f || p->f->wanted.len == 0 ||
		       schedule_wake(&p->vault.docs, follow_ref_of(p->f), err);
	if (!pins_create(p->pins, call, ask, 1, p->mem, result, &(uint64_t){ 0 }, err))
		return false;
	if (d->verdict == SITE_UNCHANGED && result->outcome == PINS_QUOTA)
		result->outcome = PINS_DONE;
	return true;
}

/* The call must equal the one with which a visit would repeat it, so it is made from the stored follow. */
static bool pin_wanted(struct publishing *p, struct pins_call call, const struct pin_ask *given,
		       struct pins_result *result, struct err *err)
{
	struct follow_made made = { .serial = p->f->serial,
				    .now_us = clock_wall_us(p->vault.docs.clock),
				    .result = result };
	struct pin_ask ask;

	if (!reread(p, err))
		return false;
	if (!p->f || p->f->serial != made.serial)
		return take_verdict(p, SITE_OVERTAKEN, result);
	if (p->f->wanted.len == 0) /* a visit has made the pin */
		return true;
	ask = follow_wanted_ask(p->f, &(struct owner_credit){ 0 }, p->mem);
	call.leaving = p->leaving;
	ask.allocations = given->allocations;
	ask.predecessor_nodes = given->predecessor_nodes;
	ask.read_first = given->read_first;
	call.route = SLICE_LIT(FOLLOW_ROUTE);
	if (!pins_create(p->pins, &call, &ask, 1, p->mem, result, &(uint64_t){ 0 }, err))
		return false;
	if (result->outcome == PINS_KEY_IN_USE)
		return true;
	if (!follows_change(&p->vault.docs, p->f, follow_take_made, &made, p->mem, &(bool){ false },
			    err))
		return false;
	if (is_done(result) && !made.used)
		return remove_pin(p, call, result->request_id, result, err) &&
		       take_verdict(p, SITE_OVERTAKEN, result);
	return true;
}

/* A site that is published again without a change must not expire sooner than one that has changed. */
static bool publish_unchanged(struct publishing *p, const struct pins_call *call,
			      struct pins_result *result, struct err *err)
{
	const struct owner_row *owner;
	int64_t ttl_us;

	if (!pins_owner(p->pins, p->ref.owner, p->mem, &owner, err))
		return false;
	ttl_us = pin_ask_sets(&p->settings) & SETTING_EXPIRY ? p->settings.ttl_us
							     : pin_default_ttl(owner);
	if (ttl_us > 0 && !(pin_ask_sets(&p->options.pin) & SETTING_EXPIRY)) {
		p->options.pin.ttl_us = ttl_us;
		p->options.pin.given |= SETTING_EXPIRY;
	}
	return revise_newest(p, call, result, err);
}

static bool show_version(const struct publishing *p, const struct cid *cid,
			 struct pins_result *result, struct err *err)
{
	const struct follow_version *newest = follow_newest(p->f);

	if (!newest || !cid_eq(&newest->cid, cid))
		return take_verdict(p, SITE_OVERTAKEN, result);
	*result =
		(struct pins_result){ .outcome = PINS_DONE, .why = "", .request_id = newest->pin };
	return store_find(p->vault.docs.store, p->ref.owner, newest->pin, p->mem, &result->pin,
			  err) &&
	       (result->pin || take_verdict(p, SITE_OVERTAKEN, result));
}

bool publish_version(struct publishing *p, const struct pins_call *call, const struct pin_ask *ask,
		     struct pins_result *result, struct err *err)
{
	struct decision_step d = { .p = p, .what = VERSION };

	assert(ask->key.len == 0);
	if (!cid_decode(ask->cid, &d.cid, err) || !reread(p, err))
		return false;
	if (call->dry_run)
		return try_version(p, &d, call, ask, result, err);
	if (!p->f && !create_site(p, result, err))
		return false;
	if (p->f && !change_site(p, &d, result, err))
		return false;
	if (!p->f || !is_done(result))
		return true;
	if (d.verdict == SITE_CHANGED ? !pin_wanted(p, *call, ask, result, err)
				      : !publish_unchanged(p, call, result, err))
		return false;
	return revise_gateway(p, call, result, err) &&
	       (!is_done(result) || show_version(p, &d.cid, result, err));
}
