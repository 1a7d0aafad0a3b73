#include "net/readiness.h"

#include <stddef.h>
#include <unistd.h>

#include "net/exchange.h"

#define START_STEP_US 10000

const char *readiness_problem(const struct readiness *readiness)
{
	if (!readiness)
		return NULL;
	return readiness->stopping      ? "the server is stopping"
	       : readiness->no_database ? READINESS_NO_DATABASE
	       : readiness->starting    ? "the server is starting"
					: NULL;
}

bool readiness_refuses(const struct readiness *readiness)
{
	return readiness && readiness->no_database;
}

bool readiness_admit(const struct readiness *readiness, struct http_response *res)
{
	if (readiness && CONTAINER_OF(res, struct exchange, res)->at_once)
		return false;
	while (readiness && readiness->starting && !readiness->no_database)
		usleep(START_STEP_US);
	return !readiness_refuses(readiness);
}
