/* A private or secret key from its making in the token to its seal, with few token calls in turn:
 *
 *   make the key → wrap it, read what only the token knows, copy it for its first use → MAC →
 *     destroy the original
 *
 * On a slow token the calls of one step overlap, and the last step is not waited for
 * (backend/token/background.h). Inside backend/ only. */
#pragma once
#include "backend/key/check_value.h"
#include "backend/key/physical.h"
#include "backend/token/new_keys.h"

/* How the key stays in the token for its first use (new_keys.h). */
enum key_keeping {
	KEEP_NOTHING,
	KEEP_COPY,   /* the borrowed session owns the key */
	KEEP_ITSELF, /* the keeper's session owns it, and it was made as it is used */
};

struct made_key {
	struct domain *domain;
	Craton__Object *object;
	enum key_keeping keeping;
	/* Set by the caller. made_key_end destroys the keys and returns the session. */
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE handle, public_handle;
	/* the rest is private */
	struct check_plan check;
	struct physical copy_template;
	struct overlap copying;
	struct token_key kept;
	bool is_wrapped;
	struct seal_way way; /* the way in which `wrapped` was made */
	CK_RV wrap_rv;
	struct buf wrapped;
};

/* Call it with the object as plan_new_key will see it. */
void made_key_begin(struct made_key *key, struct domain *domain, Craton__Object *object,
                    enum key_keeping keeping);
/* Wraps the key beside `learning`, which completes the object. Returns the result of `learning`. */
CK_RV made_key_wrap(struct made_key *key, struct overlap *learning);
/* The same beside learn(). */
CK_RV made_key_learn(struct made_key *key);
/* Seals the complete object, unless `rv` is a failure. Errors as seal_key. */
CK_RV made_key_end(struct made_key *key, CK_RV rv);
