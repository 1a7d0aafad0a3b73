#include "role/api/ipfs_gateway/format.h"

#include <stdlib.h>

#include "base/percent.h"
#include "net/url.h"
#include "role/api/ipfs_gateway/target.h"

static const struct format {
	const char *name, *type;
	enum gateway_format format;
} formats[] = {
	{ .name = "raw", .type = "application/vnd.ipld.raw", .format = FORMAT_RAW },
	{ .name = "car", .type = "application/vnd.ipld.car", .format = FORMAT_CAR },
	{ .name = "tar", .type = "application/x-tar", .format = FORMAT_TAR },
	{ .name = "json", .type = "application/json", .format = FORMAT_WEB },
	{ .name = "cbor", .type = "application/cbor", .format = FORMAT_WEB },
	{ .name = "dag-json", .type = "application/vnd.ipld.dag-json", .format = FORMAT_OTHER },
	{ .name = "dag-cbor", .type = "application/vnd.ipld.dag-cbor", .format = FORMAT_OTHER },
	{ .name = "ipns-record",
	  .type = "application/vnd.ipfs.ipns-record",
	  .format = FORMAT_IPNS_RECORD },
};

static struct slice trim(struct slice text, const char *characters)
{
	while (text.len > 0 && strchr(characters, text.ptr[0]))
		text = SLICE_OF(text.ptr + 1, text.len - 1);
	while (text.len > 0 && strchr(characters, text.ptr[text.len - 1]))
		text.len--;
	return text;
}

static bool names_format(struct slice type)
{
	for (size_t i = 0; i < ARRAY_LEN(formats); i++)
		if (slice_starts_with(type, formats[i].type))
			return true;
	return slice_starts_with(type, "application/vnd.ipld") ||
	       slice_starts_with(type, "application/vnd.ipfs");
}

/* The first entry of Accept that names a format; empty if there is none. */
static struct slice accepted_format(const struct http_request *req)
{
	for (size_t i = 0; i < req->n_headers; i++) {
		struct slice types = req->headers[i].value, type;

		while (http_name_is(req->headers[i].name, "Accept") &&
		       http_list_next(&types, &type))
			if (names_format(type))
				return type;
	}
	return SLICE_LIT("");
}

struct gateway_form gateway_form_of(const struct http_request *req)
{
	const struct slice name = gateway_query_value(req, "format");
	struct slice parameters = accepted_format(req);
	const struct slice type = trim(slice_cut(&parameters, ';'), " \t");
	const struct format *named = NULL, *accepted = NULL, *chosen;

	for (const struct format *f = formats; f < formats + ARRAY_LEN(formats); f++) {
		if (slice_eq_str(name, f->name))
			named = f;
		if (http_name_is(type, f->type))
			accepted = f;
	}
	chosen = named ? named : accepted;
	if (!chosen)
		return (struct gateway_form){ .format = type.len > 0 ? FORMAT_OTHER : FORMAT_WEB,
					      .name = "" };
	return (struct gateway_form){ .format = chosen->format,
				      .name = chosen->name,
				      .is_in_query = named != NULL,
				      .parameters =
					      chosen == accepted ? parameters : SLICE_LIT("") };
}

/* ---- Content-Location ---- */

struct parameter {
	struct slice name, value;
	size_t position;
};

static int compare_parameters(const void *left, const void *right)
{
	const struct parameter *a = left, *b = right;
	const int order = slice_cmp(a->name, b->name);

	return order != 0 ? order : (a->position > b->position) - (a->position < b->position);
}

static void add_form_text(struct buf *out, struct slice text)
{
	for (size_t i = 0; i < text.len; i++) {
		if (text.ptr[i] == ' ')
			buf_add_byte(out, '+');
		else
			percent_add(out, SLICE_OF(text.ptr + i, 1), PERCENT_KEEP_UNRESERVED);
	}
}

static bool take_parameter(struct slice *rest, struct slice *name, struct slice *value)
{
	if (rest->len == 0)
		return false;
	*value = slice_cut(rest, ';');
	*name = trim(slice_cut(value, '='), " \t");
	*value = trim(*value, " \t\"");
	return true;
}

const char *gateway_form_query(const struct gateway_form *form, const struct http_request *req)
{
	const size_t most = slice_count(req->query, '&') + slice_count(form->parameters, ';') + 3;
	struct parameter *all = arena_new_array(req->mem, struct parameter, most);
	struct slice rest = req->query, name, value;
	CLEANUP(buf_free) struct buf text = { 0 };
	struct err ignored;
	size_t n = 0;

	while (url_query_next(req->mem, &rest, &name, &value, &ignored) == URL_PARAM)
		if (!slice_eq_str(name, "format"))
			all[n++] = (struct parameter){ .name = name, .value = value };
	all[n++] =
		(struct parameter){ .name = SLICE_LIT("format"), .value = slice_str(form->name) };
	for (rest = form->parameters; take_parameter(&rest, &name, &value);) {
		const char *key = arena_printf(req->mem, "%s-%.*s", form->name, SLICE_FMT(name));

		if (name.len > 0 && gateway_query_value(req, key).len == 0)
			all[n++] = (struct parameter){ .name = slice_str(key), .value = value };
	}
	for (size_t i = 0; i < n; i++)
		all[i].position = i;
	qsort(all, n, sizeof(*all), compare_parameters);
	for (size_t i = 0; i < n; i++) {
		buf_add_byte(&text, i == 0 ? '?' : '&');
		add_form_text(&text, all[i].name);
		buf_add_byte(&text, '=');
		add_form_text(&text, all[i].value);
	}
	return (const char *)arena_copy(req->mem, buf_slice(&text)).ptr;
}

