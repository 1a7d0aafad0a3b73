/*
 * users.h -- checks the passwords of ipfs_cluster.users.  Thread-safe.
 *
 * Clients send the password with every request, so only the first check of a user's right password
 * is slow.  Slow checks run one at a time, which bounds their memory.
 */
#pragma once

#include "base/attr.h"
#include "base/slice.h"

struct users;

/* The texts are valid (auth/password.h), and outlive it. */
struct users *users_new(const char *const *texts, size_t n);
void users_free(struct users *users); /* NULL is fine */

/* `name` is percent-encoded, as in the texts. */
bool users_has(const struct users *users, struct slice name);
bool users_check(struct users *users, struct slice name, struct slice password) MUST_CHECK;
