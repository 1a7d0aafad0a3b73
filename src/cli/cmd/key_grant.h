/* key_grant.h -- the roles and the quota that `key create` sets together with a new key. */
#pragma once

#include "cli/client.h"

/* The scope of a key without --scope: write, unless its roles do not change pins. */
const char *key_default_scope(const struct invocation *in);

/* Applies --max-pins and --max-bytes to the owner, if they are given. */
enum exit_code key_set_quota(struct client *client);

/* Grants each --role to the new key.  If that fails, it revokes the key. */
enum exit_code key_grant_roles(struct client *client, const json_t *key);
