/* Encodes and parses the payload of the confirm frame, in which a node identifies itself to a peer
 * at the start of a connection (docs/protocol.md). A later release may add fields at the end.
 *
 *   u8 verdict             The sender's verdict on the receiver. 1: accepted. 2: the receiver's
 *                          incarnation has changed. 3: it was removed, or is of an earlier era.
 *                          4: it is a clone. 5: its certificate is revoked.
 *   incarnation (16)       The random id of the sender's state folder.
 *   u32 port ‖ block host  The sender's address, so that a node that was offline learns of a move.
 *   u32 level              The highest format level that the sender's program knows.
 *   u64 era                The sender's era, or 2^64 - 1 for a joining node without state.
 *   four u64               The index, term and size of an interrupted snapshot, and the offset at
 *                          which its transfer resumes.
 *   copy (16)              The cluster id if the cluster is a rehearsal copy, otherwise zeros.
 *   instance (16)          The random id of the sender's process.
 *   u32 port ‖ block host  The sender's [raft] listen setting.
 *
 * Integers are big endian. A block is a u32 length followed by that many bytes. */
#pragma once
#include "raft/peer/greeting.h"

/* The contents of a confirm frame, in which a node identifies itself to a peer. */
struct confirmation {
	/* The sender's verdict on the receiver: 1 accepted, 2 wrong state folder, 3 removed or of
	 * an earlier era, 4 duplicate process, 5 revoked certificate. */
	uint8_t verdict;

	/* The random id of the sender's state folder. */
	struct id incarnation;

	/* The address at which other nodes reach the sender. */
	struct address address;

	/* The highest version of the cluster's formats that the sender's program knows. */
	uint32_t level;

	/* The era of the sender's state, which each restore or recovery raises, or ERA_UNKNOWN. */
	uint64_t era;

	/* The part of an interrupted snapshot transfer that the sender already has from the
	 * receiver. */
	struct snapshot_place received;

	/* `copy` is the cluster's id if the cluster is a rehearsal copy, and otherwise zero.
	 * `instance` is the random id of the sender's process. */
	struct id copy, instance;

	/* The sender's [raft] listen setting. */
	struct address listen;
};

/* Appends the encoded `confirmation` to `out`. */
void confirmation_pack(const struct confirmation *confirmation, struct buf *out);

/* Parses a confirm frame into `out`. Returns ERR_MALFORMED if `frame` is of another kind or
 * invalid. A frame that ends between the first address and the end of `instance` is from a program
 * that is too old. It gives the era ERA_UNKNOWN, and zero for `level` and all other fields. */
enum err confirmation_parse(const struct link_frame *frame, struct confirmation *out);
