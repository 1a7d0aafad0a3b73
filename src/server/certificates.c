#include "server/certificates.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <sys/stat.h>
#include <time.h>

#include "base/log.h"
#include "model/time_text.h"

#define WARNING_US (14 * US_PER_DAY)

enum loaded { LOADED_ON_USE, LOADED_ON_SIGHUP, LOADED_AT_START };

struct watched {
	const char *option, *path;
	bool is_chain; /* each of its certificates must be valid; of a list of authorities, only one */
	enum loaded loaded;

	struct timespec changed_at; /* of the file, when it was read */
	struct validity validity;   /* zero: the file has no certificate, which its user reports */
	enum certificate_state logged;
};

struct certificates {
	struct arena *mem;
	struct watched *at;
	size_t n, cap;
};

enum certificate_state certificate_state(struct validity validity, int64_t now_us)
{
	const int64_t quarter_us = (validity.until_us - validity.from_us) / 4;

	if (now_us > validity.until_us)
		return CERTIFICATE_EXPIRED;
	if (validity.until_us - now_us <= (quarter_us < WARNING_US ? quarter_us : WARNING_US))
		return CERTIFICATE_EXPIRING;
	return CERTIFICATE_VALID;
}

static int64_t us_of(const ASN1_TIME *time)
{
	struct tm tm;

	return ASN1_TIME_to_tm(time, &tm) == 1 ? (int64_t)timegm(&tm) * US_PER_S : 0;
}

static struct validity read_validity(const struct watched *w)
{
	BIO *file = BIO_new_file(w->path, "r");
	struct validity deciding = { 0 };

	for (X509 *cert; file && (cert = PEM_read_bio_X509_AUX(file, NULL, NULL, NULL));
	     X509_free(cert)) {
		const struct validity own = { .from_us = us_of(X509_get0_notBefore(cert)),
					      .until_us = us_of(X509_get0_notAfter(cert)) };

		if (deciding.until_us == 0 || (own.until_us < deciding.until_us) == w->is_chain)
			deciding = own;
	}
	BIO_free(file);
	ERR_clear_error();
	return deciding;
}

static void read_if_changed(struct watched *w)
{
	struct stat st;

	if (stat(w->path, &st) != 0 || !S_ISREG(st.st_mode))
		return;
	if (st.st_ctim.tv_sec == w->changed_at.tv_sec &&
	    st.st_ctim.tv_nsec == w->changed_at.tv_nsec)
		return;
	w->changed_at = st.st_ctim;
	w->validity = read_validity(w);
}

static void watch(struct certificates *all, struct watched w)
{
	if (!w.path || !*w.path)
		return;
	for (size_t i = 0; i < all->n; i++)
		if (strcmp(all->at[i].path, w.path) == 0)
			return;
	read_if_changed(&w);
	all->at = arena_grow(all->mem, all->at, all->n, &all->cap, sizeof(*all->at));
	all->at[all->n++] = w;
}

static void watch_own(struct certificates *all, const struct config *c, enum process_kind kind)
{
	watch(all, (struct watched){ .option = "tls.cert_file",
				     .path = c->tls.cert_file,
				     .is_chain = true,
				     .loaded = kind == PROCESS_WORKER ? LOADED_AT_START
								      : LOADED_ON_SIGHUP });
	if (kind == PROCESS_AUTH)
		return;
	if (kind == PROCESS_SERVER)
		watch(all, (struct watched){ .option = "tls.client_ca_file",
					     .path = c->tls.client_ca_file,
					     .loaded = LOADED_ON_SIGHUP });
	watch(all, (struct watched){ .option = "tls.ca_file",
				     .path = c->tls.ca_file,
				     .loaded = LOADED_AT_START });
	watch(all,
	      (struct watched){ .option = "worker.kubo_ca_file", .path = c->worker.kubo_ca_file });
	for (size_t i = 0; i < c->n_kubo; i++)
		watch(all,
		      (struct watched){ .option = "a node's ca_file", .path = c->kubo[i].ca_file });
}

static void watch_services(struct certificates *all, const struct config *c, enum process_kind kind)
{
	if (kind != PROCESS_AUTH) {
		watch(all, (struct watched){ .option = "nats.cert_file",
					     .path = c->nats.cert_file,
					     .is_chain = true });
		watch(all, (struct watched){ .option = "nats.ca_file", .path = c->nats.ca_file });
	}
	if (kind == PROCESS_WORKER)
		return;
	watch(all, (struct watched){ .option = "auth.ca_file", .path = c->auth.ca_file });
	if (kind != PROCESS_AUTH)
		watch(all,
		      (struct watched){ .option = "billing.ca_file", .path = c->billing.ca_file });
	if (c->store.kind != STORE_SCYLLA)
		return;
	watch(all, (struct watched){ .option = "store.scylla.tls_cert_file",
				     .path = c->store.scylla.tls_cert_file,
				     .is_chain = true });
	watch(all, (struct watched){ .option = "store.scylla.tls_ca_file",
				     .path = c->store.scylla.tls_ca_file });
}

struct certificates *certificates_new(const struct config *config, enum process_kind kind)
{
	struct arena *mem = arena_new();
	struct certificates *all = arena_new_of(mem, struct certificates);

	all->mem = mem;
	if (kind != PROCESS_BILLING)
		watch_own(all, config, kind);
	watch_services(all, config, kind);
	return all;
}

void certificates_free(struct certificates *all)
{
	if (all)
		arena_free(all->mem);
}

void certificates_reloaded(struct certificates *all)
{
	for (size_t i = 0; i < all->n; i++)
		if (all->at[i].loaded == LOADED_ON_SIGHUP)
			read_if_changed(&all->at[i]);
}

static void report_end(const struct watched *w, enum certificate_state state, struct jobs *jobs,
		       struct job_run run)
{
	static const char *const remedies[] = {
		[LOADED_ON_USE] = "Replace the file.",
		[LOADED_ON_SIGHUP] = "Replace the file, and send the process SIGHUP.",
		[LOADED_AT_START] = "Replace the file, and restart the process.",
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();
	char until[TIME_TEXT_MAX];
	const char *reason;

	time_text_ms(w->validity.until_us, until);
	reason = arena_printf(mem, "%s %s at %s. %s", w->option,
			      state == CERTIFICATE_EXPIRED ? "expired" : "expires", until,
			      remedies[w->loaded]);
	if (state != w->logged)
		log_warn("the certificate in %s", reason);
	jobs_fail(jobs, run, reason);
}

void certificates_report(struct certificates *all, struct jobs *jobs, int64_t now_us)
{
	static const char *const names[] = { [CERTIFICATE_EXPIRING] = JOB_CERTIFICATE_EXPIRING,
					     [CERTIFICATE_EXPIRED] = JOB_CERTIFICATE_EXPIRED };

	for (size_t i = 0; i < all->n; i++) {
		struct watched *w = &all->at[i];
		struct job_run run = { .subject = slice_str(w->path), .at_once = true };
		enum certificate_state state = CERTIFICATE_VALID;

		if (w->loaded == LOADED_ON_USE)
			read_if_changed(w);
		if (w->validity.until_us > 0)
			state = certificate_state(w->validity, now_us);
		run.job = names[state];
		if (run.job)
			report_end(w, state, jobs, run);
		run.job = names[w->logged];
		if (run.job && w->logged != state)
			jobs_clear(jobs, run);
		w->logged = state;
	}
}
