/* The payload of the confirm frame, in which a node says who it is (docs/protocol.md). Each release has added fields at its end. */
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
