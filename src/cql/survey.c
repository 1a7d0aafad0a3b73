#include "cql/survey.h"

#include <semaphore.h>
#include <stdlib.h>

#include "cql/session.h"

/* The caller sleeps, so the session's thread may use its arena. */
struct surveying {
	struct cql_call call;
	struct slice text;
	struct arena *mem;
	struct cql_survey *out;
	size_t waiting;
	struct err err;
	sem_t done;
};

struct question {
	struct cql_text_call call;
	struct surveying *surveying;
	struct cql_node_answer *answer;
};

static void count_down(struct surveying *s)
{
	if (--s->waiting == 0)
		cql_finish(&s->call, NULL, NULL);
}

static void on_answer(struct cql_call *call, struct cql_rows *rows, const struct err *err)
{
	struct question *q = CONTAINER_OF(call, struct question, call.call);

	if (err)
		q->answer->err = *err;
	else
		q->answer->rows = cql_rows_copy(q->surveying->mem, rows);
	count_down(q->surveying);
}

static void ask(struct cql *db, struct surveying *s, const struct cql_peer *peer)
{
	struct cql_node_answer *answer = &s->out->at[s->out->n++];
	struct cql_conn *conn = cql_peer_choose(peer, 0);
	struct question *q = arena_new_of(s->mem, struct question);

	answer->host = arena_printf(s->mem, "%s", peer->host);
	answer->connected = conn != NULL;
	if (!conn) {
		err_set(&answer->err, ERR_UNAVAILABLE, "there is no connection to it");
		return;
	}
	*q = (struct question){ .call = { .call = { .kind = CQL_CALL_TEXT,
						    .consistency = CQL_ONE,
						    .timeout_ms = s->call.timeout_ms,
						    .done = on_answer },
					  .text = s->text },
				.surveying = s,
				.answer = answer };
	s->waiting++;
	cql_dispatch_on(db, conn, &q->call.call);
}

void cql_survey_ask(struct cql *db, struct cql_call *call)
{
	struct surveying *s = CONTAINER_OF(call, struct surveying, call);

	db->n_under_way++;
	s->out->at = arena_new_array(s->mem, struct cql_node_answer, db->n_peers);
	s->waiting = 1; /* this function */
	for (unsigned i = 0; i < db->n_peers; i++)
		if (db->peers[i]->local && !db->peers[i]->left)
			ask(db, s, db->peers[i]);
	count_down(s);
}

static void on_done(struct cql_call *call, struct cql_rows *rows UNUSED, const struct err *err)
{
	struct surveying *s = CONTAINER_OF(call, struct surveying, call);

	if (err)
		s->err = *err;
	sem_post(&s->done);
}

static int by_host(const void *a, const void *b)
{
	return strverscmp(((const struct cql_node_answer *)a)->host,
			  ((const struct cql_node_answer *)b)->host);
}

bool cql_survey(struct cql *db, const char *text, uint32_t timeout_ms, struct arena *mem,
		struct cql_survey *out, struct err *err)
{
	struct surveying s = {
		.call = { .kind = CQL_CALL_SURVEY, .timeout_ms = timeout_ms, .done = on_done },
		.text = slice_str(text),
		.mem = mem,
		.out = out,
	};

	*out = (struct cql_survey){ 0 };
	sem_init(&s.done, 0, 0);
	cql_submit(db, &s.call);
	while (sem_wait(&s.done) != 0) /* a signal */
		;
	sem_destroy(&s.done);
	if (s.err.code) {
		*err = s.err;
		return false;
	}
	if (out->n > 1)
		qsort(out->at, out->n, sizeof(*out->at), by_host);
	return true;
}
