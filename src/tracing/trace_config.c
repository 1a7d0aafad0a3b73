#include "tracing/trace_config.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "net/url.h"

#define RANDOM_BYTES 7 /* at the end of a trace ID */

struct variable {
	const char *name;
	const char *value; /* NULL: unset or empty */
};

static struct variable lookup(const char *const *env, const char *name)
{
	size_t n = strlen(name);

	for (; env && *env; env++)
		if (strncmp(*env, name, n) == 0 && (*env)[n] == '=' && (*env)[n + 1])
			return (struct variable){ name, *env + n + 1 };
	return (struct variable){ name, NULL };
}

/* The variable for traces takes precedence over the one for all signals. */
static struct variable lookup_otlp(const char *const *env, const char *suffix, struct arena *mem)
{
	struct variable v = lookup(env, arena_printf(mem, "OTEL_EXPORTER_OTLP_TRACES_%s", suffix));

	return v.value ? v : lookup(env, arena_printf(mem, "OTEL_EXPORTER_OTLP_%s", suffix));
}

static bool equals(struct variable v, const char *value)
{
	return v.value && strcasecmp(v.value, value) == 0;
}

static bool invalid(struct variable v, const char *expected, struct err *err)
{
	return err_set(err, ERR_INVALID, "%s is \"%.40s\"; expected %s", v.name, v.value, expected);
}

static bool check_choice(struct variable v, const char *supported, struct err *err)
{
	return !v.value || equals(v, supported) || invalid(v, supported, err);
}

static bool read_number(struct variable v, long *out, struct err *err)
{
	char *end;
	long n;

	if (!v.value)
		return true;
	n = strtol(v.value, &end, 10);
	if (*end || n < 1 || n > 1000000)
		return invalid(v, "an integer from 1 to 1000000", err);
	*out = n;
	return true;
}

/* The URL may contain a password, so the error does not show it. */
static bool read_url(struct variable v, struct arena *mem, const char **out, struct err *err)
{
	size_t scheme = strncasecmp(v.value, "http://", 7) == 0    ? 7
			: strncasecmp(v.value, "https://", 8) == 0 ? 8
								   : 0;

	if (scheme == 0 || !v.value[scheme] || v.value[scheme] == '/' || strchr(v.value, ' '))
		return err_set(err, ERR_INVALID,
			       "%s is not an HTTP URL such as http://localhost:4318", v.name);
	if (strstr(v.name, "_TRACES_"))
		*out = v.value;
	else
		*out = arena_printf(mem, "%s%sv1/traces", v.value,
				    v.value[strlen(v.value) - 1] == '/' ? "" : "/");
	return true;
}

static bool read_sampler(const char *const *env, struct trace_sampler *out, struct err *err)
{
	static const char prefix[] = "parentbased_";
	const struct variable name = lookup(env, "OTEL_TRACES_SAMPLER");
	const struct variable arg = lookup(env, "OTEL_TRACES_SAMPLER_ARG");
	struct variable root = name;
	char *end;

	*out = (struct trace_sampler){ .parent_based = true, .ratio = 1 };
	if (!name.value)
		return true;
	out->parent_based = strncasecmp(name.value, prefix, strlen(prefix)) == 0;
	root.value += out->parent_based ? strlen(prefix) : 0;
	if (equals(root, "always_on") || equals(root, "always_off")) {
		out->ratio = equals(root, "always_on");
		return true;
	}
	if (!equals(root, "traceidratio"))
		return invalid(name,
			       "always_on, always_off or traceidratio, optionally prefixed with "
			       "parentbased_",
			       err);
	if (!arg.value)
		return true;
	out->ratio = strtod(arg.value, &end);
	return (!*end && out->ratio >= 0 && out->ratio <= 1) ||
	       invalid(arg, "a number from 0 to 1", err);
}

/* Trims and percent-decodes the text from `from` to `to`.  Returns NULL if it is malformed. */
static const char *decode(const char *from, const char *to, struct arena *mem)
{
	struct slice text;
	struct err ignored;

	while (from < to && *from == ' ')
		from++;
	while (from < to && to[-1] == ' ')
		to--;
	if (from == to)
		return "";
	if (!url_decode(mem, SLICE_OF(from, (size_t)(to - from)), &text, &ignored) ||
	    !url_text_ok(text))
		return NULL;
	return arena_printf(mem, "%.*s", SLICE_FMT(text));
}

