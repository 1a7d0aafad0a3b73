#include "bus/nats/connection.h"

#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>

#include <openssl/x509.h>

#include "base/alloc.h"
#include "base/ca_bundle.h"
#include "base/clock.h"
#include "base/rand.h"

#define CONNECT_MS 2000
#define CALL_US    (10 * US_PER_S)

struct nats_connection {
	natsConnection *nc;
	natsSubscription *inbox;
	char prefix[160]; /* of the inbox's subjects, with the final dot */
	int fd;
	atomic_bool wants_write, detached;
};

/* ---- the event-loop interface ---- */

static natsStatus attach(void **data, void *c, natsConnection *nc UNUSED, natsSock fd)
{
	*data = c;
	((struct nats_connection *)c)->fd = fd;
	return NATS_OK;
}

static natsStatus set_reading(void *c UNUSED, bool on UNUSED)
{
	return NATS_OK;
}

static natsStatus set_writing(void *c, bool on)
{
	((struct nats_connection *)c)->wants_write = on;
	return NATS_OK;
}

static natsStatus detach(void *c)
{
	((struct nats_connection *)c)->detached = true;
	return NATS_OK;
}

/* The default handler prints to stderr.  nats_wait() reports what ends the connection. */
static void ignore_error(natsConnection *nc UNUSED, natsSubscription *sub UNUSED,
			 natsStatus status UNUSED, void *ctx UNUSED)
{
}

/* ---- opening ---- */

static bool failed(enum err_code code, natsStatus status, struct err *err)
{
	const char *text = nats_GetLastError(NULL), *words = text ? strstr(text, "): ") : NULL;

	/* Such a server waits for a TLS handshake, while libnats 3.4 waits for its greeting. */
	if (status == NATS_CONNECTION_CLOSED || status == NATS_TIMEOUT)
		return err_set(err, code,
			       "NATS sent no greeting (%s); if its TLS settings have "
			       "handshake_first: true, change that to \"auto\"",
			       natsStatus_GetText(status));
	return err_set(err, code, "NATS: %s", words ? words + 3 : natsStatus_GetText(status));
}

static natsStatus set_security(natsOptions *o, const struct nats_target *t)
{
	const char *ca_file =
		*t->ca_file ? t->ca_file : ca_bundle_for_openssl(X509_get_default_cert_dir());
	bool secure = *t->ca_file || *t->cert_file;
	natsStatus s;

	for (size_t i = 0; i < t->n_urls; i++)
		secure |= strncmp(t->urls[i], "tls://", 6) == 0;
	s = natsOptions_SetSecure(o, secure);
	if (s == NATS_OK && secure && ca_file)
		s = natsOptions_LoadCATrustedCertificates(o, ca_file);
	if (s == NATS_OK && *t->cert_file)
		s = natsOptions_LoadCertificatesChain(o, t->cert_file, t->key_file);
	if (s == NATS_OK && *t->user)
		s = natsOptions_SetUserInfo(o, t->user, t->password);
	if (s == NATS_OK && *t->credentials_file)
		s = natsOptions_SetUserCredentialsFromFiles(o, t->credentials_file, NULL);
	return s;
}

static natsStatus set_options(natsOptions *o, const struct nats_target *t,
			      struct nats_connection *c)
{
	natsOptions_SetName(o, "pinfold");
	natsOptions_SetAllowReconnect(o, false);
	natsOptions_SetPingInterval(o, 0);
	/* Otherwise a thread of libnats asks for the write later, while nats_wait() sleeps. */
	natsOptions_SetSendAsap(o, true);
	natsOptions_SetTimeout(o, CONNECT_MS);
	natsOptions_SetErrorHandler(o, ignore_error, NULL);
	natsOptions_SetEventLoop(o, c, attach, set_reading, set_writing, detach);
	return natsOptions_SetServers(o, (const char **)(uintptr_t)t->urls, (int)t->n_urls);
}

/* The user's name in the inbox lets permissions keep users from reading each other's replies. */
static natsStatus subscribe_inbox(struct nats_connection *c, const char *user)
{
	char all[sizeof(c->prefix) + 1];
	struct rand rand;

	rand_init_system(&rand);
	snprintf(c->prefix, sizeof(c->prefix), "_INBOX.%.128s.%016llx.", *user ? user : "pinfold",
		 (unsigned long long)rand_u64(&rand));
	snprintf(all, sizeof(all), "%s>", c->prefix);
	return natsConnection_SubscribeSync(&c->inbox, c->nc, all);
}

bool nats_open(const struct nats_target *target, struct nats_connection **out, struct err *err)
{
	struct nats_connection *c = xcalloc(1, sizeof(*c));
	enum err_code code = ERR_INVALID;
	natsOptions *options = NULL;
	natsStatus s = natsOptions_Create(&options);

	if (s == NATS_OK)
		s = set_options(options, target, c);
	if (s == NATS_OK)
		s = set_security(options, target);
	if (s == NATS_OK) {
		code = ERR_UNAVAILABLE;
		s = natsConnection_Connect(&c->nc, options);
	}
	if (s == NATS_OK)
		s = subscribe_inbox(c, target->user);
	natsOptions_Destroy(options);
	if (s != NATS_OK) {
		failed(code, s, err);
		nats_close(c);
		return false;
	}
	*out = c;
	return true;
}

