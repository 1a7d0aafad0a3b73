/*
 * import_profile.h -- the settings that decide which CID Kubo gives an upload.  Pure.
 *
 * A node takes them from its Import configuration unless the call names them.  The profiles are those
 * of IPIP-499, as Kubo 0.43.1 applies them.
 */
#pragma once

#include <jansson.h>

#include "base/arena.h"
#include "base/err.h"

enum import_profile {
	IMPORT_PROFILE_NONE,
	IMPORT_PROFILE_V0_2015, /* the defaults of Kubo and of ipfs-cluster */
	IMPORT_PROFILE_V1_2025,
};

/* Their names in that order, followed by NULL. */
extern const char *const import_profile_names[];

/* ERR_INVALID lists the names. */
bool import_profile_parse(struct slice name, enum import_profile *out, struct err *err) MUST_CHECK;

/* `given` is options of Kubo's add, each with a leading '&'.  Returns them followed by the profile's
 * value of every option that they lack. */
const char *import_profile_query(enum import_profile profile, const char *given, struct arena *mem);

/* Describes a node's Import configuration, which may be NULL.  Nodes that give every upload the same
 * CID get the same text. */
const char *import_settings_text(const json_t *import, struct arena *mem);

/* The settings of that configuration that differ from the profile's although no call can override them,
 * or NULL.  They matter for directories of thousands of entries, and for the encoding of blocks. */
const char *import_settings_beyond(enum import_profile profile, const json_t *import,
				   struct arena *mem);
