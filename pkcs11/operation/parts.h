/* Operations in parts that cannot be cut into complete operations (stream.h). The library keeps
 * their data while it is small; beyond that, one member performs the operation.
 *
 * Signatures, MACs and authenticated decryption return nothing before the end. Their data is kept
 * and, if it stays small, processed in one round trip at the end. A cipher returns output with each
 * part, so a member begins at once. As long as all data is kept (craton.conf: [recovery] replay),
 * an operation whose member is lost restarts on another member, which must repeat the output that
 * was received before. Beyond that limit, or if no member repeats it, the loss of the member is
 * CKR_DEVICE_ERROR. */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include "ha/group.h"
#include "common/cryptoki/cryptoki.h"

#define PIECE_SIZE_MAX (1u << 20) /* bytes of data in one request */
/* bytes kept for mechanisms that tokens support only in one part */
#define ONE_PART_SIZE_MAX (1u << 20)

struct session;
struct operation;

struct parts_state {
	bool is_once;     /* never restarted (crypt_is_once in ha/request.h) */
	bool is_one_part; /* tokens do not support parts: all data is kept and sent at the end */
	size_t kept_max;
	struct buf kept;            /* all data added, up to kept_max */
	bool is_over_limit;         /* more than kept_max was added, so nothing is kept */
	struct multipart multipart; /* the member that performs the operation, if any */
	/* the token has generated an IV. Another member would generate a different one, so no
	 * restart */
	bool has_made_iv;
	bool is_ended;  /* the member has returned the last of the result */
	bool has_more;  /* the member has more of the result than its last reply held */
	uint64_t added; /* bytes of data added */
	/* bytes of the result received so far, without those that a restart repeats */
	uint64_t received;
	uint64_t skip; /* bytes of the result to drop, because a restart repeats them */
	/* the last of the result received, to compare a restart with; all of it as long as all data
	 * is kept */
	struct buf known;
	struct buf pending; /* output received and not yet returned to the application */
};

/* The output buffer of a call. It may overlap the data: output is written only over data that has
 * been sent. */
struct output_buffer {
	uint8_t *data;
	size_t size, filled;
};

void parts_init(struct parts_state *parts, bool is_one_part, size_t kept_max);
void parts_finish(struct parts_state *parts);
/* Drops everything that an earlier call with other data has left. */
void parts_reset(struct parts_state *parts);
/* Whether a member performs the operation or has completed it. The library may no longer have its
 * data then. */
bool parts_are_remote(const struct parts_state *parts);

/* Adds data. `at_once`: send it now, because output is returned with each part. CKR_DATA_LEN_RANGE,
 * CKR_ENCRYPTED_DATA_LEN_RANGE: more than can be kept of a mechanism without parts. */
CK_RV parts_add(struct session *session, struct operation *operation, struct bytes part,
                bool at_once, struct output_buffer *buffer);
/* Ends an operation that a member performs. The last of the result goes to `buffer`, and what does
 * not fit (all of it if `buffer` is NULL) to parts.pending. Sends nothing if the member has
 * completed the operation already. */
CK_RV parts_last(struct session *session, struct operation *operation, struct bytes signature,
                 struct output_buffer *buffer);
/* Hands a cipher in counter mode to one member, after `offset` bytes and then `in`, which gave
 * `out`. The key stream does not depend on the data, so zeros stand for the first bytes. The
 * operation cannot be restarted afterwards. */
CK_RV parts_take_over(struct session *session, struct operation *operation, size_t offset,
                      struct bytes in, struct bytes out);
/* Performs the whole operation for a single-part call. */
CK_RV parts_whole(struct session *session, struct operation *operation, struct bytes data,
                  struct bytes signature, struct output_buffer *buffer);

/* Removes `size` bytes at the offset `at`. */
void parts_drop_output(struct buf *output, size_t at, size_t size);
/* Moves output from parts.pending to `buffer`, up to the offset `end`. */
void parts_move_pending(struct parts_state *parts, struct output_buffer *buffer, size_t end);
