/* policy_durations.h -- keeps a stored policy readable for the servers of earlier releases. */
#pragma once

#include <jansson.h>

/* A copy of a valid policy in which durations such as "2w" are written as "14d". */
json_t *policy_with_plain_durations(const json_t *policy);
