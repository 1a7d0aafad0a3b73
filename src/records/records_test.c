/* Documents as release eafb001b wrote them are written back unchanged. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "billing/price_history.h"
#include "records/follow_record.h"
#include "records/open_invoice_record.h"
#include "records/scrub_record.h"
#include "records/webhook_record.h"

#define CID "'bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku'"
#define PIN "'01ARZ3NDEKTSV4RRFFQ69G5FAV'"
#define IPNS                                                                                     \
	"{'key':'k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8','sequence':0,'" \
	"valid_until':9}"

/* Single quotes stand for double ones. */
static json_t *parse(const char *text, struct arena *mem)
{
	char *copy = arena_printf(mem, "%s", text);
	json_t *value;

	for (char *p = copy; (p = strchr(p, '\''));)
		*p = '"';
	value = json_loads(copy, 0, NULL);
	assert_non_null(value);
	return value;
}

static void a_follow_keeps_its_form(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	json_auto_t
		*again = json_object(),
		*stored = parse(
			"{'id':7,'created_at':1,'every':600000000,'keep':2,'serial':0,"
			"'pin':{'given':19,'direct':false,'ttl':0,'name':'','meta':['k','v'],'tags'"
			":['t'],"
			"'min_replicas':-1,'max_replicas':-1,'priority':-3,'expires_at':0},"
			"'author':{'subject':'key:A','owner':'acme','key_id':'','method':1,'roles':"
			"4,"
			"'global_roles':0,'scopes':3,'needs_mfa':false,'mfa_at':0,'issued_at':0,"
			"'address':'127.0.0.1'},'records':[" IPNS "],'wanted':" CID
			",'wanted_record':" IPNS ",'versions':[{'pin':" PIN ",'cid':" CID
			",'found_at':5,'was_pinned':false},"
			"{'pin':" PIN ",'cid':" CID ",'found_at':6,'was_pinned':true,'record':" IPNS
			"}]}",
			mem);
	struct follow *f = arena_new_of(mem, struct follow);
	struct err err;

	assert_true(follow_decode(stored, mem, f, &err));
	assert_int_equal(f->pin.priority, -3);
	assert_int_equal(f->n_versions, 2);
	follow_encode(f, again);
	assert_true(json_equal(again, stored));
}

static void a_scrub_keeps_its_form(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	json_auto_t
		*again = NULL,
		*stored = parse(
			"{'started_at':0,'running':false,'bucket':4095,'after':'','segment_at':0,"
			"'passed_at':[0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15],'again':false,'has_"
			"corrupt':true}",
			mem);
	struct scrub_state scrub;
	struct err err;

	assert_true(scrub_state_decode(stored, &scrub, &err));
	again = scrub_state_encode(&scrub);
	assert_true(json_equal(again, stored));
}

static void an_open_invoice_keeps_its_form(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	json_auto_t *again = json_object(),
		    *stored = parse("{'due':0,'woken_at':5,'wakes':2,'failures':1,'owed':1,'"
				    "overdue':1,'stage':2}",
				    mem);
	const struct open_invoice_record record = open_invoice_decode(stored);

	assert_true(record.summary.overdue && !record.summary.failing);
	open_invoice_encode(&record, again);
	assert_true(json_equal(again, stored));
}

static void a_price_keeps_its_form(void **state UNUSED)
{
	static const char *const forms[] = { "{'versions':[{'name':'a'}]}",
					     "{'versions':[{},{}],'undated':0,'removed':[2]}" };
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(forms); i++) {
		json_auto_t *again = json_object(), *stored = parse(forms[i], mem);
		struct price_history history;
		struct err err;

		assert_true(price_history_decode(stored, mem, &history, &err));
		price_history_encode(&history, again);
		assert_true(json_equal(again, stored));
	}
}

static void a_webhook_keeps_its_form_and_shows_no_secret(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	json_auto_t *again = json_object(), *view = NULL,
		    *stored = parse("{'id':'1','url':'u','events':['pin'],'created':'c','first_"
				    "hour':0,'sealed_secrets':'s','key_version':0}",
				    mem);
	json_auto_t *shown = parse("{'id':'1','url':'u','events':['pin'],'created':'c'}", mem);
	struct webhook webhook;
	struct err err;

	assert_true(webhook_decode(stored, mem, &webhook, &err));
	webhook_encode(&webhook, again);
	view = webhook_view(&webhook);
	assert_true(json_equal(again, stored) && json_equal(view, shown));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_follow_keeps_its_form),
		cmocka_unit_test(a_scrub_keeps_its_form),
		cmocka_unit_test(an_open_invoice_keeps_its_form),
		cmocka_unit_test(a_webhook_keeps_its_form_and_shows_no_secret),
		cmocka_unit_test(a_price_keeps_its_form),
	};

	return cmocka_run_group_tests_name("records/records", tests, NULL, NULL);
}
