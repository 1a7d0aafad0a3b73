#include "grpc/message_json.h"

static void *member(const ProtobufCMessage *message, unsigned offset)
{
	return (uint8_t *)(uintptr_t)message + offset;
}

static bool is_map(const ProtobufCFieldDescriptor *field)
{
	const ProtobufCMessageDescriptor *entry = field->descriptor;

	return field->type == PROTOBUF_C_TYPE_MESSAGE && entry->n_fields == 2 &&
	       strcmp(entry->fields[0].name, "key") == 0;
}

static size_t value_size(const ProtobufCFieldDescriptor *field)
{
	if (field->type == PROTOBUF_C_TYPE_STRING || field->type == PROTOBUF_C_TYPE_MESSAGE)
		return sizeof(void *);
	if (field->type == PROTOBUF_C_TYPE_INT64 || field->type == PROTOBUF_C_TYPE_UINT64)
		return sizeof(int64_t);
	return sizeof(int32_t);
}

static char **entry_text(const ProtobufCMessage *entry, unsigned i)
{
	return member(entry, entry->descriptor->fields[i].offset);
}

/* ---- to JSON; NULL stands for a string that is not UTF-8 ---- */

static json_t *field_to_json(const ProtobufCMessage *message,
			     const ProtobufCFieldDescriptor *field);

static json_t *nested_to_json(const ProtobufCMessage *message)
{
	json_t *object = json_object();

	for (unsigned i = 0; message && i < message->descriptor->n_fields; i++) {
		const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];

		if (json_object_set_new(object, field->name, field_to_json(message, field)) != 0) {
			json_decref(object);
			return NULL;
		}
	}
	return object;
}

static json_t *value_to_json(const ProtobufCFieldDescriptor *field, const void *at)
{
	if (field->type == PROTOBUF_C_TYPE_STRING)
		return json_string(*(const char *const *)at);
	if (field->type == PROTOBUF_C_TYPE_MESSAGE)
		return nested_to_json(*(const ProtobufCMessage *const *)at);
	if (field->type == PROTOBUF_C_TYPE_BOOL)
		return json_boolean(*(const protobuf_c_boolean *)at);
	if (field->type == PROTOBUF_C_TYPE_UINT32)
		return json_integer(*(const uint32_t *)at);
	return json_integer(value_size(field) == sizeof(int64_t) ? *(const int64_t *)at
								 : *(const int32_t *)at);
}

static int add_element(json_t *to, const ProtobufCFieldDescriptor *field, const void *at)
{
	const ProtobufCMessage *entry;

	if (!is_map(field))
		return json_array_append_new(to, value_to_json(field, at));
	entry = *(const ProtobufCMessage *const *)at;
	return json_object_set_new(to, *entry_text(entry, 0), json_string(*entry_text(entry, 1)));
}

static json_t *field_to_json(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
	const uint8_t *elements;
	json_t *all;

	if (field->label != PROTOBUF_C_LABEL_REPEATED)
		return value_to_json(field, member(message, field->offset));
	elements = *(const uint8_t **)member(message, field->offset);
	all = message_empty_json(field);
	for (size_t i = 0; i < *(size_t *)member(message, field->quantifier_offset); i++) {
		if (add_element(all, field, elements + i * value_size(field)) != 0) {
			json_decref(all);
			return NULL;
		}
	}
	return all;
}

static bool is_set(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
	static const uint8_t zeros[sizeof(int64_t)];
	const void *at = member(message, field->offset);

	if (field->label == PROTOBUF_C_LABEL_REPEATED)
		return *(size_t *)member(message, field->quantifier_offset) > 0;
	if (field->type == PROTOBUF_C_TYPE_STRING)
		return **(const char *const *)at != '\0';
	return memcmp(at, zeros, value_size(field)) != 0;
}

json_t *message_empty_json(const ProtobufCFieldDescriptor *field)
{
	if (field->label == PROTOBUF_C_LABEL_REPEATED)
		return is_map(field) ? json_object() : json_array();
	if (field->type == PROTOBUF_C_TYPE_STRING)
		return json_string("");
	if (field->type == PROTOBUF_C_TYPE_MESSAGE)
		return json_object();
	return field->type == PROTOBUF_C_TYPE_BOOL ? json_false() : json_integer(0);
}

bool message_to_json(const ProtobufCMessage *message, json_t **out, struct err *err)
{
	json_t *object = json_object();

	for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
		const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];

		if (is_set(message, field) &&
		    json_object_set_new(object, field->name, field_to_json(message, field)) != 0) {
			json_decref(object);
			return err_set(err, ERR_INVALID, "%s is not valid UTF-8", field->name);
		}
	}
	*out = object;
	return true;
}

/* ---- from JSON ---- */

static void value_from_json(const ProtobufCFieldDescriptor *field, const json_t *value, void *at,
			    struct arena *mem)
{
	if (field->type == PROTOBUF_C_TYPE_STRING)
		*(char **)at = grpc_cstr(json_is_string(value) ? json_string_value(value) : "");
	else if (field->type == PROTOBUF_C_TYPE_MESSAGE)
		*(ProtobufCMessage **)at = message_from_json(field->descriptor, value, mem);
	else if (field->type == PROTOBUF_C_TYPE_BOOL)
		*(protobuf_c_boolean *)at = json_is_true(value);
	else if (value_size(field) == sizeof(int64_t))
		*(int64_t *)at = json_integer_value(value);
	else
		*(int32_t *)at = (int32_t)json_integer_value(value);
}

static void elements_from_json(ProtobufCMessage *message, const ProtobufCFieldDescriptor *field,
			       json_t *all, struct arena *mem)
{
	size_t n = is_map(field) ? json_object_size(all) : json_array_size(all);
	uint8_t *at = arena_array(mem, value_size(field), n);
	void *member_of_map = is_map(field) ? json_object_iter(all) : NULL;

	*(size_t *)member(message, field->quantifier_offset) = n;
	*(uint8_t **)member(message, field->offset) = at;
	for (size_t i = 0; i < n; i++, at += value_size(field)) {
		ProtobufCMessage *entry;

		if (!member_of_map) {
			value_from_json(field, json_array_get(all, i), at, mem);
			continue;
		}
		entry = grpc_new_message(field->descriptor, mem);
		*entry_text(entry, 0) = grpc_cstr(json_object_iter_key(member_of_map));
		value_from_json(&entry->descriptor->fields[1],
				json_object_iter_value(member_of_map), (void *)entry_text(entry, 1),
				mem);
		*(ProtobufCMessage **)(void *)at = entry;
		member_of_map = json_object_iter_next(all, member_of_map);
	}
}

ProtobufCMessage *message_from_json(const ProtobufCMessageDescriptor *type, const json_t *object,
				    struct arena *mem)
{
	ProtobufCMessage *message = grpc_new_message(type, mem);

	for (unsigned i = 0; i < type->n_fields; i++) {
		const ProtobufCFieldDescriptor *field = &type->fields[i];
		json_t *value = json_object_get(object, field->name);

		if (!value || json_is_null(value))
			continue;
		if (field->label == PROTOBUF_C_LABEL_REPEATED)
			elements_from_json(message, field, value, mem);
		else
			value_from_json(field, value, member(message, field->offset), mem);
	}
	return message;
}
