#include "node/request/context.h"

CK_RV answer_offer_list(struct context *context)
{
	return context_fail(context, CRATON__FAULT__FAULT_MALFORMED, "not built yet");
}
