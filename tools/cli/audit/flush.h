/* Nodes count uses in memory and propose the sums once a minute. A command that shows uses has them
 * proposed first. */
#pragma once
#include "tools/cli/command.h"

struct audit_flush {
	size_t missing;  /* members whose latest uses may be absent */
	char names[256]; /* their names, separated by ", " */
};

/* Sends UsageFlush to all members of admin->config in parallel; admin_learn_members adds those that
 * the file lacks. Later reads see all sums that were proposed. Never fails and prints nothing. An
 * auditor may not send it, and gets zeros. A member that is stopped or has no majority causes no
 * delay, and a silent one a second or two. */
struct audit_flush audit_flush_members(struct admin *admin);
