/*
 * What a website needs beyond its files: the rules of its _redirects, PATH.html, 404.html, and listings with working links.
 *
 * Kubo is kept from applying _redirects itself, because a rule there can name any other CID.
 */
#include "base/percent.h"
#include "content/dag_path.h"
#include "role/api/ipfs_gateway/redirects.h"
#include "role/api/ipfs_gateway/serving.h"

/* ---- _redirects ---- */

/* These two set *replied and return false if the holders fail.  No deny list applies to a page's download, so the store cannot. */

static bool look_up(struct serving *s, struct slice path, struct dag_node *out, bool *replied)
{
	struct err why;

	if (dag_lookup(download_source(s->download), &s->root, path, out, NULL, &why))
		return true;
	*replied = serving_bad_gateway(s, &why);
	return false;
}

static bool read_file(struct serving *s, const struct dag_node *file, struct buf *out,
		      bool *replied)
{
	struct err why;

	if (dag_read_start(download_source(s->download), file, REDIRECTS_MAX + 1, out, &why))
		return true;
	*replied = serving_bad_gateway(s, &why);
	return false;
}

/* *out stays empty if the site has no such file, or it is denied. */
static bool read_rules(struct serving *s, struct buf *out, bool *replied, struct err *err)
{
	struct dag_node file;
	bool denied = false;

	if (!look_up(s, SLICE_LIT("/_redirects"), &file, replied) || file.type != DAG_FILE)
		return true;
	if (!screen_cid(s, &file.cid, &denied, err))
		return false;
	if (!denied)
		(void)read_file(s, &file, out, replied);
	return true;
}

/* The visitor's query follows that of the rule. */
static void reply_redirect(struct serving *s, const struct redirect *rule)
{
	CLEANUP(buf_free) struct buf location = { 0 };
	struct slice fragment = rule->to;
	const struct slice url = slice_cut(&fragment, '#');

	buf_add_slice(&location, url);
	if (s->req->query.len > 0)
		buf_add_byte(&location, slice_count(url, '?') > 0 ? '&' : '?');
	gateway_add_escaped(&location, s->req->query);
	if (fragment.len > 0)
		buf_printf(&location, "#%.*s", SLICE_FMT(fragment));
	serving_text(s, rule->status, "The site redirects this path.");
	http_response_header(s->res, "Location", buf_slice(&location));
}

/* Finds the rule's target below the same root.  False: replied to. */
static bool rewrite(struct serving *s, struct redirect rule)
{
	struct slice url = slice_cut(&rule.to, '#');
	struct err why;

	if (!gateway_target_set_path(&s->target, slice_cut(&url, '?'), s->req->mem))
		return !serving_text(s, 404,
				     "The site's _redirects names a path outside the site.");
	s->request.path = s->target.path;
	s->is_rewritten = true;
	if (rule.status != 200) { /* an error page is sent whole, and on no condition */
		s->request.headers = SLICE_LIT("");
		s->conditions = (struct file_conditions){ 0 };
	}
	if (!source_resolve(s, &why))
		return !serving_bad_gateway(s, &why);
	s->status = rule.status;
	return true;
}

/* Other content gets what the specification demands. */
static bool find_rule(struct serving *s, struct slice file, struct redirect *out, struct err *err)
{
	if (!s->target.is_published)
		return redirects_match(file, s->target.dag_path, s->req->mem, out, err);
	*out = redirects_match_published(file, s->target.dag_path, gateway_accepts_html(s->req),
					 s->req->mem);
	return true;
}

bool site_varies_by_accept(const struct serving *s)
{
	if (!s->target.is_published || !gateway_target_has_origin(&s->target))
		return false;
	return redirects_path_is_asset(s->target.dag_path);
}

static bool apply_redirects(struct serving *s, unsigned *status, bool *replied, struct err *err)
{
	CLEANUP(buf_free) struct buf file = { 0 };
	struct redirect rule;
	struct err why;

	if (!read_rules(s, &file, replied, err))
		return false;
	if (*replied)
		return true;
	if (!find_rule(s, buf_slice(&file), &rule, &why)) {
		*replied = serving_text(s, 500,
					arena_printf(s->req->mem, "could not parse _redirects: %s",
						     why.text));
	} else if (rule.status / 100 == 3) {
		reply_redirect(s, &rule);
		*replied = true;
	} else if (rule.status != 0) {
		*replied = !rewrite(s, rule);
	}
	*status = rule.status;
	return true;
}

