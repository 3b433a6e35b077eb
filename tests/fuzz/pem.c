/* Files of certificates and keys. */
#include "common/wire/transport/pem.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct complaint complaint;
	STACK_OF(X509) *certificates = NULL;
	EVP_PKEY *key = NULL;
	(void)pem_read_certificates((struct bytes){ data, size }, "input", digest_context(),
	                            &certificates, &complaint);
	(void)pem_read_key((struct bytes){ data, size }, "input", "EC", digest_context(), &key,
	                   &complaint);
	pem_free_certificates(certificates);
	EVP_PKEY_free(key);
	return 0;
}