/* ---- CARs ---- */

static bool car_option_is(const struct gateway_form *form, const struct http_request *req,
			  const char *option, const char *wanted)
{
	struct slice value = gateway_query_value(req, arena_printf(req->mem, "car-%s", option));
	struct slice rest = form->parameters, name;

	if (value.len > 0)
		return slice_eq_str(value, wanted);
	while (take_parameter(&rest, &name, &value))
		if (http_name_is(name, option))
			return slice_eq_str(value, wanted);
	return false;
}

/* A negative position counts from the end, and may lie before the start. */
static int64_t position_of(struct slice text, uint64_t size, struct arena *mem)
{
	const int64_t n = strtoll((const char *)arena_copy(mem, text).ptr, NULL, 10);

	return n < 0 ? n + (size < INT64_MAX ? (int64_t)size : INT64_MAX) : n;
}

/* False if the range has no byte of the file. */
static bool read_entity_bytes(const struct http_request *req, uint64_t size,
			      struct download_part *part)
{
	struct slice to = gateway_query_value(req, "entity-bytes");
	const struct slice from = slice_cut(&to, ':');
	const int64_t first = position_of(from, size, req->mem);
	const int64_t last =
		to.len == 0 || slice_eq_str(to, "*") ? INT64_MAX : position_of(to, size, req->mem);

	part->offset = first > 0 ? (uint64_t)first : 0;
	if (last < 0 || (uint64_t)last < part->offset || part->offset >= size)
		return false;
	part->length = ((uint64_t)last < size ? (uint64_t)last + 1 : size) - part->offset;
	return true;
}

const char *gateway_car_of(const struct gateway_form *form, const struct http_request *req,
			   const struct dag_node *node, struct download_part *part)
{
	const struct slice scope = gateway_query_value(req, "dag-scope");

	*part = (struct download_part){ .format = DOWNLOAD_PATH_CAR,
					.scope = scope.len == 0 || slice_eq_str(scope, "all")
							 ? CAR_SCOPE_ALL
							 : CAR_SCOPE_BLOCK,
					.repeats = car_option_is(form, req, "dups", "y") };
	if (slice_eq_str(scope, "entity") &&
	    (node->type == DAG_FILE ? read_entity_bytes(req, node->size, part)
				    : node->type == DAG_DIRECTORY))
		part->scope = CAR_SCOPE_ENTITY;
	return arena_printf(req->mem, "application/vnd.ipld.car; version=1; order=%s; dups=%c",
			    car_option_is(form, req, "order", "unk") ? "unk" : "dfs",
			    part->repeats ? 'y' : 'n');
}

/* ---- replies ---- */

static void add_name_byte(struct buf *out, uint8_t byte)
{
	if (byte && strchr("$&+=:@", byte))
		buf_add_byte(out, byte);
	else
		percent_add(out, SLICE_OF(&byte, 1), PERCENT_KEEP_UNRESERVED);
}

const char *gateway_disposition(const char *kind, struct slice name, struct arena *mem)
{
	CLEANUP(buf_free) struct buf value = { 0 };

	buf_printf(&value, "%s; filename=\"", kind);
	for (size_t i = 0; i < name.len; i++) {
		const bool continues_character = (name.ptr[i] & 0xc0) == 0x80;

		if (!continues_character)
			add_name_byte(&value, name.ptr[i] > 0x7f ? '_' : name.ptr[i]);
	}
	buf_add_str(&value, "\"; filename*=UTF-8''");
	for (size_t i = 0; i < name.len; i++)
		add_name_byte(&value, name.ptr[i]);
	return (const char *)arena_copy(mem, buf_slice(&value)).ptr;
}

/* Kubo ends the Etag with the format.  Content-Type is no proof, because ?filename= changes it. */
bool gateway_reply_is_verified(const struct gateway_head *head, enum dag_type type)
{
	const struct slice *etag = gateway_head_get(head, "Etag");
	struct slice format = etag ? *etag : SLICE_LIT("");

	slice_cut(&format, '.');
	if (head->status / 100 != 2)
		return true;
	if (type == DAG_ABSENT || slice_starts_with(format, "car"))
		return false;
	if (slice_starts_with(format, "dag-") || type == DAG_BLOCK || type == DAG_SYMLINK)
		return true;
	return type == DAG_DIRECTORY && gateway_reply_is_generated(head);
}
