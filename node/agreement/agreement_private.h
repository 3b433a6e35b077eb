/* The state that the files of node/agreement/ share. The module makes all members give the same
 * result for a call, although their tokens may differ (agreement.h). A member's answers are its
 * token's results in the survey's test calls. */
#pragma once
#include "common/base/routine.h"
#include "node/agreement/agreement.h"

/* A snapshot of the members' test results, with the decisions about which member may serve which
 * calls. Requests share it by reference counting. Once it is shared, only `users` changes. */
struct judgement {
	/* The digest of the directory's records from which `view` was read. It shows whether they
	 * have changed since. */
	uint8_t digest[SHA256_SIZE];

	/* The members' published test results, and the results that the cluster has chosen. */
	struct agreement_view *view;

	/* The decisions that follow from `view` about who serves which calls. */
	struct rulings rulings;

	/* True if `view` contains the test results of this node's present token. */
	bool has_self;

	/* The index of this node among the members of `view`. It is valid only if `has_self` is
	 * true. */
	size_t self;

	/* True if this node can pass every call to its token unchanged, so that requests need no
	 * routing check. */
	bool is_direct;

	/* The number of references to this judgement. agreement.lock guards it. */
	unsigned users;
};

/* The module's state on one node. */
struct agreement {
	struct node *node;

	/* The thread that publishes this node's test results and records the cluster's choices. */
	struct routine *routine;

	/* A copy of judgement->is_direct that requests read without the lock. It is false while the
	 * judgement may be out of date. */
	atomic_bool is_direct;

	/* True once the token has been tested, so that node->capabilities is valid. */
	atomic_bool is_surveyed;

	/* The word that agreement_get_option_results returns. */
	atomic_uint option_results;

	/* The digest of the directory's records after the thread's last turn that left nothing to
	 * do. Only the thread uses it. */
	uint8_t seen[SHA256_SIZE];

	/* The time until which the thread waits for missing members' test results before it records
	 * a choice without them. It is 0 until the first such wait. Only the thread uses it. */
	deadline_ms patient_until;

	/* The lock that guards all fields below. */
	pthread_mutex_t lock;

	/* The cached judgement by which requests are served, or NULL if there is none yet. */
	struct judgement *judgement;

	/* True if no cluster setting has changed since `judgement` was last checked. */
	bool is_current;

	/* The number of changes to the cluster's settings so far. It reveals a change that happens
	 * while a judgement is being made. */
	uint64_t changes;
};

/* Returns true once this node's token has been tested, so that node->capabilities is valid. The
 * result stays true if the token fails later. */
bool agreement_is_surveyed(struct agreement *agreement);

/* Fills `out` with this node's id and name and its token's test results. The token must already
 * have been surveyed. */
enum err agreement_take_own(const struct node *node, struct member_answers *out);

/* Runs one turn of the module's thread, which writes the records that are due to the directory
 * (publish.c). Returns the milliseconds until the next turn. */
routine_work agreement_take_turn;
