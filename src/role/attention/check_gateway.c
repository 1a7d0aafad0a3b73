/* The checks of the gateway's URL, and for opt-outs that gateway.serve=stored undermines.  No index lists the opt-outs, so
 * that check scans all pins, but only in that mode. */
#include "base/map.h"
#include "model/lost_found.h"
#include "role/attention/check.h"
#include "service/pins/gateway_default.h"

#define ROWS_PER_READ 10 /* pins of a scan that cost as much as a read by key */

struct scan {
	struct check_step *step;
	size_t n;
	struct map public_pins; /* their number, by owner */
};

static void add_pin(struct check_step *step, const struct request *r)
{
	char id[ULID_TEXT_MAX];

	ulid_text(&r->create->request_id, id);
	findings_add_subject(step->found, ATTENTION_OPT_OUTS_EXPOSED,
			     (struct subject){ .type = SUBJECT_PIN,
					       .id = slice_str(id),
					       .owner = r->create->owner,
					       .name = r->revision->name });
}

static bool take_pin(void *scan, const struct scanned_pin *pin, struct slice position)
{
	const struct request *r = pin->request;
	struct scan *s = scan;

	if (r->life == REQUEST_LIVE && !owner_is_lost_found(r->create->owner)) {
		if (pin_meta_opts_out(r->revision->meta))
			add_pin(s->step, r);
		else
			++*(uint64_t *)map_ensure(&s->public_pins, r->create->owner,
						  sizeof(uint64_t));
	}
	if (++s->n < s->step->page)
		return true;
	check_continue_after(s->step, position);
	return false;
}

static bool add_if_banned(struct check_step *step, struct slice owner, uint64_t pins,
			  struct err *err)
{
	const struct subject subject = { .type = SUBJECT_OWNER, .id = owner, .owner = owner };
	CLEANUP(json_decref) json_t *ban = NULL;

	step->reads++;
	if (!documents_get(&step->docs, gateway_ban_name(owner), &ban, err))
		return false;
	if (ban)
		findings_add(step->found,
			     (struct attention_finding){ .code = ATTENTION_OPT_OUTS_EXPOSED,
							 .owner = owner,
							 .count = pins,
							 .subject = &subject });
	return true;
}

bool check_opt_outs(struct check_step *step, struct err *err)
{
	const struct slice from = arena_copy(step->mem, buf_slice(&step->cursor->after));
	struct scan scan = { .step = step };
	bool ok;

	if (!step->options->gateway_serves_stored)
		return true;
	ok = store_scan(step->docs.store, (struct slice){ 0 }, 0, 1, from, take_pin, &scan, err);
	step->reads += 1 + scan.n / ROWS_PER_READ;
	for (uint64_t *pins = map_first(&scan.public_pins); ok && pins; pins = map_next(pins))
		ok = add_if_banned(step, map_key(pins), *pins, err);
	map_free(&scan.public_pins);
	return ok;
}

bool check_gateway_url(struct check_step *step, struct err *err UNUSED)
{
	const char *problem = step->options->gateway_url_problem;

	if (problem)
		findings_add(step->found,
			     (struct attention_finding){ .code = ATTENTION_GATEWAY_URL_UNUSABLE,
							 .count = 1,
							 .detail = problem });
	return true;
}
