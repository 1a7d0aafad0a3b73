#include "reconcile/request_cost.h"

#include <assert.h>

#define PER_IMPORTED_PIN  5.8
#define PER_IMPORTED_COPY 2.0
#define PER_REPAIRED_COPY 33.0
#define PER_IDLE_SERVER   19.0
#define PER_IDLE_NODE \
	(2 / 15.0 + 1 / 60.0) /* its row is read and written, and its open copies polled */

struct request_rates request_rates_of(const struct request_load *load)
{
	double copies_per_node;

	assert(load->peers >= 1 && load->repair_s > 0);
	copies_per_node = load->pins * load->replicas / load->peers;
	return (struct request_rates){
		.idle = load->servers * PER_IDLE_SERVER + load->peers * PER_IDLE_NODE,
		.import =
			load->import_rate * (PER_IMPORTED_PIN + load->replicas * PER_IMPORTED_COPY),
		.repair = copies_per_node * PER_REPAIRED_COPY / load->repair_s,
	};
}
