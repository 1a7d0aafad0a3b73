/*
 * reimport.h -- the settings of an imported pin, also when it is imported again.  Pure.
 *
 * A source describes a pin as ipfs-cluster does, and may add some of Pinfold's own settings.  When a
 * pin is imported again, every setting that the source says nothing about stays as it is here.
 */
#pragma once

#include "model/cluster_pin.h"
#include "model/revision.h"

/* What a source says beside its ipfs-cluster pin. */
struct import_settings {
	/* Those of SETTINGS_BESIDE_CLUSTER.  `expires_at` is more exact than the pin's, or 0. */
	struct pin_settings values;
	unsigned given;   /* which of SETTINGS_BESIDE_CLUSTER it has */
	unsigned implied; /* of those, the ones that are empty because a listing leaves them out */
	unsigned unknown; /* the settings of the pin that are only placeholders */
};

struct imported { /* the records of a new request, without its id and its encoded pin */
	struct fact create, revision;
	unsigned said;                /* the settings that the source says something about */
	struct inheritance inherited; /* set by reimport_inherit() */
};

/* Fills *out as for a pin that is new here.  It fails as cluster_pin_facts() does. */
bool reimport_read(const struct cluster_pin *pin, const struct import_settings *beside,
		   struct arena *mem, struct imported *out, struct err *err) MUST_CHECK;

/* The settings that the source has changed since `old` was imported from it.  Earlier releases
 * kept no record of SETTINGS_BESIDE_CLUSTER, so for their imports these count as unchanged. */
unsigned reimport_changed(const struct imported *pin, const struct request *old, struct arena *mem);

/* Lets `pin` keep its settings in `taken`, and gives it all others of `old`, which it replaces. */
struct imported reimport_inherit(const struct imported *pin, const struct request *old,
				 unsigned taken, struct arena *mem);

/* For a pin that replaces nothing: opts it out of the gateway if one of its owner's live `requests`
 * has done so, unless the source says otherwise.  Any pin of a CID would publish it. */
void reimport_keep_private(struct imported *pin, const struct request *requests, size_t n,
			   struct arena *mem);

/* Opts `pin` out of the gateway, unless the source says otherwise. */
void reimport_opt_out(struct imported *pin, struct arena *mem);

/* Call it when the replacement `pin` is among `requests`.  If the old request was changed
 * concurrently, it returns true, and *out is the revision `rev` that passes the change on. */
bool reimport_catch_up(struct imported *pin, const struct request *requests, size_t n, uint64_t rev,
		       struct arena *mem, struct fact *out);
