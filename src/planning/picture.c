#include "planning/picture.h"

struct copy *picture_copy(struct picture *p, uint32_t peer_no)
{
	size_t i = 0;

	while (i < p->n_copies && p->copies[i].peer_no < peer_no)
		i++;
	if (i < p->n_copies && p->copies[i].peer_no == peer_no)
		return &p->copies[i];
	memmove(&p->copies[i + 1], &p->copies[i], (p->n_copies - i) * sizeof(p->copies[0]));
	p->copies[i] = (struct copy){ .peer_no = peer_no };
	p->n_copies++;
	return &p->copies[i];
}

/* A row that was removed by a clock that was ahead leaves a tombstone with that time.  A report below it
 * would never be stored, so the pass would write it again and again. */
static const struct copy *above_tombstone(const struct copy *report, const struct cid_view *view,
					  struct arena *mem)
{
	struct copy *raised;

	if (report->stamp > view->floor)
		return report;
	for (size_t i = 0; i < view->n_copies; i++)
		if (view->copies[i].peer_no == report->peer_no)
			return report;
	raised = arena_new_of(mem, struct copy);
	*raised = *report;
	raised->stamp = view->next;
	return raised;
}

/* A report that has lost to a newer one may still be true, if it tells of a pin for an earlier order. */
static void note_late_report(struct picture *p, const struct copy *report, const struct copy *copy)
{
	struct copy late = { .peer_no = copy->peer_no, .gen = copy->gen };

	(void)copy_merge(&late, report);
	if (copy_status(&late).holds == HOLDS_NOTHING ||
	    copy_status(&late).report >= REPORT_CURRENT)
		return;
	p->pinned_late[p->n_pinned_late++] = report->peer_no;
	/* That pin may have been recursive, and then has replaced the direct one. */
	p->doubted |= copy_status(&late).was_complete && copy->desired && copy->mode == PIN_DIRECT;
}

void picture_take_reports(struct picture *p, const struct cid_view *view,
			  const struct replan_item *item, struct arena *mem)
{
	p->copies = arena_new_array(mem, struct copy, view->n_copies + item->n_observed);
	p->reported = arena_new_array(mem, const struct copy *, item->n_observed);
	p->pinned_late = arena_new_array(mem, uint32_t, item->n_observed);
	p->n_copies = view->n_copies;
	if (view->n_copies > 0)
		memcpy(p->copies, view->copies, view->n_copies * sizeof(p->copies[0]));
	for (size_t i = 0; i < item->n_observed; i++) {
		const struct copy *report = above_tombstone(&item->observed[i], view, mem);
		struct copy *copy = picture_copy(p, report->peer_no);

		if (copy_merge(copy, report))
			p->reported[p->n_reported++] = report;
		else
			note_late_report(p, report, copy);
	}
	for (size_t i = 0; i < p->n_copies; i++)
		if (copy_version(&p->copies[i]) > p->seen)
			p->seen = copy_version(&p->copies[i]);
}
