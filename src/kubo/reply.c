#include "kubo/reply.h"

#include <assert.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "kubo/classify.h"
#include "kubo/usual_reply.h"

static void json_free(json_t *json)
{
	json_decref(json);
}
DEFINE_CLEANUP(json_t, json_free)

static const char *text_of(const json_t *obj, const char *key)
{
	const char *s = json_string_value(json_object_get(obj, key));

	return s ? s : "";
}

/* Absent counts as 0: Kubo leaves zeros out. */
static bool number_of(const json_t *obj, const char *key, uint64_t *out)
{
	const json_t *value = json_object_get(obj, key);

	if (value && (!json_is_integer(value) || json_integer_value(value) < 0))
		return false;
	*out = (uint64_t)json_integer_value(value);
	return true;
}

static const char *keep(struct reply *r, const char *s)
{
	return (const char *)arena_copy(r->mem, slice_str(s)).ptr;
}

#define TAIL_BYTES 108 /* as many as fit behind the damage of a copy */

static bool is_continuation(char byte)
{
	return ((unsigned char)byte & 0xc0) == 0x80;
}

/* Keeps the start and the end of a long text, with `middle` between them.  Returns the length. */
static size_t shorten(char text[KUBO_TEXT_MAX + 1], const char *words, size_t len,
		      const char *middle)
{
	size_t gap = strlen(middle), head = KUBO_TEXT_MAX - TAIL_BYTES - gap, tail = TAIL_BYTES;

	assert(len > KUBO_TEXT_MAX && gap <= KUBO_TEXT_MAX - TAIL_BYTES);
	while (head > 0 && is_continuation(words[head]))
		head--;
	while (tail > 0 && is_continuation(words[len - tail]))
		tail--;
	memcpy(text, words, head);
	memcpy(text + head, middle, gap + 1);
	memcpy(text + head + gap, words + len - tail, tail);
	return head + gap + tail;
}

/* Words from outside that end up in logs and answers: one line, printable.  A long text is classified
 * whole, and its short form keeps the deciding words.  The outcome thus survives wherever only the text
 * travels, as from a remote worker to its server. */
static void set_text(char text[KUBO_TEXT_MAX + 1], const char *words, size_t len)
{
	size_t n;

	while (len > 0 && (unsigned char)words[len - 1] <= ' ')
		len--;
	if (len > KUBO_TEXT_MAX) {
		const struct slice reason = kubo_dial_reason(SLICE_OF(words, len));

		words = (const char *)reason.ptr;
		len = reason.len;
	}
	n = len;
	if (len > KUBO_TEXT_MAX) {
		const char *deciding = classify_deciding_words(SLICE_OF(words, len));
		char middle[KUBO_TEXT_MAX - TAIL_BYTES + 1];

		n = shorten(text, words, len, "...");
		if (deciding && !memmem(text, n, deciding, strlen(deciding))) {
			snprintf(middle, sizeof(middle), "...%s...", deciding);
			n = shorten(text, words, len, middle);
		}
	} else if (n > 0) { /* an empty body has no pointer */
		memcpy(text, words, n);
	}
	text[n] = 0;
	for (size_t i = 0; i < n; i++) {
		if ((unsigned char)text[i] < ' ' || text[i] == 0x7f)
			text[i] = ' ';
	}
	if (n == 0)
		snprintf(text, KUBO_TEXT_MAX + 1, "failed without a message");
}

static bool read_id(struct reply *r, const json_t *obj)
{
	const json_t *addrs = json_object_get(obj, "Addresses");
	size_t n = json_array_size(addrs);
	const char **kept;

	if (n > KUBO_ADDRS_MAX)
		n = KUBO_ADDRS_MAX;
	kept = arena_new_array(r->mem, const char *, n + 1);
	for (size_t i = 0; i < n; i++) {
		const char *addr = json_string_value(json_array_get(addrs, i));

		if (!addr)
			return false;
		kept[i] = keep(r, addr);
	}
	r->done->who = (struct kubo_node_id){
		.peer_id = keep(r, text_of(obj, "ID")),
		.ip = r->done->who.ip,
		.agent = keep(r, text_of(obj, "AgentVersion")),
		.addrs = kept,
		.n_addrs = (unsigned)n,
	};
	r->complete = r->done->who.peer_id[0] != 0;
	return r->complete;
}

