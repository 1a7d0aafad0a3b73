/* The checks of the store, and of work that waits. */
#include <errno.h>
#include <sys/statvfs.h>

#include "backup/sender.h"
#include "base/size_text.h"
#include "model/time_text.h"
#include "role/attention/check.h"
#include "role/attention/objectives.h"
#include "service/lost_server.h"
#include "service/recovery.h"
#include "service/restored.h"

#define BACKUP_OLD_US    (26 * US_PER_H)      /* a daily backup may be late */
#define DISK_AMPLE_BYTES (UINT64_C(20) << 30) /* however large the disk is */
#define KEYS_READ        100
#define REPORT_READS     1000 /* that cost as much as merging the samples of the objectives */

static void add_fact(struct check_step *step, enum attention_code code, const char *detail)
{
	findings_add(step->found,
		     (struct attention_finding){ .code = code, .count = 1, .detail = detail });
}

static const char *time_of(int64_t us, struct arena *mem)
{
	char text[TIME_TEXT_MAX];

	time_text_ms(us, text);
	return arena_printf(mem, "%s", text);
}

/* ---- what `pinfold resume` ends ---- */

static const char *restore_detail(const struct check_step *step, const struct holds *holds)
{
	const char *nodes = "";

	for (size_t i = 0; i < step->nodes.n; i++) {
		const struct peer_row *node = &step->nodes.rows[i];

		if (node->wish != PEER_FORGOTTEN && !holds_node_is_checked(holds, node->peer_no))
			nodes = arena_printf(
				step->mem, "%s%s %.*s", nodes,
				*nodes ? ","
				       : " The pins of these nodes have not been checked since:",
				SLICE_FMT(check_node_subject(node, step->mem).name));
	}
	return arena_printf(step->mem, "It was restored at %s.%s%s",
			    time_of(holds->restored_at, step->mem), nodes, *nodes ? "." : "");
}

static const char *clock_detail(const struct holds *holds, int64_t now_us, struct arena *mem)
{
	const char *work = "";

	for (enum held_work w = 0; w < WORK_KINDS; w++)
		if (holds_reason(holds, w, now_us) == HELD_BY_CLOCK)
			work = arena_printf(mem, "%s%s %s", work,
					    *work ? "," : " This work waits:", held_work_name(w));
	return arena_printf(mem, "That time is %s.%s%s", time_of(holds->seen_at, mem), work,
			    *work ? "." : "");
}

bool check_holds(struct check_step *step, struct err *err)
{
	const struct attention_options *o = step->options;
	const int64_t now_us = clock_wall_us(o->clock);
	bool is_closed = false;
	struct holds holds;

	step->reads += 2;
	if (!recovery_read(&step->docs, step->mem, &holds, err))
		return false;
	if (holds.restored_at > 0) {
		step->reads++;
		if (!restored_is_closed(step->docs.store, &is_closed, err))
			return false;
		add_fact(step, ATTENTION_RESTORE_MODE, restore_detail(step, &holds));
	}
	if (is_closed)
		add_fact(step, ATTENTION_SERVICE_CLOSED, NULL);
	if (holds_need_clock_confirmed(&holds, now_us))
		add_fact(step, ATTENTION_CLOCK_IN_DOUBT, clock_detail(&holds, now_us, step->mem));
	if (holds.billing_paused)
		add_fact(step, ATTENTION_BILLING_PAUSED, NULL);
	if (o->held_back)
		findings_add(step->found,
			     (struct attention_finding){ .code = ATTENTION_COPIES_HELD_BACK,
							 .count = o->held_back(o->ctx) });
	return true;
}

/* ---- the store ---- */

/* A store does not record its age, but its first start creates a key. */
static bool has_key_from_before(struct check_step *step, int64_t before_us, bool *out,
				struct err *err)
{
	const void **keys;
	size_t n;

	*out = false;
	if (!store_readable_rows(step->docs.store, TABLE_API_KEYS, NULL, KEYS_READ, step->mem,
				 &keys, &n, err))
		return false;
	for (size_t i = 0; i < n; i++)
		*out |= ((const struct api_key *)keys[i])->created_at < before_us;
	return true;
}

