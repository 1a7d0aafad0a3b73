#include "planning/replan_trace.h"

#include "model/cid.h"

struct traced_item {
	struct span_ref request;
	struct span *span; /* NULL: the CID belongs to no trace */
};

struct replan_trace {
	const struct replan_item *items;
	struct traced_item *traced; /* one for each item */
	size_t n;
	struct span_scope scope;
};

static void set_cid(struct span *span, struct slice bytes)
{
	char text[CID_TEXT_MAX];
	struct err ignored;
	struct cid cid;

	if (cid_decode(bytes, &cid, &ignored))
		span_set_text(span, "pinfold.cid", SLICE_OF(text, cid_text(&cid, 0, text)));
}

struct replan_trace *replan_trace_start(struct tracer *tracer, const struct replan_item *items,
					size_t n, struct arena *mem)
{
	const struct span *current = NULL;
	struct replan_trace *trace;

	if (!tracer)
		return NULL;
	trace = arena_new_of(mem, struct replan_trace);
	*trace = (struct replan_trace){ .items = items,
					.traced = arena_new_array(mem, struct traced_item, n),
					.n = n };
	for (size_t i = 0; i < n; i++) {
		struct traced_item *item = &trace->traced[i];

		item->request = span_of_cid(tracer, items[i].cid);
		if (!item->request.tracer)
			continue;
		item->span = arena_new_of(mem, struct span);
		span_start(item->span, item->request, SPAN_INTERNAL);
		set_cid(item->span, items[i].cid);
		span_set_number(item->span, "pinfold.batch_size", (int64_t)n);
		if (!current || (item->request.context.sampled && !current->data.context.sampled))
			current = item->span;
	}
	trace->scope = span_enter(current);
	return trace;
}

void replan_trace_fail(struct replan_trace *trace, const struct err *err)
{
	for (size_t i = 0; trace && i < trace->n; i++)
		if (trace->traced[i].span)
			span_set_error(trace->traced[i].span, err->text);
}

void replan_trace_outcome(struct replan_trace *trace, size_t i, const struct outcome *outcome)
{
	const struct finished *newest = NULL;
	struct span span;

	if (!trace || !trace->traced[i].span)
		return;
	/* Several requests can complete at once.  The CID is bound to the newest. */
	for (size_t k = 0; k < outcome->n_finished; k++) {
		const struct finished *finished = &outcome->finished[k];

		if (finished->source == SOURCE_API &&
		    (!newest || finished->after_us < newest->after_us))
			newest = finished;
	}
	if (!newest)
		return;
	span_start(&span, trace->traced[i].request, SPAN_INTERNAL);
	span_backdate_to(&span, newest->since_us);
	set_cid(&span, trace->items[i].cid);
	span_end(&span, "request to %s", newest->desired ? "pinned" : "unpinned");
	span_unbind_cid(trace->traced[i].request, trace->items[i].cid);
}

void replan_trace_end(struct replan_trace *trace)
{
	if (!trace)
		return;
	span_leave(&trace->scope);
	for (size_t i = 0; i < trace->n; i++)
		if (trace->traced[i].span)
			span_end(trace->traced[i].span, "%s",
				 trace->items[i].n_observed > 0 ? "record report" : "plan");
}
