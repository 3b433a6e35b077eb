/* A request for renewal, as a client sends it to a node and a node to the authority. */
#include "common/pki/renewal_request.h"
#include "common/pki/issuers.h"
#include "tests/fuzz/fuzz.h"
#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct renewal_claim claim;
	Craton__RenewalRequest *request = craton__renewal_request__unpack(NULL, size, data);
	if (!request)
		return 0;
	if (renewal_request_verify(request, &claim, NULL) == ERR_OK)
		assert(pki_chain_has_key(claim.chain, claim.next_key)
		               ? claim.holder.identity.kind == IDENTITY_ADMIN
		               : renewal_has_role(claim.holder.identity.kind));
	assert(issuers_mark_chain(claim.chain).size <= ISSUER_MARKS_SIZE_MAX);
	renewal_claim_finish(&claim);
	craton__renewal_request__free_unpacked(request, NULL);
	return 0;
}
