#include "role/billing/stripe_customer.h"

#include "role/billing/stripe_api.h"
#include "service/billing/accounts.h"

static const char *name_of(const struct account *account, const char *owner)
{
	return *account->buyer.name ? account->buyer.name : owner;
}

static bool keep_first_customer(void *id, struct account *account, struct arena *mem UNUSED,
				struct err *err UNUSED)
{
	if (!*account->stripe_customer)
		account->stripe_customer = id;
	return true;
}

/* After an error Stripe may have made the customer all the same. */
static bool find_customer(struct provider_call *c, json_t **out, struct err *err)
{
	CLEANUP(json_decref) json_t *page = NULL;
	const json_t *list;

	if (!stripe_request(c,
			    arena_printf(c->mem, "customers?limit=100%s",
					 stripe_param(c, "email", c->account->email)),
			    NULL, &page, err))
		return false;
	list = json_object_get(page, "data");
	for (size_t i = 0; i < json_array_size(list) && !*out; i++)
		if (strcmp(stripe_metadata(json_array_get(list, i), "pinfold_owner"),
			   c->invoice->owner) == 0)
			*out = json_incref(json_array_get(list, i));
	return true;
}

/* The id is durable before it is used, because invoices are looked up by customer. */
bool stripe_need_customer(struct provider_call *c, const char **out, struct err *err)
{
	const struct invoice *inv = c->invoice;
	CLEANUP(json_decref) json_t *customer = NULL;
	struct account account;

	*out = stripe_escaped(c, c->account->stripe_customer);
	if (**out)
		return true;
	if (!*c->account->email)
		return err_set(err, ERR_INVALID,
			       "Stripe needs the owner's email address; set it with `pinfold "
			       "account set --email`");
	if ((c->report.request.attempt > 0 && !find_customer(c, &customer, err)) ||
	    (!customer &&
	     !stripe_request(
		     c, "customers",
		     arena_printf(c->mem, "name=%s%s%s%s",
				  stripe_escaped(c, name_of(c->account, inv->owner)),
				  stripe_param(c, "email", c->account->email),
				  stripe_param(c, "metadata[pinfold_owner]", inv->owner),
				  stripe_param(c, "address[line1]", c->account->buyer.address)),
		     &customer, err)) ||
	    !accounts_edit(c->docs, slice_str(inv->owner), keep_first_customer,
			   (void *)doc_string(customer, "id"), c->mem, &account, err) ||
	    !store_sync(c->docs->store, store_mark(c->docs->store), err))
		return false;
	*out = stripe_escaped(c, account.stripe_customer);
	return **out || err_set(err, ERR_UNAVAILABLE, "Stripe returned a customer without an id");
}

/* A detail that has changed again meanwhile stays unsent. */
static bool mark_sent(void *ctx, struct account *a, struct arena *mem UNUSED,
		      struct err *err UNUSED)
{
	const struct account *sent = ctx;

	a->unsent.email &= strcmp(a->email, sent->email) != 0;
	a->unsent.name &= strcmp(a->buyer.name, sent->buyer.name) != 0;
	a->unsent.address &= strcmp(a->buyer.address, sent->buyer.address) != 0;
	return true;
}

static const char *param_if(const struct provider_call *c, bool wanted, const char *name,
			    const char *value)
{
	return wanted ? arena_printf(c->mem, "&%s=%s", name, stripe_escaped(c, value)) : "";
}

bool stripe_update_customer(const struct provider_call *call, struct slice owner, struct err *err)
{
	const struct account *a = call->account;
	CLEANUP(json_decref) json_t *reply = NULL;
	struct provider_call c = *call;
	const char *form;

	if (!account_has_unsent(a) || !*a->stripe_customer)
		return true;
	c.invoice = NULL;
	form = arena_printf(c.mem, "%s%s%s", param_if(&c, a->unsent.email, "email", a->email),
			    param_if(&c, a->unsent.name, "name",
				     name_of(a, (const char *)arena_copy(c.mem, owner).ptr)),
			    param_if(&c, a->unsent.address, "address[line1]", a->buyer.address));
	return stripe_request(&c,
			      arena_printf(c.mem, "customers/%s",
					   stripe_escaped(&c, a->stripe_customer)),
			      form + 1, &reply, err) &&
	       accounts_edit(c.docs, owner, mark_sent, (void *)a, c.mem, NULL, err);
}
