#include "auth/policy.h"

#include <stdlib.h>

#include "model/cid.h"
#include "model/duration.h"
#include "model/excerpt.h"

#define RULES_MAX      100
#define CONDITIONS_MAX 16
#define VALUES_MAX     4096
#define ID_MAX         64

enum attribute {
	ATTR_CID,
	ATTR_NAME,
	ATTR_TAGS,
	ATTR_ZONES,
	ATTR_REPLICAS,
	ATTR_TTL,
	ATTR_PRIORITY,
	ATTR_NETWORK, /* from here on, attributes of the caller */
	ATTR_SUBJECT,
	ATTR_ROLES,
	ATTR_METHOD,
	ATTRIBUTES
};

enum comparison { OP_IN, OP_HAS, OP_NOT_IN, OP_PREFIX, OP_AT_MOST, OP_AT_LEAST, COMPARISONS };

static const char *const attribute_names[ATTRIBUTES] = {
	"cid",      "name",    "tags",    "zones", "replicas", "ttl",
	"priority", "network", "subject", "roles", "method",
};
static const char *const comparison_names[COMPARISONS] = {
	"in", "has", "not_in", "prefix", "at_most", "at_least",
};

struct condition {
	enum attribute attribute;
	enum comparison op;
	int64_t number;
	struct slice_list values; /* sorted; multihashes for CIDs */
	struct ip_net *networks;  /* one for each value */
	const char *shown;        /* the operand, for explanations */
};

struct conditions {
	struct condition *at;
	size_t n;
};

struct rule {
	const char *id;
	uint64_t actions; /* bits */
	struct conditions when, require;
	bool about_pin, about_cid;
};

struct policy {
	struct rule *rules;
	size_t n;
};

static const struct shorthand {
	const char *name;
	enum attribute attribute;
	enum comparison op;
} shorthands[] = {
	{ "max_replicas", ATTR_REPLICAS, OP_AT_MOST }, { "max_ttl", ATTR_TTL, OP_AT_MOST },
	{ "max_priority", ATTR_PRIORITY, OP_AT_MOST }, { "allow_cids", ATTR_CID, OP_IN },
	{ "allow_zones", ATTR_ZONES, OP_IN },          { "allow_networks", ATTR_NETWORK, OP_IN },
};

static bool is_number(enum attribute attribute)
{
	return attribute == ATTR_REPLICAS || attribute == ATTR_TTL || attribute == ATTR_PRIORITY;
}

