/* check_deleted.c -- once a DELETE is answered, the pin is never listed or billed again. */
#include "sim.h"
#include "store/usage_log.h"

static struct wish *wish_with_id(struct sim *sim, const struct ulid *id)
{
	for (unsigned i = 0; i < sim->n_wishes; i++)
		if (ulid_cmp(&sim->wishes[i].id, id) == 0)
			return &sim->wishes[i];
	return NULL;
}

static void raise_to(uint64_t *highest, uint64_t version)
{
	if (version > *highest)
		*highest = version;
}

void sim_check_deleted(struct sim *sim, const struct wish *w)
{
	const struct wish_versions *v = &w->versions;

	if (!w->deleted)
		return;
	if (v->listed > v->unlisted)
		sim_violated(sim, "pin %td is listed after its DELETE was answered",
			     w - sim->wishes);
	if (v->billed > 0 && v->billed >= v->unbilled)
		sim_violated(sim, "pin %td is billed after its DELETE was answered",
			     w - sim->wishes);
}

void sim_note_write(struct sim *sim, const struct store_write *write)
{
	const struct event_row *row = write->row;
	struct usage_event event;
	struct wish *w = NULL;

	if (write->table == TABLE_OWNER_PINS) {
		w = wish_with_id(sim, &((const struct owner_pin *)write->row)->request_id);
		if (w)
			raise_to(write->kind == WRITE_PUT ? &w->versions.listed
							  : &w->versions.unlisted,
				 write->version);
	} else if (write->table == TABLE_EVENT_LOG && write->kind == WRITE_PUT &&
		   slice_starts_with(row->stream, "usage/") &&
		   usage_event_decode(row->body, &event)) {
		w = wish_with_id(sim, &event.pin);
		if (w)
			raise_to(event.after.bytes > 0 ? &w->versions.billed
						       : &w->versions.unbilled,
				 usage_event_version(row));
	}
	if (w)
		sim_check_deleted(sim, w);
}
