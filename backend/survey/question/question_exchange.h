/* An exchange tests one case of a mechanism (a question, see question.h) on the token in both
 * directions: sign and verify, encrypt and decrypt, wrap and unwrap, or encapsulate and
 * decapsulate. A derivation has only the first direction. The test calls run through the same code
 * as applications' calls, so the answers include the node's workarounds for the token. */
#pragma once
#include "backend/survey/question/question_answers.h"
#include "backend/survey/question/question_keys.h"

/* The two directions of a test. FORTH signs, encrypts, wraps, encapsulates or derives. BACK is the
 * operation that checks or undoes the result. */
enum direction { FORTH, BACK, DIRECTION_COUNT };

/* The reply of the token to one test call. */
struct token_reply {
	CK_RV rv;

	/* True if the call was made twice, and the token had to be restarted both times. */
	bool disables_token;

	/* True if the call created a key whose value could not be read. `output` then holds the key
	 * wrapped under a domain key. */
	bool is_sealed;

	struct blob output;
};

/* One test of a mechanism in both directions. The caller sets the fields from `keys` to
 * `signature`. exchange_run fills the others. */
struct exchange {
	struct question_keys *keys;

	/* `key` performs the operation. `target` is the key to be wrapped, or NULL in other
	 * operations. */
	const struct question_key *key, *target;

	/* The finished test of the mechanism's usual call (the plain case) with the same hash or
	 * KDF. It is NULL if this exchange is the plain case. */
	const struct exchange *plain;

	/* The mechanism's entry in the table of mechanisms. */
	struct mechanism_row row;

	/* The question that is tested. Its `use` is the operation of the first direction. */
	struct question question;

	/* The operation of the second direction, such as CKF_VERIFY, or 0 if there is none. */
	CK_FLAGS back_use;

	/* True for each direction that is to be tested. */
	bool is_asked[DIRECTION_COUNT];

	/* The buffer for the latest signature of a post-quantum key, or NULL for other keys. Such a
	 * signature does not fit a struct blob, so the replies hold only its digest. */
	struct buf *signature;

	/* The mechanism parameter and the data of the test calls. */
	struct question_input input;

	/* The signature, ciphertext or wrapped key that is passed to the second direction. */
	struct blob given;

	struct token_reply replies[DIRECTION_COUNT];

	/* The judged result of each direction. The answers' question ids are not set. */
	struct question_answer answers[DIRECTION_COUNT];

	/* True if the token has replaced the IV in the mechanism's parameter with its own. */
	bool has_own_iv;

	/* True if the token gave a result, and also verified or undid that result if there is a
	 * second direction. */
	bool works;
};

/* Runs the test with single-part calls, and fills exchange->answers. Clears `is_asked` for a
 * direction that could not be tested. */
void exchange_run(struct exchange *exchange);

/* Repeats the test with multi-part calls, and records in the answers whether the results are the
 * same. Call it after exchange_run. */
void exchange_run_parts(struct exchange *exchange);

/* ---- question_calls.c */

/* Performs the operation `use` on the token in a single part, and stores the reply in `out`. `data`
 * is the input. For CKF_VERIFY, `data` is the signature and exchange->input.data is the signed
 * message. */
void exchange_call(struct exchange *exchange, CK_FLAGS use, const struct blob *data,
                   struct token_reply *out);

/* Works like exchange_call, but passes the input to the token in several parts. */
void exchange_call_parts(struct exchange *exchange, CK_FLAGS use, const struct blob *data,
                         struct token_reply *out);
