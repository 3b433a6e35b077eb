/* A subjectAltName's text; and, since it comes in one, a whole certificate, and its key. */
#include "tests/fuzz/fuzz.h"
#include "common/wire/transport/identity.h"
#include "common/wire/transport/peer_certificate.h"
#include <assert.h>
#include <openssl/x509.h>
#include <string.h>

static void judge(bool good, const struct identity *identity)
{
	char text[IDENTITY_TEXT_SIZE];
	struct identity back;
	if (!good)
		return;
	identity_text(identity, text);
	assert(identity_parse(&back, text, strlen(text)) && identity_is(&back, identity));
	identity_format_short(identity, text);
	assert(identity_parse_short(&back, text) && identity_is(&back, identity));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct identity identity;
	struct certificate_summary summary;
	const uint8_t *at = data;
	judge(identity_parse(&identity, (const char *)data, size), &identity);
	X509 *certificate = d2i_X509(NULL, &at, (long)size);
	if (certificate)
		judge(identity_of_certificate(&identity, certificate), &identity);
	if (certificate && certificate_summarise(certificate, &summary))
		assert(summary.serial_size <= sizeof summary.serial && key_forms_has(&summary.forms, summary.key));
	X509_free(certificate);
	if (key_forms_parse((struct bytes){ data, size }, summary.key, &summary.forms))
		assert(key_forms_has(&summary.forms, summary.key));
	return 0;
}
