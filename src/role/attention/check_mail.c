/* The checks of the mail server, and of the owners that e-mail does not reach. */
#include "role/attention/check.h"
#include "service/billing/undelivered.h"

struct search {
	struct check_step *step;
	struct slice last_owner[2]; /* with a warning, and with information; each counts once */
};

static bool has_taken(const struct webhook *hook, struct slice owner,
		      const struct webhook_message *m)
{
	if (webhook_is_mail(hook) || hook->disabled || *hook->failure)
		return false;
	return webhook_wants(hook, owner, m->type) &&
	       strcmp(hook->created, doc_string(m->payload, "timestamp")) <= 0;
}

static const char *remedy_for(const struct undelivered_mail *mail, struct arena *mem)
{
	if (!*mail->address)
		return "The mail is sent when the account gets an address.";
	if (mail->is_queued)
		return "Pinfold retries it, and a removal for debt waits. If the mail server is "
		       "not at fault, correct or clear the address.";
	return arena_printf(mem,
			    "The mail is sent again when the address changes. If the address is "
			    "right, run `pinfold webhook replay mail %s --all-owners`.",
			    mail->message.id);
}

static bool add_owner(void *ctx, struct slice owner, const struct undelivered_mail *mail,
		      bool has_moved, struct err *err)
{
	struct search *s = ctx;
	struct check_step *step = s->step;
	struct endpoints hooks = { 0 };
	bool is_taken = false;

	step->reads += *mail->address ? 1 : 3;
	if (!*mail->address && !endpoints_for(&step->docs, SLICE_LIT(""), step->mem, &hooks, err))
		return false;
	for (size_t i = 0; i < hooks.n; i++)
		is_taken |= has_taken(&hooks.at[i], owner, &mail->message);
	if (has_moved || slice_eq(owner, s->last_owner[is_taken]))
		return true;
	s->last_owner[is_taken] = arena_copy(step->mem, owner);
	findings_add_subject(
		step->found, is_taken ? ATTENTION_OWNERS_WITHOUT_EMAIL : ATTENTION_MAIL_UNDELIVERED,
		(struct subject){ .type = SUBJECT_OWNER,
				  .id = owner,
				  .detail = slice_str(arena_printf(step->mem, "%s: %s",
								   mail->subject, mail->reason)),
				  .remedy = slice_str(remedy_for(mail, step->mem)) });
	return true;
}

bool check_mail(struct check_step *step, struct err *err)
{
	struct webhook *mail;

	step->reads++;
	if (!endpoints_get(&step->docs, SLICE_LIT(WEBHOOK_MAIL), step->mem, &mail, err))
		return false;
	if (!mail)
		return true;
	if (*mail->failure)
		findings_add_subject(step->found, ATTENTION_MAIL_FAILING,
				     (struct subject){ .type = SUBJECT_WEBHOOK,
						       .id = SLICE_LIT(WEBHOOK_MAIL),
						       .detail = slice_str(mail->failure) });
	step->reads++;
	return undelivered_each(&step->docs, SLICE_LIT(""), add_owner,
				&(struct search){ .step = step }, err);
}
