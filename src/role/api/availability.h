/*
 * availability.h -- counts the requests and failures behind the two availability objectives.
 *
 * No tenant or visitor may be able to breach them, and those can provoke many 5xx replies: by filling
 * their own queues, by racing with themselves, or with malformed content.  So the status of a reply
 * counts for nothing, and each place that knows of a failure of the service reports it.
 */
#pragma once

#include "base/err.h"
#include "base/metrics.h"

struct api;

struct counted_request { /* zero: it is not counted */
	struct api *api;
	enum metric_service service;
	bool has_failed;
};

/* Counts a request. */
struct counted_request availability_count(struct api *api, enum metric_service service);

/* Counts it as failed, at most once. */
void availability_fail(struct counted_request *request);

/* Likewise, if availability_blames_service() says so. */
void availability_fault(struct counted_request *request, const struct err *fault);

/* Whether an error that nothing has handled is a failure of the service.  Pure. */
bool availability_blames_service(enum err_code code, bool store_has_just_failed);
