/* email_address.h -- the one check of an e-mail address, for its entry and for sending.  Pure. */
#pragma once

#include "base/arena.h"
#include "base/err.h"

/* The address as SMTP carries it, in `mem`, with an international domain converted to ASCII.  ERR_INVALID. */
bool email_address_parse(const char *text, struct arena *mem, const char **out,
			 struct err *err) MUST_CHECK;
