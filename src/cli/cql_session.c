#include "cli/cql_session.h"

#include "config/scylla_hosts.h"

enum exit_code cluster_cql_config(struct invocation *in, struct texts hosts, struct config *out)
{
	struct config_result result;
	struct err err = { 0 };

	if (!command_config(in, NULL, &result, &err)) {
		fprintf(stderr, "pinfold: %s\n", err.text);
		return EXIT_USAGE;
	}
	if (hosts.n > 0)
		result.config.store.scylla.hosts = hosts;
	if (!scylla_hosts_take_port(&result, in->mem, &err))
		return usage_error(in, "%s", err.text);
	*out = result.config;
	if (out->store.scylla.hosts.n == 0)
		return usage_error(in, "--scylla-hosts must name at least one database node");
	return EXIT_DONE;
}

enum exit_code cluster_cql_open(struct invocation *in, struct cql **out, struct config *config)
{
	enum exit_code code = cluster_cql_config(in, (struct texts){ 0 }, config);
	struct cql_options options;
	struct err err;

	if (code)
		return code;
	options = cluster_cql(config);
	options.select_star = true; /* people may type it */
	if (cql_open(&options, out, &err))
		return EXIT_DONE;
	fprintf(stderr, "pinfold: %s\n", err.text);
	return EXIT_FAILED;
}
