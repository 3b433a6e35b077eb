/* The bytes of a certificate request, or of a file of certificates. */
#include "common/pki/certificate.h"
#include "common/pki/csr.h"
#include "tests/fuzz/fuzz.h"
#include <assert.h>
#include <openssl/x509.h>
#include <string.h>

static void check_certificates(pki_certificates *chain, const pki_certificates *authorities)
{
	struct pki_description description;
	if (pki_chain_describe(chain, "input", &description, NULL) == ERR_OK)
		assert(strspn(description.serial, "0123456789ABCDEF") ==
		       strlen(description.serial));
	(void)pki_chain_verify(chain, authorities, NULL, "input", NULL);
	assert(sk_X509_num(chain) > 0);
}

static void check_rebuilt_request(const uint8_t *data, size_t size)
{
	static const struct identity node = { IDENTITY_NODE, "a" };
	char *text = pki_csr_rebuild(data, size, &node);
	assert(!text || pki_csr_is_for(text, strlen(text), &node));
	free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	EVP_PKEY *key = NULL;
	pki_certificates *chain = NULL, *authorities = NULL;
	if (pki_csr_parse(data, size, "input", &key, NULL) == ERR_OK)
		assert(pki_key_check(key, "input", NULL) == ERR_OK);
	check_rebuilt_request(data, size);
	if (pki_certificates_parse(data, size, "input", &chain, NULL) == ERR_OK &&
	    pki_certificates_parse(data, size, "input", &authorities, NULL) == ERR_OK)
		check_certificates(chain, authorities);
	pki_certificates_free(chain);
	pki_certificates_free(authorities);
	EVP_PKEY_free(key);
	return 0;
}
