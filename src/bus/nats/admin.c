#include "bus/nats/admin.h"

#include <openssl/evp.h>

static json_t *call(struct nats_connection *c, const char *verb, unsigned stream, const char *body,
		    int *code, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct nats_outgoing request = {
		.subject =
			arena_printf(mem, "$JS.API.STREAM.%s.%s", verb, nats_stream_name(stream)),
		.body = slice_str(body),
	};

	return nats_api_call(c, &request, code, err);
}

static uint64_t number_in(const json_t *object, const char *part, const char *name)
{
	return (uint64_t)json_integer_value(json_object_get(json_object_get(object, part), name));
}

bool nats_stream_state(struct nats_connection *c, unsigned stream, struct nats_stream_state *out,
		       struct err *err)
{
	int code;
	json_auto_t *info = call(c, "INFO", stream, "", &code, err);

	*out = (struct nats_stream_state){ .exists = info != NULL,
					   .messages = number_in(info, "state", "messages"),
					   .bytes = number_in(info, "state", "bytes"),
					   .consumers = number_in(info, "state", "consumer_count"),
					   .replicas = number_in(info, "config", "num_replicas") };
	return info || code == NATS_NO_STREAM;
}

static struct slice decoded(const json_t *base64, struct arena *mem)
{
	const char *text = json_is_string(base64) ? json_string_value(base64) : "";
	size_t len = strlen(text);
	uint8_t *bytes = arena_alloc(mem, len + 1);
	int n = EVP_DecodeBlock(bytes, (const uint8_t *)text, (int)len);

	while (n > 0 && len > 0 && text[--len] == '=')
		n--;
	return SLICE_OF(bytes, n > 0 ? (size_t)n : 0);
}

static const char *header(struct slice lines, const char *name, struct arena *mem)
{
	while (lines.len > 0) {
		struct slice line = slice_cut(&lines, '\n');

		if (!slice_eq_str(slice_cut(&line, ':'), name))
			continue;
		if (slice_starts_with(line, " "))
			(void)slice_cut(&line, ' ');
		return (const char *)arena_copy(mem, slice_cut(&line, '\r')).ptr;
	}
	return "";
}

bool nats_dead_letter(struct nats_connection *c, uint64_t number, struct arena *mem,
		      struct dead_letter *out, struct err *err)
{
	int code;
	json_auto_t *result =
		call(c, "MSG.GET", NATS_DLQ,
		     arena_printf(mem, "{\"seq\":%llu,\"next_by_subj\":\"pin.dlq.>\"}",
				  (unsigned long long)number),
		     &code, err);
	const json_t *message = json_object_get(result, "message");
	const char *time = json_string_value(json_object_get(message, "time"));
	const struct slice headers = decoded(json_object_get(message, "hdrs"), mem);

	*out = (struct dead_letter){ .number = number_in(result, "message", "seq"),
				     .time = arena_printf(mem, "%s", time ? time : ""),
				     .subject = header(headers, NATS_SUBJECT_HEADER, mem),
				     .reason = header(headers, NATS_REASON_HEADER, mem),
				     .store_id = header(headers, NATS_STORE_HEADER, mem),
				     .body = decoded(json_object_get(message, "data"), mem) };
	return result || code == NATS_NO_MESSAGE || code == NATS_NO_STREAM;
}

/* A worker could have written a dead letter itself, so its subject is checked. */
bool nats_republish(struct nats_connection *c, const struct dead_letter *letter, struct err *err)
{
	const char *const headers[] = { NATS_STORE_HEADER, letter->store_id, NULL };
	json_auto_t *ack = NULL;
	enum bus_topic topic;
	uint32_t key;
	int code;

	if (!nats_parse_subject(letter->subject, &topic, &key) || strpbrk(letter->subject, " \t*>"))
		return err_set(err, ERR_INVALID,
			       "dead letter %llu was not published on one of Pinfold's NATS "
			       "subjects; drop it",
			       (unsigned long long)letter->number);
	ack = nats_api_call(c,
			    &(struct nats_outgoing){ letter->subject, NULL, headers, letter->body },
			    &code, err);
	return ack != NULL;
}

bool nats_drop_letter(struct nats_connection *c, uint64_t number, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	int code;
	json_auto_t *result = call(c, "MSG.DELETE", NATS_DLQ,
				   arena_printf(mem, "{\"seq\":%llu,\"no_erase\":true}",
						(unsigned long long)number),
				   &code, err);

	return result != NULL;
}
