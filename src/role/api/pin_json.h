/*
 * pin_json.h -- pins as JSON: what clients send, and what they are shown.
 *
 * The objects of the Pinning Service API 1.0.0 (Pin, PinStatus) and those of /v1 (PinCreate,
 * PinPatch, Pin, Copy; see openapi.json).  Optional members that have no value are left
 * out, never null.
 */
#pragma once

#include "interop/settings_json.h"
#include "kubo/kubo.h"
#include "model/unfinished.h"
#include "planning/shortage.h"
#include "records/offsite_record.h"
#include "role/api/delegates.h"
#include "service/lost_found.h"
#include "service/pins/pins.h"
#include "json/json_reader.h"
#include "json/json_writer.h"

/* A Pin of the standard: members it does not name are ignored.  What it points to lives in
 * the document or in `mem`.  ERR_INVALID. */
bool psa_read_pin(const json_t *body, struct arena *mem, struct pin_ask *out,
		  struct err *err) MUST_CHECK;

enum v1_pin_form {
	V1_PIN_PATCH,
	V1_PIN_CREATE,
	V1_PIN_REPLACE,    /* a PinCreate with `inherit` */
	V1_PIN_LINE,       /* a PinCreate with `key` */
	V1_PIN_PATCH_LINE, /* a PinPatch with `key`, and `id` for the caller to read */
};

/* As psa_read_pin() for the objects of /v1, which refuse unknown members. */
bool v1_read_pin(const json_t *body, enum v1_pin_form form, struct arena *mem, struct pin_ask *out,
		 struct err *err) MUST_CHECK;

/* Members that several objects have. */
bool v1_read_duration(struct slice text, const char *name, int64_t *us, struct err *err) MUST_CHECK;
bool v1_read_strings(const json_t *value, const char *name, size_t max, struct arena *mem,
		     struct slice_list *out, struct err *err) MUST_CHECK;

/* Of a queued copy among all that its peer has not settled. */
struct queue_place {
	uint32_t position; /* from 1; 0: it is not queued */
	uint32_t length;
	bool at_least; /* the queue is longer than what was read: both may be more */
};

struct shown_origin {
	const char *url;
	struct origin_status status;
};

/* What is shown of a pin beside its row. */
struct pin_extra {
	struct delegates *delegates;  /* of /pins alone; refreshed */
	const struct cid_view *view;  /* shown_view(); NULL: not looked at */
	const struct peer_row *peers; /* those of the copies at least */
	struct liveness liveness;     /* of the peers */
	size_t n_peers;
	const struct queue_place *places;     /* for each copy of the view, or NULL */
	const struct kubo_progress *progress; /* likewise; all 0 where nothing is known */
	const int64_t *scrubbed_at; /* likewise: by the last round; 0 if none has checked it */
	struct unfinished_pin unfinished; /* all 0 where nothing is known */
	struct shortage shortage;         /* of copies; none where nothing is known */
	const char *offsite;              /* its state there; NULL: not looked at */
	struct shown_origin *origins;     /* its gateways that were asked */
	size_t n_origins;
	struct slice_list allocations;         /* wished; empty where they were not looked up */
	int64_t source_created;                /* us; of a migrated pin, else 0 */
	const struct owner_pin *const *others; /* the pins of an upload's further roots */
	size_t n_others;
	const struct owner_pin *kept;    /* store_find_kept(); NULL: none, or not looked up */
	const struct entry_notes *entry; /* of lost+found; NULL: it is none, or not looked up */
	/* For its `url`; NULL: it has none. */
	struct published *published;
	bool lost;  /* for a pin without `view` */
	bool owner; /* name him: they are not all of one */
	bool admin; /* who asks may see the nodes' own words, which tell of their insides */
};

/* Why a copy failed, in as much detail as the caller may see. */
struct copy_text copy_error_shown(const struct copy *c, const struct pin_extra *extra);

/* A PinStatus. */
void psa_write_status(struct json_writer *w, const struct owner_pin *row,
		      const struct pin_extra *extra);

/* A Pin of /v1, with its copies if `extra` has a view. */
void v1_write_pin(struct json_writer *w, const struct owner_pin *row,
		  const struct pin_extra *extra);

/* The members of a pin that is not live: its id, CID, mode, settings, creation time and size. */
void v1_write_content(struct json_writer *w, const struct owner_pin *row);

/* A member whose value is an id. */
void json_key_ulid(struct json_writer *w, const char *name, const struct ulid *id);
/* "cid": its text in `base`, as cid_text() takes it; `bytes` are a CID. */
void json_key_cid(struct json_writer *w, struct slice bytes, char base);
/* "peer", and "peer_name" if it has one. */
void json_key_peer(struct json_writer *w, const struct peer_row *peer);
/* "created" and its like: an RFC 3339 time, with six digits where three would not tell it. */
void json_key_time(struct json_writer *w, const char *name, int64_t us);
/* Left out where it has no value. */
void json_key_time_if(struct json_writer *w, const char *name, int64_t us);
void json_key_str_if(struct json_writer *w, const char *name, struct slice text);
void json_key_strings(struct json_writer *w, const char *name, struct slice_list list);
