/* classify.h -- what Kubo's error texts mean, beyond kubo_classify().  They are matched nowhere else.
 * Pure. */
#pragma once

#include "base/err.h"
#include "base/slice.h"

/* The words of `message` that decide its outcome, in static storage; NULL if none are known.  Any
 * excerpt of the message that contains them has the same outcome. */
const char *classify_deciding_words(struct slice message);

/* Whether a call's error says that a path does not exist, and not that a block is missing. */
bool kubo_path_is_absent(const struct err *err);

/* Whether it says that a block is corrupt or missing.  ERR_CORRUPT does too. */
bool kubo_shows_damage(const struct err *err);

/* Whether it says that the IPNS name or domain itself has no value. */
bool kubo_name_is_unresolved(const struct err *err);

/* Whether dag/stat has walked the whole DAG and then failed, as it does for a DAG of 0 bytes. */
bool kubo_dag_is_empty(const struct err *err);

/* Whether Kubo's exporter has crashed, as it does on a sound block with a BLAKE3 digest of more than 32 bytes. */
bool kubo_export_has_panicked(const char *text);

/* Whether a command has met a dag-pb node whose data is not UnixFS. */
bool kubo_is_not_unixfs(const struct err *err);

/* Whether an HTTP status means that the call is refused each time until an operator acts.  Kubo's own
 * errors have 400 or 500, so these come from its authorization or from a proxy. */
bool kubo_status_is_refusal(long status);

/* Whether the text of such a refusal is Kubo's, and not a proxy's. */
bool kubo_refusal_is_its_own(const char *text);

/* Whether a call of `config` says that the configuration file omits the key. */
bool kubo_setting_is_absent(const struct err *err);

/* Whether provide/stat says that the node announces nothing. */
bool kubo_providing_is_off(const struct err *err);

/* The part of an error of swarm/connect that follows the peer IDs; any other message as it is. */
struct slice kubo_dial_reason(struct slice message);

/* The text of the CID in an error of repo/gc about a block that is there but cannot be decoded; else empty. */
struct slice kubo_undecodable_block(const char *message);

/* The text of the pinned CID in a refusal of block/rm for a block below that pin; else empty. */
struct slice kubo_pin_above(const char *message);

/* Whether a sound node gives this error for a path or a name that leads nowhere, or for an empty DAG. */
bool kubo_error_is_ordinary(const char *text);

/* Whether the node's operating system has refused access to a file. */
bool kubo_is_file_error(const char *text);

/* Whether the node's own deny list has refused a call. */
bool kubo_is_blocked(const char *text);

/* Whether this last error of repo/verify only sums up the bad blocks that it has found. */
bool kubo_verify_has_ended(const char *text);
