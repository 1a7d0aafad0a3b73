/* The recursive and direct pins of one Kubo node, and its MFS on request. */
#include "base/text_input.h"
#include "cli/migrate/sources.h"
#include "cli/migrate/temp_file.h"
#include "config/config_kubo.h"
#include "http_client/transport.h"
#include "kubo/address.h"
#include "kubo/exchange.h"
#include "kubo/kubo_curl.h"
#include "model/multiaddr.h"
#include "role/worker/pin_name.h"
#include "json/json_writer.h"

struct source {
	struct clock clock;
	struct kubo *kubo;
	struct slice id;           /* binary */
	struct slice_list origins; /* binary multiaddrs of the node */
	bool is_ours;              /* the server has this node */
};

static bool next_result(struct source *s, struct kubo_done *done, struct err *err)
{
	while (!kubo_next(s->kubo, clock_mono_us(&s->clock) + US_PER_S, done))
		continue;
	return done->outcome == KUBO_OK ||
	       err_set(err, done->outcome == KUBO_UNREACHABLE ? ERR_UNAVAILABLE : ERR_INVALID, "%s",
		       done->text);
}

/* A hosted node may allow only its list of pins. */
static bool identify(struct source *s, bool is_needed, struct arena *mem, struct err *err)
{
	struct multiaddr addr;
	struct kubo_done done;
	struct err ignored;
	uint64_t id;

	if (!kubo_start(s->kubo, &(struct kubo_op){ .kind = KUBO_ID }, &id, err))
		return false;
	if (!next_result(s, &done, err))
		return err->code != ERR_UNAVAILABLE &&
		       (!is_needed || err_wrap(err, "--take needs the node's id"));
	s->id = peer_binary_of(slice_str(done.who.peer_id), mem);
	s->origins.at = arena_new_array(mem, struct slice, PIN_ORIGINS_MAX);
	for (unsigned i = 0; i < done.who.n_addrs && s->origins.n < PIN_ORIGINS_MAX; i++)
		if (multiaddr_parse(slice_str(done.who.addrs[i]), &addr, &ignored))
			s->origins.at[s->origins.n++] = arena_copy(mem, multiaddr_slice(&addr));
	return true;
}

static void write_pin(const struct kubo_pin *pin, FILE *out)
{
	CLEANUP(buf_free) struct buf line = { 0 };
	struct json_writer w = json_writer(&line);

	json_begin_object(&w);
	json_key_cstr(&w, "cid", pin->cid);
	json_key_cstr(&w, "name", pin->name);
	json_key_cstr(&w, "mode", kubo_type_name(pin->type));
	json_end_object(&w);
	fprintf(out, "%.*s\n", SLICE_FMT(buf_slice(&line)));
}

static bool download(struct source *s, enum kubo_type type, FILE *out, struct err *err)
{
	struct kubo_done done;
	uint64_t id;

	if (!kubo_start(s->kubo, &(struct kubo_op){ .kind = KUBO_PIN_LIST, .type = type }, &id,
			err))
		return false;
	do {
		if (!next_result(s, &done, err))
			return false;
		for (unsigned i = 0; i < done.list.n; i++)
			if (!pin_name_is_auxiliary(done.list.pins[i].name))
				write_pin(&done.list.pins[i], out);
	} while (done.more);
	return true;
}

static void prepare(struct migration *m UNUSED, struct import_pin *pin, struct arena *mem UNUSED,
		    void *ctx)
{
	struct source *s = ctx;

	pin->pin.migration.owned_names = (struct slice_list){ &pin->pin.name, 1 };
	if (s->is_ours)
		pin->pin.migration.holders = (struct slice_list){ &s->id, 1 };
	else
		pin->pin.origins = s->origins;
}

/* The reply to files/stat for the root of the node's Mutable File System. */
static bool stat_mfs(const struct kubo_node *node, json_t **out, struct err *err)
{
	CLEANUP(kubo_connection_free) struct kubo_connection *connection = NULL;
	CLEANUP(buf_free) struct buf reply = { 0 };
	struct kubo_step step = { .last = true, .wait_us = US_PER_S, .reply = &reply };
	struct kubo_exchange *call;
	bool ok = true;

	if (!kubo_connection_new(node, &connection, err))
		return false;
	call = kubo_exchange_open(connection,
				  &(struct kubo_request){ "files/stat?arg=%2F", NULL, US_PER_MIN });
	while (ok && !step.done && reply.len < KUBO_PIECE_BYTES)
		ok = kubo_exchange_step(call, &step, err);
	kubo_exchange_free(call);
	*out = ok ? json_loadb((const char *)reply.ptr, reply.len, 0, NULL) : NULL;
	return ok && (json_is_string(json_object_get(*out, "Hash")) ||
		      err_set(err, ERR_CORRUPT, "Kubo's reply names no CID"));
}

