#include "store/scylla/grants.h"

#include <stdio.h>
#include <string.h>

#define NAME_BYTES 128

/* The permission is asked for on the whole keyspace, except in the database's own keyspaces. */
static void name_resource(const char *refused, char *out, size_t size)
{
	const char *name = strchr(refused, ' ');

	if (!name || strcmp(refused, "all keyspaces") == 0)
		snprintf(out, size, "ALL KEYSPACES");
	else if (strncmp(name, " system", strlen(" system")) == 0 && strchr(name, '.'))
		snprintf(out, size, "%s", name + 1);
	else
		snprintf(out, size, "KEYSPACE %.*s", (int)strcspn(name + 1, "."), name + 1);
}

static bool needs_quotes(const char *role)
{
	return role[0] < 'a' || role[strspn(role, "abcdefghijklmnopqrstuvwxyz0123456789_")] != '\0';
}

bool grants_explain(struct err *err)
{
	char user[NAME_BYTES], permission[NAME_BYTES], refused[NAME_BYTES], resource[NAME_BYTES];
	const char *reason = strstr(err->text, "User ");
	const char *quote;

	if (err->code != ERR_DENIED || !reason)
		return false;
	/* ScyllaDB and Cassandra use the same words. */
	if (sscanf(reason, "User %127s has no %127s permission on <%127[^>]>", user, permission,
		   refused) != 3)
		return false;
	name_resource(refused, resource, sizeof(resource));
	quote = needs_quotes(user) ? "'" : "";
	return err_set(
		err, ERR_DENIED,
		"database user %s has no %s permission on %s; run `GRANT %s ON %s TO %s%s%s` "
		"as a superuser",
		user, permission, refused, permission, resource, quote, user, quote);
}
