#include "server/identity.h"

#include "base/log.h"
#include "base/text_input.h"
#include "config/config_auth.h"
#include "role/auth/auth_client.h"
#include "server/webhook_rules.h"
#include "service/access/oidc.h"
#include "service/audit/retention.h"
#include "service/billing/usage.h"
#include "service/recovery.h"
#include "service/removals.h"

#define CLEANUP_US       US_PER_H
#define FIRST_CLEANUP_US US_PER_MIN
#define SWEEP_PAGE       1000

static bool open_secrets(struct identity *id, struct err *err)
{
	const struct config_auth *c = &id->options.config->auth;
	const struct secrets_options options = { c->secrets_file, c->vault.url, c->vault.token_file,
						 id->fetcher, id->options.clock };

	id->secrets_at = clock_mono_us(id->options.clock) + c->secrets_refresh_us;
	id->token_at = *c->vault.url ? 0 : INT64_MAX;
	return (!*c->secrets_file && !*c->vault.url) || secrets_open(&options, &id->secrets, err);
}

static bool open_oidc(struct identity *id, struct err *err)
{
	const struct config_oidc *c = &id->options.config->auth.oidc;
	struct issuer *issuers;
	size_t n;

	if (!config_issuers(c, id->mem, &issuers, &n, err))
		return false;
	if (n > 0)
		id->oidc = oidc_new(&(struct oidc_options){
			issuers, n, id->fetcher, id->options.clock, c->refresh_us, c->cooldown_us,
			.jobs = store_jobs(id->options.store) });
	return true;
}

static bool open_remote(struct identity *id, struct access_remote *out, struct err *err)
{
	const struct config *c = id->options.config;
	struct grpc_client_options options = { c->auth.server, c->auth.server_key,
					       *c->auth.ca_file ? c->auth.ca_file : NULL };

	if (!*c->auth.server)
		return true;
	if ((!*options.token && !text_read_value(arena_printf(id->mem, "%s/admin.key", c->data),
						 id->mem, &options.token, err)) ||
	    !grpc_client_new(&options, &id->auth_client, err))
		return err_wrap(err, "auth.server");
	*out = auth_client_remote(id->auth_client);
	return true;
}

static bool open_access(struct identity *id, struct err *err)
{
	const struct config_auth *c = &id->options.config->auth;
	struct slice *chains = arena_new_array(id->mem, struct slice, c->wallet.chains.n);
	struct access_options options = {
		.store = id->options.store,
		.clock = id->options.clock,
		.rand = id->options.rand,
		.keys = id->keys,
		.secrets = id->secrets,
		.fetcher = id->fetcher,
		.oidc = id->oidc,
		.wallet = { .url = c->wallet.url,
			    .chains = { chains, c->wallet.chains.n },
			    .resolver = c->wallet.resolver },
		.opa_url = c->opa.url,
		.opa_timeout_us = c->opa.timeout_us,
		.session_us = c->session_us,
		.step_up_us = c->step_up_us,
	};

	for (size_t i = 0; i < c->wallet.chains.n; i++)
		chains[i] = slice_str(c->wallet.chains.items[i]);
	if (!config_register_roles(c, &options.wallet.register_roles, err) ||
	    !open_remote(id, &options.remote, err))
		return false;
	id->access = access_new(&options);
	id->service = (struct auth_service){ id->access, id->audit };
	return true;
}

static void wake_audit(void *ctx)
{
	role_thread_knock(((struct identity *)ctx)->audit_thread);
}

static void open_audit(struct identity *id)
{
	const struct identity_options *o = &id->options;

	id->audit = audit_new(&(struct audit_options){
		.store = o->store,
		.clock = o->clock,
		.rand = o->rand,
		.metrics = o->metrics,
		.secrets = id->secrets,
		.level = (enum audit_level)o->config->audit.level,
		.retention_us = o->config->audit.retention_us,
		.rate = (unsigned)o->config->audit.rate,
		.wake = wake_audit,
		.wake_ctx = id,
	});
}

static bool trim_owner(const struct documents *docs, struct slice owner, void *before_us,
		       struct err *err)
{
	return removals_trim(docs->store, owner, *(int64_t *)before_us, REMOVALS_PER_OWNER, err);
}

/* This reads every record, so its lease lets it run once a day. */
static bool trim_removals(struct identity *id, const struct documents *docs, struct slice holder,
			  struct err *err)
{
	int64_t before_us = clock_wall_us(docs->clock) - id->options.config->owner.keep_removed_us;
	uint64_t epoch;
	bool held;

	if (id->options.auth_only || id->options.no_callers) /* it may lack the option */
		return true;
	if (!store_lease(docs->store, SLICE_LIT("removals-cleanup"), holder, US_PER_DAY, NULL,
			 &held, &epoch, err))
		return false;
	return !held || each_owner(docs, trim_owner, &before_us, err);
}