static bool read_version(struct reply *r, const json_t *obj)
{
	r->done->version = keep(r, text_of(obj, "Version"));
	r->complete = r->done->version[0] != 0;
	return r->complete;
}

static bool read_pin(struct reply *r, const char *cid, const json_t *obj, struct kubo_pin *pin)
{
	const char *type = text_of(obj, "Type");

	/* "indirect through <cid>" */
	if (strncmp(type, "indirect", strlen("indirect")) == 0)
		type = "indirect";
	if (!*cid || !kubo_type_of(type, &pin->type))
		return false;
	pin->cid = keep(r, cid);
	pin->name = keep(r, text_of(obj, "Name"));
	return true;
}

static bool read_pin_ls(struct reply *r, const json_t *obj)
{
	json_t *keys = json_object_get(obj, "Keys");
	void *first = json_object_iter(keys);

	if (json_object_size(keys) != 1 ||
	    !read_pin(r, json_object_iter_key(first), json_object_iter_value(first), &r->done->pin))
		return false;
	r->complete = true;
	return true;
}

/* pin/add, pin/rm and pin/update name the pins they made or removed. */
static bool read_pins(struct reply *r, const json_t *obj)
{
	const json_t *pins = json_object_get(obj, "Pins");

	if (pins && (json_array_size(pins) == 0 || !json_is_string(json_array_get(pins, 0))))
		return false;
	r->complete = r->complete || pins;
	return true;
}

/* The line with the pins has no numbers, and no number ever falls. */
static void note_progress(struct reply *r, struct kubo_progress seen)
{
	struct kubo_progress *now = &r->done->progress;

	now->nodes = seen.nodes > now->nodes ? seen.nodes : now->nodes;
	now->bytes = seen.bytes > now->bytes ? seen.bytes : now->bytes;
}

static bool read_pin_add(struct reply *r, const json_t *obj)
{
	struct kubo_progress seen;

	if (!number_of(obj, "Progress", &seen.nodes) || !number_of(obj, "Bytes", &seen.bytes))
		return false;
	note_progress(r, seen);
	return read_pins(r, obj);
}

static bool read_pin_line(struct reply *r, const json_t *obj)
{
	struct kubo_pin pin;

	if (!read_pin(r, text_of(obj, "Cid"), obj, &pin))
		return false;
	buf_add(&r->pins, &pin, sizeof(pin));
	return true;
}

/* files/stat, or dag/stat, whose shape has changed over the versions. */
static bool read_stat(struct reply *r, const json_t *obj)
{
	static const char *const keys[] = { "CumulativeSize", "TotalSize", "Size" };
	const json_t *inner = json_array_get(json_object_get(obj, "DagStats"), 0);

	for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
		const json_t *in = json_object_get(obj, keys[i]) ? obj : inner;

		if (!json_object_get(in, keys[i]))
			continue;
		r->complete = number_of(in, keys[i], &r->done->size_bytes);
		return r->complete;
	}
	return false;
}

/* A progress or result line of dag/stat.  Kubo omits a total of zero, and sends no result for it.
 * Progress alone is no result, because a proxy may have dropped the error that follows it. */
static bool read_dag_stat(struct reply *r, const json_t *obj)
{
	if (!json_is_array(json_object_get(obj, "DagStats")))
		return false;
	if (!number_of(obj, "TotalSize", &r->done->size_bytes))
		return false;
	r->complete = json_object_get(obj, "UniqueBlocks") || r->done->size_bytes == 0;
	return true;
}

static bool read_block_stat(struct reply *r, const json_t *obj)
{
	r->complete = json_object_get(obj, "Size") && number_of(obj, "Size", &r->done->size_bytes);
	return r->complete;
}