static bool check_backup(struct check_step *step, struct err *err)
{
	const int64_t now_us = clock_wall_us(step->docs.clock);
	int64_t last_us;
	bool old;

	if (!backup_last_time(step->docs.store, &last_us, err))
		return false;
	if (last_us > now_us + US_PER_DAY) /* a wrong clock's */
		last_us = 0;
	old = last_us < now_us - BACKUP_OLD_US;
	if (last_us == 0 && !has_key_from_before(step, now_us - BACKUP_OLD_US, &old, err))
		return false;
	if (old)
		add_fact(step, ATTENTION_BACKUP_OLD,
			 last_us == 0 ? "None was made yet."
				      : arena_printf(step->mem, "The last one is from %s.",
						     time_of(last_us, step->mem)));
	return true;
}

/* The share is that of df(1), which leaves out the reserve of root. */
static bool check_disk(struct check_step *step, struct err *err)
{
	const char *dir = step->options->store_dir;
	struct statvfs disk;
	double used, left;

	if (statvfs(dir, &disk) != 0)
		return err_set(err, ERR_INTERNAL, "cannot measure the disk of %s: %s", dir,
			       strerror(errno));
	used = (double)(disk.f_blocks - disk.f_bfree) * (double)disk.f_frsize;
	left = (double)disk.f_bavail * (double)disk.f_frsize;
	if (left < DISK_AMPLE_BYTES && 9 * left < used)
		add_fact(step, ATTENTION_STORE_DISK_LOW,
			 arena_printf(step->mem,
				      "It is %.0f%% full, and has %s left. Free some space on the "
				      "disk of %s.",
				      100 * used / (used + left), size_text(left, step->mem), dir));
	return true;
}

bool check_store(struct check_step *step, struct err *err)
{
	struct store_counters counters;

	store_counters(step->docs.store, &counters);
	if (counters.read_only)
		add_fact(step, ATTENTION_STORE_READ_ONLY,
			 arena_printf(step->mem, "%s The cause: %s",
				      counters.damaged ? "It is damaged or was moved."
						       : "Free some space on its disk.",
				      counters.reason));
	if (step->options->database)
		step->options->database(step->options->ctx, step->found);
	return !step->options->store_dir || (check_disk(step, err) && check_backup(step, err));
}

/* ---- the servers ---- */

bool check_servers(struct check_step *step, struct err *err)
{
	const struct attention_options *o = step->options;
	const unsigned active = o->servers ? o->servers(o->ctx) : 0;
	struct lost_server lost;

	if (active == 0)
		return true;
	step->reads++;
	if (!lost_server_read(o->store, &lost, err))
		return false;
	if (active >= lost.loss.servers)
		return true;
	findings_add(step->found,
		     (struct attention_finding){
			     .code = ATTENTION_SERVERS_MISSING,
			     .count = lost.loss.servers - active,
			     .detail = arena_printf(step->mem,
						    "%u were active until %s left without handing "
						    "over its shards, at %s.",
						    lost.loss.servers, lost.loss.address,
						    time_of(lost.noticed_at, step->mem)) });
	return true;
}

/* ---- the backlog ---- */

bool check_backlog(struct check_step *step, struct err *err UNUSED)
{
	const struct attention_options *o = step->options;
	struct backlog_estimate estimate;
	struct backlog_sample now;

	if (!o->copies)
		return true;
	now = o->copies(o->ctx);
	estimate = backlog_measure(step->backlog, now);
	if (now.waiting >= BACKLOG_MIN)
		findings_add(step->found, (struct attention_finding){
						  .code = ATTENTION_BACKLOG,
						  .count = now.waiting,
						  .detail = backlog_text(estimate, step->mem) });
	return true;
}

/* ---- the objectives ---- */

bool check_objectives(struct check_step *step, struct err *err UNUSED)
{
	const struct attention_options *o = step->options;
	struct slo_report report;

	if (!o->objectives)
		return true;
	step->reads += REPORT_READS;
	report = o->objectives(o->ctx);
	for (enum slo_objective objective = 0; objective < SLO_OBJECTIVES; objective++)
		if (report.results[objective].status == SLO_BREACHED &&
		    !objective_is_explained(objective, step->present))
			findings_add_subject(
				step->found, ATTENTION_OBJECTIVES_BREACHED,
				(struct subject){ .type = SUBJECT_OBJECTIVE,
						  .id = slice_str(slo_name(objective)) });
	return true;
}