static void set_pair(struct trace_pairs *pairs, const char *key, const char *value)
{
	size_t i = 0;

	while (i < pairs->n && strcmp(pairs->at[i].key, key) != 0)
		i++;
	pairs->at[i] = (struct trace_pair){ key, value };
	pairs->n += i == pairs->n;
}

/* Adds the entries of "key=value,key=value".  They may be secrets, so the error does not show them.
 * Leaves room for one more. */
static bool read_pairs(struct variable v, struct arena *mem, struct trace_pairs *pairs,
		       struct err *err)
{
	const char *rest = v.value ? v.value : "";
	struct trace_pair *at =
		arena_new_array(mem, struct trace_pair, pairs->n + strlen(rest) / 2 + 1);

	for (size_t i = 0; i < pairs->n; i++)
		at[i] = pairs->at[i];
	pairs->at = at;
	for (unsigned entry = 1; *rest; entry++) {
		const char *end = strchrnul(rest, ',');
		const char *sign = memchr(rest, '=', (size_t)(end - rest));
		const char *key = sign ? decode(rest, sign, mem) : NULL;
		const char *value = sign ? decode(sign + 1, end, mem) : NULL;

		if (!key || !*key || !value)
			return err_set(err, ERR_INVALID,
				       "entry %u of %s is malformed; expected key=value with "
				       "percent-encoding and no control characters",
				       entry, v.name);
		set_pair(pairs, key, value);
		rest = *end ? end + 1 : end;
	}
	return true;
}

static bool read_resource(const char *const *env, struct arena *mem, struct trace_pairs *out,
			  struct err *err)
{
	struct trace_pair defaults[] = { { "service.name", "pinfold" },
					 { "service.version", PINFOLD_VERSION } };
	struct trace_pairs pairs = { defaults, ARRAY_LEN(defaults) };
	const struct variable name = lookup(env, "OTEL_SERVICE_NAME");

	if (!read_pairs(lookup(env, "OTEL_RESOURCE_ATTRIBUTES"), mem, &pairs, err))
		return false;
	if (name.value && !url_text_ok(slice_str(name.value)))
		return invalid(name, "UTF-8 text without control characters", err);
	if (name.value)
		set_pair(&pairs, "service.name", name.value);
	*out = pairs;
	return true;
}

static bool read_client_certificate(const char *const *env, struct arena *mem,
				    struct trace_config *out, struct err *err)
{
	const struct variable cert = lookup_otlp(env, "CLIENT_CERTIFICATE", mem);
	const struct variable key = lookup_otlp(env, "CLIENT_KEY", mem);

	out->cert_file = cert.value;
	out->key_file = key.value;
	return !cert.value == !key.value ||
	       err_set(err, ERR_INVALID, "%s is set, but %s is not",
		       cert.value ? cert.name : key.name, cert.value ? key.name : cert.name);
}

bool trace_config_read(const char *const *env, struct arena *mem, struct trace_config *out,
		       struct err *err)
{
	const struct variable endpoint = lookup_otlp(env, "ENDPOINT", mem);
	const struct variable exporter = lookup(env, "OTEL_TRACES_EXPORTER");
	struct trace_config c = {
		.timeout_ms = 10000, .delay_ms = 5000, .queue_size = 2048, .batch_size = 512
	};

	if (!endpoint.value || equals(exporter, "none") ||
	    equals(lookup(env, "OTEL_SDK_DISABLED"), "true")) {
		*out = c;
		return true;
	}
	c.ca_file = lookup_otlp(env, "CERTIFICATE", mem).value;
	if (!read_client_certificate(env, mem, &c, err) || !read_url(endpoint, mem, &c.url, err) ||
	    !check_choice(exporter, "otlp", err) ||
	    !check_choice(lookup_otlp(env, "PROTOCOL", mem), "http/protobuf", err) ||
	    !read_pairs(lookup_otlp(env, "HEADERS", mem), mem, &c.headers, err) ||
	    !read_number(lookup_otlp(env, "TIMEOUT", mem), &c.timeout_ms, err) ||
	    !read_number(lookup(env, "OTEL_BSP_SCHEDULE_DELAY"), &c.delay_ms, err) ||
	    !read_number(lookup(env, "OTEL_BSP_MAX_QUEUE_SIZE"), &c.queue_size, err) ||
	    !read_number(lookup(env, "OTEL_BSP_MAX_EXPORT_BATCH_SIZE"), &c.batch_size, err) ||
	    !read_sampler(env, &c.sampler, err) || !read_resource(env, mem, &c.resource, err))
		return false;
	*out = c;
	return true;
}

