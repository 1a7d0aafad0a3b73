#include "service/follows/site.h"

#include <assert.h>
#include <inttypes.h>

#define NEW_DOMAIN_CHECK_US US_PER_MIN
#define MISSING_US          US_PER_H
#define MISSES_MIN          6 /* so that downtime or a jump of the clock does not make up that hour */

/* ---- what the owner does ---- */

static void drop(struct follow_version *version)
{
	version->is_dropped = true;
	version->state = VERSION_DROPPED;
}

/* NULL drops all. */
static void drop_after(struct follow *f, const struct follow_version *kept)
{
	for (size_t i = kept ? (size_t)(kept - f->versions) + 1 : 0; i < f->n_versions; i++)
		drop(&f->versions[i]);
	f->serial++;
}

static void ask_to_sign(struct site *site, int64_t number, struct site_call call)
{
	site->lost_number = 0;
	site->asked_number = number;
	site->asked_epoch = call.epoch;
	site->changed_at = call.now_us;
}

enum site_verdict site_publish(struct follow *f, const struct cid *cid, struct site_call call)
{
	const struct follow_version *newest = follow_newest(f), *served = follow_served(f);

	assert(follow_is_site(f) && cid->len > 0);
	if (f->wanted.len > 0)
		return cid_eq(&f->wanted, cid) || f->serial == call.base ? SITE_BUSY
									 : SITE_OVERTAKEN;
	if (newest && cid_eq(&newest->cid, cid)) {
		ask_to_sign(&f->site, newest->number, call);
		return SITE_UNCHANGED;
	}
	if (f->serial != call.base)
		return SITE_OVERTAKEN;
	drop_after(f, served);
	if (served && cid_eq(&served->cid, cid)) {
		ask_to_sign(&f->site, served->number, call);
		return SITE_UNCHANGED;
	}
	f->wanted = *cid;
	ask_to_sign(&f->site, ++f->site.last_number, call);
	return SITE_CHANGED;
}

enum site_verdict site_roll_back(struct follow *f, struct site_call call)
{
	const struct follow_version *served = follow_served(f);

	if (f->serial != call.base)
		return SITE_OVERTAKEN;
	if (f->wanted.len > 0)
		return SITE_BUSY;
	if (follow_newest(f) != served) {
		drop_after(f, served);
		return SITE_CHANGED;
	}
	for (size_t i = served ? (size_t)(served - f->versions) : 0; i-- > 0;) {
		const struct follow_version *earlier = &f->versions[i];

		if (!earlier->is_dropped && !cid_eq(&earlier->cid, &served->cid)) {
			drop_after(f, earlier);
			ask_to_sign(&f->site, earlier->number, call);
			return SITE_CHANGED;
		}
	}
	return SITE_NO_EARLIER;
}

const struct site_domain *site_find_domain(const struct site *site, const char *name)
{
	for (size_t i = 0; i < site->n_domains; i++)
		if (strcmp(site->domains[i].name.text, name) == 0)
			return &site->domains[i];
	return NULL;
}

void site_set_domains(struct site *site, const struct ipns_name *names, size_t n)
{
	const struct site before = *site;

	assert(n <= SITE_DOMAINS_MAX);
	site->n_domains = 0;
	for (size_t i = 0; i < n; i++) {
		const struct site_domain *known = site_find_domain(&before, names[i].text);

		if (!site_find_domain(site, names[i].text))
			site->domains[site->n_domains++] =
				known ? *known
				      : (struct site_domain){ .name = names[i], .error = "" };
	}
}

/* ---- upkeep ---- */

void site_drop_surplus(struct follow *f)
{
	const struct follow_version *served = follow_served(f);

	for (size_t i = 0; served && &f->versions[i] < served; i++)
		if (follow_is_surplus(f, i))
			drop(&f->versions[i]);
}

bool site_note_switch(struct follow *f, int64_t now_us)
{
	const struct follow_version *served = follow_served(f);

	if (!served || served->number == f->site.served)
		return false;
	if (served->number < f->site.served && f->site.asked_number == 0)
		f->site.lost_number = f->site.served;
	f->site.served = served->number;
	f->site.switched_at = now_us;
	return true;
}

int64_t site_check_interval(const struct follow *f, int64_t now_us)
{
	for (size_t i = 0; i < f->site.n_domains; i++)
		if (!f->site.domains[i].was_verified && now_us < f->site.changed_at + US_PER_DAY)
			return NEW_DOMAIN_CHECK_US;
	return f->every_us;
}

