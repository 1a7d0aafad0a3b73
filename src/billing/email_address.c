#include "billing/email_address.h"

#include <idn2.h>

#define ADDRESS_MAX  254
#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

/* Words of the `allowed` characters, with one dot between two. */
static bool is_dotted(const char *text, const char *allowed)
{
	for (size_t n; (n = strspn(text, allowed)) > 0; text += n + 1)
		if (text[n] != '.')
			return text[n] == '\0';
	return false;
}

/* NULL if it is no domain name. */
static const char *ascii_domain(const char *domain, struct arena *mem)
{
	char *converted = NULL;

	if (is_dotted(domain, ALPHANUMERIC "-_"))
		return domain;
	if (idn2_to_ascii_8z(domain, &converted, IDN2_NFC_INPUT | IDN2_NONTRANSITIONAL) != IDN2_OK)
		return NULL;
	domain = arena_printf(mem, "%s", converted);
	idn2_free(converted);
	return is_dotted(domain, ALPHANUMERIC "-_") ? domain : NULL;
}

bool email_address_parse(const char *text, struct arena *mem, const char **out, struct err *err)
{
	const char *at = strchr(text, '@');
	const char *domain = at ? ascii_domain(at + 1, mem) : NULL, *name;

	if (!domain || at == text)
		return err_set(err, ERR_INVALID,
			       "email must be an address such as billing@example.org");
	name = arena_printf(mem, "%.*s", (int)(at - text), text);
	if (!is_dotted(name, ALPHANUMERIC "!#$%&'*+-/=?^_`{|}~"))
		return err_set(err, ERR_INVALID,
			       "email must be an address whose part before the @ has only ASCII "
			       "letters, digits, single dots and signs such as + or -");
	if (strlen(name) + 1 + strlen(domain) > ADDRESS_MAX)
		return err_set(err, ERR_INVALID, "email is longer than %d bytes", ADDRESS_MAX);
	*out = arena_printf(mem, "%s@%s", name, domain);
	return true;
}
