/* The stored documents of records/follow_record.h. */
#include "fuzz_target.h"

#include "service/documents.h"
#include "service/follows/follow.h"

#define NOW INT64_C(1800000000000000)

static void try_follow(const json_t *body, struct arena *mem)
{
	CLEANUP(json_decref) json_t *first = json_object();
	CLEANUP(json_decref) json_t *second = json_object();
	struct follow *f = arena_new_of(mem, struct follow);
	struct err err;

	if (!follow_decode(body, mem, f, &err))
		return;
	follow_has_surplus(f);
	assert(follow_visit_at(f, NOW, NOW) == NOW);
	follow_encode(f, first);
	assert(follow_decode(first, mem, f, &err));
	follow_encode(f, second);
	assert(json_equal(first, second));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(json_decref) json_t *body = json_loadb((const char *)data, size, 0, NULL);
	CLEANUP(json_decref) json_t *again = json_object();
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct follow_schedule s = follow_schedule_decode(body, mem);
	struct follow_listing listing;
	struct err err;

	try_follow(body, mem);
	assert(follow_check_at(FOLLOW_EVERY_US, &s, NOW) >= NOW);
	follow_schedule_encode(&s, again);
	assert(follow_schedule_decode(again, mem).turn == s.turn);
	if (!follow_listing_decode(body, mem, &listing, &err))
		return 0;
	follow_listing_encode(&listing, again);
	assert(follow_listing_decode(again, mem, &listing, &err));
	return 0;
}
