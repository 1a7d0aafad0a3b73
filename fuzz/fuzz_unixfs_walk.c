#include "dag/block_hash.h"
#include "dag/car_blocks.h"
#include "dag/walk.h"
#include "fuzz_target.h"

struct open_file {
	bool is_open, is_broken;
	uint64_t written;
};

static void check_step(const struct walk_step *step, struct open_file *file)
{
	switch (step->kind) {
	case WALK_ENTER:
		assert(!file->is_open);
		assert(step->path.len == 0 || step->name.len > 0);
		assert(!slice_eq_str(step->name, "..") && slice_count(step->path, '\0') == 0);
		*file = (struct open_file){ .is_open = step->type == UNIXFS_FILE };
		break;
	case WALK_DATA:
		assert(file->is_open && step->offset == file->written);
		file->written += step->data.len;
		break;
	case WALK_BROKEN:
		file->is_broken = true;
		break;
	case WALK_LEAVE:
		assert(file->is_open == (step->type == UNIXFS_FILE));
		assert(!file->is_open || file->is_broken || file->written == step->size);
		file->is_open = false;
		break;
	case WALK_WANT:
	case WALK_REFUSED:
	case WALK_END:
		break;
	}
}

/* The input is a CAR.  Its blocks are given whatever their hashes, so that mutations reach the decoder. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(walk_free) struct walk *walk = NULL;
	struct open_file file = { 0 };
	struct car_blocks car = { 0 };
	struct walk_position position;
	struct unixfs_node node;
	struct car_block block;
	struct err err;
	bool taken;

	if (walk_parse_position(SLICE_OF(data, size), &position, &err))
		assert(position.n <= WALK_DEPTH_MAX);
	buf_add(car_blocks_input(&car), data, size);
	while (car_blocks_take(&car, &block, &taken, &err) && taken) {
		const struct walk_step *step;

		assert(block_can_check(&block.cid) || !block_matches(&block.cid, block.data));
		if (unixfs_decode(&block.cid, block.data, &node, &err))
			(void)unixfs_find(&node, SLICE_LIT("a"), &(unsigned){ 0 },
					  &(struct cid){ 0 });
		if (!walk)
			walk = walk_new(&(struct walk_options){ .root = block.cid });
		step = walk_step(walk);
		if (step->kind == WALK_END)
			break;
		for (walk_give(walk, block.data); step->kind != WALK_WANT && step->kind != WALK_END;
		     walk_next(walk))
			check_step(step, &file);
	}
	car_blocks_free(&car);
	return 0;
}
