/* Multi-part operations that cannot be split into independent single-part operations (for those
 * that can, see pkcs11/operation/stream.h). The same code sends a single-part call whose data is
 * too long for one request.
 *
 * Signatures, MACs and authenticated decryption return nothing before the final call. The library
 * buffers their input. If the input stays small, it is processed in one round trip at the end.
 * Otherwise one member (a node of the cluster) runs the operation as a multi-part operation in its
 * token. A cipher that returns output with each part runs on a member from the first part on.
 *
 * The library keeps a copy of the input, up to the size `[recovery] replay` in craton.conf. If the
 * member is lost, the operation restarts on another member with this copy. The new member must
 * reproduce the output that was received before. If the input has exceeded the limit, or no member
 * reproduces the output, the operation fails with CKR_DEVICE_ERROR. */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include "ha/group.h"
#include "common/cryptoki/cryptoki.h"

/* The most input, in bytes, that one request carries when data is sent in several requests. */
#define PIECE_SIZE_MAX (1u << 20)

/* The most input, in bytes, that C_*Update calls may add if tokens support the mechanism only as a
 * single-part operation. The library has to buffer all of it. */
#define ONE_PART_SIZE_MAX (1u << 20)

struct session;
struct operation;

/* The buffered input and output of a multi-part operation, and its progress on a member. */
struct parts_state {
	/* True if the operation must never be restarted on another member, because it signs with a
	 * stateful key (crypt_is_once in ha/request.h). */
	bool is_once;

	/* True if tokens support the mechanism only as a single-part operation. The library then
	 * buffers all input and sends it with the final call. */
	bool is_one_part;

	/* The most bytes of input that `kept` may hold. */
	size_t kept_max;

	/* A copy of all input so far, for the final request or for a restart on another member. It
	 * is freed when the input exceeds `kept_max`. */
	struct buf kept;

	/* True if the library does not have all the input, usually because it exceeded `kept_max`.
	 * The operation then cannot be restarted on another member. */
	bool is_over_limit;

	/* The member that is running the operation, if any, and the connection to it. */
	struct multipart multipart;

	/* True if the token has generated the IV. The operation then cannot be restarted, because
	 * another member would generate a different IV. */
	bool has_made_iv;

	/* True once the member has completed the operation and returned all of its result. */
	bool is_ended;

	/* True if the member's last reply could not hold the whole result, so that another request
	 * must fetch the rest. */
	bool has_more;

	/* The total number of input bytes that have been added. */
	uint64_t added;

	/* The total number of output bytes received from members. Output that is repeated after a
	 * restart is counted only once. */
	uint64_t received;

	/* The number of output bytes that are still to be discarded after a restart, because they
	 * were already received before it. */
	uint64_t skip;

	/* A copy of the output received so far, which a new member must reproduce after a restart.
	 * It holds all output as long as all input is kept. After parts_take_over, it holds only
	 * the most recent output. */
	struct buf known;

	/* The output that was received from a member but not yet returned to the application. */
	struct buf pending;
};

/* The application's output buffer during one call. It may overlap the call's input, so output
 * overwrites only input that has already been sent. */
struct output_buffer {
	uint8_t *data;

	/* `size` is the buffer's capacity, and `filled` is the number of bytes written so far. */
	size_t size, filled;
};

/* Initialises `parts` without allocating memory. `kept_max` limits the input that is kept, in
 * bytes. If `is_one_part` is true, ONE_PART_SIZE_MAX is the limit instead. */
void parts_init(struct parts_state *parts, bool is_one_part, size_t kept_max);

/* Aborts the operation on its member, if it is running there, and frees the buffers. */
void parts_finish(struct parts_state *parts);

/* Aborts the operation on its member and discards the pending output, so that the operation can
 * start again from the beginning. It is used after an earlier single-part call or a failed
 * attempt. */
void parts_reset(struct parts_state *parts);

/* Returns true if a member is running the operation or has completed it, or if the library has not
 * kept all the input. The operation then cannot be performed in one request from the buffered
 * input. */
bool parts_are_remote(const struct parts_state *parts);

/* Adds `part` to the operation's input. The part is only buffered if that is possible. `at_once`
 * forces it to be sent now, for mechanisms that return output with each part. Output goes to
 * `buffer`, which may be NULL, and what does not fit stays in parts.pending.
 *
 * Returns CKR_DATA_LEN_RANGE or CKR_ENCRYPTED_DATA_LEN_RANGE if a single-part mechanism gets more
 * than ONE_PART_SIZE_MAX bytes. Returns CKR_DEVICE_ERROR if the member is lost and the operation
 * cannot be restarted. */
CK_RV parts_add(struct session *session, struct operation *operation, struct bytes part,
                bool at_once, struct output_buffer *buffer);

/* Sends the final request of an operation that a member is running. `signature` is the signature to
 * check in a verification. The rest of the result goes to `buffer`, and what does not fit stays in
 * parts.pending. If `buffer` is NULL, all of it stays there. The function sends nothing if the
 * member has already completed the operation. */
CK_RV parts_last(struct session *session, struct operation *operation, struct bytes signature,
                 struct output_buffer *buffer);

/* Continues a counter-mode cipher as a multi-part operation on one member, after splitting it into
 * single-part operations has failed. That happens if the token increments the counter differently
 * from the library.
 *
 * The function first sends `offset` zero bytes, which advance the counter past the earlier data.
 * Then it sends the input `in`. The output for `in` must begin with `out`, which the application
 * already has. The operation cannot be restarted afterwards. */
CK_RV parts_take_over(struct session *session, struct operation *operation, size_t offset,
                      struct bytes in, struct bytes out);

/* Performs a single-part call whose `data` is too long for one request, as a multi-part operation
 * on one member. Output goes to `buffer`, which may be NULL, and what does not fit stays in
 * parts.pending. If the member is lost, the operation restarts on another member, unless `buffer`
 * overlaps `data` or the key is stateful. */
CK_RV parts_whole(struct session *session, struct operation *operation, struct bytes data,
                  struct bytes signature, struct output_buffer *buffer);

/* Removes `size` bytes at the offset `at` from `output`. The later bytes move forward, and the
 * freed space is wiped. */
void parts_drop_output(struct buf *output, size_t at, size_t size);

/* Moves output from parts->pending to `buffer`, but writes nothing at or beyond the offset `end` in
 * `buffer`. With this limit, the caller protects unsent input that shares the buffer's memory. */
void parts_move_pending(struct parts_state *parts, struct output_buffer *buffer, size_t end);
