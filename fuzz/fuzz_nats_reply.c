/* A reply of JetStream's API, read as the state of a stream and as a dead letter; or a greeting. */
#include "fuzz_target.h"

#include "bus/nats/admin.h"
#include "bus/nats/greeting.h"

static struct slice reply;

json_t *__wrap_nats_api_call(struct nats_connection *c, const struct nats_outgoing *out, int *code,
			     struct err *err);

/* Anybody who may publish can write a dead letter, so its subject and headers are not trusted. */
json_t *__wrap_nats_api_call(struct nats_connection *c UNUSED, const struct nats_outgoing *out,
			     int *code, struct err *err)
{
	const struct slice subject = slice_str(out->subject);
	natsMsg *msg = NULL;
	natsStatus status =
		natsMsg_Create(&msg, "inbox", NULL, (const char *)reply.ptr, (int)reply.len);
	json_t *result;

	assert(status == NATS_OK && !strpbrk(out->subject, " \t\r\n*>"));
	assert(out->headers ? slice_starts_with(subject, "pin.") &&
				      !slice_starts_with(subject, "pin.dlq") &&
				      !strpbrk(out->headers[1], "\r\n")
			    : slice_starts_with(subject, "$JS.API.STREAM."));
	result = nats_api_result(msg, code, err);
	assert(result ? json_is_object(result) && *code == 0 : *err->text);
	natsMsg_Destroy(msg);
	return result;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct nats_stream_state state;
	char version[NATS_VERSION_MAX];
	struct dead_letter letter;
	struct err err = { 0 };

	nats_Open(-1); /* messages need the library, which a real connection would open */
	reply = SLICE_OF(data, size);
	nats_greeting_version(reply, version);
	assert(strlen(version) < sizeof(version));
	if (nats_stream_state(NULL, NATS_DLQ, &state, &err))
		assert(state.exists || state.messages == 0);
	if (!nats_dead_letter(NULL, 1, mem, &letter, &err))
		return 0;
	assert(letter.body.len <= size && !strpbrk(letter.reason, "\r\n"));
	if (!nats_republish(NULL, &letter, &err))
		assert(*err.text);
	return 0;
}