void trace_config_name_instance(struct trace_config *config, const uint8_t random[16],
				struct arena *mem)
{
	static const char key[] = "service.instance.id";
	struct trace_pair *at = arena_new_array(mem, struct trace_pair, config->resource.n + 1);
	uint8_t bytes[16];
	char hex[2 * sizeof(bytes) + 1];

	for (size_t i = 0; i < config->resource.n; i++) {
		at[i] = config->resource.at[i];
		if (strcmp(at[i].key, key) == 0)
			return;
	}
	memcpy(bytes, random, sizeof(bytes));
	bytes[6] = (bytes[6] & 0x0f) | 0x40; /* the version */
	bytes[8] = (bytes[8] & 0x3f) | 0x80; /* the variant */
	trace_id_format(bytes, sizeof(bytes), hex);
	config->resource.at = at;
	set_pair(&config->resource, key,
		 arena_printf(mem, "%.8s-%.4s-%.4s-%.4s-%s", hex, hex + 8, hex + 12, hex + 16,
			      hex + 20));
}

static bool is_listed(const char *name, const char *const *list, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (strcmp(name, list[i]) == 0)
			return true;
	return false;
}

static bool is_honoured(const char *const *env, struct variable v, struct arena *mem)
{
	static const char *const general[] = {
		"OTEL_SDK_DISABLED",
		"OTEL_SERVICE_NAME",
		"OTEL_RESOURCE_ATTRIBUTES",
		"OTEL_TRACES_EXPORTER",
		"OTEL_TRACES_SAMPLER",
		"OTEL_TRACES_SAMPLER_ARG",
		"OTEL_BSP_SCHEDULE_DELAY",
		"OTEL_BSP_MAX_QUEUE_SIZE",
		"OTEL_BSP_MAX_EXPORT_BATCH_SIZE",
	};
	static const char *const of_exporter[] = { "ENDPOINT",  "PROTOCOL",    "HEADERS",
						   "TIMEOUT",   "CERTIFICATE", "CLIENT_CERTIFICATE",
						   "CLIENT_KEY" };
	static const char *const prefixes[] = { "OTEL_EXPORTER_OTLP_TRACES_",
						"OTEL_EXPORTER_OTLP_" };

	for (size_t i = 0; i < ARRAY_LEN(prefixes); i++) {
		if (strncmp(v.name, prefixes[i], strlen(prefixes[i])) != 0)
			continue;
		if (strcmp(v.name + strlen(prefixes[i]), "COMPRESSION") == 0)
			return equals(v, "none") ||
			       equals(lookup_otlp(env, "COMPRESSION", mem), "none");
		return is_listed(v.name + strlen(prefixes[i]), of_exporter, ARRAY_LEN(of_exporter));
	}
	if (strcmp(v.name, "OTEL_PROPAGATORS") == 0)
		return equals(v, "tracecontext");
	return is_listed(v.name, general, ARRAY_LEN(general));
}

static bool is_for_other_signals(const char *name)
{
	return strstr(name, "_METRIC") || strstr(name, "_LOGS_") || strstr(name, "_LOGRECORD_") ||
	       strstr(name, "_BLRP_");
}

const char *trace_config_unsupported(const char *const *env, struct arena *mem)
{
	const char *names = "";

	for (const char *const *entry = env; entry && *entry; entry++) {
		const char *sign = strchr(*entry, '=');
		struct variable v;

		if (strncmp(*entry, "OTEL_", 5) != 0 || !sign || !sign[1])
			continue;
		v = (struct variable){ arena_printf(mem, "%.*s", (int)(sign - *entry), *entry),
				       sign + 1 };
		if (!is_for_other_signals(v.name) && !is_honoured(env, v, mem))
			names = arena_printf(mem, "%s%s%s", names, *names ? ", " : "", v.name);
	}
	return names;
}

bool trace_sampler_accepts(const struct trace_sampler *sampler,
			   const uint8_t trace_id[TRACE_ID_BYTES],
			   const struct trace_context *parent)
{
	uint64_t random = 0;

	if (parent && sampler->parent_based)
		return parent->sampled;
	for (size_t i = TRACE_ID_BYTES - RANDOM_BYTES; i < TRACE_ID_BYTES; i++)
		random = random << 8 | trace_id[i];
	return random < (uint64_t)(sampler->ratio * (double)(UINT64_C(1) << 8 * RANDOM_BYTES));
}
