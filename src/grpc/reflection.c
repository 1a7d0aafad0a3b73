/* Serves the descriptors of proto/, which the build embeds.  No file there imports another. */
#include <grpc/reflection/v1/reflection.pb-c.h>

#include "grpc/builtin.h"

#define REQUEST(name)  GRPC__REFLECTION__V1__SERVER_REFLECTION_REQUEST__MESSAGE_REQUEST_##name
#define RESPONSE(name) GRPC__REFLECTION__V1__SERVER_REFLECTION_RESPONSE__MESSAGE_RESPONSE_##name
#define NEW(type, mem) grpc_new_message(&grpc__reflection__v1__##type##__descriptor, mem)
#define REQUEST_MAX    4096 /* bytes */

typedef Grpc__Reflection__V1__ServerReflectionRequest Request;
typedef Grpc__Reflection__V1__ServerReflectionResponse Response;
typedef Grpc__Reflection__V1__ServiceResponse Named;
typedef Grpc__Reflection__V1__FileIndex FileIndex;

extern const unsigned char proto_descriptors[];
extern const unsigned proto_descriptors_len;

struct session {
	const struct grpc_server *server;
	struct buf in;
};

static bool has_name(Named *const *all, size_t n, struct slice name)
{
	for (size_t i = 0; i < n; i++)
		if (slice_eq_str(name, all[i]->name))
			return true;
	return false;
}

static bool defines(const FileIndex *file, const char *symbol)
{
	size_t n = strlen(file->package);
	struct slice rest, name;

	if (strncmp(symbol, file->package, n) != 0 || symbol[n] != '.')
		return false;
	rest = slice_str(symbol + n + 1);
	name = slice_cut(&rest, '.');
	return has_name(file->message_type, file->n_message_type, name) ||
	       has_name(file->enum_type, file->n_enum_type, name) ||
	       has_name(file->service, file->n_service, name);
}

static bool is_wanted(const FileIndex *file, const Request *request)
{
	if (request->message_request_case == REQUEST(FILE_BY_FILENAME))
		return strcmp(file->name, request->file_by_filename) == 0;
	return request->message_request_case == REQUEST(FILE_CONTAINING_SYMBOL) &&
	       defines(file, request->file_containing_symbol);
}

/* A FileDescriptorSet has the wire format of a FileDescriptorResponse. */
static void find_file(const Request *request, Response *response, struct arena *mem)
{
	Grpc__Reflection__V1__FileDescriptorResponse *set =
		grpc_unpack(&grpc__reflection__v1__file_descriptor_response__descriptor,
			    SLICE_OF(proto_descriptors, proto_descriptors_len), mem);

	for (size_t i = 0; i < set->n_file_descriptor_proto; i++) {
		const FileIndex *file = grpc_unpack(&grpc__reflection__v1__file_index__descriptor,
						    grpc_slice(set->file_descriptor_proto[i]), mem);

		if (!is_wanted(file, request))
			continue;
		set->file_descriptor_proto += i;
		set->n_file_descriptor_proto = 1;
		response->message_response_case = RESPONSE(FILE_DESCRIPTOR_RESPONSE);
		response->file_descriptor_response = set;
		return;
	}
	response->message_response_case = RESPONSE(ERROR_RESPONSE);
	response->error_response = NEW(error_response, mem);
	response->error_response->error_code = GRPC_NOT_FOUND;
	response->error_response->error_message = grpc_cstr("no such file or symbol");
}

static void list_services(const struct grpc_server *server, Response *response, struct arena *mem)
{
	Grpc__Reflection__V1__ListServiceResponse *list = NEW(list_service_response, mem);

	list->service = arena_new_array(mem, Named *, server->n_services);
	for (size_t i = 0; i < server->n_services; i++) {
		Named *service = NEW(service_response, mem);

		service->name = grpc_cstr(server->services[i].name);
		if (strcmp(service->name, GRPC_OLD_REFLECTION) != 0) /* it has no descriptor */
			list->service[list->n_service++] = service;
	}
	response->message_response_case = RESPONSE(LIST_SERVICES_RESPONSE);
	response->list_services_response = list;
}

static bool answer(const struct session *s, struct slice message, struct buf *out)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	Request *request = grpc_unpack(&grpc__reflection__v1__server_reflection_request__descriptor,
				       message, mem);
	Response *response = NEW(server_reflection_response, mem);

	if (!request)
		return false;
	response->valid_host = request->host;
	response->original_request = request;
	if (request->message_request_case == REQUEST(LIST_SERVICES))
		list_services(s->server, response, mem);
	else
		find_file(request, response, mem);
	grpc_add_frame(out, &response->base);
	return true;
}

static bool take_chunk(void *arg, struct slice bytes, bool last, struct buf *out, struct err *err)
{
	struct session *s = arg;
	struct slice rest, message;
	unsigned n = 0;

	buf_add_slice(&s->in, bytes);
	rest = buf_slice(&s->in);
	while (grpc_next_frame(&rest, &message) == GRPC_FRAME_WHOLE) {
		if (++n > 64) /* replies are large, and the caller needs no credentials */
			return err_set(err, ERR_INVALID, "too many reflection requests at once");
		if (!answer(s, message, out))
			return err_set(err, ERR_INVALID, "malformed reflection request");
	}
	buf_drop(&s->in, s->in.len - rest.len);
	return s->in.len <= (last ? 0 : REQUEST_MAX) ||
	       err_set(err, ERR_INVALID, "incomplete or oversized reflection request");
}

static void close_session(void *arg)
{
	buf_free(&((struct session *)arg)->in);
}

static bool reflect(struct grpc_call *call, struct err *err UNUSED)
{
	static const struct http_consume_ops ops = { take_chunk, close_session };
	struct session *s = arena_new_of(call->mem, struct session);

	*s = (struct session){ .server = call->ctx };
	grpc_begin_stream(call);
	http_response_consume(call->res, &ops, s);
	return true;
}

struct grpc_service grpc_reflection_service(struct grpc_server *server, const char *name)
{
	static const struct grpc_method methods[] = { { "ServerReflectionInfo", NULL, reflect } };

	return (struct grpc_service){ name, methods, ARRAY_LEN(methods), server,
				      .while_unready = true };
}
