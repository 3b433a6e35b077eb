/* The state and functions that the files of node/proof/ share. The module tests whether the
 * members' tokens can unwrap each other's keys (proof.h). proof.c has the thread and its results,
 * proof_record.c builds this node's record about its token, and proof_samples.c tests the other
 * members' sample keys. */
#pragma once
#include "node/proof/proof.h"
#include "node/proof/proof_view.h"

/* The greatest number of other members' sample keys that a node's record lists as refused. */
#define REFUSALS_MAX 800

/* The results of testing which keys the members' tokens can exchange, and the thread that tests
 * it. */
struct proofs {
	struct node *node;
	struct routine *routine;

	/* True once the thread has computed `here`, `elsewhere`, `nowhere` and `foreign`. */
	atomic_bool has_judged;

	/* The number of calls to proofs_wake, and its value when the thread's last completed turn
	 * began. The thread's results may be out of date while the two differ. */
	_Atomic uint64_t wakes, judged_wakes;

	/* True if another member's token is of a different model than this node's. */
	atomic_bool are_unlike;

	/* The kinds of keys that this node creates, that only other members create, and that no
	 * member creates. In each set, bit k stands for entry k of trial_keys(). */
	_Atomic uint64_t here, elsewhere, nowhere;

	/* For each way of sealing, the kinds of keys that other members create but that this token
	 * cannot unwrap or create itself. Bit k stands for entry k of trial_keys(). */
	_Atomic uint64_t foreign[SAMPLE_WAY_COUNT];

	/* The digest of the members' token records at the thread's last completed turn. Only the
	 * thread uses it. */
	uint8_t seen[SHA256_SIZE];

	/* The number of other domains in the token, for this node's record. Only the thread uses
	 * it. */
	unsigned other_domains;

	/* The lock that guards all fields below. */
	pthread_mutex_t lock;

	pthread_cond_t changed;

	/* `is_at_work` is true during a turn of the thread, and `is_in_token` while it calls the
	 * token. `is_stopping` tells the thread to stop. */
	bool is_at_work, is_in_token, is_stopping;

	/* The mechanisms that the members offer together, sorted by type, or NULL until they are
	 * known. */
	Craton__MechanismInfo *offered;

	size_t offered_count;
};

/* Marks the start of the thread's calls into the token. Such a call may never return, so
 * proofs_stop does not wait for the thread until it calls proofs_leave_token. */
void proofs_enter_token(struct proofs *proofs);

/* Marks the end of the thread's calls into the token. Returns false if the thread must stop. It may
 * then use nothing of the node except the token. */
bool proofs_leave_token(struct proofs *proofs);

/* Rebuilds this node's token record: its sample keys, its mechanisms, and the other members'
 * samples that it refuses. Stores the record in `self`, this node's entry in `view`, and in encoded
 * form in `packed`. Returns ERR_NO_MEMORY or ERR_TOO_BIG on failure. */
enum err proof_record_update(struct proofs *proofs, const struct proof_view *view,
                             struct proof_member *self, struct buf *packed);

/* A list of other members' sample keys that this node's token cannot unwrap. */
struct refusals {
	Craton__KeyRefusal list[REFUSALS_MAX];

	/* Pointers to the entries of `list`, in the form that protobuf-c needs. */
	Craton__KeyRefusal *pointers[REFUSALS_MAX];

	size_t count;
};

/* Appends to `out` the other members' sample keys that this token is known not to unwrap. The
 * entries point into `view`. */
void proof_samples_list_refusals(struct proofs *proofs, const struct proof_view *view,
                                 const struct proof_member *self, struct refusals *out);

/* Tries to unwrap the other members' sample keys that have no result yet, and caches the results.
 * The samples that test the domain keys of each single token are skipped unless `with_domain_keys`
 * is set. Returns ERR_IO if the token fails, and ERR_CLOSED if the thread must stop. */
enum err proof_samples_try(struct proofs *proofs, const struct proof_view *view,
                           const struct proof_member *self, bool with_domain_keys);
