/* server_protocol.h -- what a reply says about the protocol number of the server.  Pure. */
#pragma once

enum server_verdict {
	SERVER_UNKNOWN, /* the reply came from a proxy or another service */
	SERVER_USABLE,  /* its number is that of this program, or higher */
	SERVER_TOO_OLD,
};

struct server_protocol {
	enum server_verdict verdict;
	unsigned long number;
};

struct reply_head { /* a missing header is "" */
	long status;
	const char *protocol;     /* Pinfold-Protocol */
	const char *content_type; /* Content-Type */
	const char *exposed;      /* Access-Control-Expose-Headers */
};

/* A reply of Pinfold that names no number has protocol 0. */
struct server_protocol server_protocol_of(struct reply_head head);
