/* The protections that an upgraded cluster lacks until its owner has decided on them, because each
 * can make an application fail. `craton checkup` reports them as errors, and `craton cluster
 * upgrade` offers to set them. Keeping the present setting is a decision too. */
#pragma once
#include "common/base/path.h"
#include "tools/cli/command.h"

enum protection { PROTECTION_ACCESS, PROTECTION_LOGIN, PROTECTION_COPYING, PROTECTION_GRACE };

/* One protection that waits for a decision. The texts are not escaped. */
struct undecided {
	enum protection protection;

	/* The slot that lacks the protection, or nullptr for PROTECTION_GRACE. */
	const Craton__SlotInfo *slot;

	/* The name of the check of `craton checkup` that reports it. */
	const char *check;

	/* The danger, the cost of the protection, and the commands for either decision. */
	struct path text, remedy;
	const char *cost;
};

/* Receives one item, which is valid only during the call. */
typedef void undecided_visitor(void *context, const struct undecided *item);

/* Calls `visit` for each protection that waits. It is pure. `slots` is nullptr, or the reply to a
 * request with wants_exposed_keys. */
void undecided_list(const Craton__Status *facts, const Craton__SlotListReply *slots,
                    bool is_standalone, undecided_visitor *visit, void *context);

/* Describes the danger of a slot that has `exposed_dh_keys`. */
struct path undecided_describe_dh_keys(const Craton__SlotInfo *slot);

/* Shows each protection that waits, and asks about it on a terminal. --yes sets all but the access
 * lists, which need names. The others stay undecided, which is no error (undecided_offer.c). */
[[nodiscard]] enum err undecided_offer(struct admin *admin, const struct options *options,
                                       struct complaint *complaint);
