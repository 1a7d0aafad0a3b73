#include "records/job_record.h"

#include "model/utf8.h"

#define RECORD struct job_failure
static const struct field failure_fields[] = {
	FIELD("job", field_text, job, "The name of the job.", .flags = FIELD_REQUIRED),
	FIELD("peer", field_int, peer, "The number of the node that it works on.",
	      .max = UINT32_MAX),
	FIELD("subject", field_text, subject, "What it fails for, such as a CID or an issuer."),
	FIELD("reason", field_text, reason, "The latest error."),
	FIELD("more", field_int, more, "The number of further subjects, which are not listed.",
	      .max = UINT32_MAX),
	{ NULL },
};
#undef RECORD

#define RECORD struct job_failures
const struct field job_failures_fields[] = {
	FIELD("process", field_text, process, "The kind of process and its host."),
	FIELD("failures", field_list, at, "Its jobs that keep failing.",
	      FIELD_ITEMS(n, struct job_failure, field_object, .fields = failure_fields)),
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
	const struct job_failures clean = { .process = as_utf8(list->process, mem),
					    .at = arena_new_array(mem, struct job_failure, list->n),
					    .n = list->n };
	json_t *body = json_object();

	for (size_t i = 0; i < list->n; i++) {
		clean.at[i] = list->at[i];
		clean.at[i].subject = as_utf8(list->at[i].subject, mem);
		clean.at[i].reason = as_utf8(list->at[i].reason, mem);
	}
	fields_write(&(struct field_context){ .mem = mem }, job_failures_fields, &clean, body);
	return body;
}

bool job_failures_decode(const json_t *body, struct arena *mem, struct job_failures *out,
			 struct err *err)
{
	struct job_failures list = { 0 };

	if (!fields_read(&(struct field_context){ .mem = mem }, job_failures_fields, body, &list,
			 err))
		return err_wrap(err, "a list of failing jobs");
	*out = list;
	return true;
}