/* Numbers of repo/stat are parsed as doubles, because an unset StorageMax is 2^64 - 1. */
static bool bytes_of(const json_t *obj, const char *key, uint64_t *out)
{
	const json_t *value = json_object_get(obj, key);
	double bytes = json_number_value(value);

	if (value && (!json_is_number(value) || bytes < 0))
		return false;
	*out = bytes < (double)KUBO_STORAGE_UNLIMITED ? (uint64_t)bytes : KUBO_STORAGE_UNLIMITED;
	return true;
}

static bool read_repo(struct reply *r, const json_t *obj)
{
	r->complete = json_object_get(obj, "RepoSize") &&
		      bytes_of(obj, "RepoSize", &r->done->repo.used_bytes) &&
		      bytes_of(obj, "StorageMax", &r->done->repo.max_bytes);
	return r->complete;
}

static bool read_connect(struct reply *r, const json_t *obj)
{
	const char *word = json_string_value(json_array_get(json_object_get(obj, "Strings"), 0));
	size_t n = word ? strlen(word) : 0, want = strlen(" success");

	if (!word)
		return false;
	r->complete = n > want && strcmp(word + n - want, " success") == 0;
	if (!r->complete)
		set_text(r->done->text, word, n);
	return true;
}

static bool read_gc(struct reply *r, const json_t *obj)
{
	const char *error = text_of(obj, "Error");
	const struct slice block = kubo_undecodable_block(error);

	if (block.len > 0 && !r->done->undecodable)
		r->done->undecodable = (const char *)arena_copy(r->mem, block).ptr;
	if (*error) {
		if (!r->done->text[0]) /* the first names a block, and the last only sums up */
			set_text(r->done->text, error, strlen(error));
		return true;
	}
	r->done->collected++;
	return json_is_object(json_object_get(obj, "Key"));
}

/* From "block CID was corrupt (...)". */
static void note_corrupt(struct reply *r, struct slice message)
{
	struct kubo_verified *verified = &r->done->verified;

	verified->corrupt++;
	if (verified->n_blocks == KUBO_CORRUPT_MAX)
		return;
	if (verified->n_blocks == 0)
		verified->blocks = arena_new_array(r->mem, const char *, KUBO_CORRUPT_MAX);
	(void)slice_cut(&message, ' ');
	verified->blocks[verified->n_blocks++] =
		(const char *)arena_copy(r->mem, slice_cut(&message, ' ')).ptr;
}

/* A line for each block, and a message for each corrupt one. */
static bool read_verify(struct reply *r, const json_t *obj)
{
	const struct slice message = slice_str(text_of(obj, "Msg"));
	const char *failure = strstr(text_of(obj, "Msg"), "failed to remove");

	if (failure && !r->done->text[0])
		set_text(r->done->text, failure, strlen(failure));
	if (slice_starts_with(message, "block ") &&
	    kubo_classify(500, text_of(obj, "Msg")) == KUBO_CORRUPT)
		note_corrupt(r, message);
	else if (slice_starts_with(message, "block "))
		r->done->verified.unreadable++;
	r->complete |= slice_starts_with(message, "verify complete");
	return true;
}

static bool read_flag(struct reply *r, const json_t *obj)
{
	r->done->is_set = json_is_true(json_object_get(obj, "Value"));
	r->complete = json_is_boolean(json_object_get(obj, "Value"));
	return r->complete;
}

/* The reply is empty, or a CAR, which is never split into lines. */
static bool read_no_line(struct reply *r UNUSED, const json_t *obj UNUSED)
{
	return false;
}

/* Kubo names a pin that holds the block in this line, with status 200. */
static bool read_block_rm(struct reply *r, const json_t *obj)
{
	r->done->found = !*text_of(obj, "Error");
	r->complete = true;
	return json_is_string(json_object_get(obj, "Hash"));
}

