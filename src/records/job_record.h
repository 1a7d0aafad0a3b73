/* job_record.h -- the failing jobs of one process, as it stores or sends them.  Pure. */
#pragma once

#include "base/jobs.h"
#include "json/field_table.h"

/* The stored fields of a struct job_failures. */
extern const struct field job_failures_fields[];

/* A new object.  Bytes of a text that are not UTF-8 become question marks. */
json_t *job_failures_encode(const struct job_failures *list);

/* Reads an object into `mem`. */
bool job_failures_decode(const json_t *body, struct arena *mem, struct job_failures *out,
			 struct err *err) MUST_CHECK;
