/* Makes an item of every failing job (base/jobs.h).  A job needs a row here only for a code or a remedy of its own. */
#include <inttypes.h>

#include "kubo/classify.h"
#include "role/attention/check.h"

typedef const char *remedy_fn(const struct job_failure *f, struct arena *mem);

static const char *remedy_for_write(const struct job_failure *f, struct arena *mem UNUSED)
{
	if (kubo_classify(500, f->reason) == KUBO_DISK_FULL)
		return "Free space on its disk. Then restart Kubo, whose database repeats this "
		       "error until a restart.";
	return "Check the disk and the permissions of its repository, and restart Kubo.";
}

static const char *remedy_for_command(const struct job_failure *f UNUSED, struct arena *mem UNUSED)
{
	return "Look at the log of Kubo and of any proxy, and restart Kubo.";
}

static const char *remedy_for_collection(const struct job_failure *f, struct arena *mem)
{
	const enum kubo_outcome outcome = kubo_classify(500, f->reason);

	if (outcome != KUBO_CORRUPT && outcome != KUBO_NOT_LOCAL)
		return arena_printf(mem,
				    "Remove the cause, and run `pinfold node gc %" PRIu32
				    " --wait`.",
				    f->peer);
	return arena_printf(
		mem,
		"A pin on the node had a damaged block. When the node has no damaged copies left, "
		"run `pinfold node gc %" PRIu32
		" --wait`. If it still fails, see the manual's page \"Scrubbing and repair\".",
		f->peer);
}

static const char *remedy_for_check(const struct job_failure *f, struct arena *mem)
{
	return arena_printf(mem,
			    "Remove the cause, and run `pinfold node verify %" PRIu32 "%s --wait`.",
			    f->peer, strcmp(f->job, JOB_DROP) == 0 ? " --deep" : "");
}

static const char *remedy_for_claim(const struct job_failure *f UNUSED, struct arena *mem UNUSED)
{
	return "If a second server runs on a copy of this store, stop the one that you do not "
	       "need. "
	       "Otherwise look at the log of Kubo.";
}

static const char *remedy_for_unpin(const struct job_failure *f, struct arena *mem)
{
	if (!kubo_is_blocked(f->reason))
		return remedy_for_check(f, mem);
	return arena_printf(
		mem,
		"Kubo cannot unpin a CID that is on its own deny list. Remove the entry from the "
		"node's .deny file, restart Kubo, and run `pinfold node verify %" PRIu32
		" --wait`. Then add the entry again.",
		f->peer);
}

static const char *remedy_for_denied_block(const struct job_failure *f, struct arena *mem)
{
	return arena_printf(mem,
			    "The node offers that block to the IPFS network. Remove the cause, or "
			    "run `pinfold node gc %" PRIu32 " --wait`.",
			    f->peer);
}

static const char *remedy_for_store(const struct job_failure *f UNUSED, struct arena *mem UNUSED)
{
	return "Run `pinfold store check`.";
}

static const char *remedy_for_nats(const struct job_failure *f UNUSED, struct arena *mem UNUSED)
{
	return "Messages go over gRPC meanwhile. Start NATS, and test it with `pinfold bus status "
	       "--nats URL`.";
}

static const struct job_item {
	const char *job;
	enum attention_code code;
	enum subject_type type; /* it decides who may see the subject and the reason */
	remedy_fn *remedy;      /* may be NULL */
} job_items[] = {
	{ .job = JOB_WRITE,
	  .code = ATTENTION_NODES_CANNOT_WRITE,
	  .type = SUBJECT_NODE,
	  .remedy = remedy_for_write },
	{ .job = JOB_COMMAND,
	  .code = ATTENTION_NODE_JOBS_FAILING,
	  .type = SUBJECT_NODE,
	  .remedy = remedy_for_command },
	{ .job = JOB_COLLECTION,
	  .code = ATTENTION_NODE_JOBS_FAILING,
	  .type = SUBJECT_NODE,
	  .remedy = remedy_for_collection },
	{ .job = JOB_INVENTORY,
	  .code = ATTENTION_NODE_JOBS_FAILING,
	  .type = SUBJECT_NODE,
	  .remedy = remedy_for_check },
	{ .job = JOB_CLAIM,
	  .code = ATTENTION_NODE_JOBS_FAILING,
	  .type = SUBJECT_NODE,
	  .remedy = remedy_for_claim },
	{ .job = JOB_DROP,
	  .code = ATTENTION_NODE_JOBS_FAILING,
	  .type = SUBJECT_NODE,
	  .remedy = remedy_for_check },
	{ .job = JOB_DENIED_BLOCK,
	  .code = ATTENTION_NODE_JOBS_FAILING,
	  .type = SUBJECT_NODE,
	  .remedy = remedy_for_denied_block },
	{ .job = JOB_UNPIN,
	  .code = ATTENTION_COPIES_STUCK,
	  .type = SUBJECT_COPY,
	  .remedy = remedy_for_unpin },
	{ .job = JOB_RELAY, .code = ATTENTION_COPIES_STUCK, .type = SUBJECT_COPY },
	{ .job = JOB_OFFSITE, .code = ATTENTION_OFFSITE_FAILING, .type = SUBJECT_JOB },
	{ .job = JOB_INVOICE, .code = ATTENTION_INVOICES_FAILING, .type = SUBJECT_INVOICE },
	{ .job = JOB_CLOSING, .code = ATTENTION_INVOICES_FAILING, .type = SUBJECT_INVOICE },
	{ .job = JOB_STORE_READ,
	  .code = ATTENTION_JOBS_FAILING,
	  .type = SUBJECT_JOB,
	  .remedy = remedy_for_store },
	{ .job = JOB_NATS,
	  .code = ATTENTION_JOBS_FAILING,
	  .type = SUBJECT_JOB,
	  .remedy = remedy_for_nats },
	{ .job = JOB_CERTIFICATE_EXPIRING,
	  .code = ATTENTION_CERTIFICATES_EXPIRING,
	  .type = SUBJECT_CERTIFICATE },
	{ .job = JOB_CERTIFICATE_EXPIRED,
	  .code = ATTENTION_CERTIFICATES_EXPIRED,
	  .type = SUBJECT_CERTIFICATE },
};

