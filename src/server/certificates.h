/* certificates.h -- watches the expiry of the certificates that a process uses. */
#pragma once

#include "base/jobs.h"
#include "config/config.h"

enum process_kind { PROCESS_SERVER, PROCESS_WORKER, PROCESS_AUTH, PROCESS_BILLING };

struct validity { /* wall */
	int64_t from_us, until_us;
};

enum certificate_state { CERTIFICATE_VALID, CERTIFICATE_EXPIRING, CERTIFICATE_EXPIRED };

/* A certificate is expiring for its last 14 days, or for the last quarter of its life if that is shorter.  Pure. */
enum certificate_state certificate_state(struct validity validity, int64_t now_us);

struct certificates;

/* Reads the files that such a process takes from `config`, which outlives the result. */
struct certificates *certificates_new(const struct config *config, enum process_kind kind);
void certificates_free(struct certificates *all); /* NULL is fine */

/* The listeners have reloaded their files.  Until then a renewed file does not count. */
void certificates_reloaded(struct certificates *all);

/* Reports each certificate as a subject of JOB_CERTIFICATE_EXPIRING or JOB_CERTIFICATE_EXPIRED, or clears it. */
void certificates_report(struct certificates *all, struct jobs *jobs, int64_t now_us);
