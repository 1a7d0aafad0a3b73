/* The failing jobs of another process, as it sends or stores them. */
#include "fuzz_target.h"

#include "service/job_reports.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct job_failures list, same;
	struct err err;

	if (!job_report_parse(SLICE_OF(data, size), mem, &list, &err) || list.n == 0)
		return 0;
	assert(job_report_parse(job_report_text(&list, mem), mem, &same, &err));
	assert(slice_eq(job_report_text(&list, mem), job_report_text(&same, mem)));
	return 0;
}
