#include "net/tls.h"

#include <assert.h>
#include <limits.h>
#include <stdatomic.h>

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include "base/alloc.h"
#include "base/ca_bundle.h"
#include "net/url.h"

#define RESUMED_S 3600 /* after a full handshake, at most */

struct session { /* with one peer */
	struct session *next;
	SSL_SESSION *ssl; /* NULL: none */
	time_t until;
	char peer[];
};

struct tls_context {
	atomic_uint refs;
	SSL_CTX *ssl;
	BIO_METHOD *method;
	struct session *sessions; /* of a client */
};

struct tls {
	struct tls_context *context;
	SSL *ssl;
	const char *refusal;     /* see tls_refusal() */
	struct session *session; /* that it goes on with, and leaves behind; NULL: none */
	time_t begun, until;     /* the latter of what it was offered */
	/* Of the call that runs. */
	struct slice in;
	struct buf *cipher;
};

static int bio_read(BIO *bio, char *out, int n)
{
	struct tls *tls = BIO_get_data(bio);
	size_t take = tls->in.len < (size_t)n ? tls->in.len : (size_t)n;

	BIO_clear_retry_flags(bio);
	if (take == 0) {
		BIO_set_retry_read(bio);
		return -1;
	}
	memcpy(out, tls->in.ptr, take);
	tls->in = SLICE_OF(tls->in.ptr + take, tls->in.len - take);
	return (int)take;
}

static int bio_write(BIO *bio, const char *bytes, int n)
{
	struct tls *tls = BIO_get_data(bio);

	BIO_clear_retry_flags(bio);
	if (!tls->cipher)
		return -1;
	buf_add(tls->cipher, bytes, (size_t)n);
	return n;
}

static long bio_ctrl(BIO *bio UNUSED, int cmd, long num UNUSED, void *ptr UNUSED)
{
	return cmd == BIO_CTRL_FLUSH;
}

static const unsigned char protocols[] = "\x02h2\x08http/1.1";

static int choose_alpn(SSL *ssl UNUSED, const unsigned char **out, unsigned char *out_len,
		       const unsigned char *theirs, unsigned n, void *arg UNUSED)
{
	unsigned char *chosen;

	if (SSL_select_next_proto(&chosen, out_len, protocols, sizeof(protocols) - 1, theirs, n) !=
	    OPENSSL_NPN_NEGOTIATED)
		return SSL_TLSEXT_ERR_NOACK;
	*out = chosen;
	return SSL_TLSEXT_ERR_OK;
}

static bool openssl_failed(struct err *err, const char *what, const char *file)
{
	char text[160];
	unsigned long e = ERR_peek_last_error();

	ERR_error_string_n(e, text, sizeof(text));
	ERR_clear_error();
	if (ERR_GET_REASON(e) == ERR_R_PEM_LIB)
		return err_set(err, ERR_INVALID, "%s %s: it holds no valid PEM data", what, file);
	return err_set(err, ERR_INVALID, "%s %s: %s", what, file, text);
}

static bool load(SSL_CTX *ssl, const char *cert, const char *key, struct err *err)
{
	if (SSL_CTX_use_certificate_chain_file(ssl, cert) != 1)
		return openssl_failed(err, "certificate", cert);
	if (SSL_CTX_use_PrivateKey_file(ssl, key, SSL_FILETYPE_PEM) != 1)
		return openssl_failed(err, "private key", key);
	if (SSL_CTX_check_private_key(ssl) != 1)
		return openssl_failed(err, "private key does not match the certificate:", key);
	return true;
}

static struct tls_context *new_context(const SSL_METHOD *method)
{
	struct tls_context *tls = xcalloc(1, sizeof(*tls));

