/*
 * tls.h -- TLS 1.2 and 1.3, as a filter of bytes; no sockets.
 *
 * Ciphertext that was received goes in, plaintext comes out, and the other way
 * round.  Nothing is buffered here between calls but a partial record, so an idle
 * connection costs what OpenSSL needs and no more.
 */
#pragma once

#include <stdbool.h>
#include <time.h>

#include "base/arena.h"
#include "base/attr.h"
#include "base/buf.h"
#include "base/err.h"

/* Certificates, key and settings; shared by connections, which keep it alive. */
struct tls_context;

/* For who is connected to.  PEM files: the certificate followed by its chain, and its key. */
bool tls_server_new(const char *cert, const char *key, struct tls_context **out,
		    struct err *err) MUST_CHECK;
/* Makes a server request an optional client certificate, which a certificate in the PEM file `ca`
 * must have issued. */
bool tls_accept_clients_of(struct tls_context *server, const char *ca, struct err *err) MUST_CHECK;
/* For who connects.  `ca`: the certificates that are trusted; NULL: those of the system.  `cert`
 * and `key` say who he is; NULL: he does not. */
bool tls_client_new(const char *ca, const char *cert, const char *key, struct tls_context **out,
		    struct err *err) MUST_CHECK;
struct tls_context *tls_context_ref(struct tls_context *tls);
void tls_context_unref(struct tls_context *tls); /* NULL is fine */

struct tls;

struct tls *tls_new(struct tls_context *server);
/* The other side has to be `host`, a name or an IP address that its certificate names; NULL: it may
 * be anybody, with any certificate.  The first tls_read(), of nothing, gives what to send first. */
struct tls *tls_new_to(struct tls_context *client, const char *host);
/* Before the first tls_read() of a client: it goes on with the last session that its context had with
 * `peer`, an address, if the other side agrees; and what comes of this connection is kept for the next
 * one.  That spares both the costly part of the handshake, and with it the look at the certificate.
 * So a session is offered for an hour after that look at most, and never beyond the end of one of the
 * certificates that it went by.  A new context begins without any.
 *
 * For connections that live on one thread, and check the same peer in the same way. */
void tls_resume(struct tls *tls, const char *peer, time_t now);
void tls_free(struct tls *tls); /* NULL is fine */

enum tls_result {
	TLS_OK,
	TLS_EOF, /* the peer said that it sends no more */
	TLS_BAD, /* the connection cannot go on; an alert may be in `cipher` */
};

/* Takes all of `in`.  Appends decrypted bytes to `plain`, and what must be sent (handshake,
 * alerts) to `cipher`. */
enum tls_result tls_read(struct tls *tls, struct slice in, struct buf *plain, struct buf *cipher);

/* Have both sides found each other?  Before that a client cannot write. */
bool tls_established(const struct tls *tls);

/* After TLS_BAD of a client: what is wrong with the certificate; NULL: that was not it.  Static
 * storage. */
const char *tls_distrust(const struct tls *tls);

/* After TLS_BAD: why the other side has ended it, as it says: that it wants a certificate, say; NULL:
 * it does not.  Static storage. */
const char *tls_refusal(const struct tls *tls);

/* Encrypts all of `plain`; false: not possible any more. */
bool tls_write(struct tls *tls, struct slice plain, struct buf *cipher) MUST_CHECK;

/* Appends the note that no more will be sent. */
void tls_close(struct tls *tls, struct buf *cipher);

/* The protocol that ALPN chose; empty if the client named none that is ours. */
struct slice tls_alpn(const struct tls *tls);

/* Before the first tls_read() of a client: offers HTTP/2 by ALPN. */
void tls_offer_http2(struct tls *tls);

/* The common name in the client's verified certificate, in `mem`; empty if it sent none. */
struct slice tls_client_name(const struct tls *tls, struct arena *mem);
