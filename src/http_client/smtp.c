#include "http_client/smtp.h"

#include <assert.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/loopback.h"
#include "http_client/fetch.h"
#include "http_client/transport.h"

#define PLAIN_MAX      900 /* bytes of a header that needs no folding */
#define WORD_BYTES_MAX 15  /* so that a line with an encoded word stays within 76 characters */

/* RFC 5321, 4.5.3.2. */
#define COMMAND_US    (5 * US_PER_MIN)
#define ACCEPTANCE_US (10 * US_PER_MIN)

static bool is_plain(const char *text)
{
	for (const char *p = text; *p; p++)
		if (*p < ' ' || *p > '~')
			return false;
	return strlen(text) <= PLAIN_MAX && !strstr(text, "=?");
}

/* A word ends only between two characters.  Control characters become spaces. */
static const char *encoded_words(const char *text, struct arena *mem)
{
	CLEANUP(buf_free) struct buf out = { 0 };
	size_t in_word = 0;

	buf_printf(&out, "=?utf-8?Q?");
	for (const uint8_t *p = (const uint8_t *)text; *p; p++, in_word++) {
		if (in_word >= WORD_BYTES_MAX && (*p & 0xc0) != 0x80) {
			buf_printf(&out, "?=\r\n =?utf-8?Q?");
			in_word = 0;
		}
		buf_printf(&out, "=%02X", *p < ' ' || *p == 0x7f ? ' ' : *p);
	}
	return arena_printf(mem, "%.*s?=", SLICE_FMT(buf_slice(&out)));
}

const char *smtp_header_text(const char *text, struct arena *mem)
{
	return is_plain(text) ? text : encoded_words(text, mem);
}

/* RFC 3463 gives 5.1.x to addresses, of which 5.1.7 and 5.1.8 are the sender's, and 5.2.x to mailboxes.  A plain 550
 * may as well deny a relay. */
bool smtp_blames_recipient(struct slice reply)
{
	struct slice rest, code;

	if (reply.len <= 4 || reply.ptr[0] != '5')
		return false;
	rest = SLICE_OF(reply.ptr + 4, reply.len - 4);
	code = slice_cut(&rest, ' ');
	if (slice_eq_str(code, "5.1.7") || slice_eq_str(code, "5.1.8"))
		return false;
	return slice_starts_with(code, "5.1.") || slice_starts_with(code, "5.2.");
}

const char *smtp_server_name(const struct smtp_server *server, struct arena *mem)
{
	const char *host = strrchr(server->url, '@');

	if (!host)
		return server->url;
	return arena_printf(mem, "%.*s://%s", (int)strcspn(server->url, ":"), server->url,
			    host + 1);
}

struct dialogue {
	const struct smtp_patience *patience;
	int64_t began_at;  /* mono */
	int64_t active_at; /* us after the start: when we last sent anything */
	bool has_timed_out;
	bool sent_body;
	bool at_recipient; /* the last command was RCPT TO */
	bool refused_recipient;
	char refusal[160]; /* the first negative reply */
};

static int64_t elapsed_us(const struct dialogue *d)
{
	return clock_mono_us(d->patience->clock) - d->began_at;
}

static int check_patience(void *ctx, curl_off_t down_total UNUSED, curl_off_t down UNUSED,
			  curl_off_t up_total UNUSED, curl_off_t up UNUSED)
{
	struct dialogue *d = ctx;

	d->has_timed_out =
		elapsed_us(d) - d->active_at > (d->sent_body ? ACCEPTANCE_US : COMMAND_US);
	return d->has_timed_out || !d->patience->goes_on(d->patience->ctx, elapsed_us(d));
}

