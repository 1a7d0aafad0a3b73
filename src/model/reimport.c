#include "model/reimport.h"
#include "base/clock.h"
#include "model/cid.h"

/* The origins of a source belong to the creation.  Those of a revision were added here. */
#define SAID_BY_PIN (SETTINGS_OF_CLUSTER & ~(unsigned)SETTING_ORIGINS)

bool reimport_read(const struct cluster_pin *pin, const struct import_settings *beside,
		   struct arena *mem, struct imported *out, struct err *err)
{
	const struct pin_settings none = { .expires_at = beside->values.expires_at };
	const unsigned given = beside->given & SETTINGS_BESIDE_CLUSTER;
	const struct pin_settings values = pin_settings_merge(&none, &beside->values, given, mem);

	*out = (struct imported){
		.create = { .kind = FACT_CREATE,
			    .cid = pin->cid,
			    .cid_base = pin->cid.ptr[0] == 1 ? 'b' : CID_BASE_V0,
			    .settings = values },
		.revision = { .kind = FACT_REVISION, .settings = values },
		.said = (SAID_BY_PIN & ~beside->unknown) | given,
	};
	if (!cluster_pin_facts(pin, mem, &out->create, &out->revision, err))
		return false;
	out->create.rf_min = out->revision.rf_min; /* see has_record() */
	if (values.expires_at != 0)
		out->revision.expires_at = values.expires_at;
	if (pin_meta_gateway(out->revision.meta))
		out->said |= SETTING_GATEWAY;
	return true;
}

/* Whether a creation holds what its source said beside the pin.  No replica count is 0. */
static bool has_record(const struct fact *create)
{
	return create->rf_min != 0;
}

unsigned reimport_changed(const struct imported *pin, const struct request *old, struct arena *mem)
{
	const struct import_settings beside = { .values = old->create->settings,
						.given = SETTINGS_BESIDE_CLUSTER };
	struct cluster_pin source = cluster_pin_imported(old->create, mem);
	struct pin_settings now = pin->revision.settings;
	unsigned known = pin->said;
	struct imported before;
	struct err ignored;

	source.cid = pin->create.cid;
	source.allocations.n = source.migration.holders.n = source.origins.n =
		0; /* slow to format */
	if (!reimport_read(&source, &beside, mem, &before, &ignored))
		return pin->said;
	if (!has_record(old->create)) {
		known &= ~SETTINGS_BESIDE_CLUSTER;
		now.expires_at -= now.expires_at % US_PER_S;
	}
	return pin_settings_diff(&before.revision.settings, &now) & known;
}

struct imported reimport_inherit(const struct imported *pin, const struct request *old,
				 unsigned taken, struct arena *mem)
{
	struct imported out = *pin;

	out.inherited = (struct inheritance){ .values = old->revision->settings,
					      .settings = SETTINGS_ALL & ~taken };
	out.revision.settings = pin_settings_merge(&pin->revision.settings, &out.inherited.values,
						   out.inherited.settings, mem);
	out.create.settings = pin_settings_merge(&pin->create.settings, &old->create->settings,
						 SETTINGS_BESIDE_CLUSTER & ~pin->said, mem);
	return out;
}

void reimport_keep_private(struct imported *pin, const struct request *requests, size_t n,
			   struct arena *mem)
{
	if (pin->said & SETTING_GATEWAY)
		return;
	for (const struct request *r = requests; r < requests + n; r++) {
		if (r->life != REQUEST_LIVE || !slice_eq(r->create->owner, pin->create.owner))
			continue;
		if (pin_meta_opts_out(r->revision->meta))
			pin->revision.settings =
				pin_settings_merge(&pin->revision.settings, &r->revision->settings,
						   SETTING_GATEWAY, mem);
	}
}

void reimport_opt_out(struct imported *pin, struct arena *mem)
{
	if (!(pin->said & SETTING_GATEWAY))
		pin->revision.meta =
			pin_meta_with_gateway(pin->revision.meta, &SLICE_LIT("off"), mem);
}

bool reimport_catch_up(struct imported *pin, const struct request *requests, size_t n, uint64_t rev,
		       struct arena *mem, struct fact *out)
{
	const struct ulid *id = &pin->create.request_id;
	const struct request *heir = NULL, *old = NULL;
	struct revision_change late;

	for (const struct request *r = requests; r < requests + n; r++) {
		if (!slice_eq(r->create->owner, pin->create.owner))
			continue;
		if (r->life == REQUEST_LIVE && ulid_cmp(&r->create->request_id, id) == 0)
			heir = r;
		if (r->life == REQUEST_REPLACED && ulid_cmp(&r->end->replaced_by, id) == 0)
			old = r;
	}
	if (!heir || !old)
		return false;
	if (!inheritance_catch_up(&pin->inherited, &old->revision->settings, &late))
		return false;
	*out = revision_next(heir->revision, &late, rev, mem);
	return true;
}
