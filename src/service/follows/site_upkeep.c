#include "service/follows/site_upkeep.h"

#include "service/deny.h"
#include "service/follows/current.h"
#include "service/recovery.h"

static int64_t now_of(const struct site_upkeep *u)
{
	return clock_wall_us(u->vault.docs.clock);
}

static struct site_ref ref_of(const struct follow *f)
{
	return (struct site_ref){ .owner = f->owner, .label = f->site.label };
}

static bool change(struct site_upkeep *u, follow_change_fn *fn, void *ctx, struct err *err)
{
	bool found;

	if (!follows_change(&u->vault.docs, u->f, fn, ctx, u->mem, &found, err))
		return false;
	u->is_removed |= !found;
	return true;
}

static void note_unannounced(struct site_upkeep *u, const char *why, const char *detail)
{
	if (u->problem != FOLLOW_OK)
		return;
	u->problem = FOLLOW_UNANNOUNCED;
	u->error = arena_printf(u->mem, "other IPFS nodes may not find %s: %s",
				u->f->site.label.text, why);
	u->detail = detail;
}

/* ---- signing ---- */

struct signer {
	struct site_upkeep *u;
	struct holds holds;
	bool renews;
	struct ipns_key key;
};

static bool is_due(const struct signer *s, const struct follow *f)
{
	if (site_must_sign(f, s->holds.epoch))
		return true;
	return s->renews && site_record_is_stale(f, now_of(s->u)) &&
	       site_may_renew(&f->site, s->holds.epoch, s->holds.restored_at != 0);
}

static void sign(void *ctx, struct follow *f)
{
	struct signer *s = ctx;

	if (!is_due(s, f))
		return;
	site_sign(f, &s->key, s->holds.epoch, now_of(s->u), s->u->mem);
	s->u->has_news = true;
}

static bool sign_if_due(struct site_upkeep *u, bool renews, struct err *err)
{
	struct signer s = { .u = u, .renews = renews };
	const struct site_ref ref = ref_of(u->f);
	bool is_denied;

	if (!recovery_read(&u->vault.docs, u->mem, &s.holds, err))
		return false;
	if (!is_due(&s, u->f))
		return true;
	if (!deny_has_name(u->vault.docs.store, &u->f->name, &is_denied, err))
		return false;
	if (is_denied)
		return true;
	if (site_key_open(&u->vault, &ref, &s.key, err))
		return change(u, sign, &s, err);
	note_unannounced(u, err->text, NULL);
	return err->code == ERR_INVALID;
}

static void note_switch(void *upkeep, struct follow *f)
{
	struct site_upkeep *u = upkeep;

	u->has_news |= site_note_switch(f, now_of(u));
}

bool site_settle(struct site_upkeep *u, struct err *err)
{
	return follows_read_states(&u->vault.docs, u->f, u->mem, NULL, err) &&
	       change(u, note_switch, u, err) && sign_if_due(u, false, err);
}

/* ---- domains ---- */

struct domain_check {
	struct ipns_name name;
	enum dnslink found;
	const char *error;
	int64_t now_us;
};

static void note_dnslink(void *ctx, struct follow *f)
{
	const struct domain_check *c = ctx;

	site_see_dnslink(&f->site, c->name.text, c->found, c->error, c->now_us);
}

static bool check_domain(struct site_upkeep *u, const struct site_network *network, size_t index,
			 struct err *err)
{
	struct domain_check c = { .name = u->f->site.domains[index].name,
				  .error = "",
				  .now_us = now_of(u) };
	const struct site_domain *domain;

	if (!network->read_dnslink(network->ctx, &c.name, &u->f->name, u->mem, &c.found, &c.error,
				   err) ||
	    !change(u, note_dnslink, &c, err))
		return false;
	domain = site_find_domain(&u->f->site, c.name.text);
	return follows_list_site(&u->vault.docs, follow_ref_of(u->f), &c.name,
				 !u->is_removed && domain && domain->verified_at > 0, err);
}

/* ---- announcing ---- */