	atomic_init(&tls->refs, 1);
	tls->method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "buf");
	tls->ssl = SSL_CTX_new(method);
	if (!tls->method || !tls->ssl)
		alloc_failed(sizeof(*tls));
	BIO_meth_set_read(tls->method, bio_read);
	BIO_meth_set_write(tls->method, bio_write);
	BIO_meth_set_ctrl(tls->method, bio_ctrl);
	SSL_CTX_set_min_proto_version(tls->ssl, TLS1_2_VERSION);
	SSL_CTX_set_options(tls->ssl, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
					      SSL_OP_IGNORE_UNEXPECTED_EOF);
	SSL_CTX_set_mode(tls->ssl, SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
	return tls;
}

bool tls_server_new(const char *cert, const char *key, struct tls_context **out, struct err *err)
{
	struct tls_context *tls = new_context(TLS_server_method());

	SSL_CTX_set_options(tls->ssl, SSL_OP_CIPHER_SERVER_PREFERENCE);
	/* Most of its connections are idle.  A client keeps them: else each record allocates. */
	SSL_CTX_set_mode(tls->ssl, SSL_MODE_RELEASE_BUFFERS);
	/* Sessions resume by tickets alone: no table that grows, no lock. */
	SSL_CTX_set_session_cache_mode(tls->ssl, SSL_SESS_CACHE_OFF);
	SSL_CTX_set_num_tickets(tls->ssl, 1);
	SSL_CTX_set_alpn_select_cb(tls->ssl, choose_alpn, NULL);
	if (!load(tls->ssl, cert, key, err)) {
		tls_context_unref(tls);
		return false;
	}
	*out = tls;
	return true;
}

bool tls_accept_clients_of(struct tls_context *server, const char *ca, struct err *err)
{
	static const unsigned char session_context[] = "pinfold";

	if (SSL_CTX_load_verify_file(server->ssl, ca) != 1)
		return openssl_failed(err, "client CA certificates", ca);
	SSL_CTX_set_client_CA_list(server->ssl, SSL_load_client_CA_file(ca));
	SSL_CTX_set_verify(server->ssl, SSL_VERIFY_PEER, NULL);
	/* Without it, resuming a session fails once certificates are requested. */
	SSL_CTX_set_session_id_context(server->ssl, session_context, sizeof(session_context));
	return true;
}

struct slice tls_client_name(const struct tls *tls, struct arena *mem)
{
	const X509 *cert = SSL_get0_peer_certificate(tls->ssl);
	const X509_NAME *subject = cert ? X509_get_subject_name(cert) : NULL;
	int at = subject ? X509_NAME_get_index_by_NID(subject, NID_commonName, -1) : -1;
	struct slice name = { 0 };
	unsigned char *utf8;
	int n;

	if (at < 0 || SSL_get_verify_result(tls->ssl) != X509_V_OK)
		return name;
	n = ASN1_STRING_to_UTF8(&utf8, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
	if (n < 0)
		return name;
	if (url_text_ok(SLICE_OF(utf8, (size_t)n)))
		name = arena_copy(mem, SLICE_OF(utf8, (size_t)n));
	OPENSSL_free(utf8);
	return name;
}

/* ---- sessions ---------------------------------------------------------------------------- */

static void forget(struct session *session)
{
	SSL_SESSION_free(session->ssl);
	session->ssl = NULL;
}

/* That with this peer.  Others go when their time has come, since peers may never come back. */
static struct session *session_with(struct tls_context *tls, const char *peer, time_t now)
{
	struct session *found = NULL;
	size_t size = strlen(peer) + 1;

