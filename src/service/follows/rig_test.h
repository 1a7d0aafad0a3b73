/* rig_test.h -- for tests: follows on a store in memory, with a name that the test controls. */
#pragma once

#include "base/alloc.h"
#include "bus/local/bus_local.h"
#include "service/follows/current.h"
#include "service/follows/visit.h"
#include "service/store_test.h"

#define NAME "a.example"
#define KEY  "k51qzi5uqu5dlsr7wl94359tbhaxhacz9ninrkj99zhhs2jdcmoqhujz0n27rh"
#define MUST(call)                                \
	do {                                      \
		struct err err = { 0 };           \
		if (!(call))                      \
			fail_msg("%s", err.text); \
	} while (0)

struct rig {
	struct test_store s;
	struct bus *bus;
	struct keys *keys;
	struct follow_visitor by;
	struct resolution answer;
	unsigned lookups, reads;
	void (*during_lookup)(struct rig *r, const struct ipns_name *name); /* may be NULL */
	unsigned dies_in; /* calls of the store until it fails for good; 0: never */
	bool dead;
	int64_t follows;
};

/* Counts reads, and kills the process on demand. */
static inline enum store_mem_fate rig_fate(void *ctx, void *instance UNUSED,
					   enum store_mem_call call,
					   const struct store_write *write UNUSED)
{
	struct rig *r = ctx;

	r->reads += call == STORE_MEM_READ;
	r->dead |= r->dies_in > 0 && --r->dies_in == 0;
	return r->dead ? FATE_KILLED : FATE_LAND;
}

/* The follow_resolver. */
static inline bool rig_resolve(void *ctx, const struct ipns_name *name, struct arena *mem UNUSED,
			       struct resolution *out, struct err *err UNUSED)
{
	struct rig *r = ctx;

	r->lookups++;
	*out = r->answer;
	if (r->during_lookup)
		r->during_lookup(r, name);
	return true;
}

/* The follow_measurer. */
static inline uint64_t rig_measure(void *ctx UNUSED, const struct cid *root UNUSED)
{
	return 0;
}

/* The state of a test is the struct rig. */
static inline int rig_set_up(void **state)
{
	struct rig *r = *state = xcalloc(1, sizeof(*r));
	struct test_store *s = &r->s;

	test_store_open(s, &(struct store_mem_loose){ .fate = rig_fate, .ctx = r });
	r->bus = bus_local_new(&(struct bus_local_options){ .queue_max = 1000 });
	MUST(keys_open(s->store, &s->clock, &s->ids, &r->keys, &err));
	r->by = (struct follow_visitor){
		.docs = { s->store, &s->clock },
		.pins = pins_new(&(struct pins_options){
			.store = s->store, .bus = r->bus, .clock = &s->clock, .instance = 1 }),
		.access = access_new(&(struct access_options){
			.store = s->store, .clock = &s->clock, .rand = &s->ids, .keys = r->keys }),
		.audit = audit_new(&(struct audit_options){
			.store = s->store, .clock = &s->clock, .rand = &s->ids }),
		.lease_us = US_PER_MIN,
		.resolve = rig_resolve,
		.measure = rig_measure,
		.ctx = r,
	};
	return 0;
}

static inline int rig_tear_down(void **state)
{
	struct rig *r = *state;

	audit_free(r->by.audit);
	access_free(r->by.access);
	pins_free(r->by.pins);
	keys_free(r->keys);
	bus_close(r->bus);
	test_store_close(&r->s);
	xfree(r);
	return 0;
}

/* The content of a version is one letter. */
static inline struct cid rig_cid(char content)
{
	return (struct cid){ 5, { 1, CODEC_RAW, 0, 1, (uint8_t)content } };
}

/* Sets what every name resolves to.  Sequence 0 is a plain DNSLink. */
static inline void rig_publish(struct rig *r, char content, int64_t sequence)
{
	r->answer = (struct resolution){ .target.cid = rig_cid(content) };
	r->answer.target.records.at[0] =
		(struct ipns_record){ .key = { true, KEY }, .sequence = sequence };
	r->answer.target.records.n = sequence > 0;
}

/* Adds a follow of an owner, who may have three. */
static inline enum follow_put rig_follow(struct rig *r, const char *owner, const char *name,
					 int64_t keep)
{
	struct follow *f = arena_new_of(r->s.mem, struct follow);
	struct principal who = { "oidc:x:y", .method = AUTH_OIDC,
				 .grants = { ROLE_BIT(USER_PINNER) } };
	enum follow_put outcome = FOLLOW_TOO_MANY;

	memcpy(who.owner, owner, strlen(owner) + 1);
	f->owner = slice_str(owner);
	f->id = ++r->follows;
	f->every_us = FOLLOW_EVERY_US;
	f->keep = keep;
	f->author = follow_author_of(&who, (struct ip){ 0 }, r->s.now);
	MUST(ipns_name_parse(slice_str(name), &f->name, &err) &&
	     follows_put(&r->by.docs, f, 3, &outcome, &err));
	return outcome;
}

/* A decision that gives a CID one pinned copy. */
static inline bool report_pinned(void *ctx UNUSED, const struct cid_view *view UNUSED,
				 int64_t now_us, struct arena *mem, struct cid_change *out,
				 struct err *err UNUSED)
{
	struct copy *copy = arena_new_of(mem, struct copy);

	*copy = (struct copy){ 1,
			       (uint64_t)now_us,
			       true,
			       PIN_RECURSIVE,
			       .stamp = (uint64_t)now_us,
			       .state_gen = (uint64_t)now_us,
			       .state = COPY_PINNED };
	*out = (struct cid_change){ .desired = copy, 1, copy, 1 };
	return true;
}

/* Has a node pin the content. */
static inline void fetch(struct rig *r, char content)
{
	const struct cid cid = rig_cid(content);
	const struct slice bytes = cid_slice(&cid);

	MUST(store_change(r->s.store, &bytes, (void *[]){ NULL }, 1, report_pinned, r->s.mem,
			  &err));
}

/* The pins of an owner. */
static inline struct pin_page page_of(struct rig *r, const char *owner)
{
	struct pin_page page = { 0 };

	MUST(store_list(r->s.store, slice_str(owner), &(struct pin_filter){ 0 },
			(struct slice){ 0 }, 100, r->s.mem, &page, &err));
	return page;
}

/* Their contents, newest first. */
static inline const char *pins_of(struct rig *r, const char *owner)
{
	const struct pin_page page = page_of(r, owner);
	char *text = arena_alloc(r->s.mem, page.n + 1);

	for (size_t i = 0; i < page.n; i++)
		text[i] = (char)page.rows[i].cid.ptr[4];
	return text;
}
