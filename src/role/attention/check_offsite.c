/* The check of the off-site copy.  Its failures are jobs. */
#include "model/duration.h"
#include "role/attention/check.h"
#include "service/offsite_folder.h"
#include "service/offsite_state.h"

static void add_count(struct check_step *step, enum attention_code code, int64_t count,
		      const char *detail)
{
	if (count > 0)
		findings_add(step->found, (struct attention_finding){ .code = code,
								      .count = (uint64_t)count,
								      .detail = detail });
}

static const char *name_first(struct slice_list cids, struct arena *mem)
{
	if (cids.n == 0)
		return NULL;
	return arena_printf(mem, cids.n == 1 ? "The CID is %.*s." : "The first CID is %.*s.",
			    SLICE_FMT(cids.at[0]));
}

static void add_backlog(struct check_step *step, const struct offsite_status *status)
{
	const int64_t age_us = clock_wall_us(step->docs.clock) - status->backlog_since;
	char age[DURATION_TEXT_MAX];

	duration_text(age_us > 0 ? age_us / US_PER_S * US_PER_S : 0, age);
	add_count(step, age_us > US_PER_DAY ? ATTENTION_OFFSITE_BEHIND : ATTENTION_OFFSITE_BACKLOG,
		  status->backlog,
		  arena_printf(step->mem, "The oldest has waited for %s.%s", age,
			       status->is_searching ? " More may be found." : ""));
}

static bool check_turned_off(struct check_step *step, const struct offsite_status *status,
			     struct err *err)
{
	struct offsite_folder folder;

	step->reads++;
	if (!offsite_folder_read(&step->docs, step->mem, &folder, err))
		return false;
	add_count(step, ATTENTION_OFFSITE_TURNED_OFF,
		  (status->url_hash != 0 || folder.is_inherited) && !status->is_dismissed, NULL);
	return true;
}

bool check_offsite(struct check_step *step, struct err *err)
{
	struct offsite_status status;

	step->reads++;
	if (!offsite_status_read(&step->docs, step->mem, &status, err))
		return false;
	if (!step->options->has_offsite)
		return check_turned_off(step, &status, err);
	add_count(step, ATTENTION_OFFSITE_NO_BACKUP,
		  step->options->store_dir && !step->options->has_backup_key, NULL);
	add_count(step, ATTENTION_OFFSITE_OTHER_WRITER, *status.other_writer != '\0',
		  arena_printf(step->mem, "The other installation runs on %s.",
			       status.other_writer));
	add_count(step, ATTENTION_OFFSITE_DAMAGED, status.totals.pins[OFFSITE_DAMAGED],
		  name_first(status.damaged_cids, step->mem));
	add_count(step, ATTENTION_OFFSITE_ABANDONED, status.totals.abandoned,
		  name_first(status.abandoned_cids, step->mem));
	for (size_t i = 0; i < status.over_quota_owners.n; i++)
		findings_add_subject(step->found, ATTENTION_OFFSITE_OVER_QUOTA,
				     (struct subject){ .type = SUBJECT_OWNER,
						       .id = status.over_quota_owners.at[i],
						       .owner = status.over_quota_owners.at[i] });
	add_count(step, ATTENTION_OFFSITE_OTHER_ZONE, status.totals.pins[OFFSITE_OTHER_ZONE], NULL);
	add_backlog(step, &status);
	return true;
}
