/* HMACs that a wrong result of the token cannot spoil. A second computation reveals a passing
 * fault. A lasting fault may repeat itself, so a control follows: the domain's id is an HMAC with
 * the same key, and its value is known. */
#include "backend/domain/domain_private.h"
#include "backend/token/answer.h"
#include "common/base/secret.h"

/* Returns CKR_WRONG_RESULT if the token's HMAC is not `expected`. */
static CK_RV expect_mac(struct domain *domain, CK_SESSION_HANDLE session, const char *purpose,
                        const struct bytes *parts, size_t count,
                        const uint8_t expected[SHA256_SIZE])
{
	uint8_t mac[SHA256_SIZE];
	CK_RV rv = domain_mac_on(domain, session, purpose, parts, count, mac);
	if (rv == CKR_OK && !secret_equal(mac, sizeof mac, expected, SHA256_SIZE))
		rv = CKR_WRONG_RESULT;

	secret_wipe(mac, sizeof mac);
	return rv;
}

static CK_RV compute_and_confirm(struct domain *domain, CK_SESSION_HANDLE session,
                                 const char *purpose, const struct bytes *parts, size_t count,
                                 uint8_t out[SHA256_SIZE])
{
	CK_RV rv = domain_mac_on(domain, session, purpose, parts, count, out);
	if (rv == CKR_OK)
		rv = expect_mac(domain, session, purpose, parts, count, out);
	if (rv == CKR_OK)
		rv = expect_mac(domain, session, DOMAIN_ID_PURPOSE, NULL, 0, domain_id(domain));
	return rv;
}

CK_RV domain_mac_confirmed_on(struct domain *domain, CK_SESSION_HANDLE session, const char *purpose,
                              const struct bytes *parts, size_t count, uint8_t out[SHA256_SIZE])
{
	CK_RV rv = compute_and_confirm(domain, session, purpose, parts, count, out);
	if (rv != CKR_WRONG_RESULT)
		return rv;

	rv = compute_and_confirm(domain, session, purpose, parts, count, out);
	if (rv == CKR_OK)
		domain_note_wrong_result(domain);
	return rv;
}

CK_RV domain_mac_confirmed(struct domain *domain, const char *purpose, const struct bytes *parts,
                           size_t count, uint8_t out[SHA256_SIZE])
{
	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow(domain_token(domain), &session);
	if (rv != CKR_OK)
		return rv;

	rv = domain_mac_confirmed_on(domain, session, purpose, parts, count, out);
	token_return(domain_token(domain), session, rv);
	return rv;
}

CK_RV domain_mac_check_on(struct domain *domain, CK_SESSION_HANDLE session, const char *purpose,
                          const struct bytes *parts, size_t count, const uint8_t mac[SHA256_SIZE])
{
	CK_RV rv = expect_mac(domain, session, purpose, parts, count, mac);
	if (rv != CKR_WRONG_RESULT)
		return rv;

	uint8_t confirmed[SHA256_SIZE];
	rv = domain_mac_confirmed_on(domain, session, purpose, parts, count, confirmed);
	if (rv == CKR_OK && !secret_equal(confirmed, sizeof confirmed, mac, SHA256_SIZE))
		rv = CKR_SIGNATURE_INVALID;
	if (rv == CKR_OK)
		domain_note_wrong_result(domain);

	secret_wipe(confirmed, sizeof confirmed);
	return rv;
}

CK_RV domain_mac_check(struct domain *domain, const char *purpose, const struct bytes *parts,
                       size_t count, const uint8_t mac[SHA256_SIZE])
{
	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow(domain_token(domain), &session);
	if (rv != CKR_OK)
		return rv;

	rv = domain_mac_check_on(domain, session, purpose, parts, count, mac);
	token_return(domain_token(domain), session, rv == CKR_SIGNATURE_INVALID ? CKR_OK : rv);
	return rv;
}
