#include "node/request/audit.h"

CK_RV answer_key_detach(struct context *context)
{
	return context_fail(context, CRATON__FAULT__FAULT_MALFORMED, "not built yet");
}

void audit_key_detach(struct audit *audit)
{
	(void)audit;
}
