#include "kubo/kubo.h"

#include <assert.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "kubo/kubo_ops.h"
#include "kubo/request.h"

/* The first Kubo 0.x with each feature. */
#define MINOR_SECURITY_FIXES     43
#define MINOR_PIN_NAMES          26u
#define MINOR_SINGLE_PIN_NAME    38u
#define MINOR_DROP_BLOCKS        39u
#define MINOR_PIN_BYTES          40u
#define MINOR_BUILDER            43u
#define MINOR_CONCURRENT_LISTING 41u

static const struct kind {
	const char *name;
	bool cid, to_cid, addr; /* texts it needs */
	struct kubo_limits limits;
} kinds[KUBO_N_KINDS] = {
	[KUBO_ID] = { "id", .limits = { 10 * US_PER_S } },
	[KUBO_VERSION] = { "version", .limits = { 5 * US_PER_S } },
	[KUBO_PIN_LS] = { "pin/ls", .cid = true, .limits = { 30 * US_PER_S } },
	[KUBO_PIN_ADD] = { "pin/add", .cid = true, .limits = { 0, 2 * US_PER_MIN } },
	/* These wait behind a garbage collection, which can take long. */
	[KUBO_PIN_RM] = { "pin/rm", .cid = true, .limits = { 5 * US_PER_MIN } },
	[KUBO_PIN_UPDATE] = { "pin/update", .cid = true, .to_cid = true, .limits = { US_PER_H } },
	[KUBO_PIN_LIST] = { "pin/ls-all", .limits = { 0, 5 * US_PER_MIN } },
	[KUBO_STAT] = { "stat", .cid = true, .limits = { 30 * US_PER_S } },
	[KUBO_REPO_STAT] = { "repo/stat", .limits = { 30 * US_PER_S } },
	[KUBO_SWARM_CONNECT] = { "swarm/connect", .addr = true, .limits = { 30 * US_PER_S } },
	[KUBO_REPO_GC] = { "repo/gc", .limits = { .stall_us = US_PER_DAY } },
	[KUBO_BLOCK_STAT] = { "block/stat", .cid = true, .limits = { 30 * US_PER_S } },
	[KUBO_DAG_STAT] = { "dag/stat", .cid = true, .limits = { 0, 2 * US_PER_MIN } },
	[KUBO_DAG_EXPORT] = { "dag/export", .cid = true, .limits = { 0, 2 * US_PER_MIN } },
	[KUBO_REPO_VERIFY] = { "repo/verify", .limits = { 0, 5 * US_PER_MIN } },
	[KUBO_BLOCK_PUT] = { "block/put", .limits = { 30 * US_PER_S } },
	[KUBO_FILES_CP] = { .name = "files/cp",
			    .cid = true,
			    .limits = { .timeout_us = US_PER_MIN } },
	[KUBO_DAG_FIND] = { .name = "dag/find",
			    .cid = true,
			    .to_cid = true,
			    .limits = { .stall_us = 2 * US_PER_MIN } },
	[KUBO_FILES_RM] = { .name = "files/rm", .limits = { .timeout_us = US_PER_MIN } },
	[KUBO_BLOCK_RM] = { .name = "block/rm", .cid = true, .limits = { .timeout_us = US_PER_H } },
	[KUBO_HASH_ON_READ] = { .name = "config", .limits = { .timeout_us = 10 * US_PER_S } },
	[KUBO_PROCESS] = { .name = "debug/vars", .limits = { .timeout_us = 10 * US_PER_S } },
	[KUBO_SELF_TEST] = { .name = "self-test",
			     .cid = true,
			     .addr = true,
			     .limits = { .timeout_us = 10 * US_PER_S } },
};

