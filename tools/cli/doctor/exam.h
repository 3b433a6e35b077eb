/* The examination of one member by `craton doctor`, with a client's rights. Only exam_login changes
 * anything: a wrong PIN is counted. */
#pragma once
#include "common/base/secret.h"
#include "tools/cli/doctor/reach.h"
#include "common/wire/transport/call.h"

struct member_exam {
	const struct client_config *config;
	struct client_member member; /* its texts are borrowed */
	bool is_learned;             /* from the cluster's list instead of craton.conf */
	struct reach reach;
	struct channel *channel; /* NULL: there is none, or it broke */

	/* Each is NULL if its step failed or was not reached. */
	Craton__Reply *greeting, *members, *slots, *slot;
	const Craton__NodeHealth *health; /* within the greeting; NULL from 0.1.0 */
	size_t slots_matching;            /* visible slots with the id or label of craton.conf */
	/* the least by which its clock differs from ours; below 0: it is behind */
	int64_t clock_ahead_ms;
	int64_t round_trip_us; /* median time of a request to its token; 0: none succeeded */

	bool is_foreign, is_left_behind; /* set by the caller, which compares all members */
};

/* `item` is a member_exam, which needs `config`, `member` and reach.tls. A failure is described in
 * reach.problem. Any thread. */
void *exam_run(void *item);
/* Tries the user PIN once. False with reach.problem if there is no verdict. */
bool exam_login(struct member_exam *exam, const struct secret *pin, uint64_t *rv);
void exam_finish(struct member_exam *exam);
/* Whether it has greeted as a current member of the cluster. */
bool exam_is_member(const struct member_exam *exam);
/* Of cratond, once it has greeted. */
const char *exam_version(const struct member_exam *exam);
