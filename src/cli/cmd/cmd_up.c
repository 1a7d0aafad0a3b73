/* cmd_up.c -- `pinfold up`, `cluster` and `worker`: processes that run until they are told to stop. */
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "base/dir.h"
#include "base/log.h"
#include "base/text_input.h"
#include "cli/commands.h"
#include "cli/offline.h"
#include "cli/service_manager.h"
#include "config/find_kubo.h"
#include "http_client/transport.h"
#include "server/runtime/server_file.h"
#include "server/runtime/stop_signal.h"
#include "server/server.h"
#include "server/worker_process.h"

/* Connections, Kubo calls and the store's files need more than the usual 1,024. */
static void raise_file_limit(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < limit.rlim_max) {
		limit.rlim_cur = limit.rlim_max;
		if (setrlimit(RLIMIT_NOFILE, &limit) != 0)
			log_warn("cannot raise the open file limit: %s", strerror(errno));
	}
}

static bool choose_kubo(struct invocation *in, struct config *config, struct err *err)
{
	struct found_kubo found;

	for (size_t i = 0; i < config->n_kubo; i++)
		if (config->kubo[i].secret && !transport_check_secret_url(config->kubo[i].url, err))
			return err_wrap(err, "refusing to call the Kubo node %s",
					config->kubo[i].url);
	if (config->n_kubo > 0)
		return true;
	if (!find_kubo(getenv("IPFS_PATH"), getenv("HOME"), in->mem, &found, err))
		return false;
	config->kubo = arena_new_of(in->mem, struct config_kubo);
	config->kubo[0] = config->added_kubo;
	config->kubo[0].url = found.url;
	config->kubo[0].is_found = true;
	config->n_kubo = 1;
	log_info("no Kubo node is configured; trying %s (%s). Start one with `ipfs daemon`, or "
		 "pass --kubo URL",
		 found.url, found.from);
	return true;
}

/* Blocks the signals that end or reload, in all threads that will be started. */
static sigset_t take_signals(void)
{
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGINT);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGHUP);
	pthread_sigmask(SIG_BLOCK, &set, NULL);
	signal(SIGPIPE, SIG_IGN);
	return set;
}

/* Who has told it to end twice does not want to wait.  What comes at once is the same signal again:
 * timeout(1) sends it to the program and to its group. */
static void let_signals_end(const sigset_t *signals)
{
	const struct timespec at_once = { .tv_nsec = 50 * 1000 * 1000 };
	sigset_t set;

	while (sigtimedwait(signals, NULL, &at_once) > 0)
		;
	signal(SIGINT, SIG_DFL); /* a shell's background job ignores it */
	sigemptyset(&set);
	sigaddset(&set, SIGINT);
	sigaddset(&set, SIGTERM);
	pthread_sigmask(SIG_UNBLOCK, &set, NULL);
}

static void serve(struct server *server, const sigset_t *signals)
{
	int sig;

	service_manager_ready();
	while (sigwait(signals, &sig) == 0 && sig == SIGHUP) {
		struct err err = { 0 };

		if (server_reload(server, &err))
			log_info("TLS certificate reloaded");
		else
			log_err(LOG_ERROR, &err, "reload");
	}
	service_manager_stopping();
	let_signals_end(signals);
	log_info("stopping after the running requests finish; a second signal exits at once");
	if (!server_drain(server))
		log_warn("aborted requests that did not finish within http.drain_timeout");
}

/* False: another server has the data directory, and its admin.key, or may have it.  Where files
 * cannot be locked *lock is -1, and commands need to be told where the server is: no reason not to
 * serve. */
static bool take_data(const struct config *config, int *lock, struct err *err)
{
	if (!dir_make(config->data))
		return err_set(err, errno == EACCES ? ERR_DENIED : ERR_INVALID,
			       "data directory %s: %s; choose another with --data", config->data,
			       strerror(errno));
	if (!server_file_lock(config->data, lock, err))
		return false;
	if (*lock < 0)
		log_warn("%s does not support file locks; commands need --server, and a second "
			 "server will not be detected",
			 config->data);
	return true;
}

static void tell_commands(const struct server *server, const struct config *config, int lock,
			  struct arena *mem)
{
	const char *cert = config->tls.cert_file; /* its links may lead elsewhere after a renewal */
	char store[PATH_MAX] = "";
	struct server_file file = { callable_url(server_url(server), mem), store,
				    *cert ? dir_absolute(cert, mem) : "" };
	struct err err;

	if (config->store.kind == STORE_ROCKSDB && !realpath(store_path(config, mem), store))
		*store = '\0';
	if (lock >= 0 && !server_file_write(lock, &file, &err))
		log_err(LOG_WARN, &err, "cannot write server.json, so commands need --server");
}