void site_see_dnslink(struct site *site, const char *name, enum dnslink found, const char *error,
		      int64_t now_us)
{
	const struct site_domain *known = site_find_domain(site, name);
	struct site_domain *domain;
	bool is_gone;

	if (!known)
		return;
	domain = &site->domains[known - site->domains];
	domain->error = error;
	if (found == DNSLINK_NONE && domain->verified_at != 0 && domain->misses++ == 0)
		domain->missing_since = now_us;
	if (domain->missing_since > now_us) /* the clock was ahead */
		domain->missing_since = now_us;
	is_gone = found == DNSLINK_NONE && domain->misses >= MISSES_MIN &&
		  now_us - domain->missing_since >= MISSING_US;
	if (found == DNSLINK_OTHER || is_gone)
		domain->verified_at = 0;
	if (found == DNSLINK_OURS || domain->verified_at == 0)
		domain->misses = domain->missing_since = 0;
	if (found == DNSLINK_OURS && domain->verified_at == 0)
		domain->verified_at = now_us;
	domain->was_verified |= found == DNSLINK_OURS;
}

/* ---- records ---- */

bool site_must_sign(const struct follow *f, uint64_t epoch)
{
	const struct follow_version *served = follow_served(f);

	return served && served->number == f->site.asked_number && f->site.asked_epoch == epoch;
}

bool site_record_is_stale(const struct follow *f, int64_t now_us)
{
	const struct follow_version *served = follow_served(f);

	return served && (!cid_eq(&served->cid, &f->site.target) ||
			  f->site.record.valid_until <= now_us + IPNS_LIFETIME_US - SITE_RENEW_US);
}

bool site_may_renew(const struct site *site, uint64_t epoch, bool is_restore_mode)
{
	return !is_restore_mode && !*site->rival && site->signed_epoch == epoch;
}

/* The time keeps the sequence above those that a restore has lost.  Of two equal ones, the later record wins. */
static int64_t next_sequence(int64_t highest, int64_t now_us)
{
	const int64_t next = highest < INT64_MAX ? highest + 1 : highest;

	return next > now_us / US_PER_S ? next : now_us / US_PER_S;
}

void site_sign(struct follow *f, const struct ipns_key *key, uint64_t epoch, int64_t now_us,
	       struct arena *mem)
{
	const struct follow_version *served = follow_served(f);
	struct site *site = &f->site;

	assert(served);
	if (site->asked_number == served->number)
		site->asked_number = 0;
	site->target = served->cid;
	site->sequence = next_sequence(site->sequence, now_us);
	site->record = ipns_key_sign(key, &site->target, site->sequence, now_us, mem);
	site->signed_epoch = epoch;
	site->announced_at = 0;
	site->rival = "";
}

bool site_must_announce(const struct site *site, int64_t now_us)
{
	return now_us >= site->announced_at + SITE_ANNOUNCE_US ||
	       now_us < site->announced_at - US_PER_MIN;
}

void site_see_record(struct site *site, const struct site_sighting *seen)
{
	if (seen->record.bytes.len == 0 || seen->sequence < site->sequence)
		return;
	site->sequence = seen->sequence;
	site->rival = seen->value;
	if (seen->target.len > 0 && cid_eq(&seen->target, &site->target)) {
		site->record = seen->record;
		site->rival = "";
	}
}

enum follow_problem site_problem(const struct follow *f, struct arena *mem, const char **error)
{
	const struct site *site = &f->site;

	if (site->served > 0 && !follow_newest(f) && f->wanted.len == 0) {
		*error = arena_printf(mem,
				      "the pins of all versions of %s were removed or have "
				      "expired; publish it again",
				      site->label.text);
		return FOLLOW_UNSERVED;
	}
	if (site->lost_number > 0) {
		*error = arena_printf(mem,
				      "the pin of version %" PRId64
				      " has ended, so %s serves version %" PRId64
				      "; publish the content that you want",
				      site->lost_number, site->label.text, site->served);
		return FOLLOW_UNSERVED;
	}
	if (*site->rival) {
		*error = arena_printf(mem,
				      "a newer IPNS record of %s leads to %s, so this server's is "
				      "not renewed; publish that target or a new version",
				      site->label.text, site->rival);
		return FOLLOW_SUPERSEDED;
	}
	for (const struct site_domain *d = site->domains; d < site->domains + site->n_domains;
	     d++) {
		if (d->was_verified && d->verified_at == 0) {
			*error = arena_printf(mem, "%s no longer serves %s: %s", d->name.text,
					      site->label.text, d->error);
			return FOLLOW_UNSERVED;
		}
	}
	return FOLLOW_OK;
}
