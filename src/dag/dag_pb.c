#include "dag/dag_pb.h"

#include "dag/protobuf_wire.h"

static bool decode_link(struct slice message, struct dag_link *out)
{
	struct slice hash = { 0 };
	struct wire_field f;
	struct err ignored;

	out->name = SLICE_LIT("");
	out->dag_size = 0;
	while (wire_take_field(&message, &f)) {
		if (wire_field_is(&f, DAG_PB_LINK_HASH, WIRE_BYTES))
			hash = f.bytes;
		else if (wire_field_is(&f, DAG_PB_LINK_NAME, WIRE_BYTES))
			out->name = f.bytes;
		else if (wire_field_is(&f, DAG_PB_LINK_DAG_SIZE, WIRE_VARINT))
			out->dag_size = f.value;
		else
			return false;
	}
	return message.len == 0 && cid_decode(hash, &out->cid, &ignored);
}

bool dag_pb_decode(struct slice block, struct dag_pb *out, struct err *err)
{
	struct dag_link link;
	struct wire_field f;

	*out = (struct dag_pb){ .links = block };
	while (wire_take_field(&block, &f)) {
		if (wire_field_is(&f, DAG_PB_DATA, WIRE_BYTES))
			out->data = f.bytes;
		else if (wire_field_is(&f, DAG_PB_LINK, WIRE_BYTES) && decode_link(f.bytes, &link))
			out->n_links++;
		else
			return err_set(err, ERR_INVALID, "it has a malformed DAG-PB field");
	}
	return block.len == 0 || err_set(err, ERR_INVALID, "it is not a DAG-PB block");
}

bool dag_pb_next_link(struct slice *links, struct dag_link *out)
{
	struct wire_field f;

	while (wire_take_field(links, &f))
		if (f.number == DAG_PB_LINK)
			return decode_link(f.bytes, out);
	return false;
}