static const char *const outcome_names[KUBO_N_OUTCOMES] = {
	[KUBO_OK] = "ok",
	[KUBO_NOT_PINNED] = "not-pinned",
	[KUBO_ALREADY_PINNED] = "already-pinned",
	[KUBO_NOT_LOCAL] = "not-local",
	[KUBO_STALLED] = "stalled",
	[KUBO_TIMED_OUT] = "timed-out",
	[KUBO_DENIED] = "denied",
	[KUBO_UNREACHABLE] = "unreachable",
	[KUBO_BAD_REQUEST] = "bad-request",
	[KUBO_DISK_FULL] = "disk-full",
	[KUBO_RESTARTING] = "restarting",
	[KUBO_CANCELED] = "canceled",
	[KUBO_CORRUPT] = "corrupt",
	[KUBO_UNKNOWN] = "unknown",
};

static const char *const type_names[] = {
	[KUBO_DIRECT] = "direct",
	[KUBO_RECURSIVE] = "recursive",
	[KUBO_INDIRECT] = "indirect",
};

const char *kubo_kind_name(enum kubo_kind kind)
{
	assert(kind < KUBO_N_KINDS);
	return kinds[kind].name;
}

const char *kubo_outcome_name(enum kubo_outcome outcome)
{
	assert(outcome < KUBO_N_OUTCOMES);
	return outcome_names[outcome];
}

const char *kubo_type_name(enum kubo_type type)
{
	assert(type < ARRAY_LEN(type_names));
	return type_names[type];
}

bool kubo_type_of(const char *name, enum kubo_type *out)
{
	for (unsigned t = 0; t < ARRAY_LEN(type_names); t++) {
		if (strcmp(name, type_names[t]) == 0) {
			*out = t;
			return true;
		}
	}
	return false;
}

/* The x of Kubo 0.x; UINT_MAX for a later major version or an unknown agent. */
static unsigned minor_version(const char *agent)
{
	unsigned major, minor;

	/* Its name was go-ipfs before 0.14. */
	if (sscanf(agent, "kubo/%4u.%4u", &major, &minor) != 2 &&
	    sscanf(agent, "go-ipfs/%4u.%4u", &major, &minor) != 2)
		return UINT_MAX;
	return major > 0 ? UINT_MAX : minor;
}

/* CVE-2026-57497 and CVE-2026-40898 affect the default listeners. */
bool kubo_is_vulnerable(const char *agent)
{
	return minor_version(agent) < MINOR_SECURITY_FIXES;
}

bool kubo_leaks_connections(const char *agent)
{
	return minor_version(agent) != UINT_MAX && strverscmp(agent, "kubo/0.43.2") < 0;
}

bool kubo_check_agent(const char *agent, bool needs_names, struct err *err)
{
	unsigned minor = minor_version(agent);

	if (minor < MINOR_PIN_NAMES)
		return err_set(
			err, ERR_INVALID,
			"Kubo 0.%u is too old: it has no pin names. Upgrade it to 0.%u or newer.",
			minor, MINOR_SINGLE_PIN_NAME);
	if (needs_names && minor < MINOR_SINGLE_PIN_NAME)
		return err_set(err, ERR_INVALID,
			       "Kubo 0.%u is too old to tell Pinfold's pins from others. Upgrade "
			       "it to 0.%u or newer, or set worker.adopted_pins=take, which lets "
			       "Pinfold unpin pins that it did not make.",
			       minor, MINOR_SINGLE_PIN_NAME);
	return true;
}

bool kubo_listing_blocks_pins(const char *agent)
{
	return minor_version(agent) < MINOR_CONCURRENT_LISTING;
}

bool kubo_matches_builder(const char *agent)
{
	return minor_version(agent) == MINOR_BUILDER;
}

bool kubo_reports_pin_bytes(const char *agent)
{
	return minor_version(agent) >= MINOR_PIN_BYTES;
}

bool kubo_can_drop_blocks(const char *agent)
{
	return minor_version(agent) >= MINOR_DROP_BLOCKS;
}

struct kubo_limits kubo_limits_of(const struct kubo_op *op)
{
	struct kubo_limits limits = kinds[op->kind].limits;

