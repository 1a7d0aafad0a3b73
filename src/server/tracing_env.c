#include "server/tracing_env.h"

#include <unistd.h>

/* These variables are often set for a whole host or cluster, so a value that Pinfold does not
 * support turns tracing off instead of preventing the start. */
bool tracing_from_env(struct arena *mem, struct metrics *metrics, struct tracer **out,
		      struct err *err)
{
	struct trace_config config;
	struct err why;

	*out = NULL;
	if (!trace_config_read((const char *const *)environ, mem, &config, &why)) {
		log_err(LOG_ERROR, &why, "tracing is disabled");
		return true;
	}
	if (config.url)
		log_info("tracing is enabled with a sampling ratio of %g", config.sampler.ratio);
	return tracer_start(&config, metrics, out, err);
}
