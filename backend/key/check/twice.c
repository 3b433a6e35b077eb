#include "backend/key/check/twice.h"
#include "backend/token/answer.h"

static CK_RV run_second(void *context, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE *temporary)
{
	struct second_result *second = context;
	(void)session;
	*temporary = 0;

	buf_reset(&second->output);
	return second->compute(second->context, &second->output);
}

void twice_begin(struct second_result *second, struct background *background, size_t size_max)
{
	buf_init(&second->output, size_max);
	second->overlap.run = run_second;
	second->overlap.context = second;
	second->overlap.borrows_itself = true;
	overlap_begin(background, &second->overlap);
}

CK_RV twice_compare(struct second_result *second, struct bytes first)
{
	CK_RV rv = overlap_end(&second->overlap, CK_INVALID_HANDLE);
	if (answer_is_transient(rv))
		return rv;

	bool is_same = rv == CKR_OK && secret_equal(first.data, first.size, second->output.data,
	                                            second->output.size);
	return is_same ? CKR_OK : CKR_WRONG_RESULT;
}

void twice_finish(struct second_result *second)
{
	overlap_cancel(&second->overlap);
	buf_finish(&second->output);
}
