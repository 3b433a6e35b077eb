/* The handler that revokes a certificate or an identity (store/certificates.h). */
#include "node/admin/upgrade.h"
#include "node/request/change.h"
#include "store/certificates.h"

CK_RV answer_certificate_revoke(struct context *context)
{
	Craton__CertificateInfo *target = context->request->certificate_revoke;
	Craton__CertificatesRevoked change = CRATON__CERTIFICATES_REVOKED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	if (!certificate_entry_is_well_formed(target))
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED, "\"%.80s\" is not an identity; use client:NAME, admin:NAME, backup:NAME or node:NAME",
		                    target->identity);
	CK_RV rv = gate_require(context, CERTIFICATES_LEVEL);
	if (rv != CKR_OK)
		return rv;
	change.n_targets = 1;
	change.targets = &target;
	event.level = CERTIFICATES_LEVEL;
	event.change_case = CRATON__EVENT__CHANGE_CERTIFICATES_REVOKED;
	event.certificates_revoked = &change;
	return change_once(context, &event, CKR_FUNCTION_FAILED, NULL);
}
