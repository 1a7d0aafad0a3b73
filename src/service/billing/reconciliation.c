#include "service/billing/reconciliation.h"

#include <inttypes.h>

#include "service/billing/prices.h"
#include "service/billing/serials.h"
#include "service/recovery.h"
#include "json/field_table.h"

static const char *phase_name(unsigned phase)
{
	static const char *const names[] = { "not_started", "stripe", "open_invoices",
					     "chain",       "done",   "failed" };

	return phase < ARRAY_LEN(names) ? names[phase] : NULL;
}

#define RECORD struct reconciliation
static const struct field state_fields[] = {
	FIELD("phase", field_enum, phase, NULL, .flags = FIELD_ALWAYS, .name_of = phase_name),
	FIELD("epoch", field_int, epoch, NULL, .flags = FIELD_PRIVATE),
	FIELD("revision", field_int, revision, NULL, .flags = FIELD_PRIVATE),
	FIELD("checked", field_int, checked, NULL, .flags = FIELD_ALWAYS),
	FIELD("cursor", field_text, cursor, NULL, .flags = FIELD_PRIVATE),
	FIELD("error", field_text, error, NULL),
	{ NULL },
};
#undef RECORD

#define RECORD struct finding
static const struct field finding_fields[] = {
	FIELD("owner", field_text, owner, NULL),
	FIELD("number", field_text, number, NULL),
	FIELD("finding", field_text, text, NULL),
	{ NULL },
};
#undef RECORD

static struct doc_name state_name(void)
{
	return (struct doc_name){ DOCUMENT_RECONCILIATION, SLICE_LIT("all"), SLICE_LIT("state") };
}

static void append(struct reconciliation *s, struct finding finding, struct arena *mem)
{
	s->findings = arena_grow(mem, s->findings, s->n_findings, &s->room, sizeof(finding));
	s->findings[s->n_findings++] = finding;
}

void reconciliation_note(struct reconciliation *s, struct finding f, bool keep_earlier,
			 struct arena *mem)
{
	f = (struct finding){ arena_printf(mem, "%s", f.owner), arena_printf(mem, "%s", f.number),
			      arena_printf(mem, "%s", f.text) };
	for (size_t i = 0; i < s->n_findings; i++)
		if (!strcmp(s->findings[i].owner, f.owner) &&
		    !strcmp(s->findings[i].number, f.number)) {
			s->findings[i].text = keep_earlier ? s->findings[i].text : f.text;
			return;
		}
	append(s, f, mem);
}

static bool read_state(const struct documents *docs, struct arena *mem, struct reconciliation *out,
		       bool *paused, struct err *err)
{
	const struct field_context c = { mem };
	CLEANUP(json_decref) json_t *body = NULL;
	const json_t *list;
	struct holds holds;

	*out = (struct reconciliation){ .cursor = "", .error = "" };
	if (!recovery_read(docs, mem, &holds, err) ||
	    !documents_get(docs, state_name(), &body, err) ||
	    !fields_read(&c, state_fields, body, out, err))
		return false;
	*paused = holds.billing_paused;
	if (!*paused || out->epoch != (int64_t)holds.epoch) {
		*out = (struct reconciliation){ RECONCILE_NONE, (int64_t)holds.epoch, out->revision,
						.cursor = "", .error = "" };
		return true;
	}
	list = json_object_get(body, "findings");
	for (size_t i = 0; i < json_array_size(list); i++) {
		struct finding finding = { "", "", "" };

		if (!fields_read(&c, finding_fields, json_array_get(list, i), &finding, err))
			return false;
		append(out, finding, mem);
	}
	return true;
}

bool reconciliation_read(const struct documents *docs, struct arena *mem,
			 struct reconciliation *out, struct err *err)
{
	return read_state(docs, mem, out, &(bool){ false }, err);
}

static json_t *encode(const struct reconciliation *s, unsigned hide, json_t *body)
{
	const struct field_context c = { .hide = hide };
	json_t *list = json_array();

	fields_write(&c, state_fields, s, body);
	for (size_t i = 0; i < s->n_findings; i++) {
		json_array_append_new(list, json_object());
		fields_write(&c, finding_fields, &s->findings[i], json_array_get(list, i));
	}
	json_object_set_new(body, "findings", list);
	return body;
}

json_t *reconciliation_view(const struct reconciliation *state)
{
	return encode(state, FIELD_PRIVATE, json_object());
}

static enum doc_step put_next(void *state, struct doc_edit *edit)
{
	struct reconciliation next = *(const struct reconciliation *)state;

	if (doc_int(edit->body, "revision") != next.revision++)
		return DOC_KEEP;
	encode(&next, 0, edit->body);
	return DOC_PUT;
}

bool reconciliation_write(const struct documents *docs, const struct reconciliation *state,
			  struct err *err)
{
	return documents_edit(docs, state_name(), put_next, (void *)state, err);
}

bool reconciliation_start(const struct documents *docs, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct reconciliation s;
	bool paused;

	if (!read_state(docs, mem, &s, &paused, err))
		return false;
	if (!paused)
		return err_set(
			err, ERR_INVALID,
			"billing is not paused by a restore, so there is nothing to reconcile");
	if (s.phase != RECONCILE_NONE && s.phase < RECONCILE_DONE)
		return true;
	s.phase = RECONCILE_STRIPE;
	s.checked = 0;
	s.cursor = s.error = "";
	return reconciliation_write(docs, &s, err);
}

bool reconciliation_lowest_serial(const struct documents *docs, int64_t *out, struct err *err)
{
	CLEANUP(json_decref) json_t *prices = NULL;

	if (!prices_list(docs, &prices, err) || !serials_last(docs, out, err))
		return false;
	if (json_object_size(prices) == 0 && *out == 0)
		*out = -1;
	return true;
}

bool reconciliation_confirm(const struct documents *docs, int64_t last_serial, bool force,
			    struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct reconciliation s;
	int64_t known;
	bool paused;

	if (!read_state(docs, mem, &s, &paused, err) ||
	    !reconciliation_lowest_serial(docs, &known, err))
		return false;
	if (!paused || (known < 0 && last_serial < 0))
		return true;
	if (s.phase != RECONCILE_DONE && !force)
		return err_set(err, ERR_INVALID,
			       "the store has not been compared with the payment providers; run "
			       "`pinfold invoice reconcile` first");
	if (last_serial < known)
		return err_set(err, ERR_INVALID,
			       "confirm the last serial number that was issued before the restore "
			       "with --last-serial; it is at least %" PRId64,
			       known);
	return serials_skip_to(docs, last_serial, err);
}

bool reconciliation_end(const struct documents *docs, struct err *err)
{
	return documents_delete(docs, state_name(), &(bool){ false }, err);
}
