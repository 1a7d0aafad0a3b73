/* v1_members.h -- memberships as /v1 shows them. */
#pragma once

#include "service/access/members.h"
#include "json/json_writer.h"

/* Writes one membership as an object. */
void v1_write_membership(struct json_writer *w, const struct membership *member, struct arena *mem);

/* Describes a change of roles for the audit log. */
const char *v1_membership_change(const struct membership *member, unsigned before,
				 struct arena *mem);

/* The action that changing the roles for this owner, or for ALL_OWNERS, needs. */
enum action v1_action_to_grant(struct slice owner);
