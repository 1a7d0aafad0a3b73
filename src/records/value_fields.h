/* value_fields.h -- field types (json/field_table.h) for the values of model/.  Pure. */
#pragma once

#include "json/field_table.h"

/* The types, by the member that holds them.  Each is stored as a string. */
extern const struct field_type field_cid, /* struct cid; its length is 0 for none */
	field_ulid,                       /* struct ulid */
	field_ip,                         /* struct ip */
	field_ipns_name,                  /* struct ipns_name */
	field_bytes;                      /* struct slice, in base64url */
