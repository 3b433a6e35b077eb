/* The exporting side of an enrolment, which is step 2 in enrolment.c. A token of the domain imports
 * the new token's public transport key, and wraps the domain keys and their RSA pair under it. */
#include "backend/domain/ceremony.h"
#include "backend/domain/domain.h"
#include "backend/domain/domain_keys.h"
#include "backend/domain/domain_pair.h"
#include "backend/domain/template.h"
#include "backend/token/answer.h"
#include "common/base/log/log.h"
#include "common/base/secret.h"
#include "common/cryptoki/key/openssl_key.h"
#include <openssl/evp.h>
#include <openssl/core_names.h>

static CK_OBJECT_CLASS public_class = CKO_PUBLIC_KEY;
static CK_KEY_TYPE key_rsa = CKK_RSA;

enum err ceremony_import_transport(struct ceremony *ceremony, const void *der, size_t size,
                                   CK_OBJECT_HANDLE *out, struct complaint *complaint)
{
	CK_BYTE n[2048], e[16];
	size_t n_size, e_size;

	EVP_PKEY *key = size <= ENROLMENT_SIZE_MAX
	                        ? openssl_key_from_info((struct bytes){ der, size }, true)
	                        : NULL;
	bool good = key && EVP_PKEY_is_a(key, "RSA") &&
	            EVP_PKEY_get_bits(key) >= ENROLMENT_TRANSPORT_BITS &&
	            openssl_key_copy_number(key, OSSL_PKEY_PARAM_RSA_N, n, sizeof n, &n_size) &&
	            openssl_key_copy_number(key, OSSL_PKEY_PARAM_RSA_E, e, sizeof e, &e_size);
	EVP_PKEY_free(key);

	if (!good)
		return complain(
			complaint, ERR_MALFORMED,
			"the new token's transport key is not an RSA key of at least %d bits",
			ENROLMENT_TRANSPORT_BITS);

	CK_ATTRIBUTE template_[] = {
		{ CKA_CLASS, &public_class, sizeof public_class },
		{ CKA_KEY_TYPE, &key_rsa, sizeof key_rsa },
		NO(CKA_TOKEN),
		NO(CKA_PRIVATE),
		YES(CKA_WRAP),
		NO(CKA_ENCRYPT),
		NO(CKA_VERIFY),
		{ CKA_MODULUS, n, n_size },
		{ CKA_PUBLIC_EXPONENT, e, e_size },
		YES(CKA_TRUSTED),
	};
	CK_ULONG count = COUNT(template_) - (ceremony->user == CKU_SO ? 0 : 1);

	CK_RV rv = module_create_object(&ceremony->module, ceremony->session, template_, count,
	                                out);
	if (rv == CKR_OK)
		rv = module_confirm_attribute(&ceremony->module, ceremony->session, *out,
		                              CKA_MODULUS, (struct bytes){ n, n_size });
	return rv == CKR_OK ? ERR_OK
	                    : module_complain_unfit(&ceremony->module, complaint,
	                                            "it can't import the transport key", rv);
}

enum err ceremony_wrap_keys(struct ceremony *ceremony, CK_OBJECT_HANDLE transport,
                            const struct domain_keys *keys, struct buf *out,
                            struct complaint *complaint)
{
	uint8_t id[DOMAIN_ID_SIZE];
	CK_RV rv = domain_keys_id(&ceremony->module, ceremony->session, keys, id);
	buf_add_u32(out, ENROLMENT_MAGIC);
	buf_add_block(out, id, sizeof id);

	for (int i = 0; rv == CKR_OK && i < DOMAIN_KEY_COUNT; i++) {
		CK_BYTE wrapped[2048];
		CK_ULONG size = sizeof wrapped;
		rv = ceremony->module.p11->C_WrapKey(ceremony->session, &domain_pair_mechanism,
		                                     transport, keys->key[i], wrapped, &size);
		if (rv == CKR_OK)
			buf_add_block(out, wrapped, size);
	}

	if (rv != CKR_OK && keys->level == DOMAIN_ADOPTED)
		return complain(complaint, ERR_CONFIG,
		                "the token refuses to export its adopted domain keys: %s. Copy "
		                "them to the other token with the "
		                "tool of their maker, and run there: cratond -c FILE domain adopt",
		                answer_describe(rv).text);
	if (rv != CKR_OK)
		return module_complain_unfit(&ceremony->module, complaint,
		                             "it can't wrap the domain keys by CKM_RSA_PKCS_OAEP",
		                             rv);
	return out->failed ? complain(complaint, ERR_NO_MEMORY, "no memory") : ERR_OK;
}

/* Appends the domain's RSA pair, if the token has one, to the wrapped domain keys in `out`. An HMAC
 * under the domain key follows, by which the new token knows that the pair comes from the domain.
 * The authenticated data ends with a sample key wrapped under each of the two wrapping keys. */
