/* A multi-part operation in the token: an Init call, any number of Update calls, and a Final call.
 * The operation keeps a session of the pool for all that time, so the caller must limit how many
 * are open at once. It also keeps a copy of the first 4 MiB of input, from which it can start again
 * after a failure.
 *
 * A token with only one session cannot spare it. The operation is then buffered: up to 64 MiB of
 * input stay in memory, and the token does all the work at the end. Until then there is no output,
 * and the token has checked neither the key nor the mechanism. An operation with a resident key in
 * the node's second token is buffered too. */
#pragma once
#include "backend/key/use/operate.h"

/* The state of one multi-part operation. */
struct parts {
	/* The token that performs the operation, or NULL if no operation is open. */
	struct token *token;

	/* The number by which token_take_up finds the operation's session, which is set aside
	 * between the parts. */
	uint64_t ticket;

	Craton__CryptKind kind;

	/* The number of input bytes for which the token has not produced output yet. It is at most
	 * 1 GiB plus one part. */
	size_t owed;

	CK_MECHANISM *mechanism;
	const struct loaded_key *key;

	/* The size in bytes of the MAC that the mechanism computes, or 0 if the mechanism is not a
	 * MAC. */
	size_t mac_size;

	/* True if the operation has no session. Its input is then buffered, and parts_final does
	 * all the work. */
	bool is_kept;

	/* True if parts_final passes the buffered input to the single-part function, such as
	 * C_Encrypt, instead of the Update and Final functions. */
	bool is_whole;

	/* True while `input` holds all input so far, so that the operation can start again. */
	bool has_all_input;

	/* A copy of the input so far, if it fits: up to 64 MiB for a buffered operation, and
	 * otherwise up to 4 MiB. */
	struct buf input;

	/* The number of output bytes that the operation has returned so far. */
	size_t output_size;

	/* A copy of the first 4 MiB of output. An operation that starts again must reproduce these
	 * bytes. */
	struct buf first_output;

	/* True if an AES-GCM encryption returns ciphertext with each part, although its input is
	 * buffered for one C_Encrypt at the end. That early ciphertext is computed with
	 * CKM_AES_CTR. */
	bool streams_gcm;

	/* The sizes of the input and the output at the last call of parts_mark. */
	size_t marked_input_size, marked_output_size;
};

/* Begins a multi-part operation with `key`. `mechanism` and `key` still belong to the caller, and
 * must stay valid until parts_end. Returns CKR_FUNCTION_NOT_SUPPORTED unless `kind` is SIGN,
 * VERIFY, ENCRYPT or DECRYPT. Returns CKR_SESSION_COUNT if multi-part operations and key
 * generations already occupy their quota of the token's sessions (backend/token/pool/share.h). */
CK_RV parts_begin(struct parts *parts, struct token *token, Craton__CryptKind kind,
                  CK_MECHANISM *mechanism, const struct loaded_key *key);

/* Passes the next part `data` to the operation, and appends a cipher's output to `out`. After an
 * error the operation cannot continue, and the caller must still call parts_end. Returns
 * CKR_DATA_LEN_RANGE or CKR_ENCRYPTED_DATA_LEN_RANGE if too much input would have to be buffered.
 * Returns CKR_SESSION_CLOSED if the token was restarted since the previous part. */
CK_RV parts_update(struct parts *parts, const struct bytes *data, struct buf *out);

/* Finishes the operation, and appends the signature or the remaining output to `out`. `signature`
 * is used only for verification. The caller then calls parts_end. */
CK_RV parts_final(struct parts *parts, const struct bytes *signature, struct buf *out);

/* Gives the session back after parts_final has succeeded, so that the caller may borrow another.
 * The copies of the input and the output stay until parts_end. */
void parts_release_session(struct parts *parts);

/* Records how much input and output the operation has processed so far. If a later call fails,
 * parts_rewind or parts_keep_whole can go back to this position. */
void parts_mark(struct parts *parts);

/* Returns true if all input so far is still in memory, which parts_rewind and parts_keep_whole
 * require. */
bool parts_can_rewind(const struct parts *parts);

/* Restarts the operation on another session, and replays its input up to the position of
 * parts_mark. Returns CKR_DEVICE_ERROR if the output differs from the first time. After any error
 * the operation cannot continue. */
CK_RV parts_rewind(struct parts *parts);

/* Begins a second operation like `parts` in `copy`, with `mechanism`, and brings it to the same
 * position. parts_can_rewind must be true. The errors are those of parts_begin and parts_rewind.
 * The caller calls parts_end for `copy` in any case. */
CK_RV parts_duplicate(struct parts *copy, const struct parts *parts, CK_MECHANISM *mechanism);

/* Turns a multi-part operation into a single-part one. It goes back to the position that parts_mark
 * has recorded, and gives up the token session. All input is buffered from then on, and parts_final
 * passes it to the token in one call. Output that was already returned is not returned again.
 * `has_own_iv` says that the token replaces the caller's IV, in which case an AES-GCM encryption
 * returns its ciphertext only in parts_final. */
void parts_keep_whole(struct parts *parts, bool has_own_iv);

/* Gives the operation's session back to the pool, and frees its buffers. `rv` is the result of the
 * last call, or CKR_OPERATION_ACTIVE if the caller abandons an unfinished operation. Does nothing
 * if no operation is open. */
void parts_end(struct parts *parts, CK_RV rv);

/* Tests whether the token accepts `mechanism` with `key`, by beginning an operation and ending it
 * at once. Unlike parts_begin, it does not count against the quota of token sessions for multi-part
 * operations (backend/token/pool/share.h). */
CK_RV parts_try(struct token *token, Craton__CryptKind kind, CK_MECHANISM *mechanism,
                const struct loaded_key *key);