static int compare_slices(const void *a, const void *b)
{
	return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

/* ---- parsing ---------------------------------------------------------------------------- */

/* `n` if the name is not listed. */
static unsigned index_of(struct slice name, const char *const *names, unsigned n)
{
	unsigned i = 0;

	while (i < n && !slice_eq_str(name, names[i]))
		i++;
	return i;
}

static bool parse_number(const json_t *value, struct condition *c, struct arena *mem,
			 struct err *err)
{
	char shown[JSON_SHOWN_MAX];

	c->shown = arena_printf(mem, "%s", json_shown(value, shown));
	if (c->attribute != ATTR_TTL)
		return json_whole_number(value, &c->number) ||
		       err_set(err, ERR_INVALID, "expected a whole number, not %s", shown);
	if (!json_is_string(value))
		return err_set(err, ERR_INVALID, "expected a duration such as \"30d\", not %s",
			       shown);
	return duration_parse(json_slice(value), &c->number, err);
}

static bool is_method(struct slice name)
{
	for (enum auth_method method = 0; method < AUTH_METHODS; method++)
		if (slice_eq_str(name, auth_method_name(method)))
			return true;
	return false;
}

static bool compile_value(struct condition *c, size_t i, struct arena *mem, struct err *err)
{
	struct slice *value = &c->values.at[i];
	enum user_role role;
	struct cid cid;

	if (c->attribute == ATTR_NETWORK && !ip_net_parse(*value, &c->networks[i], err))
		return false;
	if (c->attribute == ATTR_ROLES && !user_role_parse(*value, &role))
		return err_set(err, ERR_INVALID, "unknown role \"%s\"", excerpt(*value).text);
	if (c->attribute == ATTR_METHOD && !is_method(*value))
		return err_set(err, ERR_INVALID,
			       "unknown method \"%s\"; expected key, oidc, wallet, certificate or "
			       "anonymous",
			       excerpt(*value).text);
	if (c->attribute == ATTR_CID) {
		if (!cid_parse(*value, &cid, NULL, err))
			return false;
		*value = cid_multihash(&cid);
	}
	*value = arena_copy(mem, *value);
	return true;
}

static bool parse_values(const json_t *value, struct condition *c, struct arena *mem,
			 struct err *err)
{
	if (json_is_string(value)) {
		c->values = (struct slice_list){ arena_new_of(mem, struct slice), 1 };
		c->values.at[0] = json_slice(value);
	} else if (!json_is_array(value)) {
		return err_set(err, ERR_INVALID, "expected a string or a list of strings");
	} else if (!json_strings(value, "value", VALUES_MAX, mem, &c->values.at, &c->values.n,
				 err)) {
		return false;
	}
	c->shown = c->values.n == 1 ? arena_printf(mem, "\"%s\"", excerpt(c->values.at[0]).text)
				    : arena_printf(mem, "a list of %zu", c->values.n);
	if (c->attribute == ATTR_NETWORK)
		c->networks = arena_new_array(mem, struct ip_net, c->values.n);
	for (size_t i = 0; i < c->values.n; i++)
		if (!compile_value(c, i, mem, err))
			return false;
	if (c->values.n > 1)
		qsort(c->values.at, c->values.n, sizeof(struct slice), compare_slices);
	return true;
}

static bool parse_operand(const json_t *value, struct condition *c, struct arena *mem,
			  struct err *err)
{
	bool is_text = c->attribute != ATTR_CID && c->attribute != ATTR_NETWORK;

	if (is_number(c->attribute) != (c->op >= OP_AT_MOST) || (c->op == OP_PREFIX && !is_text))
		return err_set(err, ERR_INVALID, "%s cannot be compared with %s",
			       attribute_names[c->attribute], comparison_names[c->op]);
	return is_number(c->attribute) ? parse_number(value, c, mem, err)
				       : parse_values(value, c, mem, err);
}

static bool parse_condition(const json_t *json, struct condition *c, struct arena *mem,
			    struct err *err)
{
	struct input {
		struct slice attr, op;
		const json_t *value;
	} in = { 0 };
	static const struct json_field fields[] = {
		{ "attr", JSON_STR, .required = true, .offset = offsetof(struct input, attr) },
		{ "op", JSON_STR, .required = true, .offset = offsetof(struct input, op) },
		{ "value", JSON_OTHER, .required = true, .offset = offsetof(struct input, value) },
	};
	uint64_t given;

	if (!json_fields(json, "", fields, ARRAY_LEN(fields), JSON_UNKNOWN_REFUSED, &in, &given,
			 err))
		return false;
	c->attribute = index_of(in.attr, attribute_names, ATTRIBUTES);
	c->op = index_of(in.op, comparison_names, COMPARISONS);
	if (c->attribute == ATTRIBUTES)
		return err_set(
			err, ERR_INVALID,
			"unknown attr \"%s\"; expected cid, name, tags, zones, replicas, ttl, "
			"priority, network, subject, roles or method",
			excerpt(in.attr).text);
	if (c->op == COMPARISONS)
		return err_set(
			err, ERR_INVALID,
			"unknown op \"%s\"; expected in, has, not_in, prefix, at_most or at_least",
			excerpt(in.op).text);
	return parse_operand(in.value, c, mem, err);
}

static void note_attribute(struct rule *rule, enum attribute attribute)
{
	rule->about_pin |= attribute < ATTR_NETWORK;
	rule->about_cid |= attribute == ATTR_CID;
}

static bool parse_conditions(const json_t *list, const char *name, struct rule *rule,
			     struct conditions *out, struct arena *mem, struct err *err)
{
	out->n = json_array_size(list);
	if (out->n > CONDITIONS_MAX || (list && out->n == 0))
		return err_set(err, ERR_INVALID, "%s must have 1 to %d conditions", name,
			       CONDITIONS_MAX);
	out->at = arena_new_array(mem, struct condition, out->n);
	for (size_t i = 0; i < out->n; i++) {
		if (!parse_condition(json_array_get(list, i), &out->at[i], mem, err))
			return err_wrap(err, "%s[%zu]", name, i);
		note_attribute(rule, out->at[i].attribute);
	}
	return true;
}

/* Workers are subject only to rules that name their action. */
static uint64_t default_actions(const struct rule *rule)
{
	return rule->about_pin ? UINT64_C(1) << ACTION_PINS_WRITE
			       : ~(UINT64_C(1) << ACTION_WORKER_CALL);
}

static bool parse_actions(const json_t *list, struct rule *rule, struct arena *mem, struct err *err)
{
	struct slice_list names;
	enum action action;

	if (!list) {
		rule->actions = default_actions(rule);
		return true;
	}
	if (!json_strings(list, "actions", ACTION_COUNT, mem, &names.at, &names.n, err))
		return false;
	for (size_t i = 0; i < names.n; i++) {
		if (!action_parse(names.at[i], &action))
			return err_set(err, ERR_INVALID, "unknown action \"%s\"",
				       excerpt(names.at[i]).text);
		if (rule->about_pin && action != ACTION_PINS_WRITE && action != ACTION_PINS_DELETE)
			return err_set(err, ERR_INVALID,
				       "a policy rule's conditions on a pin apply only to the "
				       "actions pins:write and pins:delete, not to %s",
				       action_info(action)->name);
		rule->actions |= UINT64_C(1) << action;
	}
	return names.n > 0 || err_set(err, ERR_INVALID, "actions must not be empty");
}

static bool parse_rule(const json_t *json, struct rule *rule, struct arena *mem, struct err *err)
{
	struct input {
		struct slice id;
		const json_t *actions, *when, *require;
	} in = { 0 };
	static const struct json_field fields[] = {
		{ "id", JSON_STR, .required = true, .offset = offsetof(struct input, id) },
		{ "actions", JSON_LIST, .offset = offsetof(struct input, actions) },
		{ "when", JSON_LIST, .offset = offsetof(struct input, when) },
		{ "require", JSON_LIST, .offset = offsetof(struct input, require) },
	};
	uint64_t given;

	if (!json_fields(json, "", fields, ARRAY_LEN(fields), JSON_UNKNOWN_REFUSED, &in, &given,
			 err))
		return false;
	if (in.id.len > ID_MAX || !owner_valid(in.id))
		return err_set(err, ERR_INVALID,
			       "id must be 1 to %d printable characters without spaces", ID_MAX);
	if (!in.actions && !in.when && !in.require)
		return err_set(err, ERR_INVALID,
			       "a policy rule needs at least one of the fields 'actions', 'when' "
			       "and 'require'");
	rule->id = (const char *)arena_copy(mem, in.id).ptr;
	return parse_conditions(in.when, "when", rule, &rule->when, mem, err) &&
	       parse_conditions(in.require, "require", rule, &rule->require, mem, err) &&
	       parse_actions(in.actions, rule, mem, err);
}

static bool parse_rules(const json_t *list, struct policy *policy, struct arena *mem,
			struct err *err)
{
	if (!json_is_array(list) || json_array_size(list) > RULES_MAX)
		return err_set(err, ERR_INVALID, "rules must be a list of at most %d rules",
			       RULES_MAX);
	for (size_t i = 0; i < json_array_size(list); i++)
		if (!parse_rule(json_array_get(list, i), &policy->rules[policy->n++], mem, err))
			return err_wrap(err, "rules[%zu]", i);
	return true;
}

static bool parse_shorthand(const char *name, const json_t *value, struct policy *policy,
			    struct arena *mem, struct err *err)
{
	for (size_t i = 0; i < ARRAY_LEN(shorthands); i++) {
		const struct shorthand *s = &shorthands[i];
		struct rule *rule = &policy->rules[policy->n];

		if (strcmp(name, s->name) != 0)
			continue;
		policy->n++;
		rule->id = s->name;
		rule->require = (struct conditions){ arena_new_of(mem, struct condition), 1 };
		*rule->require.at = (struct condition){ .attribute = s->attribute, .op = s->op };
		note_attribute(rule, s->attribute);
		rule->actions = default_actions(rule);
		return parse_operand(value, rule->require.at, mem, err) ||
		       err_wrap(err, "%s", name);
	}
	return err_set(err, ERR_INVALID,
		       "unknown field \"%s\"; expected rules, max_replicas, max_ttl, max_priority, "
		       "allow_cids, allow_zones or allow_networks",
		       excerpt(slice_str(name)).text);
}

bool policy_parse(const json_t *json, struct arena *mem, const struct policy **out, struct err *err)
{
	struct policy *policy = arena_new_of(mem, struct policy);
	const char *name;
	json_t *value;

	if (!json_is_object(json))
		return err_set(err, ERR_INVALID, "a policy must be a JSON object");
	policy->rules = arena_new_array(mem, struct rule,
					json_object_size(json) +
						json_array_size(json_object_get(json, "rules")));
	json_object_foreach((json_t *)json, name, value)
	{
		if (strcmp(name, "rules") == 0 ? !parse_rules(value, policy, mem, err)
					       : !parse_shorthand(name, value, policy, mem, err))
			return false;
	}
	*out = policy;
	return true;
}

bool policy_is_empty(const struct policy *policy)
{
	return policy->n == 0;
}

/* ---- evaluation ------------------------------------------------------------------------- */

struct evaluation {
	const struct access_request *request;
	struct slice_list texts[ATTRIBUTES];
	int64_t numbers[ATTRIBUTES];
};

static bool is_listed(const struct condition *c, struct slice value)
{
	if (c->op != OP_PREFIX)
		return c->values.n > 0 &&
		       bsearch(&value, c->values.at, c->values.n, sizeof(value), compare_slices);
	for (size_t i = 0; i < c->values.n; i++)
		if (slice_starts_with(value, (const char *)c->values.at[i].ptr))
			return true;
	return false;
}

static bool holds(const struct condition *c, const struct evaluation *e)
{
	struct slice_list values = e->texts[c->attribute];
	size_t listed = 0;

	if (c->op == OP_AT_MOST)
		return e->numbers[c->attribute] <= c->number;
	if (c->op == OP_AT_LEAST)
		return e->numbers[c->attribute] >= c->number;
	if (c->attribute == ATTR_NETWORK) {
		for (size_t i = 0; i < c->values.n; i++)
			listed += ip_net_has(&c->networks[i], &e->request->address);
		return (listed > 0) != (c->op == OP_NOT_IN);
	}
	for (size_t i = 0; i < values.n; i++)
		listed += is_listed(c, values.at[i]);
	if (c->op == OP_NOT_IN)
		return listed == 0;
	return listed > 0 && (c->op != OP_IN || listed == values.n);
}

static bool pin_is_unknown(const struct evaluation *e)
{
	return e->request->pin && e->request->pin->unknown;
}

/* A condition on an unreadable address or an unknown pin counts as `in_doubt`. */
static const struct condition *first_failing(struct conditions list, const struct evaluation *e,
					     bool in_doubt)
{
	for (size_t i = 0; i < list.n; i++) {
		const struct condition *c = &list.at[i];
		const bool unknown = c->attribute == ATTR_NETWORK
					     ? ip_is_unreadable(&e->request->address)
					     : c->attribute < ATTR_NETWORK && pin_is_unknown(e);

		if (!(unknown ? in_doubt : holds(c, e)))
			return c;
	}
	return NULL;
}

static const char *rule_denies(const struct rule *rule, const struct evaluation *e,
			       struct arena *mem)
{
	const struct condition *failed;

	if (!(rule->actions >> e->request->action & 1) || (rule->about_pin && !e->request->pin) ||
	    (rule->about_cid && e->texts[ATTR_CID].n == 0 && !pin_is_unknown(e)) ||
	    first_failing(rule->when, e, true))
		return NULL;
	if (rule->require.n == 0)
		return arena_printf(mem, "rule %s forbids this request", rule->id);
	failed = first_failing(rule->require, e, false);
	return failed ? arena_printf(mem, "rule %s requires %s %s %s", rule->id,
				     attribute_names[failed->attribute],
				     comparison_names[failed->op], failed->shown)
		      : NULL;
}

static struct slice_list single(struct slice value, struct arena *mem)
{
	struct slice_list list = { arena_new_of(mem, struct slice), 1 };

	list.at[0] = value;
	return list;
}

static bool describe_pin(const struct pin_attributes *pin, struct evaluation *e, struct arena *mem)
{
	struct err ignored;
	struct cid cid;

	e->texts[ATTR_NAME] = single(pin->name, mem);
	e->texts[ATTR_TAGS] = pin->tags;
	e->texts[ATTR_ZONES] = pin->zones;
	e->numbers[ATTR_REPLICAS] = pin->replicas;
	e->numbers[ATTR_TTL] = pin->ttl_us;
	e->numbers[ATTR_PRIORITY] = pin->priority;
	if (pin->cid.len == 0)
		return true;
	if (!cid_decode(pin->cid, &cid, &ignored))
		return false;
	e->texts[ATTR_CID] = single(arena_copy(mem, cid_multihash(&cid)), mem);
	return true;
}

const char *policy_denies(const struct policy *policy, const struct principal *who, unsigned roles,
			  const struct access_request *request, struct arena *mem)
{
	struct evaluation e = { .request = request };
	const char *why = NULL;

	if (policy_is_empty(policy))
		return NULL;
	e.texts[ATTR_SUBJECT] = single(slice_str(who->subject), mem);
	e.texts[ATTR_METHOD] = single(slice_str(auth_method_name(who->method)), mem);
	e.texts[ATTR_ROLES] = user_role_names(roles, mem);
	if (request->pin && !describe_pin(request->pin, &e, mem))
		return "the CID is malformed";
	for (size_t i = 0; i < policy->n && !why; i++)
		why = rule_denies(&policy->rules[i], &e, mem);
	return why;
}
