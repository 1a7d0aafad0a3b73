/* pinfold auth: runs the Auth service until a signal stops it. */
#include <errno.h>
#include <signal.h>

#include "base/dir.h"
#include "base/log.h"
#include "cli/commands.h"
#include "cli/service_manager.h"
#include "server/auth_server.h"

enum exit_code cmd_auth(struct invocation *in)
{
	CLEANUP(auth_server_free) struct auth_server *server = NULL;
	CLEANUP(buf_free) struct buf problems = { 0 };
	struct config_result result;
	const struct config *config = &result.config;
	sigset_t signals;
	struct err err;
	int sig;

	if (!command_config(in, &problems, &result, &err)) {
		fprintf(stderr, "%.*s", SLICE_FMT(buf_slice(&problems)));
		return EXIT_USAGE;
	}
	if (config->store.kind != STORE_SCYLLA)
		return usage_error(in,
				   "an auth server shares its store with the other servers, so it "
				   "needs --store scylla; `pinfold up` has one built in");
	log_setup((enum log_level)config->log.level, (enum log_format)config->log.format);
	sigemptyset(&signals);
	sigaddset(&signals, SIGINT);
	sigaddset(&signals, SIGTERM);
	sigaddset(&signals, SIGHUP);
	pthread_sigmask(SIG_BLOCK, &signals, NULL);
	if (!dir_make(config->data)) {
		err_set(&err, ERR_INVALID, "data directory %s: %s", config->data, strerror(errno));
		return failed(&err);
	}
	if (!auth_server_start(config, &server, &err))
		return failed(&err);
	service_manager_ready();
	while (sigwait(&signals, &sig) == 0 && sig == SIGHUP)
		if (!auth_server_reload(server, &err))
			log_err(LOG_ERROR, &err, "reload");
	service_manager_stopping();
	return EXIT_DONE;
}
