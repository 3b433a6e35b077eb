/* The parts of the proofs: the thread and its results (proof.c), this node's record
 * (proof_record.c), and the other members' samples (proof_samples.c). */
#pragma once
#include "node/proof/proof.h"
#include "node/proof/proof_view.h"

#define REFUSALS_MAX 800

struct proofs {
	struct node *node;
	struct routine *routine;
	atomic_bool has_judged; /* the sets below are valid */
	atomic_bool are_unlike; /* the members' tokens */
	/* Sets of kinds: bit k is row k of trial_keys() */
	/* new keys are made by this node, by others, by none */
	_Atomic uint64_t here, elsewhere, nowhere;
	/* keys sealed in this way open on others only */
	_Atomic uint64_t foreign[SAMPLE_WAY_COUNT];
	/* The thread's own */
	uint8_t seen[SHA256_SIZE]; /* the records as of the last turn that was completed */
	pthread_mutex_t lock;      /* guards all below */
	pthread_cond_t changed;
	bool is_at_work, is_in_token, is_stopping;
	Craton__MechanismInfo *offered; /* by all members, sorted by type; NULL: not known yet */
	size_t offered_count;
};

/* proof.c: around calls of the token, which may never return: proofs_stop does not wait for them.
 * If leaving gives false, the thread is to stop, and touches nothing but the token. */
void proofs_enter_token(struct proofs *proofs);
bool proofs_leave_token(struct proofs *proofs);

/* proof_record.c: brings this node's record up to date, in the view and in `packed`. */
enum err proof_record_update(struct proofs *proofs, const struct proof_view *view,
                             struct proof_member *self, struct buf *packed);

struct refusals {
	Craton__KeyRefusal list[REFUSALS_MAX];
	Craton__KeyRefusal *pointers[REFUSALS_MAX];
	size_t count;
};
/* proof_samples.c: the other members' samples that are known not to open here. They point into the
 * view. */
void proof_samples_list_refusals(struct proofs *proofs, const struct proof_view *view,
                                 const struct proof_member *self, struct refusals *out);
/* Opens those that have no verdict yet. ERR_IO: the token fails; ERR_CLOSED: the thread is to
 * stop. */
enum err proof_samples_try(struct proofs *proofs, const struct proof_view *view,
                           const struct proof_member *self, bool with_domain_keys);
