#pragma once
#include "common/base/routine.h"
#include "node/agreement/agreement.h"

/* The view and its rulings at one moment. Not changed once it is shared. */
struct judgement {
	uint8_t digest[SHA256_SIZE]; /* of the view */
	struct agreement_view *view;
	struct rulings rulings;
	bool has_self; /* the view has this node's answers as its token gives them now, */
	size_t self;   /* at this index */
	bool is_direct;
	unsigned users; /* under the lock */
};

struct agreement {
	struct node *node;
	struct routine *routine;
	atomic_bool is_direct;   /* of the judgement, while that is current */
	atomic_bool is_surveyed; /* node->capabilities is valid */
	/* The thread's own */
	uint8_t seen[SHA256_SIZE];   /* the view as of the last turn that left nothing to do */
	deadline_ms patient_until;   /* 0: no meaning has waited for a member yet */
	pthread_mutex_t lock;        /* guards all below */
	struct judgement *judgement; /* NULL: none was made yet */
	bool is_current;             /* no setting has changed since it was made */
	uint64_t changes;
};

bool agreement_is_surveyed(struct agreement *agreement);
/* This node's answers, once it is surveyed. */
enum err agreement_take_own(const struct node *node, struct member_answers *out);
/* One turn of the thread (publish.c). */
routine_work agreement_take_turn;
