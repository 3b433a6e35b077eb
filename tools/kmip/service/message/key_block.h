/* The Key Block (KMIP 1.4, 2.1.3), which holds the value of a key or of Secret Data. */
#pragma once
#include "tools/kmip/service/object/object.h"

/* The content of a Key Block. */
struct key_block {
	/* The Key Format Type, or 0 if the block has none. */
	int64_t format;

	/* The Key Material: a Byte String, or a structure in a transparent format. */
	struct ttlv material;
};

/* Reads the Key Block in the managed object `given` into `out`, and adds its algorithm and its
 * length to `list`. Refuses a missing or wrapped block, and one that contradicts `list`. */
enum reason key_block_take(struct batch_item *call, struct ttlv given, struct buf *list,
                           struct key_block *out);

/* Returns the Key Format Type that a Get names, or else the one in the record of `object`, or else
 * Raw. */
int64_t key_block_choose_format(const struct batch_item *call, const struct kmip_object *object);

/* Returns a block with object->value as its material, in the format of key_block_choose_format. */
struct key_block key_block_view_value(const struct batch_item *call,
                                      const struct kmip_object *object);

/* Appends a Key Block with the algorithm and the length of `object` to `out`. For a Transparent
 * Symmetric Key, block.material is the Byte String of the key. */
void key_block_write(struct buf *out, const struct kmip_object *object, struct key_block block);