/* libcurl reports only the code of a reply, so its text is taken from the trace. */
static int follow_dialogue(CURL *curl UNUSED, curl_infotype type, char *data, size_t size,
			   void *ctx)
{
	const struct slice line = SLICE_OF(data, size);
	struct dialogue *d = ctx;
	size_t n = 0;

	if (type == CURLINFO_HEADER_OUT || type == CURLINFO_DATA_OUT)
		d->active_at = elapsed_us(d);
	d->sent_body |= type == CURLINFO_DATA_OUT;
	if (type == CURLINFO_HEADER_OUT)
		d->at_recipient = slice_starts_with(line, "RCPT TO:");
	if (type != CURLINFO_HEADER_IN || *d->refusal)
		return 0;
	if (!slice_starts_with(line, "4") && !slice_starts_with(line, "5"))
		return 0;
	d->refused_recipient = d->at_recipient;
	for (; n < size && n < sizeof(d->refusal) - 1 && data[n] >= ' ' && data[n] <= '~'; n++)
		d->refusal[n] = data[n];
	d->refusal[n] = '\0';
	return 0;
}

static struct curl_slist *headers_of(const struct smtp_server *server, const struct smtp_message *m,
				     struct arena *mem)
{
	const char *name = m->from_name;
	const char *lines[] = {
		NULL, /* From */
		arena_printf(mem, "To: <%s>", m->to),
		arena_printf(mem, "Subject: %s", smtp_header_text(m->subject, mem)),
		arena_printf(mem, "Message-ID: <%s%s>", m->id, strrchr(server->from, '@')),
		NULL, /* Date */
		"Auto-Submitted: auto-generated",
	};
	const time_t now = time(NULL);
	struct curl_slist *list = NULL;
	char date[64];
	struct tm tm;

	if (is_plain(name) && !strpbrk(name, "\"\\"))
		lines[0] = arena_printf(mem, "From: \"%s\" <%s>", name, server->from);
	else
		lines[0] = arena_printf(mem, "From: %s\r\n <%s>", encoded_words(name, mem),
					server->from);
	(void)strftime(date, sizeof(date), "Date: %a, %d %b %Y %H:%M:%S +0000",
		       gmtime_r(&now, &tm));
	lines[4] = date;
	for (size_t i = 0; i < ARRAY_LEN(lines); i++)
		list = curl_slist_append(list, lines[i]);
	return list;
}

static curl_mimepart *add_part(curl_mime *body, const char *type, struct slice content)
{
	curl_mimepart *part = curl_mime_addpart(body);

	curl_mime_data(part, (const char *)content.ptr, content.len);
	curl_mime_type(part, type);
	curl_mime_encoder(part, "base64");
	return part;
}

static curl_mime *body_of(CURL *curl, const struct smtp_message *m)
{
	CLEANUP(buf_free) struct buf text = { 0 };
	curl_mime *body = curl_mime_init(curl);

	for (const char *p = m->text; *p; p++)
		buf_printf(&text, *p == '\n' ? "\r%c" : "%c", *p);
	(void)add_part(body, "text/plain; charset=utf-8", buf_slice(&text));
	if (m->html_name)
		curl_mime_filename(add_part(body, "text/html; charset=utf-8", m->html),
				   m->html_name);
	return body;
}

/* libcurl greets with the URL's path, or else with a host name without its domain, which servers may refuse. */
static const char *url_with_greeting(const struct smtp_server *server, struct arena *mem)
{
	const char *start = strstr(server->url, "://");
	const char *path = start ? strchr(start + 3, '/') : NULL;
	char host[256] = "";

	if (path && path[1])
		return server->url;
	(void)gethostname(host, sizeof(host) - 1);
	return arena_printf(mem, "%s%s%s", server->url, path ? "" : "/",
			    strchr(host, '.') ? host : strrchr(server->from, '@') + 1);
}