struct sockaddr_storage nats_server_address(const struct nats_connection *c)
{
	struct sockaddr_storage address = { 0 };
	socklen_t len = sizeof(address);

	(void)getpeername(c->fd, (struct sockaddr *)&address, &len);
	return address;
}

void nats_close(struct nats_connection *c)
{
	if (!c)
		return;
	if (c->nc && c->wants_write && !c->detached)
		natsConnection_ProcessWriteEvent(c->nc);
	if (c->nc)
		natsConnection_Close(c->nc);
	natsSubscription_Destroy(c->inbox);
	natsConnection_Destroy(c->nc);
	xfree(c);
}

/* ---- messages ---- */

void nats_publish(struct nats_connection *c, const struct nats_outgoing *out)
{
	char reply[sizeof(c->prefix) + 64];
	natsMsg *msg;

	if (out->reply_tag)
		snprintf(reply, sizeof(reply), "%s%s", c->prefix, out->reply_tag);
	if (natsMsg_Create(&msg, out->subject, out->reply_tag ? reply : NULL,
			   (const char *)out->body.ptr, (int)out->body.len) != NATS_OK)
		return;
	for (const char *const *h = out->headers; h && h[0]; h += 2)
		if (*h[1]) /* libnats 3.4 crashes on an empty value */
			natsMsgHeader_Set(msg, h[0], h[1]);
	natsConnection_PublishMsg(c->nc, msg);
	natsMsg_Destroy(msg);
}

bool nats_wait(struct nats_connection *c, int ms, int wake_fd, struct err *err)
{
	struct pollfd fds[] = { { c->fd, POLLIN }, { wake_fd, POLLIN } };
	const char *why = NULL;

	if (c->wants_write && !c->detached)
		natsConnection_ProcessWriteEvent(c->nc);
	if (c->wants_write)
		fds[0].events |= POLLOUT;
	if (!c->detached && poll(fds, 2, ms) > 0 && (fds[0].revents & ~POLLOUT))
		natsConnection_ProcessReadEvent(c->nc);
	if (natsConnection_GetLastError(c->nc, &why) == NATS_NOT_PERMITTED)
		return err_set(err, ERR_DENIED, "NATS: %s", why);
	return (!c->detached && !natsConnection_IsClosed(c->nc)) ||
	       err_set(err, ERR_UNAVAILABLE, "NATS: %s", why && *why ? why : "connection closed");
}

natsMsg *nats_next(struct nats_connection *c)
{
	natsMsg *msg = NULL;
	int pending = 0;

	if (natsSubscription_GetPending(c->inbox, &pending, NULL) != NATS_OK || pending == 0)
		return NULL;
	return natsSubscription_NextMsg(&msg, c->inbox, 0) == NATS_OK ? msg : NULL;
}

const char *nats_reply_tag(const struct nats_connection *c, natsMsg *msg)
{
	const char *subject = natsMsg_GetSubject(msg);

	return slice_starts_with(slice_str(subject), c->prefix) ? subject + strlen(c->prefix)
								: NULL;
}

const char *nats_header(natsMsg *msg, const char *name)
{
	const char *value;

	return natsMsgHeader_Get(msg, name, &value) == NATS_OK && value ? value : "";
}

struct slice nats_body(natsMsg *msg)
{
	return SLICE_OF(natsMsg_GetData(msg), (size_t)natsMsg_GetDataLength(msg));
}

json_t *nats_api_result(natsMsg *msg, int *code, struct err *err)
{
	struct slice body = nats_body(msg);
	json_t *result = body.len ? json_loadb((const char *)body.ptr, body.len, 0, NULL) : NULL;
	const json_t *error = json_object_get(result, "error");
	const char *text = json_string_value(json_object_get(error, "description"));

	*code = (int)json_integer_value(json_object_get(error, "err_code"));
	if (json_is_object(result) && !error)
		return result;
	err_set(err, ERR_UNAVAILABLE, "NATS: %s",
		text ? text : "no stream answered; is JetStream enabled?");
	json_decref(result);
	return NULL;
}

json_t *nats_api_call(struct nats_connection *c, const struct nats_outgoing *out, int *code,
		      struct err *err)
{
	struct nats_outgoing request = *out;
	struct clock clock;
	natsMsg *reply;
	json_t *result;
	int64_t until;

	clock_init_system(&clock);
	until = clock_mono_us(&clock) + CALL_US;
	request.reply_tag = "call";
	*code = 0;
	nats_publish(c, &request);
	while (!(reply = nats_next(c))) {
		if (clock_mono_us(&clock) > until) {
			err_set(err, ERR_TIMEOUT, "NATS did not answer within 10 s");
			return NULL;
		}
		if (!nats_wait(c, 100, -1, err))
			return NULL;
	}
	result = nats_api_result(reply, code, err);
	natsMsg_Destroy(reply);
	return result;
}
