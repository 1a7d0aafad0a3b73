/*
 * pin_settings.h -- the settings of a pin: everything that its owner can change.
 *
 * `pin_setting_table` describes each setting once.  Code that reads, writes, compares or inherits
 * settings walks the table, and names a set of settings by their bits.  Pure.
 */
#pragma once

#include "model/pin.h"

/* The metadata key that holds the gateway setting: "on", or "off" to opt out. */
#define PIN_META_GATEWAY "pinfold.gateway"

#define PIN_PRIORITY_MAX 100

/* These numbers are stored, so a new setting takes the next one. */
enum pin_setting_bit {
	SETTING_NAME = 1 << 0,
	SETTING_META = 1 << 1, /* all keys but PIN_META_GATEWAY */
	SETTING_TAGS = 1 << 2,
	SETTING_ZONES = 1 << 3,
	SETTING_REPLICAS = 1 << 4,
	SETTING_PRIORITY = 1 << 5,
	SETTING_EXPIRY = 1 << 6,
	SETTING_PEER_TAGS = 1 << 7,
	SETTING_ORIGINS = 1 << 8,
	SETTING_GATEWAY = 1 << 9,
	SETTING_RETRY = 1 << 10, /* not in the table; see revision.h */
	SETTINGS_END = 1 << 11,
};

/* Every row of the table. */
#define SETTINGS_ALL ((SETTINGS_END - 1U) & ~(unsigned)SETTING_RETRY)

/* The settings that ipfs-cluster's pins have too. */
#define SETTINGS_OF_CLUSTER                                                           \
	((unsigned)(SETTING_NAME | SETTING_META | SETTING_REPLICAS | SETTING_EXPIRY | \
		    SETTING_ORIGINS))

/* The settings that travel beside an ipfs-cluster pin, because it has no place for them. */
#define SETTINGS_BESIDE_CLUSTER (SETTINGS_ALL & ~(SETTINGS_OF_CLUSTER | SETTING_GATEWAY))

#define PIN_SETTINGS_MEMBERS                                                           \
	struct slice name;                                                             \
	struct pair_list meta;                                                         \
	struct slice_list tags;                                                        \
	struct slice_list zones;     /* that may hold copies; empty: any */            \
	struct slice_list peer_tags; /* a node must have all of them to hold a copy */ \
	int32_t rf_min, rf_max;      /* 1..PIN_REPLICAS_MAX, or REPLICAS_EVERYWHERE */ \
	int32_t priority;            /* higher first; 0 is normal */                   \
	int64_t expires_at;          /* us; 0: never */                                \
	struct slice_list origins;   /* multiaddrs and URLs to fetch from, as given */

struct pin_settings {
	PIN_SETTINGS_MEMBERS
};

/* Embeds the settings in a record, as a whole (`r.settings`) and by member (`r.name`). */
#define PIN_SETTINGS                          \
	union {                               \
		struct {                      \
			PIN_SETTINGS_MEMBERS  \
		};                            \
		struct pin_settings settings; \
	}

enum pin_setting_kind {
	KIND_TEXT,      /* struct slice of at most `max` code points */
	KIND_PAIRS,     /* struct pair_list */
	KIND_WORDS,     /* struct slice_list, sorted and unique, of at most `max` short words */
	KIND_RANGE,     /* two int32_t: the minimum, then the maximum */
	KIND_NUMBER,    /* int32_t from -`max` to `max` */
	KIND_TIME,      /* int64_t */
	KIND_ADDRESSES, /* struct slice_list of at most `max` multiaddrs */
	KIND_SWITCH,    /* on or off; stored as PIN_META_GATEWAY in `meta` */
};

struct pin_setting {
	enum pin_setting_bit bit;
	enum pin_setting_kind kind;
	const char *name;   /* of its JSON member */
	const char *option; /* its query parameter, and as a rule its command-line flag */
	const char *label;  /* for people */
	size_t offset;      /* in struct pin_settings */
	int32_t max;
};

/* Ends with a row whose `bit` is 0. */
extern const struct pin_setting pin_setting_table[];

/* Visits the rows whose bit is in `which`, in the order of the table. */
/* NOLINTBEGIN(bugprone-macro-parentheses): `s` is a name that is declared */
#define FOR_EACH_SETTING(s, which)                                             \
	for (const struct pin_setting *s = pin_setting_table; (s)->bit; (s)++) \
		if ((s)->bit & (which))
/* NOLINTEND(bugprone-macro-parentheses) */

/* The member that holds a setting; its type follows from the kind. */
const void *pin_setting_in(const struct pin_setting *setting, const struct pin_settings *settings);
void *pin_setting_at(const struct pin_setting *setting, struct pin_settings *settings);

/* The settings in which `a` and `b` differ. */
unsigned pin_settings_diff(const struct pin_settings *a, const struct pin_settings *b);
bool pin_settings_equal(const struct pin_settings *a, const struct pin_settings *b);

/* The settings that are not empty, zero or on. */
unsigned pin_settings_used(const struct pin_settings *settings);

/* `base` with the settings in `which` taken from `from`.  The result points into both, and into
 * `mem` if it combines the metadata of one with the gateway setting of the other. */
struct pin_settings pin_settings_merge(const struct pin_settings *base,
				       const struct pin_settings *from, unsigned which,
				       struct arena *mem);

/* A deep copy in `mem`. */
struct pin_settings pin_settings_copy(const struct pin_settings *settings, struct arena *mem);

/* The value of PIN_META_GATEWAY, or NULL.  `meta` need not be sorted. */
const struct slice *pin_meta_gateway(struct pair_list meta);

/* Whether a pin with this metadata has opted out of the gateway. */
bool pin_meta_opts_out(struct pair_list meta);

/* `meta` with PIN_META_GATEWAY set to *value, or without it if `value` is NULL. */
struct pair_list pin_meta_with_gateway(struct pair_list meta, const struct slice *value,
				       struct arena *mem);