	for (struct session *s = tls->sessions; s; s = s->next) {
		if (s->until <= now)
			forget(s);
		if (strcmp(s->peer, peer) == 0)
			found = s;
	}
	if (found)
		return found;
	found = xcalloc(1, sizeof(*found) + size);
	memcpy(found->peer, peer, size);
	found->next = tls->sessions;
	tls->sessions = found;
	return found;
}

/* When the first of these certificates ends, if that is before `until`. */
static time_t end_of(const STACK_OF(X509) * chain, time_t until)
{
	for (int i = 0; i < sk_X509_num(chain); i++) {
		struct tm tm;
		time_t end = 0;

		if (ASN1_TIME_to_tm(X509_get0_notAfter(sk_X509_value(chain, i)), &tm))
			end = timegm(&tm);
		until = end < until ? end : until;
	}
	return until;
}

/* OpenSSL has a session that could be resumed: with TLS 1.3 some time after the handshake.  One that
 * comes of another lasts no longer than that.  Copies are kept and offered, since OpenSSL spoils a
 * session that was used, or whose connection was cut. */
static int keep_session(SSL *ssl, SSL_SESSION *fresh)
{
	struct tls *tls = BIO_get_data(SSL_get_rbio(ssl));
	struct session *session = tls->session;

	if (!session)
		return 0;
	forget(session);
	session->ssl = SSL_SESSION_dup(fresh);
	session->until = SSL_session_reused(ssl)
				 ? tls->until
				 : end_of(SSL_get0_verified_chain(ssl), tls->begun + RESUMED_S);
	return 0;
}

void tls_resume(struct tls *tls, const char *peer, time_t now)
{
	SSL_SESSION *offered;

	tls->session = session_with(tls->context, peer, now);
	tls->begun = now;
	tls->until = tls->session->until;
	offered = tls->session->ssl ? SSL_SESSION_dup(tls->session->ssl) : NULL;
	SSL_set_session(tls->ssl, offered);
	SSL_SESSION_free(offered);
	ERR_clear_error();
}

/* ---- clients ----------------------------------------------------------------------------- */

static bool trust(SSL_CTX *ssl, const char *ca, struct err *err)
{
	if (!ca)
		ca = ca_bundle_for_openssl(X509_get_default_cert_dir());
	if (!ca && SSL_CTX_set_default_verify_paths(ssl) != 1)
		return openssl_failed(err, "certificates of", "the system");
	if (ca && SSL_CTX_load_verify_file(ssl, ca) != 1)
		return openssl_failed(err, "trusted certificates", ca);
	return true;
}

bool tls_client_new(const char *ca, const char *cert, const char *key, struct tls_context **out,
		    struct err *err)
{
	struct tls_context *tls = new_context(TLS_client_method());

	SSL_CTX_set_verify(tls->ssl, SSL_VERIFY_PEER, NULL);
	SSL_CTX_set_session_cache_mode(tls->ssl,
				       SSL_SESS_CACHE_CLIENT | SSL_SESS_CACHE_NO_INTERNAL);
	SSL_CTX_sess_set_new_cb(tls->ssl, keep_session);
	if (!trust(tls->ssl, ca, err) || (cert && !load(tls->ssl, cert, key, err))) {
		tls_context_unref(tls);
		return false;
	}
	*out = tls;
	return true;
}

struct tls_context *tls_context_ref(struct tls_context *tls)
{
	atomic_fetch_add(&tls->refs, 1);
	return tls;
}

void tls_context_unref(struct tls_context *tls)
{
	if (!tls || atomic_fetch_sub(&tls->refs, 1) > 1)
		return;
	while (tls->sessions) {
		struct session *session = tls->sessions;

		tls->sessions = session->next;
		forget(session);
		xfree(session);
	}
	SSL_CTX_free(tls->ssl);
	BIO_meth_free(tls->method);
	xfree(tls);
}

static struct tls *new_connection(struct tls_context *context)
{
	struct tls *tls = xcalloc(1, sizeof(*tls));
	BIO *bio = BIO_new(context->method);

	tls->context = tls_context_ref(context);
	tls->ssl = SSL_new(context->ssl);
	if (!bio || !tls->ssl)
		alloc_failed(sizeof(*tls));
	BIO_set_data(bio, tls);
	BIO_set_init(bio, 1);
	SSL_set_bio(tls->ssl, bio, bio);
	return tls;
}

struct tls *tls_new(struct tls_context *server)
{
	struct tls *tls = new_connection(server);

	SSL_set_accept_state(tls->ssl);
	return tls;
}

struct tls *tls_new_to(struct tls_context *client, const char *host)
{
	struct tls *tls = new_connection(client);
	X509_VERIFY_PARAM *param = SSL_get0_param(tls->ssl);

