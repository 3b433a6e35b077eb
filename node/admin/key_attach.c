#include "node/request/audit.h"

CK_RV answer_key_attach(struct context *context)
{
	return context_fail(context, CRATON__FAULT__FAULT_MALFORMED, "not built yet");
}

void audit_key_attach(struct audit *audit)
{
	(void)audit;
}
