#include "records/job_record.h"

#include "model/utf8.h"

#define RECORD struct job_failure
static const struct field failure_fields[] = {
	FIELD("job", field_text, job, "The name of the job.", .flags = FIELD_REQUIRED),
	FIELD("peer", field_int, peer, "The number of the node that it works on.",
	      .max = UINT32_MAX),
	FIELD("subject", field_text, subject, "What it fails for, such as a CID or an issuer."),
	FIELD("reason", field_text, reason, "The latest error, or the age of the work."),
	FIELD("more", field_int, more, "The number of further subjects, which are not listed.",
	      .max = UINT32_MAX),
	{ NULL },
};
#undef RECORD

struct stored_list {
	const char *process;
	struct job_failure *failing, *long_running;
	size_t n_failing, n_long_running;
};

#define RECORD struct stored_list
const struct field job_failures_fields[] = {
	FIELD("process", field_text, process, "The kind of process and its host."),
	FIELD("failures", field_list, failing, "Its jobs that keep failing, or make no progress.",
	      FIELD_ITEMS(n_failing, struct job_failure, field_object, .fields = failure_fields)),
	FIELD("long", field_list, long_running, "Its work that is only long.",
	      FIELD_ITEMS(n_long_running, struct job_failure, field_object,
			  .fields = failure_fields)),
	{ NULL },
};
#undef RECORD

/* An outside system may send any bytes, and a long reason may be cut inside a character. */
static const char *as_utf8(const char *text, struct arena *mem)
{
	struct err ignored;
	char *copy;

	if (utf8_check(slice_str(text), NULL, &ignored))
		return text;
	copy = arena_printf(mem, "%s", text);
	for (char *c = copy; *c; c++)
		if ((unsigned char)*c >= 0x80)
			*c = '?';
	return copy;
}

json_t *job_failures_encode(const struct job_failures *list)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct stored_list clean = {
		.process = as_utf8(list->process, mem),
		.failing = arena_new_array(mem, struct job_failure, list->n),
		.long_running = arena_new_array(mem, struct job_failure, list->n),
	};
	json_t *body = json_object();

	for (size_t i = 0; i < list->n; i++) {
		struct job_failure *f = list->at[i].is_long
						? &clean.long_running[clean.n_long_running++]
						: &clean.failing[clean.n_failing++];

		*f = list->at[i];
		f->subject = as_utf8(f->subject, mem);
		f->reason = as_utf8(f->reason, mem);
	}
	fields_write(&(struct field_context){ .mem = mem }, job_failures_fields, &clean, body);
	return body;
}

bool job_failures_decode(const json_t *body, struct arena *mem, struct job_failures *out,
			 struct err *err)
{
	struct stored_list list = { 0 };

	if (!fields_read(&(struct field_context){ .mem = mem }, job_failures_fields, body, &list,
			 err))
		return err_wrap(err, "a list of failing jobs");
	*out = (struct job_failures){
		.process = list.process,
		.at = arena_new_array(mem, struct job_failure,
				      list.n_failing + list.n_long_running),
	};
	for (size_t i = 0; i < list.n_failing; i++)
		out->at[out->n++] = list.failing[i];
	for (size_t i = 0; i < list.n_long_running; i++) {
		out->at[out->n] = list.long_running[i];
		out->at[out->n++].is_long = true;
	}
	return true;
}
