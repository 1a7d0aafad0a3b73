/*
 * follow.h -- the decisions about a followed name.  Pure.
 *
 * A follow lists its versions, oldest first.  Each is an ordinary pin.  Versions are only appended,
 * and one is removed only for the sake of a newer one, so two servers that visit a follow at the same
 * time cannot remove each other's last version.
 */
#pragma once

#include "records/follow_record.h"
#include "service/pins/pins.h"

struct follow_target { /* what a name resolved to */
	struct cid cid;
	struct ipns_records records;
	struct signed_record signed_record; /* of the name itself, if it is a key */
	uint64_t claimed_size;              /* by its root block; 0: not known */
};

/* The options of a version's pin, which is named after the follow unless they name it. */
struct pin_ask follow_pin_ask(const struct follow *f);

/* Takes in a resolution, and sets `wanted` if it needs a new version.  False if it must be ignored
 * because it came from an older record.  A target that is too large is not wanted. */
bool follow_see_target(struct follow *f, const struct follow_target *target);

/* Whether `cid` is known to exceed the follow's `max_size`. */
bool follow_is_oversized(const struct follow *f, const struct cid *cid);

/* Whether follow_see_target() needs the claimed size of this target. */
bool follow_needs_size(const struct follow *f, const struct cid *cid);

/* Keeps the target's signed record with its version, if that is the newest. */
void follow_keep_record(struct follow *f, const struct follow_target *target);

/* The versions that will be removed once a new one is pinned.  Those that should have gone already are
 * left out, or a follow that cannot remove any would have no quota.  *largest, if there are any, is the pin of the largest. */
struct owner_credit follow_leaving(const struct follow *f, struct ulid *largest, struct arena *mem);

/* The request for the pin of `wanted`, with its idempotency key, and what follow_leaving() gives. */
struct pin_ask follow_wanted_ask(const struct follow *f, struct owner_credit *leaving,
				 struct arena *mem);

/* Appends the pin that was made for the target `serial`, unless it is listed already.  False if the
 * follow has no use for that pin. */
bool follow_add_version(struct follow *f, int64_t serial, struct ulid pin, int64_t now_us);

struct follow_made { /* the result of the request for the target `serial` */
	int64_t serial, now_us;
	const struct pins_result *result;
	bool used; /* the follow lists the pin */
};

/* Takes in a struct follow_made.  That target is no longer wanted, whatever the result is. */
void follow_take_made(void *made, struct follow *f);

/* Copies the states of the versions that `seen` also has, and drops those that are gone. */
void follow_see_states(struct follow *f, const struct follow *seen);

/* The state of a version with this pin, which is NULL if it does not exist. */
enum version_state version_state_of(const struct owner_pin *pin);

/* Sets the state and the size of a version of `f` from its pin, which may be NULL. */
void follow_see_pin(const struct follow *f, struct follow_version *version,
		    const struct owner_pin *pin);

#define FOLLOW_NAME_DENIED "the name is on the deny list"

/* The version that has that pin, or NULL. */
const struct follow_version *follow_find_version(const struct follow *f, const struct ulid *pin);

/* The newest version that is not dropped, or NULL. */
const struct follow_version *follow_newest(const struct follow *f);

/* The version that a site's address leads to, or NULL.  One that has lost copies stays. */
const struct follow_version *follow_served(const struct follow *f);

/* The newest version that is pinned, or NULL. */
const struct follow_version *follow_newest_pinned(const struct follow *f);

/* Whether the version at this index is to be removed, and whether any is. */
bool follow_is_surplus(const struct follow *f, size_t index);
bool follow_has_surplus(const struct follow *f);

/* Whether its checks have a problem that is unlikely to pass by itself. */
bool follow_is_stuck(const struct follow_schedule *s);

/* When the name must be resolved again; `now_us` if it is overdue. */
int64_t follow_check_at(int64_t every_us, const struct follow_schedule *s, int64_t now_us);

/* When the follow needs its next visit: for a check, or to see whether a fetch has ended. */
int64_t follow_visit_at(const struct follow *f, int64_t check_at, int64_t now_us);

/* Whether a visit is due.  It is also due if the clock was set back since it was scheduled. */
bool follow_is_due(const struct follow_schedule *s, int64_t now_us);

/* The rank for a listing, whose own `rank` is the time at which its target was last seen.  `top` is the
 * highest listing of the name, or NULL.  `fresh` means that the name has just resolved to it. */
int64_t follow_rank(const struct follow_listing *own, const struct follow_listing *top, bool fresh);

enum follow_status {
	FOLLOW_IS_RESOLVING,
	FOLLOW_IS_PINNING,
	FOLLOW_IS_PINNED,
	FOLLOW_IS_FAILED,
	FOLLOW_IS_UNRESOLVED,
	FOLLOW_IS_OLDER_RECORD,
	FOLLOW_IS_REFUSED,
	FOLLOW_IS_HELD,
	FOLLOW_IS_UNSERVED,
	FOLLOW_IS_SUPERSEDED,
	FOLLOW_IS_UNANNOUNCED,
};

/* What the owner is shown, by whether visits and removals must wait (rule R13). */
enum follow_status follow_status_of(const struct follow *f, enum follow_problem problem,
				    bool visits_held, bool removals_held);

/* "resolving", ...; NULL after the last. */
const char *follow_status_name(unsigned status);
