/* Finds out whether a key that travels encrypted has nevertheless been in a host's memory. */
#pragma once
#include "tools/cli/key/module/session.h"

enum node_exposure {
	NODE_EXPOSURE_NONE,

	/* The node has not said, and nodes read keys of this kind with some tokens. */
	NODE_EXPOSURE_POSSIBLE,

	NODE_EXPOSURE_CERTAIN,
};

/* Judges the latest call of `session`, which has wrapped or unwrapped the key with these
 * attributes, or failed to. Another maker's token has no node, and gives NODE_EXPOSURE_NONE. */
enum node_exposure exposure_judge_call(const struct key_session *session,
                                       const struct attribute_list *key);

/* Returns true if the module of `source` reports hardware, and that of `target` does not. */
bool exposure_leaves_hardware(const struct key_session *source, const struct key_session *target);
