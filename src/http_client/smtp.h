/*
 * smtp.h -- sends one e-mail through a submission server, and blocks until it has answered.
 *
 * TLS is required, by STARTTLS or smtps://, unless the server is on loopback and needs no password.
 */
#pragma once

#include "base/arena.h"
#include "base/clock.h"
#include "base/err.h"

struct smtp_server {
	const char *url;      /* smtp:// or smtps://, with the user name if it needs one */
	const char *password; /* may be empty */
	const char *from;     /* a plain address */
	const char *ca_file;  /* replaces the system's authorities unless it is NULL or empty */
};

struct smtp_message {          /* texts are UTF-8, and may come from users */
	const char *id;        /* letters, digits and '_'; the same for each attempt */
	const char *to;        /* a plain address, which the caller has checked */
	const char *from_name; /* may be empty */
	const char *subject, *text;
	const char *html_name; /* of an attached page, in plain ASCII; NULL: there is none */
	struct slice html;
};

enum smtp_outcome {
	SMTP_ACCEPTED,
	SMTP_REFUSED,     /* the recipient's address is wrong, and a retry will not help */
	SMTP_DEFERRED,    /* the server does not take this message now, or by its policy */
	SMTP_UNCONFIRMED, /* it got the body and did not answer, so the message may arrive */
	SMTP_FAILED,      /* the server, the connection or the credentials have failed */
};

struct smtp_patience { /* a server may take minutes for each answer (RFC 5321) */
	struct clock *clock;
	/* Called at least once a second.  False gives up. */
	bool (*goes_on)(void *ctx, int64_t elapsed_us);
	void *ctx;
};

/* *status is the server's last reply code, or 0.  *why is set unless the message was accepted. */
enum smtp_outcome smtp_send(const struct smtp_server *server, const struct smtp_message *message,
			    const struct smtp_patience *patience, long *status, struct err *why);

/* The URL without its user name, for people. */
const char *smtp_server_name(const struct smtp_server *server, struct arena *mem);

/* A header's text: as it is if that is safe, or else as encoded words (RFC 2047).  Pure. */
const char *smtp_header_text(const char *text, struct arena *mem);

/* Whether a server that refuses a recipient with this reply blames the address, and not the sender or
 * its own setup.  Pure. */
bool smtp_blames_recipient(struct slice reply);