/* ---- pages in place of a path ---- */

static struct slice path_with(const struct serving *s, const char *suffix)
{
	return slice_str(
		arena_printf(s->req->mem, "%.*s%s", SLICE_FMT(s->target.dag_path), suffix));
}

/* If the node fails, this sets *replied and returns false. */
static bool exists(struct serving *s, struct slice path, bool *replied)
{
	struct dag_node found;

	if (*replied || path.len > DAG_PATH_MAX)
		return false;
	return look_up(s, path, &found, replied) && found.type != DAG_ABSENT;
}

/* False: replied to. */
static bool rewrite_to_page(struct serving *s, struct slice path, unsigned status)
{
	CLEANUP(buf_free) struct buf to = { 0 };

	for (slice_cut(&path, '/'); path.len > 0;) {
		buf_add_byte(&to, '/');
		percent_add(&to, slice_cut(&path, '/'), PERCENT_KEEP_UNRESERVED);
	}
	return rewrite(s, (struct redirect){ .status = status,
					     .to = arena_copy(s->req->mem, buf_slice(&to)) });
}

static bool prefers_html_file(struct serving *s, bool *replied)
{
	const enum dag_type type = s->found.node.type;
	const bool is_listing = type == DAG_DIRECTORY && s->found.index.type == DAG_ABSENT;

	if (s->target.dag_path.len == 0 || (type != DAG_ABSENT && !is_listing))
		return false;
	return exists(s, path_with(s, ".html"), replied);
}

bool site_apply_rules(struct serving *s, bool *replied, struct err *err)
{
	const bool is_missing = s->found.node.type == DAG_ABSENT;
	const struct slice error_page = SLICE_LIT("/404.html");
	unsigned rule_status = 0;

	*replied = false;
	if (s->form.format != FORMAT_WEB || !gateway_target_has_origin(&s->target))
		return true;
	if (is_missing && !apply_redirects(s, &rule_status, replied, err))
		return false;
	if (rule_status != 0 && s->found.node.type != DAG_ABSENT)
		return true;
	if (prefers_html_file(s, replied))
		*replied = !rewrite_to_page(s, path_with(s, ".html"),
					    rule_status != 0 ? rule_status : 200);
	else if (is_missing && exists(s, error_page, replied))
		*replied = !rewrite_to_page(s, error_page, 404);
	return true;
}

/* ---- listings ---- */

/* The URL below which /ipfs/CID is served, for a page with its own origin. */
static const char *gateway_url(const struct serving *s)
{
	const struct api_gateway *o = &s->api->options.gateway;
	struct slice url = slice_str(o->public_url);

	if (s->target.host == HOST_SUBDOMAIN || (url.len == 0 && *o->domain))
		return arena_printf(s->req->mem, "//%s%s", o->domain, s->target.port);
	while (slice_ends_with(url, "/"))
		url.len--;
	return arena_printf(s->req->mem, "%.*s", SLICE_FMT(url));
}

void site_correct_links(struct serving *s)
{
	struct arena *mem = s->req->mem;
	const char *root = s->request.root;

	if (!gateway_reply_is_generated(&s->head))
		return;
	if (!s->request.own_origin) {
		if (s->target.is_name)
			page_links_add(&s->page_links, arena_printf(mem, "/ipfs/%s", root),
				       arena_printf(mem, "/ipns/%s", s->name.text));
		return;
	}
	if (s->target.is_name)
		page_links_add(&s->page_links,
			       arena_printf(mem, "//" FORWARD_ORIGIN "/ipfs/%s", root),
			       arena_printf(mem, "//%s%s", s->target.host_name, s->target.port));
	page_links_add(&s->page_links, "//" FORWARD_ORIGIN, gateway_url(s));
}