	if (op->timeout_us > 0)
		limits.timeout_us = op->timeout_us;
	if (op->stall_us > 0 && (op->kind == KUBO_PIN_ADD || op->kind == KUBO_DAG_EXPORT))
		limits.stall_us = op->stall_us;
	return limits;
}

/* What may stand in a query: control characters and, but in names, spaces may not. */
static bool check_text(const char *what, const char *s, size_t max, char lowest, struct err *err)
{
	if (!s || !*s)
		return err_set(err, ERR_INVALID, "%s is missing", what);
	for (size_t i = 0; s[i]; i++) {
		if (i >= max)
			return err_set(err, ERR_INVALID, "%s is longer than %zu bytes", what, max);
		if ((unsigned char)s[i] < (unsigned char)lowest || s[i] == 0x7f)
			return err_set(err, ERR_INVALID,
				       "%s has the invalid byte 0x%02x at offset %zu", what,
				       (unsigned char)s[i], i);
	}
	return true;
}

static bool check_op(const struct kubo *kubo, const struct kubo_op *op, struct err *err)
{
	const struct kind *kind = &kinds[op->kind];

	if (op->node >= kubo->n_nodes)
		return err_set(
			err, ERR_INVALID,
			"internal error: this process manages no Kubo node with the index %u",
			op->node);
	if (kind->cid && !check_text("cid", op->cid, KUBO_CID_MAX, '!', err))
		return false;
	if (kind->to_cid && !check_text("to_cid", op->to_cid, KUBO_CID_MAX, '!', err))
		return false;
	if (kind->addr && !check_text("addr", op->addr, KUBO_ADDR_MAX, '!', err))
		return false;
	if (op->name && *op->name && !check_text("name", op->name, KUBO_NAME_MAX, ' ', err))
		return false;
	return true;
}

void kubo_free(struct kubo *kubo)
{
	if (kubo)
		kubo->ops->free(kubo);
}

void kubo_set_tracer(struct kubo *kubo, struct tracer *tracer)
{
	kubo->tracer = tracer;
}

bool kubo_add_node(struct kubo *kubo, const struct kubo_node *cfg, unsigned *node, struct err *err)
{
	assert(cfg->url && (cfg->auth == KUBO_AUTH_NONE || cfg->secret));
	if (!kubo->ops->add_node(kubo, cfg, err)) {
		CLEANUP(buf_free) struct buf shown = { 0 };

		request_shown(cfg->url, &shown);
		return err_wrap(err, "kubo node %.*s", SLICE_FMT(buf_slice(&shown)));
	}
	*node = kubo->n_nodes++;
	return true;
}

bool kubo_start(struct kubo *kubo, const struct kubo_op *op, uint64_t *id, struct err *err)
{
	assert(op->kind < KUBO_N_KINDS);
	assert(op->type == KUBO_DIRECT || op->type == KUBO_RECURSIVE);
	if (!check_op(kubo, op, err) || !kubo->ops->start(kubo, op, kubo->last_id + 1, err))
		return err_wrap(err, "kubo %s", kinds[op->kind].name);
	*id = ++kubo->last_id;
	return true;
}

void kubo_cancel(struct kubo *kubo, uint64_t id)
{
	kubo->ops->cancel(kubo, id);
}

bool kubo_next(struct kubo *kubo, int64_t until_mono_us, struct kubo_done *out)
{
	return kubo->ops->next(kubo, until_mono_us, out);
}

void kubo_wake(struct kubo *kubo)
{
	kubo->ops->wake(kubo);
}

bool kubo_progress(struct kubo *kubo, uint64_t id, struct kubo_progress *out)
{
	return kubo->ops->progress(kubo, id, out);
}

void kubo_set_rate(struct kubo *kubo, uint64_t id, uint64_t bytes_per_s)
{
	kubo->ops->set_rate(kubo, id, bytes_per_s);
}
