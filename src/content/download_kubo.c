/* The replies of the IPFS proxy that a node makes. */
#include "base/percent.h"
#include "content/download_forms.h"
#include "content/precheck.h"
#include "kubo/classify.h"

static enum precheck_scope scope_of(const struct download_part *part)
{
	if (part->format != DOWNLOAD_KUBO_LS)
		return PRECHECK_BLOCK;
	return part->only_names ? PRECHECK_SHARDS : PRECHECK_ENTRIES;
}

static bool open_call(struct download *d, struct err *err)
{
	static const char *const commands[] = {
		[DOWNLOAD_KUBO_LS] = "ls?offline=true&arg=",
		[DOWNLOAD_KUBO_DAG_GET] = "dag/get?offline=true&arg=",
		[DOWNLOAD_KUBO_FILES_STAT] = "files/stat?offline=true&arg=/ipfs/",
	};
	const struct kubo_request request = {
		.command =
			arena_printf(d->mem, "%s%s%s%s", commands[d->part.format],
				     cid_string(&d->root).text, percent_encode(d->dag_path, d->mem),
				     d->part.options ? d->part.options : ""),
		.idle_us = CONTENT_IDLE_US,
	};

	if (!precheck_holder(&d->source.failover, &d->root, d->dag_path, scope_of(&d->part), err))
		return false;
	return node_call_open(d->source.failover.link, &request, &d->call, err);
}

static bool step_call(struct download *d, struct err *err)
{
	struct kubo_step step = { .last = true, .wait_us = US_PER_S, .reply = &d->piece };

	if ((!d->call && !open_call(d, err)) || !node_call_step(d->call, &step, err))
		return false;
	d->has_sent |= d->piece.len > 0;
	d->end = step.done;
	return true;
}

/* Kubo cannot decode or encode every DAG, which is no fault of the node. */
static bool is_unencodable(const struct download *d, const struct err *err)
{
	if (err->code != ERR_INVALID)
		return false;
	if (kubo_is_not_unixfs(err))
		return true;
	return d->part.format == DOWNLOAD_KUBO_DAG_GET &&
	       kubo_classify(500, err->text) == KUBO_UNKNOWN;
}

bool download_fill_from_kubo(struct download *d, struct err *err)
{
	while (!step_call(d, err)) {
		d->piece.len = 0;
		node_call_free(TAKE(d->call));
		if (is_unencodable(d, err))
			return block_source_fail(&d->source, CONTENT_MALFORMED);
		d->has_kubo_objected |= err->code == ERR_INVALID;
		if (d->has_sent) {
			failover_blame(&d->source.failover, err);
			d->source.fault = CONTENT_NODES;
			return err_set(err, ERR_UNAVAILABLE, "the node failed during its reply");
		}
		if (!block_source_fail_over(&d->source, err))
			return false;
	}
	return true;
}
