/*
 * An exam is the test of one member by `craton doctor`. It connects, and sends a few requests with
 * a client's rights. Only exam_login can change anything, because the cluster counts a wrong PIN.
 */
#pragma once
#include "common/base/secret.h"
#include "tools/exam/reach.h"
#include "common/wire/transport/call.h"

struct member_exam {
	const struct client_config *config;

	/* The member to examine. The exam does not own its strings. */
	struct client_member member;

	/*
	 * True if the address comes from the cluster's list of members, and not from craton.conf.
	 */
	bool is_learned;

	struct reach reach;

	/* True if the member reports that the whole cluster refuses the client's certificate. */
	bool is_revoked;

	/* The connection to the member, or NULL if it was never made or has broken. */
	struct channel *channel;

	/*
	 * The member's replies to the hello, and to the requests for the members, the slots and the
	 * application's slot. Each is NULL if its request failed or was not sent.
	 */
	Craton__Reply *greeting, *members, *slots, *slot;

	/* The health report within `greeting`. It is NULL if `greeting` is. */
	const Craton__NodeHealth *health;

	/* The number of slots that the client sees and that have the id or label in craton.conf. */
	size_t slots_matching;

	/*
	 * How far the node's clock is at least ahead of this host's. The value is negative if it is
	 * behind.
	 */
	int64_t clock_ahead_ms;

	/* The median time of a request that reaches the member's token, or 0 if none succeeded. */
	int64_t round_trip_us;

	/*
	 * `is_foreign` is true if the node belongs to another cluster. `is_left_behind` is true if
	 * it has missed a restore or recovery of this cluster. The caller sets both, by comparing
	 * all members.
	 */
	bool is_foreign, is_left_behind;
};

/*
 * Examines one member, and returns NULL. `item` is a struct member_exam in which `config`, `member`
 * and reach.tls are set. A failure is described in reach.problem. The function may run in any
 * thread.
 */
void *exam_run(void *item);

/*
 * Tries the user PIN once, and sets `*rv` to the PKCS#11 result of the login. Returns false if the
 * member gave no result, and describes the reason in reach.problem.
 */
bool exam_login(struct member_exam *exam, const struct secret *pin, uint64_t *rv);

void exam_finish(struct member_exam *exam);

/*
 * Returns true if the node has answered the hello, belongs to this cluster, and has not missed a
 * restore or recovery.
 */
bool exam_is_member(const struct member_exam *exam);
