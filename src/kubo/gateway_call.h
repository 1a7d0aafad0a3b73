/*
 * gateway_call.h -- a request to a node's HTTP gateway, in the form of a call of exchange.h.  Pure.
 *
 * The command is "GET /PATH?QUERY" or "HEAD /PATH?QUERY", followed by "\nName: value" for each
 * header.  The reply is the head of the response as it arrived, and then its body without transfer
 * coding.  So it passes through a remote worker like any other call.
 */
#pragma once

#include "base/arena.h"
#include "base/err.h"
#include "model/cid.h"
#include "net/http.h"

#define GATEWAY_HEAD_MAX ((size_t)96 << 10)

/* Whether a command is for the gateway. */
bool gateway_call_is(const char *command);

/* The gateway's URL, from the reply to `config Addresses.Gateway` of the node whose RPC API is at
 * `rpc_url`.  ERR_INVALID if it has none that can be reached from here. */
bool gateway_call_address(struct slice reply, const char *rpc_url, struct arena *mem,
			  const char **url, struct err *err) MUST_CHECK;

struct gateway_head {
	unsigned status; /* 0: the head is not complete yet */
	size_t len;      /* bytes of the reply that it takes */
	const struct http_header *headers;
	size_t n_headers;
	bool sized; /* it has a Content-Length */
	uint64_t length;
};

/* Reads the head at the start of `reply` into `mem`.  ERR_UNAVAILABLE if it is malformed. */
bool gateway_head_parse(struct slice reply, struct arena *mem, struct gateway_head *out,
			struct err *err) MUST_CHECK;

/* Appends a text that gateway_head_parse() reads as the same head. */
void gateway_head_write(const struct gateway_head *head, struct buf *out);

/* The value of its first header of that name, or NULL. */
const struct slice *gateway_head_get(const struct gateway_head *head, const char *name);

enum gateway_root {
	GATEWAY_ROOT_UNSTATED,
	GATEWAY_ROOT_SAME, /* in either CID version and any base */
	GATEWAY_ROOT_OTHER,
};

/* Compares the root that a reply was served from with `expected`.  Kubo states it in Ipfs-Uri since
 * 0.43.1, and in X-Ipfs-Path before.  It omits an Ipfs-Uri of more than 8 KiB; X-Ipfs-Roots is then
 * used. */
enum gateway_root gateway_head_root(const struct gateway_head *head, const struct cid *expected);