static void connect_to(CURL *curl, const struct smtp_server *server, struct arena *mem)
{
	struct host_port to;
	const bool local =
		fetch_url_host(server->url, mem, &to) && host_is_loopback(slice_str(to.host));
	CURLU *url = curl_url();
	char *user = NULL;

	transport_setup(curl, &(struct transport_options){ .url = url_with_greeting(server, mem),
							   .direct = true,
							   .ca_file = server->ca_file,
							   .connect_us = COMMAND_US });
	curl_easy_setopt(curl, CURLOPT_SERVER_RESPONSE_TIMEOUT, (long)(ACCEPTANCE_US / US_PER_S));
	curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "smtp,smtps");
	curl_easy_setopt(curl, CURLOPT_USE_SSL,
			 local && !*server->password ? (long)CURLUSESSL_NONE
						     : (long)CURLUSESSL_ALL);
	if (curl_url_set(url, CURLUPART_URL, server->url, 0) == CURLUE_OK &&
	    curl_url_get(url, CURLUPART_USER, &user, CURLU_URLDECODE) != CURLUE_OK)
		user = NULL;
	if (*server->password) {
		curl_easy_setopt(curl, CURLOPT_USERNAME, user ? user : server->from);
		curl_easy_setopt(curl, CURLOPT_PASSWORD, server->password);
	}
	curl_free(user);
	curl_url_cleanup(url);
}

enum smtp_outcome smtp_send(const struct smtp_server *server, const struct smtp_message *m,
			    const struct smtp_patience *patience, long *status, struct err *why)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	char detail[CURL_ERROR_SIZE] = "";
	struct curl_slist *recipients, *headers;
	struct dialogue dialogue = { .patience = patience,
				     .began_at = clock_mono_us(patience->clock) };
	curl_mime *body;
	CURLcode code;
	CURL *curl;

	*status = 0;
	assert(is_plain(m->to) && !strpbrk(m->to, " <>"));
	if (!(curl = curl_easy_init())) {
		err_set(why, ERR_INTERNAL, "cannot create an SMTP client");
		return SMTP_FAILED;
	}
	recipients = curl_slist_append(NULL, m->to);
	headers = headers_of(server, m, mem);
	body = body_of(curl, m);
	connect_to(curl, server, mem);
	curl_easy_setopt(curl, CURLOPT_MAIL_FROM, server->from);
	curl_easy_setopt(curl, CURLOPT_MAIL_RCPT, recipients);
	curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
	curl_easy_setopt(curl, CURLOPT_MIMEPOST, body);
	curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, detail);
	curl_easy_setopt(curl, CURLOPT_DEBUGFUNCTION, follow_dialogue);
	curl_easy_setopt(curl, CURLOPT_DEBUGDATA, &dialogue);
	curl_easy_setopt(curl, CURLOPT_VERBOSE, 1L);
	curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, check_patience);
	curl_easy_setopt(curl, CURLOPT_XFERINFODATA, &dialogue);
	curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
	code = curl_easy_perform(curl);
	curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, status);
	curl_easy_cleanup(curl);
	curl_mime_free(body);
	curl_slist_free_all(headers);
	curl_slist_free_all(recipients);
	if (code == CURLE_OK)
		return SMTP_ACCEPTED;
	*status = strtol(dialogue.refusal, NULL, 10);
	if (*dialogue.refusal)
		err_set(why, ERR_UNAVAILABLE, "the mail server answers: %s", dialogue.refusal);
	else if (code == CURLE_ABORTED_BY_CALLBACK)
		err_set(why, ERR_UNAVAILABLE, "the mail server did not answer %s",
			dialogue.has_timed_out ? "in time" : "before Pinfold stopped");
	else
		err_set(why, ERR_UNAVAILABLE, "mail server: %s",
			*detail ? detail : curl_easy_strerror(code));
	if (dialogue.sent_body)
		return *dialogue.refusal ? SMTP_DEFERRED : SMTP_UNCONFIRMED;
	if (!dialogue.refused_recipient)
		return SMTP_FAILED;
	return smtp_blames_recipient(slice_str(dialogue.refusal)) ? SMTP_REFUSED : SMTP_DEFERRED;
}
