#include "server/tracing_env.h"

#include <unistd.h>

#include "base/rand.h"

static void prepare(struct trace_config *config, struct arena *mem)
{
	const char *unsupported = trace_config_unsupported((const char *const *)environ, mem);
	uint8_t random[16];
	struct rand rand;

	rand_init_system(&rand);
	rand_fill(&rand, random, sizeof(random));
	trace_config_name_instance(config, random, mem);
	log_info("tracing is enabled with a sampling ratio of %g", config->sampler.ratio);
	if (*unsupported)
		log_warn("these tracing variables are not supported and have no effect: %s",
			 unsupported);
}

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
		prepare(&config, mem);
	return tracer_start(&config, metrics, out, err);
}
