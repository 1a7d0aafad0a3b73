#include "lib/wire.h"

#include "bus/bus_json.h"
#include "remote/hub/worker_calls.h"
#include "role/coordinator/claims.h"

static bool allow(void *ctx UNUSED, uint32_t peer_no UNUSED, enum peer_use use UNUSED,
		  struct err *err UNUSED)
{
	return true;
}

static bool is_up(const struct wire *wire, struct err *err)
{
	return wire->server || err_set(err, ERR_UNAVAILABLE, "the server is down");
}

static bool crosses(struct wire *wire, const char *method, bool is_reply, struct err *err)
{
	return !wire->crosses || wire->crosses(wire, method, is_reply, err);
}

static void *call(void *ctx, const char *name, const ProtobufCMessage *request,
		  const ProtobufCMessageDescriptor *output, int64_t timeout_us UNUSED,
		  struct arena *mem, struct err *err)
{
	const struct worker_method *method = worker_method(name);
	struct wire *wire = ctx;
	struct worker_call c;
	bool ok;

	if (!crosses(wire, name, false, err) || !is_up(wire, err))
		return NULL;
	c = (struct worker_call){
		wire->server, wire->docs,
		"server",     allow,
		.mem = mem,   .request = grpc_unpack(method->input, grpc_pack(request, mem), mem)
	};
	wire->running++;
	ok = method->handler(&c, err);
	wire->running--;
	if (!ok || !crosses(wire, name, true, err))
		return NULL;
	return grpc_unpack(output, grpc_pack(c.reply, mem), mem);
}

struct cluster *wire_cluster_new(struct wire *wire, struct clock *clock, const char *machine)
{
	return remote_cluster_over((struct cluster_transport){ wire, call }, clock, machine);
}

bool wire_message(struct wire *wire, const struct bus_msg *msg, struct arena *mem,
		  struct bus_msg *out, struct err *err)
{
	CLEANUP(buf_free) struct buf json = { 0 };
	bool ok;

	bus_json_write(msg, &json);
	if (!bus_json_read(buf_slice(&json), mem, out, err))
		return false;
	if (out->topic != BUS_PIN_STATUS && out->topic != BUS_PIN_CONFIRM)
		return true;
	wire->running++;
	ok = is_up(wire, err) && claim_check_message(&wire->docs, out, err);
	wire->running--;
	return ok;
}