/* Applies audit retention and deletes expired documents, on one server at a time. */
static bool clean_up(struct identity *id, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct documents docs = { id->options.store, id->options.clock };
	struct slice holder = slice_str(hex_random(id->options.rand, 8, mem));
	const void *position = NULL;
	uint64_t epoch;
	enum hold hold;
	bool held;

	if (!recovery_hold(&docs, WORK_RETENTION, &hold, err))
		return false;
	if (hold)
		return true;
	if (!store_lease(docs.store, SLICE_LIT("identity-cleanup"), holder, CLEANUP_US / 2, NULL,
			 &held, &epoch, err))
		return false;
	if (!held)
		return true;
	if (!audit_trim(id->audit, err))
		return false;
	do {
		struct arena *previous UNUSED = mem; /* holds the position */
		bool ok;

		mem = arena_new();
		ok = documents_sweep(&docs, SWEEP_PAGE, mem, &position, err);
		arena_free(previous);
		if (!ok)
			return false;
	} while (position);
	return trim_removals(id, &docs, slice_str(hex_random(id->options.rand, 8, mem)), err);
}

static int64_t earlier(int64_t a, int64_t b)
{
	return a < b ? a : b;
}

/* None of these jobs is retried before its next period. */
static bool report(struct identity *id, const char *job, bool ok, const struct err *err)
{
	return jobs_report(store_jobs(id->options.store),
			   (struct job_run){ .job = job, .at_once = true }, ok, err);
}

/* Renews at each refresh, and three times within the token's lifetime. */
static void renew_vault_token(struct identity *id, int64_t now)
{
	const int64_t refresh_us = id->options.config->auth.secrets_refresh_us;
	struct err err;

	if (!report(id, "renewal of the Vault token",
		    secrets_renew_token(id->secrets, &id->token_lifetime_us, &err), &err)) {
		metrics_add(id->options.metrics, METRIC_SECRETS_FAILURES, SECRETS_RENEWAL, 0, 1);
		log_warn("%s", err.text);
	}
	id->token_at = now + (id->token_lifetime_us ? earlier(refresh_us, id->token_lifetime_us / 3)
						    : refresh_us);
}

static bool step_upkeep(void *ctx, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	struct identity *id = ctx;
	int64_t now = clock_mono_us(id->options.clock);

	*due_us = id->oidc ? oidc_step(id->oidc) : INT64_MAX;
	if (now >= id->token_at)
		renew_vault_token(id, now);
	*due_us = earlier(*due_us, id->token_at);
	if (id->secrets && now >= id->secrets_at) {
		id->secrets_at = now + id->options.config->auth.secrets_refresh_us;
		if (!report(id, "reload of secrets", secrets_reload(id->secrets, err), err)) {
			metrics_add(id->options.metrics, METRIC_SECRETS_FAILURES, SECRETS_RELOAD, 0,
				    1);
			return false;
		}
	}
	if (now >= id->cleanup_at) {
		id->cleanup_at = now + CLEANUP_US;
		if (!report(id, "deletion of old records", clean_up(id, err), err))
			return false;
	}
	*due_us =
		earlier(earlier(*due_us, id->cleanup_at), id->secrets ? id->secrets_at : INT64_MAX);
	return true;
}

static bool step_audit(void *ctx, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	return audit_step(((struct identity *)ctx)->audit, due_us, err);
}

static bool start_threads(struct identity *id, struct err *err)
{
	const struct role_thread_options audit = { .name = "audit",
						   .role = id,
						   .step = step_audit,
						   .clock = id->options.clock,
						   .jobs = store_jobs(id->options.store) };
	const struct role_thread_options upkeep = {
		.name = "auth", .role = id, .step = step_upkeep, .clock = id->options.clock
	};

	id->cleanup_at = clock_mono_us(id->options.clock) + FIRST_CLEANUP_US;
	return role_thread_start(&audit, &id->audit_thread, err) &&
	       role_thread_start(&upkeep, &id->upkeep_thread, err);
}

bool identity_start(struct identity *id, const struct identity_options *options, struct err *err)
{
	const struct config *c = options->config;

	id->options = *options;
	id->mem = arena_new();
	id->fetcher = fetcher_new(c->auth.ca_file);
	id->webhook_destinations = (struct destinations){ .store = options->store,
							  .cache = cache_new(options->clock) };
	if (!webhook_rules_read(c, id->mem, &id->webhook_destinations, err) ||
	    !config_proxies(&c->auth, id->mem, &id->proxies, err) || !open_secrets(id, err) ||
	    !keys_open(options->store, options->clock, options->rand, &id->keys, err))
		return false;
	keys_use_secrets(id->keys, id->secrets);
	open_audit(id);
	if (options->no_callers)
		return start_threads(id, err);
	return (options->auth_only ||
		(options->clustered ? keys_ensure_first_admin : keys_ensure_admin)(id->keys,
										   c->data, err)) &&
	       open_oidc(id, err) && open_access(id, err) && start_threads(id, err);
}

void identity_stop(struct identity *id)
{
	struct err err;

	role_thread_stop(id->upkeep_thread);
	role_thread_stop(id->audit_thread);
	if (id->audit && !audit_flush(id->audit, &err))
		log_err(LOG_WARN, &err, "audit records of reads and denials were lost");
	audit_free(id->audit);
	access_free(id->access);
	grpc_client_free(id->auth_client);
	oidc_free(id->oidc);
	keys_free(id->keys);
	secrets_free(id->secrets);
	cache_free(id->webhook_destinations.cache);
	fetcher_free(id->fetcher);
	arena_free(id->mem);
	*id = (struct identity){ 0 };
}
