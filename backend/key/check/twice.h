/* Checks a deterministic result by computing it a second time. On a slow token with a free session
 * both computations run at once, so the check adds hardly any latency. It misses a token that makes
 * the same mistake each time, which the self-test finds. */
#pragma once
#include "backend/token/pool/background.h"
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"

struct second_result {
	/* Appends the result to `out`. It borrows its own session, and may run on another thread.
	 * It must share nothing with the first computation that a token may write to, such as an
	 * IV. */
	CK_RV (*compute)(const void *context, struct buf *out);

	const void *context;

	/* The caller sets `timer` and `queue` of this job. */
	struct overlap overlap;

	struct buf output;
};

/* Starts the second computation if a background thread takes it. The result may have up to
 * `size_max` bytes. The caller then makes the first computation, and ends with twice_finish. */
void twice_begin(struct second_result *second, struct background *background, size_t size_max);

/* Completes the second computation. Returns CKR_WRONG_RESULT if its result is not `first`, or the
 * token refuses it, and the token's code after a transient failure. The caller must hold no
 * session. */
CK_RV twice_compare(struct second_result *second, struct bytes first);

/* Waits for a running computation, and wipes its result. */
void twice_finish(struct second_result *second);
