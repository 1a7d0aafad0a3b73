#include "tracing/otlp_encode.h"

#include <otlp.pb-c.h>

#define STATUS_CODE_ERROR 2
#define NS_PER_US         1000

/* protobuf-c declares its inputs without const, but packing only reads them. */
#define TEXT(s)       ((char *)(s))
#define BYTES(p, len) ((ProtobufCBinaryData){ (len), (uint8_t *)(p) })

/* `text` is NULL for a number. */
static Otlp__KeyValue *key_value(const char *key, const char *text, int64_t number,
				 struct arena *mem)
{
	Otlp__KeyValue *pair = arena_new_of(mem, Otlp__KeyValue);
	Otlp__AnyValue *value = arena_new_of(mem, Otlp__AnyValue);

	otlp__key_value__init(pair);
	otlp__any_value__init(value);
	pair->key = TEXT(key);
	pair->value = value;
	if (text) {
		value->value_case = OTLP__ANY_VALUE__VALUE_STRING_VALUE;
		value->string_value = TEXT(text);
	} else {
		value->value_case = OTLP__ANY_VALUE__VALUE_INT_VALUE;
		value->int_value = number;
	}
	return pair;
}

static Otlp__Span *span_message(const struct span_data *data, struct arena *mem)
{
	Otlp__Span *span = arena_new_of(mem, Otlp__Span);

	otlp__span__init(span);
	span->trace_id = BYTES(data->context.trace_id, TRACE_ID_BYTES);
	span->span_id = BYTES(data->context.span_id, SPAN_ID_BYTES);
	if (data->has_parent)
		span->parent_span_id = BYTES(data->parent_id, SPAN_ID_BYTES);
	span->name = TEXT(data->name);
	span->kind = (int32_t)data->kind;
	span->start_time_unix_nano = (uint64_t)data->start_us * NS_PER_US;
	span->end_time_unix_nano = (uint64_t)data->end_us * NS_PER_US;
	span->n_attributes = data->n_attributes;
	span->attributes = arena_new_array(mem, Otlp__KeyValue *, data->n_attributes);
	for (unsigned i = 0; i < data->n_attributes; i++) {
		const struct span_attribute *a = &data->attributes[i];

		span->attributes[i] =
			key_value(a->key, a->is_number ? NULL : a->text, a->number, mem);
	}
	if (data->failed) {
		span->status = arena_new_of(mem, Otlp__Status);
		otlp__status__init(span->status);
		span->status->code = STATUS_CODE_ERROR;
		span->status->message = TEXT(data->error);
	}
	return span;
}

struct slice otlp_encode(const struct trace_pairs *resource, const struct span_data *spans,
			 size_t n, struct arena *mem)
{
	Otlp__ExportRequest request = OTLP__EXPORT_REQUEST__INIT;
	Otlp__ResourceSpans by_resource = OTLP__RESOURCE_SPANS__INIT, *resources = &by_resource;
	Otlp__ScopeSpans by_scope = OTLP__SCOPE_SPANS__INIT, *scopes = &by_scope;
	Otlp__Resource process = OTLP__RESOURCE__INIT;
	Otlp__Scope scope = OTLP__SCOPE__INIT;
	uint8_t *bytes;

	process.n_attributes = resource->n;
	process.attributes = arena_new_array(mem, Otlp__KeyValue *, resource->n);
	for (size_t i = 0; i < resource->n; i++)
		process.attributes[i] =
			key_value(resource->at[i].key, resource->at[i].value, 0, mem);
	scope.name = TEXT("pinfold");
	by_scope.scope = &scope;
	by_scope.n_spans = n;
	by_scope.spans = arena_new_array(mem, Otlp__Span *, n);
	for (size_t i = 0; i < n; i++)
		by_scope.spans[i] = span_message(&spans[i], mem);
	by_resource.resource = &process;
	by_resource.n_scope_spans = 1;
	by_resource.scope_spans = &scopes;
	request.n_resource_spans = 1;
	request.resource_spans = &resources;
	bytes = arena_alloc(mem, otlp__export_request__get_packed_size(&request));
	return SLICE_OF(bytes, otlp__export_request__pack(&request, bytes));
}

struct otlp_outcome otlp_read_reply(struct slice body, size_t sent, struct arena *mem)
{
	Otlp__ExportResponse *reply =
		body.len ? otlp__export_response__unpack(NULL, body.len, body.ptr) : NULL;
	struct otlp_outcome outcome = { .message = "" };

	if (!reply)
		return outcome;
	if (reply->partial_success) {
		const int64_t rejected = reply->partial_success->rejected_spans;

		if (rejected > 0)
			outcome.rejected = (uint64_t)rejected < sent ? (size_t)rejected : sent;
		outcome.message =
			arena_printf(mem, "%.200s", reply->partial_success->error_message);
	}
	otlp__export_response__free_unpacked(reply, NULL);
	return outcome;
}