static struct job_item item_of(const struct job_failure *f)
{
	if (f->is_long)
		return (struct job_item){ .code = ATTENTION_JOBS_LONG,
					  .type = f->peer > 0 ? SUBJECT_NODE : SUBJECT_JOB };
	for (size_t i = 0; i < ARRAY_LEN(job_items); i++) {
		const struct job_item *item = &job_items[i];
		const bool needs_node = item->type == SUBJECT_NODE || item->type == SUBJECT_COPY;

		if (strcmp(item->job, f->job) == 0 && needs_node == (f->peer > 0))
			return *item;
	}
	if (f->peer > 0)
		return (struct job_item){ .code = ATTENTION_NODE_JOBS_FAILING,
					  .type = SUBJECT_NODE };
	return (struct job_item){ .code = ATTENTION_JOBS_FAILING, .type = SUBJECT_JOB };
}

static const char *title_of(const struct job_failure *f, struct arena *mem)
{
	return arena_printf(mem, "%s%s%s", f->job, *f->subject ? " " : "", f->subject);
}

static struct subject subject_on_node(const struct job_failure *f, enum subject_type type,
				      const struct peer_row *node, struct arena *mem)
{
	struct subject s = check_node_subject(node, mem);

	if (type == SUBJECT_COPY)
		return (struct subject){ .type = type,
					 .id = slice_str(f->subject),
					 .detail = slice_str(
						 arena_printf(mem, "%s on node %.*s: %s", f->job,
							      SLICE_FMT(s.name), f->reason)) };
	s.detail = slice_str(arena_printf(mem, "%s: %s", title_of(f, mem), f->reason));
	return s;
}

static struct subject subject_of_process(const struct job_failure *f, enum subject_type type,
					 const char *process, struct arena *mem)
{
	struct subject s = { .type = type,
			     .id = slice_str(type == SUBJECT_JOB ? title_of(f, mem) : f->subject),
			     .detail = slice_str(f->reason) };

	if (type == SUBJECT_INVOICE) /* "OWNER NUMBER" or "OWNER MONTH" */
		s.owner = slice_cut(&s.id, ' ');
	else if (*process)
		s.detail = slice_str(arena_printf(mem, "%s: %s", process, f->reason));
	return s;
}

/* A node counts once, however many of its write tests fail. */
static bool repeats_node(const struct job_failures *list, size_t i)
{
	const struct job_failure *f = &list->at[i];

	if (i == 0 || strcmp(f->job, JOB_WRITE) != 0)
		return false;
	return f[-1].peer == f->peer && strcmp(f[-1].job, f->job) == 0;
}

/* The findings have no owner, because a tenant can do nothing about them.  A node that is down has its own item. */
static void add_failures(void *ctx, const struct job_failures *list)
{
	struct check_step *step = ctx;

	for (size_t i = 0; i < list->n; i++) {
		const struct job_failure *f = &list->at[i];
		const struct peer_row *node =
			f->peer > 0 ? node_list_find(step->nodes, f->peer) : NULL;
		const bool is_on_absent_node =
			f->peer > 0 && !(node && node_list_is_up(node, step->nodes));
		const struct job_item item = item_of(f);
		struct subject subject;

		if (is_on_absent_node || repeats_node(list, i))
			continue;
		subject = node ? subject_on_node(f, item.type, node, step->mem)
			       : subject_of_process(f, item.type, list->process, step->mem);
		if (item.remedy)
			subject.remedy = slice_str(item.remedy(f, step->mem));
		findings_add(step->found,
			     (struct attention_finding){ .code = item.code,
							 .count = 1 + (uint64_t)f->more,
							 .subject = &subject });
	}
}

bool check_jobs(struct check_step *step, struct err *err UNUSED)
{
	const struct attention_options *o = step->options;
	const struct job_failures own = jobs_failing(store_jobs(o->store), step->mem);

	add_failures(step, &own);
	if (o->worker_jobs)
		o->worker_jobs(o->ctx, add_failures, step);
	return true;
}

bool check_stored_jobs(struct check_step *step, struct err *err)
{
	if (!step->options->report_id)
		return true;
	step->reads++;
	return job_reports_each(&step->docs, step->options->report_id, add_failures, step, err);
}
