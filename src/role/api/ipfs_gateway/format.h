/* format.h -- the format that a request to the gateway asks for, read as Kubo reads it.  Pure. */
#pragma once

#include "content/download.h"
#include "kubo/gateway_call.h"

enum gateway_format {
	FORMAT_WEB, /* a file or a listing; also for json and cbor, which leave a file as it is */
	FORMAT_RAW,
	FORMAT_CAR,
	FORMAT_TAR,
	FORMAT_IPNS_RECORD,
	FORMAT_OTHER,
};

struct gateway_form {
	enum gateway_format format;
	const char *name;        /* as ?format= has it; empty if none was asked for */
	bool is_in_query;        /* and not only in Accept */
	struct slice parameters; /* of its media type in Accept */
};

/* What ?format= or else Accept asks for. */
struct gateway_form gateway_form_of(const struct http_request *req);

/* The query that asks for the same format as the request's Accept, for Content-Location. */
const char *gateway_form_query(const struct gateway_form *form, const struct http_request *req);

/* Sets `part` to the CAR of `node` that is asked for, and returns its media type.  Kubo has accepted the parameters. */
const char *gateway_car_of(const struct gateway_form *form, const struct http_request *req,
			   const struct dag_node *node, struct download_part *part);

/* A Content-Disposition of RFC 6266: the name in ASCII, and then in full. */
const char *gateway_disposition(const char *kind, struct slice name, struct arena *mem);

/* False if a node has understood a request differently, so that its reply has more of `type` than was verified. */
bool gateway_reply_is_verified(const struct gateway_head *head, enum dag_type type);