/* A store in use or a port that is taken is no server that cannot be reached. */
static enum exit_code start_failed(const struct err *err)
{
	if (err->code == ERR_CANCELED) { /* as it was told to */
		log_info("%s", err->text);
		return EXIT_DONE;
	}
	fprintf(stderr, "pinfold: %s\n", err->text);
	return EXIT_FAILED;
}

/* Mistyped, it would be passed over without a word. */
static void warn_of_configuration(struct invocation *in, const char *warnings)
{
	CLEANUP(buf_free) struct buf lines = { 0 };
	const char *line;

	buf_add_str(&lines, warnings);
	config_strangers(in->env, &lines);
	buf_add_byte(&lines, '\0');
	for (line = (const char *)lines.ptr; *line; line += strcspn(line, "\n") + 1)
		log_warn("%.*s", (int)strcspn(line, "\n"), line);
}

/* Reads the configuration and prepares the process.  False after printing the problems. */
static bool prepare(struct invocation *in, struct config_result *result, sigset_t *signals)
{
	CLEANUP(buf_free) struct buf problems = { 0 };
	struct err err = { 0 };

	if (!command_config(in, &problems, result, &err)) {
		fprintf(stderr, "%.*s", SLICE_FMT(buf_slice(&problems)));
		return false;
	}
	log_setup((enum log_level)result->config.log.level,
		  (enum log_format)result->config.log.format);
	warn_of_configuration(in, result->warnings);
	*signals = take_signals();
	raise_file_limit();
	return true;
}

static enum exit_code run_server(struct invocation *in, bool clustered)
{
	struct config_result result;
	struct server *server;
	struct err err = { 0 };
	sigset_t signals;
	int lock = -1;
	struct start_watch watch;
	bool has_worker, started;

	if (!prepare(in, &result, &signals))
		return EXIT_USAGE;
	has_worker = !clustered && result.config.worker.embedded;
	if (clustered && result.config.store.kind != STORE_SCYLLA)
		return usage_error(in,
				   "several servers need a shared store: add --store scylla and "
				   "--scylla-hosts, or use `pinfold up`");
	if (!has_worker && result.config.n_kubo > 0)
		return usage_error(
			in, "this server has no worker, so it takes no Kubo nodes; give them "
			    "to `pinfold worker --kubo URL`");
	if (result.config.store.kind == STORE_ROCKSDB &&
	    !offline_may_create(in, store_path(&result.config, in->mem), result.config.data, &err))
		return start_failed(&err);
	if ((has_worker && !choose_kubo(in, &result.config, &err)) ||
	    !take_data(&result.config, &lock, &err))
		return start_failed(&err);
	started = start_watch_begin(&watch, &err) &&
		  server_start(&result.config, clustered, &server, &err);
	start_watch_end(&watch);
	if (!started) {
		server_file_remove(result.config.data, lock);
		return start_failed(&err);
	}
	log_info("pinfold %s serves %s, data in %s", PINFOLD_VERSION, server_url(server),
		 result.config.data);
	log_info("web console at %s/; `pinfold console` prints a sign-in link",
		 callable_url(server_url(server), in->mem));
	tell_commands(server, &result.config, lock, in->mem);
	server_admit_requests(server); /* a command that follows /readyz finds server.json */
	serve(server, &signals);
	server_free(server);
	server_file_remove(result.config.data, lock);
	log_info("stopped");
	return EXIT_DONE;
}

enum exit_code cmd_up(struct invocation *in)
{
	return run_server(in, false);
}

enum exit_code cmd_cluster(struct invocation *in)
{
	return run_server(in, true);
}

enum exit_code cmd_worker(struct invocation *in)
{
	const char *key_file = given(in, "key-file");
	struct worker_process *worker;
	struct config_result result;
	struct config *config = &result.config;
	struct err err = { 0 };
	sigset_t signals;
	int sig;

	if (!prepare(in, &result, &signals))
		return EXIT_USAGE;
	if (is_given(in, "server"))
		config->worker.servers = given_all(in, "server");
	if (config->worker.servers.n == 0)
		return usage_error(in, "name a server with --server URL");
	if (key_file && !text_read_value(key_file, in->mem, &config->worker.key, &err))
		return usage_error(in, "--key-file %s: %s", key_file, err.text);
	if (!*config->worker.key && !*config->tls.cert_file)
		return usage_error(in,
				   "pass --key-file with a key from `pinfold key create --scope "
				   "worker`, or a client certificate with --tls-cert-file");
	if (!choose_kubo(in, config, &err) ||
	    !worker_process_start(config, stop_signal_pending, &worker, &err))
		return start_failed(&err);
	log_info("pinfold %s is connected as a worker", PINFOLD_VERSION);
	service_manager_ready();
	while (sigwait(&signals, &sig) == 0 && sig == SIGHUP)
		continue;
	service_manager_stopping();
	let_signals_end(&signals);
	worker_process_free(worker);
	log_info("stopped");
	return EXIT_DONE;
}
