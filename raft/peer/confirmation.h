/* The payload of the confirm frame, in which a node says who it is (docs/protocol.md). Each release
 * has added fields at its end.
 *
 *   u8 verdict             1: accepted; 2: the receiver's incarnation has changed; 3: it was
 *                          removed, or is of an earlier era; 4: it is a clone; 5: its certificate
 *                          is revoked
 *   incarnation (16)       the random id of the sender's state folder
 *   u32 port ‖ block host  the sender's address, so a node that was offline learns of a move.
 *                          Release 0.1.0 ends here, and treats verdict 3 like 2
 *   u32 level              the highest that the sender's program knows
 *   u64 era                2^64 - 1 for a joining node without state
 *   four u64               index, term and size of an interrupted snapshot, and the offset at which
 *                          its transfer resumes
 *   copy (16)              the cluster id in a rehearsal copy, otherwise zeros
 *   instance (16)          the random id of the sender's process. Release 0.2.0 sends neither this
 *                          nor the next
 *   u32 port ‖ block host  the sender's [raft] listen
 *
 * Integers are big endian. A block is a u32 length and that many bytes. */
#pragma once
#include "raft/peer/greeting.h"

struct confirmation {
	uint8_t verdict;
	struct id incarnation;
	struct address address;
	uint32_t level;
	uint64_t era;
	struct snapshot_place received;
	struct id copy, instance;
	struct address listen;
};

void confirmation_pack(const struct confirmation *confirmation, struct buf *out);
/* ERR_MALFORMED. Fields that an older release leaves out get that release's meaning. */
enum err confirmation_parse(const struct link_frame *frame, struct confirmation *out);
