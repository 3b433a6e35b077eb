#include "node/crypt/lockstep.h"
#include "backend/key/check/twice.h"
#include "backend/token/answer.h"
#include <stdlib.h>

CK_RV lockstep_feed_one(struct parts *parts, const struct operation_part *part, struct buf *out)
{
	buf_reset(out);
	CK_RV rv = parts_update(parts, &part->data, out);
	if (rv == CKR_OK && part->is_last)
		rv = parts_final(parts, &part->signature, out);
	return rv;
}

bool lockstep_is_open(const struct lockstep *lockstep)
{
	return lockstep->parts.token != NULL;
}

void lockstep_end(struct lockstep *lockstep, bool is_done)
{
	parts_end(&lockstep->parts, is_done ? CKR_OK : CKR_OPERATION_ACTIVE);
	free(lockstep->mechanism);
	lockstep->mechanism = NULL;
}

static void start_second(struct lockstep *lockstep, const struct key_call *call,
                         const struct parts *parts)
{
	if (lockstep->has_failed || !parts_can_rewind(parts) ||
	    result_has_own_iv(call, parts->mechanism))
		return;

	CK_RV rv = result_copy_mechanism(call, parts->mechanism, &lockstep->mechanism);
	if (rv == CKR_OK)
		rv = parts_duplicate(&lockstep->parts, parts, lockstep->mechanism);
	if (rv == CKR_OK)
		return;

	lockstep->has_failed = rv != CKR_SESSION_COUNT;
	lockstep_end(lockstep, false);
}

struct second_part {
	struct parts *parts;
	const struct operation_part *part;
	CK_RV *rv;
};

/* A failure is kept in *second->rv, because a job that returns one is run again, and an operation
 * cannot take the same part twice. */
static CK_RV feed_second(const void *context, struct buf *out)
{
	const struct second_part *second = context;
	*second->rv = lockstep_feed_one(second->parts, second->part, out);
	return CKR_OK;
}

static CK_RV feed_both(struct lockstep *lockstep, struct background *background,
                       struct parts *parts, const struct operation_part *part, struct buf *out)
{
	static struct job_timer timers[2];
	CK_RV second_rv = CKR_OK;
	const struct second_part feeding = { &lockstep->parts, part, &second_rv };
	struct second_result second = {
		.compute = feed_second,
		.context = &feeding,
		.overlap = { .timer = &timers[part->data.size > JOB_LARGE_INPUT_SIZE] },
	};

	/* A buffered operation borrows a session for each step, which only the request's own thread
	 * may wait for. */
	twice_begin(&second, parts->is_kept ? NULL : background, out->size_max);

	CK_RV rv = lockstep_feed_one(parts, part, out);
	if (rv == CKR_OK)
		rv = twice_compare(&second, bytes_of_buf(out));
	twice_finish(&second);

	if (second_rv == CKR_OK || (rv != CKR_OK && rv != CKR_WRONG_RESULT))
		return rv;
	return answer_is_transient(second_rv) ? second_rv : CKR_WRONG_RESULT;
}

CK_RV lockstep_feed(struct lockstep *lockstep, struct background *background,
                    const struct key_call *call, struct parts *parts,
                    const struct operation_part *part, struct buf *out)
{
	if (!lockstep_is_open(lockstep))
		start_second(lockstep, call, parts);
	if (!lockstep_is_open(lockstep))
		return lockstep_feed_one(parts, part, out);

	CK_RV rv = feed_both(lockstep, background, parts, part, out);
	if (rv != CKR_OK)
		lockstep_end(lockstep, false);

	/* A token may choose its IV as late as this. The two outputs then differ rightly. */
	if (rv == CKR_WRONG_RESULT && result_has_own_iv(call, parts->mechanism))
		return CKR_OK;
	return rv;
}
