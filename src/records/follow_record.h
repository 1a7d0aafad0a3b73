/*
 * codec.h -- the stored form of the records of follow.h.  Pure.
 *
 * Decoders fail with ERR_CORRUPT, and copy all text into `mem`.  Encoders leave unknown fields of `body`
 * alone.
 */
#pragma once

#include "service/follows/follow.h"
#include "json/json_reader.h"

/* The owner and the name are not in the body, and stay as they are in *out. */
bool follow_decode(const json_t *body, struct arena *mem, struct follow *out,
		   struct err *err) MUST_CHECK;
void follow_encode(const struct follow *f, json_t *body);

/* A schedule is only a hint, so a malformed one reads as due at once.  `body` may be NULL. */
struct follow_schedule follow_schedule_decode(const json_t *body, struct arena *mem);
void follow_schedule_encode(const struct follow_schedule *s, json_t *body);

/* A listing of the index by name. */
bool follow_listing_decode(const json_t *body, struct arena *mem, struct follow_listing *out,
			   struct err *err) MUST_CHECK;
void follow_listing_encode(const struct follow_listing *listing, json_t *body);