static bool (*const read_kind[KUBO_N_KINDS])(struct reply *, const json_t *) = {
	[KUBO_ID] = read_id,
	[KUBO_VERSION] = read_version,
	[KUBO_PIN_LS] = read_pin_ls,
	[KUBO_PIN_ADD] = read_pin_add,
	[KUBO_PIN_RM] = read_pins,
	[KUBO_PIN_UPDATE] = read_pins,
	[KUBO_PIN_LIST] = read_pin_line,
	[KUBO_STAT] = read_stat,
	[KUBO_REPO_STAT] = read_repo,
	[KUBO_SWARM_CONNECT] = read_connect,
	[KUBO_REPO_GC] = read_gc,
	[KUBO_BLOCK_STAT] = read_block_stat,
	[KUBO_DAG_STAT] = read_dag_stat,
	[KUBO_DAG_EXPORT] = read_no_line,
	[KUBO_REPO_VERIFY] = read_verify,
	[KUBO_BLOCK_PUT] = read_block_stat,
	[KUBO_FILES_CP] = read_no_line,
	[KUBO_FILES_RM] = read_no_line,
	[KUBO_BLOCK_RM] = read_block_rm,
	[KUBO_DAG_FIND] = read_no_line,
	[KUBO_SELF_TEST] = read_no_line,
	[KUBO_HASH_ON_READ] = read_flag,
	[KUBO_PROCESS] = read_no_line,
};

static json_t *parse(struct slice text, size_t flags)
{
	return json_loadb((const char *)text.ptr, text.len, JSON_REJECT_DUPLICATES | flags, NULL);
}

static bool parse_line(struct reply *r, struct slice line)
{
	CLEANUP(json_free)
	json_t *obj = parse(line, r->done->kind == KUBO_REPO_STAT ? JSON_DECODE_INT_AS_REAL : 0);

	if (!json_is_object(obj))
		return false;
	if (strcmp(text_of(obj, "Type"), "error") == 0 && json_object_get(obj, "Message")) {
		set_text(r->done->text, text_of(obj, "Message"), strlen(text_of(obj, "Message")));
		return true;
	}
	return read_kind[r->done->kind](r, obj);
}

bool reply_line(struct reply *r, struct slice line)
{
	const bool adds = r->done->kind == KUBO_PIN_ADD;
	struct kubo_progress seen;

	if (r->done->kind == KUBO_PROCESS)
		r->complete |= kubo_process_read(line, &r->done->process);
	else if (adds && usual_progress(line, &seen))
		note_progress(r, seen);
	else if (adds && usual_pins(line))
		r->complete = true;
	else
		return parse_line(r, line);
	return true;
}

/* A proxy's error page starts with a line that says nothing. */
static struct slice page_title(struct slice body)
{
	static const char tag[] = "<title>";
	const uint8_t *start = body.len > 0 ? memmem(body.ptr, body.len, tag, strlen(tag)) : NULL;
	struct slice rest;

	if (!start)
		return SLICE_LIT("");
	start += strlen(tag);
	rest = SLICE_OF(start, body.len - (size_t)(start - body.ptr));
	return slice_cut(&rest, '<');
}

static void parse_error(struct slice body, char text[KUBO_TEXT_MAX + 1])
{
	CLEANUP(json_free) json_t *obj = parse(body, 0);
	const char *words = json_string_value(json_object_get(obj, "Message"));
	const struct slice title = page_title(body);
	const uint8_t *end;

	if (words) {
		set_text(text, words, strlen(words));
		return;
	}
	if (title.len > 0) {
		set_text(text, (const char *)title.ptr, title.len);
		return;
	}
	end = body.len > 0 ? memchr(body.ptr, '\n', body.len) : NULL;
	set_text(text, (const char *)body.ptr, end ? (size_t)(end - body.ptr) : body.len);
}

void reply_error_text(struct slice body, char text[KUBO_TEXT_MAX + 1])
{
	struct slice message;

	if (usual_error(body, &message))
		set_text(text, (const char *)message.ptr, message.len);
	else
		parse_error(body, text);
}