	if (!host)
		SSL_set_verify(tls->ssl, SSL_VERIFY_NONE, NULL);
	/* An address is no name, and is not told to the server as one. */
	else if (X509_VERIFY_PARAM_set1_ip_asc(param, host) != 1 &&
		 (SSL_set1_host(tls->ssl, host) != 1 ||
		  SSL_set_tlsext_host_name(tls->ssl, host) != 1))
		alloc_failed(strlen(host));
	ERR_clear_error();
	SSL_set_connect_state(tls->ssl);
	return tls;
}

void tls_offer_http2(struct tls *tls)
{
	if (SSL_set_alpn_protos(tls->ssl, (const unsigned char *)"\x02h2", 3) != 0)
		alloc_failed(3);
}

bool tls_established(const struct tls *tls)
{
	return SSL_is_init_finished(tls->ssl);
}

const char *tls_distrust(const struct tls *tls)
{
	long e = SSL_get_verify_result(tls->ssl);

	return e == X509_V_OK || SSL_get_verify_mode(tls->ssl) == SSL_VERIFY_NONE
		       ? NULL
		       : X509_verify_cert_error_string(e);
}

const char *tls_refusal(const struct tls *tls)
{
	return tls->refusal;
}

/* OpenSSL keeps the alerts of the other side among its own errors. */
static void note_refusal(struct tls *tls)
{
	unsigned long e = ERR_peek_error();

	if (ERR_GET_LIB(e) == ERR_LIB_SSL && ERR_GET_REASON(e) > SSL_AD_REASON_OFFSET)
		tls->refusal = ERR_reason_error_string(e);
}

void tls_free(struct tls *tls)
{
	if (!tls)
		return;
	/* A peer that cannot even decline what it was offered would be out of reach for ever. */
	if (tls->session && !SSL_in_before(tls->ssl) && !SSL_is_init_finished(tls->ssl))
		forget(tls->session);
	SSL_free(tls->ssl);
	tls_context_unref(tls->context);
	xfree(tls);
}

enum tls_result tls_read(struct tls *tls, struct slice in, struct buf *plain, struct buf *cipher)
{
	enum { RECORD = 16 * 1024 };
	int n, e;

	ERR_clear_error();
	tls->in = in;
	tls->cipher = cipher;
	/* Reading does the handshake too, as far as the bytes go. */
	while ((n = SSL_read(tls->ssl, buf_reserve(plain, RECORD), RECORD)) > 0)
		plain->len += (size_t)n;
	e = SSL_get_error(tls->ssl, n);
	tls->cipher = NULL;
	note_refusal(tls);
	ERR_clear_error();
	if (e == SSL_ERROR_ZERO_RETURN)
		return TLS_EOF;
	return e == SSL_ERROR_WANT_READ && tls->in.len == 0 ? TLS_OK : TLS_BAD;
}

bool tls_write(struct tls *tls, struct slice plain, struct buf *cipher)
{
	int n = 1;

	ERR_clear_error();
	tls->cipher = cipher;
	while (plain.len > 0 && n > 0) {
		n = SSL_write(tls->ssl, plain.ptr, plain.len < INT_MAX ? (int)plain.len : INT_MAX);
		if (n > 0)
			plain = SLICE_OF(plain.ptr + n, plain.len - (size_t)n);
	}
	tls->cipher = NULL;
	ERR_clear_error();
	return n > 0;
}

void tls_close(struct tls *tls, struct buf *cipher)
{
	if (!SSL_is_init_finished(tls->ssl))
		return;
	tls->cipher = cipher;
	SSL_shutdown(tls->ssl);
	tls->cipher = NULL;
	ERR_clear_error();
}

struct slice tls_alpn(const struct tls *tls)
{
	const unsigned char *name = NULL;
	unsigned n = 0;

	SSL_get0_alpn_selected(tls->ssl, &name, &n);
	return SLICE_OF(name, n);
}
