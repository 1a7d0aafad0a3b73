/*
 * findings.h -- what the checks have found, by code and owner, and the items that people see.  Pure.
 *
 * A finding without an owner concerns the service, and only operators see it.
 */
#pragma once

#include "base/arena.h"
#include "role/attention/codes.h"

#define SUBJECTS_MAX 10 /* of a finding and of an item */

enum subject_type {
	SUBJECT_PIN,
	SUBJECT_NODE,
	SUBJECT_OWNER,
	SUBJECT_INVOICE,
	SUBJECT_WEBHOOK,
	SUBJECT_FOLLOW,
	SUBJECT_CHECK,
	SUBJECT_TRANSFER,
	SUBJECT_JOB,
	SUBJECT_COPY,
	SUBJECT_CERTIFICATE,
	SUBJECT_OBJECTIVE,
	SUBJECT_WORKER,
	SUBJECT_TYPES
};

/* "pin", "node" and so on. */
const char *subject_type_name(enum subject_type type);

/* Whether subjects of this type never belong to an owner. */
bool subject_is_of_service(enum subject_type type);

struct subject { /* something that is affected; every text but `id` may be empty */
	enum subject_type type;
	struct slice id, owner, name, cid;
	struct slice detail, remedy;
};

struct attention_finding {
	enum attention_code code;
	struct slice owner;
	uint64_t count;
	const char *detail;            /* whole sentences, for the service only; may be NULL */
	const struct subject *subject; /* may be NULL */
};

struct findings;

struct findings *findings_new(void);
void findings_free(struct findings *all); /* NULL is fine */
DEFINE_CLEANUP(struct findings, findings_free)

/* Adds to the count of a code and owner.  The texts are copied. */
void findings_add(struct findings *all, struct attention_finding finding);

/* Adds one affected thing, under its own owner. */
void findings_add_subject(struct findings *all, enum attention_code code, struct subject subject);

/* Takes each finding of `from` whose count is higher.  `partial` makes those counts lower bounds. */
void findings_merge(struct findings *into, const struct findings *from, bool partial);

/* Adds the findings of another check to the counts. */
void findings_add_all(struct findings *into, const struct findings *from);

/* Whether there is a finding of this code, for any owner. */
bool findings_have(const struct findings *all, enum attention_code code);

struct attention_item {
	enum attention_code code;
	enum severity severity;
	uint64_t count;
	uint64_t by_severity[SEVERITIES]; /* the parts of that count */
	bool at_least;
	const char *message, *command;
	struct subject subjects[SUBJECTS_MAX]; /* the more severe ones first */
	size_t n_subjects;
};

struct attention_items {
	struct attention_item *at; /* the most severe first */
	size_t n;
};

/* The items of one owner or, if it is empty, of the whole service, in `mem`. */
struct attention_items findings_items(const struct findings *all, struct slice owner,
				      struct arena *mem);
