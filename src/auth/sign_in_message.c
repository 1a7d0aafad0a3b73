#include "auth/sign_in_message.h"

#include <ctype.h>

#include "model/time_text.h"

#define GREETING  " wants you to sign in with your "
#define NONCE_MIN 8

static const char *account_word(enum did_kind kind)
{
	return kind == DID_ETHEREUM ? "Ethereum" : kind == DID_SOLANA ? "Solana" : "DID";
}

/* Takes the next line if it starts with `label`. */
static bool take(struct slice *rest, const char *label, struct slice *value)
{
	size_t n = strlen(label);

	if (!slice_starts_with(*rest, label))
		return false;
	*value = slice_cut(rest, '\n');
	*value = SLICE_OF(value->ptr + n, value->len - n);
	return true;
}

static bool take_blank(struct slice *rest)
{
	return slice_starts_with(*rest, "\n") && slice_cut(rest, '\n').len == 0;
}

static bool expected(const char *what, struct err *err)
{
	return err_set(err, ERR_INVALID, "malformed sign-in message: expected %s", what);
}

static bool take_time(struct slice *rest, const char *label, int64_t *out, struct err *err)
{
	struct slice value;

	return !take(rest, label, &value) ||
	       (time_text_parse_strict(value, out, err) && *out > 0) ||
	       expected("a time in RFC 3339 format", err);
}

static bool is_nonce(struct slice text)
{
	for (size_t i = 0; i < text.len; i++)
		if (!isalnum(text.ptr[i]))
			return false;
	return text.len >= NONCE_MIN;
}

static bool is_plain_text(struct slice text)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.ptr[i] != '\n' && (text.ptr[i] < ' ' || text.ptr[i] > '~'))
			return false;
	return text.len > 0 && text.len <= SIGN_IN_MESSAGE_MAX && !slice_ends_with(text, "\n");
}

/* *word is "Ethereum", "Solana" or "DID". */
static bool parse_greeting(struct slice line, struct sign_in_message *m, struct slice *word,
			   struct err *err)
{
	struct slice rest = line;
	const uint8_t *separator;

	m->domain = slice_cut(&rest, ' ');
	rest = SLICE_OF(line.ptr + m->domain.len, line.len - m->domain.len);
	if (m->domain.len == 0 || !take(&rest, GREETING, &line))
		return expected("\"DOMAIN" GREETING "...\"", err);
	*word = slice_cut(&line, ' ');
	separator = memmem(m->domain.ptr, m->domain.len, "://", 3);
	if (separator) {
		m->scheme = SLICE_OF(m->domain.ptr, (size_t)(separator - m->domain.ptr));
		m->domain = SLICE_OF(separator + 3, m->domain.len - m->scheme.len - 3);
	}
	return slice_eq_str(line, "account:") || expected("\"account:\"", err);
}

static bool parse_signer(struct slice word, struct slice account, struct slice *rest,
			 struct arena *mem, struct did *out, struct err *err)
{
	struct slice chain, did = account;

	if (!slice_eq_str(word, "DID")) {
		if (!take(rest, "Chain ID: ", &chain))
			return expected("\"Chain ID: \"", err);
		did = slice_str(arena_printf(mem, "did:pkh:%s:%.*s:%.*s",
					     slice_eq_str(word, "Solana") ? "solana" : "eip155",
					     SLICE_FMT(chain), SLICE_FMT(account)));
	}
	if (!did_parse(did, mem, out, err))
		return false;
	if (!slice_eq_str(word, account_word(out->kind)))
		return expected("an Ethereum, Solana or DID account", err);
	return out->account.len == 0 || slice_eq(out->account, account) ||
	       expected("an address with its EIP-55 checksum", err);
}

static bool parse_tail(struct slice rest, struct sign_in_message *m, struct err *err)
{
	struct slice value;

	if (!take(&rest, "Nonce: ", &m->nonce) || !is_nonce(m->nonce))
		return expected("\"Nonce: \" and at least 8 letters or digits", err);
	if (!slice_starts_with(rest, "Issued At: "))
		return expected("\"Issued At: \"", err);
	if (!take_time(&rest, "Issued At: ", &m->issued_at, err) ||
	    !take_time(&rest, "Expiration Time: ", &m->expires_at, err) ||
	    !take_time(&rest, "Not Before: ", &m->not_before, err))
		return false;
	take(&rest, "Request ID: ", &value);
	if (take(&rest, "Resources:", &value)) {
		if (value.len > 0)
			return expected("a line break after \"Resources:\"", err);
		while (take(&rest, "- ", &value))
			continue;
	}
	return rest.len == 0 || expected("the end of the message", err);
}

bool sign_in_message_parse(struct slice text, struct arena *mem, struct sign_in_message *out,
			   struct err *err)
{
	struct slice rest = text, word = { 0 }, account, version;

	*out = (struct sign_in_message){ 0 };
	if (!is_plain_text(text))
		return expected("up to 4096 ASCII characters without a final line break", err);
	if (!parse_greeting(slice_cut(&rest, '\n'), out, &word, err))
		return false;
	account = slice_cut(&rest, '\n');
	if (!take_blank(&rest))
		return expected("an empty line after the address", err);
	if (!slice_starts_with(rest, "\n"))
		slice_cut(&rest, '\n'); /* the statement */
	if (!take_blank(&rest) || !take(&rest, "URI: ", &out->uri))
		return expected("an empty line and \"URI: \"", err);
	if (!take(&rest, "Version: ", &version) || !slice_eq_str(version, "1"))
		return expected("\"Version: 1\"", err);
	return parse_signer(word, account, &rest, mem, &out->did, err) &&
	       parse_tail(rest, out, err);
}

const char *sign_in_message_text(const struct sign_in_message *m, struct arena *mem)
{
	char issued[TIME_TEXT_MAX], expires[TIME_TEXT_MAX];
	struct slice account = m->did.account, reference = m->did.chain;
	const char *chain = "";

	time_text_ms(m->issued_at, issued);
	time_text_ms(m->expires_at, expires);
	if (account.len > 0) {
		slice_cut(&reference, ':');
		chain = arena_printf(mem, "Chain ID: %.*s\n", SLICE_FMT(reference));
	} else {
		account = slice_str(m->did.text);
	}
	return arena_printf(mem,
			    "%.*s" GREETING "%s account:\n%.*s\n\nSign in to Pinfold.\n\n"
			    "URI: %.*s\nVersion: 1\n%sNonce: %.*s\nIssued At: %s\n"
			    "Expiration Time: %s",
			    SLICE_FMT(m->domain), account_word(m->did.kind), SLICE_FMT(account),
			    SLICE_FMT(m->uri), chain, SLICE_FMT(m->nonce), issued, expires);
}
