/* Computes and checks HMACs with the domain's HMAC key, in the token. */
#include "backend/domain/domain_keys.h"
#include "backend/domain/domain_private.h"
#include "backend/domain/mac_sessions.h"
#include "backend/token/answer.h"
#include "common/base/secret.h"
#include <string.h>

/* Builds the input of an HMAC: the SHA-256 hashes of the purpose and of each part, concatenated.
 * All hashes have the same length, so different lists of parts give different inputs. The input is
 * also short, however long the parts are. */
static void frame_input(const char *purpose, const struct bytes *parts, size_t count,
                        struct buf *out)
{
	struct bytes name = { purpose, strlen(purpose) };
	uint8_t *hash = buf_extend(out, SHA256_SIZE);
	if (hash)
		sha256(&name, 1, hash);

	for (size_t i = 0; i < count; i++) {
		hash = buf_extend(out, SHA256_SIZE);
		if (hash)
			sha256(&parts[i], 1, hash);
	}
}

/* Computes one HMAC with `key` on `session`. A `key` of 0 means that C_SignInit has already been
 * called on the session. */
static CK_RV mac_with(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                      const char *purpose, const struct bytes *parts, size_t count,
                      uint8_t out[SHA256_SIZE])
{
	CK_MECHANISM mechanism = { CKM_SHA256_HMAC, NULL, 0 };
	CK_ULONG size = SHA256_SIZE;
	struct buf framed;
	buf_init(&framed, (count + 1) * SHA256_SIZE);
	frame_input(purpose, parts, count, &framed);

	CK_RV rv = CKR_OK;
	if (framed.failed)
		rv = CKR_HOST_MEMORY;
	else if (key)
		rv = p11->C_SignInit(session, &mechanism, key);
	if (rv == CKR_OK)
		rv = p11->C_Sign(session, framed.data, framed.size, out, &size);
	token_note_step();

	if (rv == CKR_OK && size != SHA256_SIZE)
		rv = CKR_DEVICE_ERROR;

	buf_finish(&framed);
	return rv;
}

/* Computes the HMAC twice, and returns CKR_WRONG_RESULT if the two results differ. */
static CK_RV mac_twice_with(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                            const char *purpose, const struct bytes *part, uint8_t out[SHA256_SIZE])
{
	uint8_t again[SHA256_SIZE];
	size_t count = part ? 1 : 0;

	CK_RV rv = mac_with(p11, session, key, purpose, part, count, out);
	if (rv == CKR_OK)
		rv = mac_with(p11, session, key, purpose, part, count, again);
	if (rv == CKR_OK && !secret_equal(out, SHA256_SIZE, again, sizeof again))
		rv = CKR_WRONG_RESULT;

	secret_wipe(again, sizeof again);
	return rv;
}

/* Computes an HMAC with the HMAC key in `keys`. To detect a wrong result of the token, it computes
 * the HMAC twice, and starts over once if the results differ. domain_mac_confirmed also has the
 * token compute the domain's id as a known-answer test, but here that id may not be known yet. */
CK_RV domain_keys_mac(const struct module *module, CK_SESSION_HANDLE session,
                      const struct domain_keys *keys, const char *purpose, const struct bytes *part,
                      uint8_t out[SHA256_SIZE])
{
	CK_RV rv = mac_twice_with(module->p11, session, keys->key[DOMAIN_MAC], purpose, part, out);
	if (rv == CKR_WRONG_RESULT)
		rv = mac_twice_with(module->p11, session, keys->key[DOMAIN_MAC], purpose, part,
		                    out);
	return rv;
}

CK_RV domain_keys_id(const struct module *module, CK_SESSION_HANDLE session,
                     const struct domain_keys *keys, uint8_t out[SHA256_SIZE])
{
	return domain_keys_mac(module, session, keys, DOMAIN_ID_PURPOSE, NULL, out);
}

/* Computes the HMAC on a session on which C_SignInit was called in advance. Returns false if there
 * is no such session, or if C_Sign fails, perhaps because the token has ended the waiting
 * operation. The caller then computes the HMAC in the normal way. */
static bool mac_on_prepared(struct domain *domain, const char *purpose, const struct bytes *parts,
                            size_t count, uint8_t out[SHA256_SIZE])
{
	CK_SESSION_HANDLE session;
	if (!mac_sessions_take(domain_mac_sessions(domain), &session))
		return false;

	CK_RV rv = mac_with(token_functions(domain_token(domain)), session, 0, purpose, parts,
	                    count, out);
	token_return(domain_token(domain), session, rv);
	return rv == CKR_OK;
}

CK_RV domain_mac_on(struct domain *domain, CK_SESSION_HANDLE session, const char *purpose,
                    const struct bytes *parts, size_t count, uint8_t out[SHA256_SIZE])
{
	CK_OBJECT_HANDLE key;
	if (mac_on_prepared(domain, purpose, parts, count, out))
		return CKR_OK;

	CK_RV rv = domain_key_handle(domain, session, DOMAIN_MAC, &key);
	if (rv != CKR_OK)
		return rv;
	return mac_with(token_functions(domain_token(domain)), session, key, purpose, parts, count,
	                out);
}

CK_RV domain_mac(struct domain *domain, const char *purpose, const struct bytes *parts,
                 size_t count, uint8_t out[SHA256_SIZE])
{
	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow(domain_token(domain), &session);
	if (rv != CKR_OK)
		return rv;

	rv = domain_mac_on(domain, session, purpose, parts, count, out);
	token_return(domain_token(domain), session, rv);
	return rv;
}

CK_RV domain_try_mac(struct domain *domain)
{
	struct token *token = domain_token(domain);
	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow(token, &session);
	if (rv != CKR_OK)
		return rv;

	CK_OBJECT_HANDLE key;
	uint8_t id[DOMAIN_ID_SIZE];
	rv = domain_key_handle(domain, session, DOMAIN_MAC, &key);
	if (rv == CKR_OK)
		rv = mac_with(token_functions(token), session, key, DOMAIN_ID_PURPOSE, NULL, 0, id);

	token_return(token, session, rv);
	return rv;
}

CK_RV domain_keys_confirm_id(struct domain *domain, CK_SESSION_HANDLE session,
                             const struct domain_keys *keys)
{
	const struct module *module = token_module(domain_token(domain));
	uint8_t id[DOMAIN_ID_SIZE];

	CK_RV rv = mac_with(module->p11, session, keys->key[DOMAIN_MAC], DOMAIN_ID_PURPOSE, NULL, 0,
	                    id);
	if (rv != CKR_OK || memcmp(id, domain_id(domain), sizeof id) == 0)
		return rv;

	/* The id differs. Either the token holds other keys now, or it has computed wrongly this
	 * once. Compute the id again to find out which. */
	rv = domain_keys_id(module, session, keys, id);
	if (rv == CKR_OK && memcmp(id, domain_id(domain), sizeof id) != 0)
		return CKR_TOKEN_NOT_RECOGNIZED;
	if (rv == CKR_OK)
		domain_note_wrong_result(domain);
	return rv;
}

/* ---- HMACs that are protected against wrong results of the token. Computing an HMAC twice reveals
 * a transient fault. A lasting fault may give the same wrong result twice, so the token must also
 * compute the domain's id, which is a known HMAC under the same key. */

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
