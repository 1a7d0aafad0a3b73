/* Any replies of a node, separated by 0xff bytes.  The reader ends, and gives only blocks that match their CIDs. */
#include "dag/block_hash.h"
#include "fuzz_target.h"
#include "kubo/dag_reader.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice rest = SLICE_OF(data, size);
	const struct slice first = slice_cut(&rest, 0xff);
	struct dag_reader_options options = { .fetches = size % 2 };
	CLEANUP(dag_reader_free) struct dag_reader *reader = NULL;
	const struct dag_read *read;

	if (!cid_decode(first, &options.root, &(struct err){ 0 }))
		return 0;
	reader = dag_reader_new(&options);
	while ((read = dag_reader_next(reader))->kind != DAG_READ_END) {
		if (read->kind == DAG_READ_BLOCK && block_can_check(&read->block.cid))
			assert(block_matches(&read->block.cid, read->block.data));
		if (read->kind == DAG_READ_FAILED)
			dag_reader_skip(reader);
		if (read->kind != DAG_READ_INPUT)
			continue;
		buf_add_slice(dag_reader_input(reader), slice_cut(&rest, 0xff));
		dag_reader_end_call(reader, rest.len > 0 ? NULL : "block not found");
	}
	return 0;
}