struct attempt {
	struct announcement result;
	struct slice record;
	struct holds holds;
	int64_t now_us;
};

static void note_attempt(void *ctx, struct follow *f)
{
	const struct attempt *a = ctx;

	site_see_record(&f->site, &a->result.seen);
	if (!slice_eq(a->record, f->site.record.bytes))
		return;
	f->site.announced_at = a->result.is_done ? a->now_us : 0;
	if (a->result.is_done)
		f->site.signed_epoch = a->holds.epoch;
}

/* A record must be durable before it leaves, or a crash could give its sequence to another target. */
static bool announce(struct site_upkeep *u, const struct site_network *network, struct attempt *a,
		     struct err *err)
{
	const struct documents *docs = &u->vault.docs;
	const struct site *site = &u->f->site;
	const bool is_usable = !*site->rival && site->record.valid_until > now_of(u);

	*a = (struct attempt){ .record = site->record.bytes, .now_us = now_of(u) };
	if (!store_sync(docs->store, store_mark(docs->store), err) ||
	    !recovery_read(docs, u->mem, &a->holds, err))
		return false;
	return network->announce(network->ctx, &u->f->name, is_usable ? a->record : SLICE_LIT(""),
				 site->sequence, u->mem, &a->result, err) &&
	       change(u, note_attempt, a, err);
}

/* The stored record goes first, because that shows whether the network has a newer one. */
static bool renew(struct site_upkeep *u, const struct site_network *network, struct err *err)
{
	const struct site *site = &u->f->site;
	struct attempt a;

	if (!announce(u, network, &a, err) || !sign_if_due(u, true, err))
		return false;
	if (!slice_eq(a.record, site->record.bytes) && !announce(u, network, &a, err))
		return false;
	if (site->record.valid_until <= now_of(u))
		note_unannounced(u,
				 "its record has expired, and is not renewed after a restore; "
				 "publish it again",
				 NULL);
	else if (!a.result.is_done)
		note_unannounced(u, "no node could announce its IPNS record", a.result.detail);
	return true;
}

/* After a restore, the network is asked at once whether a publish was lost. */
static bool renew_if_due(struct site_upkeep *u, const struct site_network *network, bool is_forced,
			 struct err *err)
{
	const struct site *site = &u->f->site;
	struct holds holds;

	if (u->is_removed || !follow_served(u->f))
		return true;
	if (!recovery_read(&u->vault.docs, u->mem, &holds, err))
		return false;
	if (is_forced || site->signed_epoch != holds.epoch)
		return renew(u, network, err);
	if (site_must_announce(site, now_of(u)) || site_record_is_stale(u->f, now_of(u)))
		return renew(u, network, err);
	return true;
}

bool site_check(struct site_upkeep *u, const struct site_network *network, bool is_forced,
		struct err *err)
{
	enum follow_problem problem;
	bool is_denied;

	if (!follows_list_site(&u->vault.docs, follow_ref_of(u->f), &u->f->name, true, err))
		return false;
	for (size_t i = 0; i < u->f->site.n_domains; i++)
		if (!check_domain(u, network, i, err))
			return false;
	if (!deny_has_name(u->vault.docs.store, &u->f->name, &is_denied, err))
		return false;
	if (is_denied) {
		u->problem = FOLLOW_REFUSED;
		u->error = FOLLOW_NAME_DENIED;
		u->detail = NULL;
		return true;
	}
	if (!renew_if_due(u, network, is_forced, err))
		return false;
	problem = site_problem(u->f, u->mem, &u->error);
	if (problem != FOLLOW_OK) {
		u->problem = problem;
		u->detail = NULL;
	}
	return true;
}

bool site_withdraw(const struct documents *docs, const struct follow *last, struct err *err)
{
	const struct site_ref ref = ref_of(last);

	for (size_t i = 0; i < last->site.n_domains; i++)
		if (!follows_list_site(docs, follow_ref_of(last), &last->site.domains[i].name,
				       false, err))
			return false;
	return site_key_keep_counters(docs, &ref, &last->site, err);
}
