#include "billing/warned.h"

#include "billing/money.h"

#define QUOTA_CLEAR_PERCENT 80
#define QUOTA_WARNING_DAYS  7

static struct warned traffic_step(struct warned is, struct warning_facts facts)
{
	const int64_t level = facts.traffic_percent >= 100 ? 100 : QUOTA_WARNING_PERCENT;

	if (facts.traffic_percent < QUOTA_CLEAR_PERCENT ||
	    month_of(facts.today).first != month_of(is.traffic_on).first)
		is.traffic_percent = 0;
	if (facts.traffic_percent >= level && level > is.traffic_percent) {
		is.traffic_percent = level;
		is.traffic_on = facts.today;
	}
	return is;
}

bool warned_of_traffic(struct warned was, struct warned is)
{
	return is.traffic_on != was.traffic_on || is.traffic_percent > was.traffic_percent;
}

struct warned warned_step(struct warned was, struct warning_facts facts)
{
	const bool quota_is_recent =
		facts.today >= was.quota_on && facts.today < was.quota_on + QUOTA_WARNING_DAYS;
	struct warned is = traffic_step(was, facts);

	if (facts.lost_pins > was.lost_pins && facts.today != was.lost_on)
		is.lost_on = facts.today;
	if (facts.lost_pins < was.lost_pins || is.lost_on != was.lost_on)
		is.lost_pins = facts.lost_pins;
	if (facts.quota_percent < QUOTA_CLEAR_PERCENT)
		is.near_quota = false;
	if (facts.quota_percent >= QUOTA_WARNING_PERCENT && !was.near_quota && !quota_is_recent) {
		is.near_quota = true;
		is.quota_on = facts.today;
	}
	return is;
}

bool warned_equal(struct warned a, struct warned b)
{
	const bool same_losses = a.lost_pins == b.lost_pins && a.lost_on == b.lost_on;
	const bool same_quota = a.near_quota == b.near_quota && a.quota_on == b.quota_on;
	const bool same_traffic =
		a.traffic_percent == b.traffic_percent && a.traffic_on == b.traffic_on;

	return same_losses && same_quota && same_traffic;
}