static CK_RV add_pair(struct ceremony *ceremony, CK_OBJECT_HANDLE transport,
                      CK_OBJECT_HANDLE courier, const struct domain_keys *keys, struct buf *out)
{
	struct domain_pair pair;
	struct buf blocks;
	uint8_t mac[SHA256_SIZE];

	CK_RV rv = domain_pair_find(&ceremony->module, ceremony->session, keys->level, keys->number,
	                            &pair);
	if (rv != CKR_OK || !pair.private_half)
		return rv;

	buf_init(&blocks, ENROLMENT_SIZE_MAX);
	rv = domain_pair_wrap(ceremony, &pair, courier, transport, &blocks);
	if (rv == CKR_OK)
		rv = domain_keys_seal_samples(&ceremony->module, ceremony->session, *keys, &blocks);
	if (rv == CKR_OK && blocks.failed)
		rv = CKR_HOST_MEMORY;
	if (rv == CKR_OK)
		rv = domain_keys_mac(&ceremony->module, ceremony->session, keys,
		                     ENROLMENT_PAIR_PURPOSE,
		                     &(struct bytes){ blocks.data, blocks.size }, mac);

	if (rv == CKR_OK) {
		buf_add_block(out, blocks.data, blocks.size);
		buf_add_block(out, mac, sizeof mac);
	}

	buf_finish(&blocks);
	return rv;
}

/* Wraps the domain keys, and with `takes_pair` also the RSA pair, under the transport key in `der`.
 * At protection level trusted only a trusted key can wrap the domain keys, so the SO logs in to
 * import the transport key. A token's failure to export the pair is only logged. */
static enum err admit_in(struct ceremony *ceremony, const void *der, size_t size, bool takes_pair,
                         struct buf *wrapped, struct complaint *complaint)
{
	CK_OBJECT_HANDLE transport = 0, courier = 0;
	struct domain_keys keys;
	CK_RV rv = CKR_OK;

	enum err err = ceremony_find_keys(ceremony, &keys, complaint);
	if (err == ERR_OK)
		err = domain_keys_check(&ceremony->module, ceremony->session, &keys, false,
		                        complaint);

	ceremony->level = keys.level;
	if (err == ERR_OK && keys.level == DOMAIN_TRUSTED)
		err = ceremony_be_so(ceremony, complaint);
	if (err == ERR_OK)
		err = ceremony_import_transport(ceremony, der, size, &transport, complaint);
	if (err == ERR_OK && takes_pair)
		rv = domain_pair_make_courier(ceremony, &courier);

	if (err == ERR_OK && keys.level == DOMAIN_TRUSTED)
		err = ceremony_be_user(ceremony, complaint);
	/* A logout invalidates the handles of private objects, so search for the domain keys again.
	 */
	if (err == ERR_OK)
		err = domain_keys_find_at(&ceremony->module, ceremony->session, keys.level,
		                          keys.number, &keys, complaint);
	if (err == ERR_OK)
		err = ceremony_wrap_keys(ceremony, transport, &keys, wrapped, complaint);

	if (err != ERR_OK || !takes_pair)
		return err;

	if (rv == CKR_OK)
		rv = add_pair(ceremony, transport, courier, &keys, wrapped);
	if (rv != CKR_OK)
		log_warn("backend", "domain RSA pair not exported rv=%s", answer_name(rv).text);
	return wrapped->failed ? complain(complaint, ERR_NO_MEMORY, "no memory") : ERR_OK;
}

/* Makes the ceremony use the domain `id`. Returns ERR_NOT_FOUND if the token does not hold it. */
static enum err require_domain(struct ceremony *ceremony, const uint8_t *id,
                               struct complaint *complaint)
{
	struct domain_keys keys;
	uint8_t found[DOMAIN_ID_SIZE];
	ceremony->preferred_domain = id;

	enum err err = ceremony_find_keys(ceremony, &keys, complaint);
	if (err != ERR_OK)
		return err;

	CK_RV rv = domain_keys_id(&ceremony->module, ceremony->session, &keys, found);
	if (rv != CKR_OK)
		return module_complain(&ceremony->module, complaint, "its domain key can't sign",
		                       rv);
	if (memcmp(found, id, sizeof found) != 0)
		return domain_complain_absent(id, complaint);
	return ERR_OK;
}

enum err domain_admit_id(const struct token_config *config, const struct secret *so_pin,
                         const uint8_t *id, const void *transport_public_der, size_t size,
                         bool takes_pair, struct buf *wrapped, struct complaint *complaint)
{
	struct ceremony ceremony;
	enum err err = ceremony_begin_as_user(config, so_pin, &ceremony, complaint);
	if (err == ERR_OK && id)
		err = require_domain(&ceremony, id, complaint);
	if (err == ERR_OK)
		err = admit_in(&ceremony, transport_public_der, size, takes_pair, wrapped,
		               complaint);
	ceremony_end(&ceremony);
	return err;
}

enum err domain_admit(const struct token_config *config, const struct secret *so_pin,
                      const void *transport_public_der, size_t size, bool takes_pair,
                      struct buf *wrapped, struct complaint *complaint)
{
	return domain_admit_id(config, so_pin, NULL, transport_public_der, size, takes_pair,
	                       wrapped, complaint);
}
