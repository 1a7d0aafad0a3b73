/* pinfold auth and pinfold billing: each runs one service of a cluster until a signal stops it. */
#include <errno.h>
#include <signal.h>

#include "base/dir.h"
#include "base/log.h"
#include "cli/commands.h"
#include "cli/service_manager.h"
#include "server/auth_server.h"
#include "server/billing_server.h"
#include "server/runtime/stop_signal.h"

/* Reads the configuration, and blocks the signals before any thread starts. */
static enum exit_code prepare(struct invocation *in, const char *what, struct config_result *result,
			      sigset_t *signals)
{
	CLEANUP(buf_free) struct buf problems = { 0 };
	const struct config *config = &result->config;
	struct err err;

	if (!command_config(in, &problems, result, &err)) {
		fprintf(stderr, "%.*s", SLICE_FMT(buf_slice(&problems)));
		return EXIT_USAGE;
	}
	if (config->store.kind != STORE_SCYLLA)
		return usage_error(
			in,
			"%s shares its store with the other servers, so it needs --store "
			"scylla; `pinfold up` has one built in",
			what);
	log_setup((enum log_level)config->log.level, (enum log_format)config->log.format);
	sigemptyset(signals);
	sigaddset(signals, SIGINT);
	sigaddset(signals, SIGTERM);
	sigaddset(signals, SIGHUP);
	pthread_sigmask(SIG_BLOCK, signals, NULL);
	if (!dir_make(config->data)) {
		err_set(&err, ERR_INVALID, "data directory %s: %s", config->data, strerror(errno));
		return failed(&err);
	}
	return EXIT_DONE;
}

/* A start that a signal has ended is not a failure. */
static enum exit_code not_started(const struct err *err)
{
	return err->code == ERR_CANCELED ? EXIT_DONE : failed(err);
}

enum exit_code cmd_auth(struct invocation *in)
{
	struct config_result result;
	CLEANUP(auth_server_free) struct auth_server *server = NULL;
	sigset_t signals;
	enum exit_code code = prepare(in, "an auth server", &result, &signals);
	struct start_watch watch;
	struct err err;
	bool started;
	int sig;

	if (code)
		return code;
	started =
		start_watch_begin(&watch, &err) && auth_server_start(&result.config, &server, &err);
	start_watch_end(&watch);
	if (!started)
		return not_started(&err);
	service_manager_ready();
	while (sigwait(&signals, &sig) == 0 && sig == SIGHUP)
		if (!auth_server_reload(server, &err))
			log_err(LOG_ERROR, &err, "reload");
	service_manager_stopping();
	return EXIT_DONE;
}

enum exit_code cmd_billing(struct invocation *in)
{
	struct config_result result;
	CLEANUP(billing_server_free) struct billing_server *server = NULL;
	sigset_t signals;
	enum exit_code code = prepare(in, "a billing process", &result, &signals);
	struct start_watch watch;
	struct err err;
	bool started;
	int sig;

	if (code)
		return code;
	started = start_watch_begin(&watch, &err) &&
		  billing_server_start(&result.config, &server, &err);
	start_watch_end(&watch);
	if (!started)
		return not_started(&err);
	service_manager_ready();
	while (sigwait(&signals, &sig) == 0 && sig == SIGHUP)
		log_info("SIGHUP is ignored: a billing process has nothing to reload");
	service_manager_stopping();
	return EXIT_DONE;
}
