/* One case of a mechanism in both directions: sign and verify, encrypt and decrypt, wrap and
 * unwrap, encapsulate and decapsulate. A derivation has only the first. The calls take the paths
 * that applications' calls take, so an answer includes what the node does to make up for a token's
 * habits. */
#pragma once
#include "backend/survey/question/question_answers.h"
#include "backend/survey/question/question_keys.h"

enum direction { FORTH, BACK, DIRECTION_COUNT };

/* The reply of a token to one call. */
struct token_reply {
	CK_RV rv;
	bool disables_token; /* twice, the token had to be restarted after it */
	bool is_sealed;      /* a key could not be read, and `output` is its seal */
	struct blob output;
};

struct exchange {
	/* set by the caller */
	struct question_keys *keys;
	const struct question_key *key, *target; /* the latter is the key to be wrapped, or NULL */
	const struct exchange *plain;            /* of the same variant; NULL in the plain case */
	struct mechanism_row row;
	struct question question; /* its use is the first direction's */
	CK_FLAGS back_use;        /* 0: there is none */
	bool is_asked[DIRECTION_COUNT];
	/* The last signature of a key with a parameter set; else NULL. It does not fit a blob, so
	 * replies have its digest */
	struct buf *signature;

	struct question_input input;
	struct blob given; /* to the second direction */
	struct token_reply replies[DIRECTION_COUNT];
	struct question_answer answers[DIRECTION_COUNT]; /* without ids */
	bool has_own_iv;                                 /* the token replaced the parameter's */
	bool works; /* the token gave a result, and undid it if there is a second direction */
};

/* Asks in a single part, and fills the answers. A direction that could not be asked loses
 * `is_asked`. */
void exchange_run(struct exchange *exchange);
/* Then asks the same in several parts, and adds that to the answers. */
void exchange_run_parts(struct exchange *exchange);

/* ---- question_calls.c */

/* `data` is the input of a call: for C_Verify the signature, and input.data what it signs. */
void exchange_call(struct exchange *exchange, CK_FLAGS use, const struct blob *data,
                   struct token_reply *out);
void exchange_call_parts(struct exchange *exchange, CK_FLAGS use, const struct blob *data,
                         struct token_reply *out);
