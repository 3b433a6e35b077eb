/*
 * Brings the audit trail's counts of key uses up to date. Nodes count uses in memory and write the
 * sums to the trail once a minute. A command that shows uses asks them to write the sums first.
 */
#pragma once
#include "tools/cli/command.h"

struct audit_flush {
	/* The number of members that did not reply, so that their latest uses may be missing. */
	size_t missing;

	/* The names of the members that did not reply, separated by ", ". */
	char names[256];
};

/*
 * Asks all members of admin->config in parallel to write their counts to the audit trail
 * (UsageFlush). Later reads through `admin` see all sums that were written. Call
 * admin_learn_members first to include members that the settings file does not list.
 *
 * The function never fails and prints nothing. A member that is stopped or has no majority causes
 * no delay, and one that does not reply costs a second or two. An auditor may not send the request,
 * so for an auditor nothing is sent and the result is all zeros.
 */
struct audit_flush audit_flush_members(struct admin *admin);
