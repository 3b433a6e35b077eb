/* An operation in parts on a session of the token: Init, then Update after Update, then Final. The
 * session is borrowed for as long, so its owner sees to it that there are not too many at a time. A
 * token with a single session to lend does the whole operation at its end: until then the data is
 * kept here, up to 64 MiB, nothing comes out, and neither key nor mechanism is tried. An operation
 * with a session keeps a copy of its first 4 MiB, from which it can begin again after a failure. */
#pragma once
#include "backend/key/use/operate.h"

struct parts {
	struct token *token; /* NULL: none is open */
	uint64_t ticket;     /* of its session, which lies aside between the parts */
	Craton__CryptKind kind;
	size_t owed; /* bytes that went in and have not come out; a gibibyte at most, and a part */
	CK_MECHANISM *mechanism;
	const struct loaded_key *key;
	size_t mac_size; /* 0: the mechanism is no MAC */
	bool is_kept;    /* it has no session, and is done at its end: */
	bool is_whole;   /* by the single-part function */
	bool has_all_input;
	struct buf input;
	size_t output_size; /* bytes that have come out */
	/* up to 4 MiB of them, which an operation that begins again must repeat */
	struct buf first_output;
	bool streams_gcm; /* is_whole, and output comes with each part all the same */
	size_t marked_input_size, marked_output_size;
};

/* Only SIGN, VERIFY, ENCRYPT and DECRYPT are done in parts: CKR_FUNCTION_NOT_SUPPORTED. `mechanism`
 * and `key` stay the caller's until parts_end. */
CK_RV parts_begin(struct parts *parts, struct token *token, Craton__CryptKind kind,
                  CK_MECHANISM *mechanism, const struct loaded_key *key);
/* Some more data; what comes out of a cipher is added to `out`. After any error the operation is
 * over (parts_end all the same). CKR_DATA_LEN_RANGE, CKR_ENCRYPTED_DATA_LEN_RANGE: the token would
 * have to hold back too much. CKR_SESSION_CLOSED where the token was started afresh in between. */
CK_RV parts_update(struct parts *parts, const struct bytes *data, struct buf *out);
/* The end; `signature` is for VERIFY. */
CK_RV parts_final(struct parts *parts, const struct bytes *signature, struct buf *out);
/* Notes the place to which the next two functions go back. */
void parts_mark(struct parts *parts);
bool parts_can_rewind(const struct parts *parts);
/* Goes back to the mark, on another session. After an error the operation is over. */
CK_RV parts_rewind(struct parts *parts);
/* Goes back to the mark, and keeps all data for one single-part call at the end. Output that has
 * come already does not come again. `has_own_iv`: the token has replaced the IV, and will do so
 * again. */
void parts_keep_whole(struct parts *parts, bool has_own_iv);
/* Gives the session back; `rv` is what the last call gave, CKR_OPERATION_ACTIVE for an operation
 * that is given up. Nothing for one that is not open. */
void parts_end(struct parts *parts, CK_RV rv);
/* Begins an operation and ends it at once. Unlike parts_begin, it needs no share of the sessions
 * (backend/token/share.h). */
CK_RV parts_try(struct token *token, Craton__CryptKind kind, CK_MECHANISM *mechanism,
                const struct loaded_key *key);
