/* v1_members.h -- memberships as /v1 shows them. */
#pragma once

#include "service/access/members.h"
#include "json/json_writer.h"

/* Writes one membership as an object. */
void v1_write_membership(struct json_writer *w, const struct membership *member, struct arena *mem);