/* Kubo keeps MFS without a pin, so the new pin of its root is Pinfold's own. */
static enum exit_code add_mfs(struct migration *m, struct source *s, const struct kubo_node *node)
{
	CLEANUP(json) json_t *root = NULL;
	bool wanted = is_given(m->in, "mfs");
	struct arena *mem = m->in->mem;
	struct import_pin pin;
	struct err err;

	if (!stat_mfs(node, &root, &err)) {
		fprintf(stderr, "%s: Cannot read the node's MFS: %s\n",
			wanted ? "pinfold" : "warning", err.text);
		return wanted ? EXIT_FAILED : EXIT_DONE;
	}
	if (json_integer_value(json_object_get(root, "Blocks")) == 0) {
		fputs(wanted ? "note: The node's MFS is empty.\n" : "", stderr);
		return EXIT_DONE;
	}
	if (!wanted) {
		fprintf(stderr,
			"note: The node has %s in MFS, where IPFS Desktop keeps its files. They "
			"are not "
			"pins and were left out. Pass --mfs to pin them.\n",
			member_size(mem, root, "CumulativeSize"));
		return EXIT_DONE;
	}
	if (!migration_parse(m,
			     slice_str(arena_printf(mem, "{\"cid\":\"%s\",\"name\":\"MFS\"}",
						    client_escape(&m->client,
								  member(mem, root, "Hash", "")))),
			     "MFS", mem, &pin))
		return EXIT_DONE;
	prepare(m, &pin, mem, s);
	pin.pin.migration.owned_names.n = 0;
	pin.pin.migration.source_id = SLICE_LIT("mfs");
	return migration_add(m, &pin);
}

/* The list is downloaded first, because some Kubo versions block pinning while it is read. */
enum exit_code source_kubo(struct migration *m, const char *from)
{
	struct arena *mem = m->in->mem;
	const char *token_file = given(m->in, "token-file");
	struct kubo_node node = { .url = kubo_address_url(slice_str(from), mem),
				  .auth = token_file ? KUBO_AUTH_BEARER : KUBO_AUTH_NONE };
	CLEANUP(temp_file_close) FILE *pins = NULL;
	struct source s = { 0 };
	enum exit_code code;
	struct err err;
	unsigned number;
	bool ok;

	if (token_file && !text_read_value(token_file, mem, &node.secret, &err))
		return usage_error(m->in, "--token-file %s: %s", token_file, err.text);
	if (token_file && !transport_check_secret_url(node.url, &err))
		return usage_error(m->in, "Refusing to call %s: %s", config_kubo_shown(from, mem),
				   err.text);
	clock_init_system(&s.clock);
	ok = temp_file_open(&pins, &err) && kubo_curl_new(&s.clock, &s.kubo, &err) &&
	     kubo_add_node(s.kubo, &node, &number, &err) && identify(&s, m->take, mem, &err) &&
	     download(&s, KUBO_RECURSIVE, pins, &err) && download(&s, KUBO_DIRECT, pins, &err) &&
	     temp_file_rewind(pins, &err);
	kubo_free(s.kubo);
	if (!ok) {
		err_wrap(&err, "Cannot list the pins of %s", config_kubo_shown(from, mem));
		return failed(&err);
	}
	s.is_ours = s.id.len > 0 && migration_node(m, s.id) != NULL;
	if (s.id.len == 0)
		fputs("warning: The source does not tell its id or addresses, so its content will "
		      "be fetched from the network or from origins.gateways.\n",
		      stderr);
	else if (!s.is_ours && m->mode != MIGRATION_VERIFY)
		fputs("warning: The source is not a node of this server, so its content will be "
		      "fetched. "
		      "To keep it in place, run `pinfold node add` first.\n",
		      stderr);
	m->source = s.id.len > 0 ? peer_text_of(s.id, mem)
				 : slice_str(config_kubo_shown(node.url, mem));
	m->source = slice_str(arena_printf(mem, "kubo %.*s", SLICE_FMT(m->source)));
	code = add_mfs(m, &s, &node);
	return code ? code
		    : migration_add_file(m, fileno(pins), SLICE_LIT(""), "pin/ls", prepare, &s);
}
