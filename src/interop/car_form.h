/* car_form.h -- the multipart form in which Kubo's `dag/import` takes one CAR.  Pure. */
#pragma once

#include "base/arena.h"
#include "base/rand.h"

#define CAR_HEADER_WITHOUT_ROOT "\x11\xa2\x65roots\x80\x67version\x01"

struct car_form {
	const char *content_type;
	struct slice head, tail; /* around the CAR */
};

/* The content is a tenant's, so the boundary is random. */
struct car_form car_form_new(struct rand *rand, struct arena *mem);
