/* Enrolment copies the domain keys to a new token. domain_keys.h lists the token behaviour on which
 * it relies. At protection level trusted the steps are:
 *
 * 1. In the new token, the SO generates the transport key, an RSA-4096 pair of session objects.
 *    Its public key is sent as a SubjectPublicKeyInfo.
 * 2. In a token of the domain, the SO imports that public key as a trusted session object. The user
 *    wraps the three domain keys under it. They are sent back with the domain's id.
 * 3. In the new token, the SO unwraps the keys as public session objects. The user checks that they
 *    give the same id, and copies them to private token objects.
 *
 * This file has the new token's steps, and enrolment_export.c has step 2.
 *
 * A logout destroys a session's private objects but keeps its public ones, so the SO and the user
 * share one session on each token. At level user there is no SO: the user performs all steps, and
 * unwraps the domain keys directly as private token objects.
 *
 * OAEP is used with SHA-1, because that is the hash that tokens have in common (SoftHSM 2.6.1
 * answers CKR_ARGUMENTS_BAD for any other). Collisions of SHA-1 do not weaken OAEP. */
#include "backend/domain/ceremony.h"
#include "backend/domain/domain.h"
#include "backend/domain/domain_keys.h"
#include "backend/domain/domain_pair.h"
#include "backend/domain/own_objects.h"
#include "backend/domain/successor.h"
#include "backend/domain/template.h"
#include "backend/token/answer.h"
#include "backend/token/softhsm_files.h"
#include "common/base/log/log.h"
#include "common/base/secret.h"
#include "common/cryptoki/key/openssl_key.h"
#include <openssl/evp.h>
#include <stdlib.h>

static CK_OBJECT_CLASS public_class = CKO_PUBLIC_KEY;
static CK_KEY_TYPE key_rsa = CKK_RSA;

/* ---- The new token offers a transport key */

struct enrolment {
	struct ceremony ceremony;

	/* The private half of the transport key. */
	CK_OBJECT_HANDLE transport;

	/* True if the token may have other domains. */
	bool is_beside;

	/* True if the enrolment fails unless a received RSA pair is stored. */
	bool needs_pair;

	/* The id of the domain whose keys were received. */
	uint8_t id[DOMAIN_ID_SIZE];

	/* An error message if the keys were stored, but the token's files could not be synced to
	 * disk. Otherwise it is empty. */
	struct complaint sync_failure;
};

static CK_RV make_transport(struct enrolment *enrolment, CK_OBJECT_HANDLE *public_half)
{
	CK_MECHANISM mechanism = { CKM_RSA_PKCS_KEY_PAIR_GEN, NULL, 0 };
	CK_ULONG bits = ENROLMENT_TRANSPORT_BITS;
	CK_BYTE exponent[] = { 1, 0, 1 };

	/* At protection level trusted the SO generates the key, and the SO can create only public
	 * objects. */
	CK_BBOOL is_private = enrolment->ceremony.level != DOMAIN_TRUSTED;
	CK_ATTRIBUTE public_template[] = {
		NO(CKA_TOKEN),
		NO(CKA_PRIVATE),
		YES(CKA_WRAP),
		NO(CKA_ENCRYPT),
		NO(CKA_VERIFY),
		{ CKA_MODULUS_BITS, &bits, sizeof bits },
		{ CKA_PUBLIC_EXPONENT, exponent, sizeof exponent },
	};
	CK_ATTRIBUTE private_template[] = {
		NO(CKA_TOKEN),      { CKA_PRIVATE, &is_private, sizeof is_private },
		YES(CKA_SENSITIVE), NO(CKA_EXTRACTABLE),
		YES(CKA_UNWRAP),    NO(CKA_DECRYPT),
		NO(CKA_SIGN),
	};

	return module_generate_pair(&enrolment->ceremony.module, enrolment->ceremony.session,
	                            &mechanism, public_template, COUNT(public_template),
	                            private_template, COUNT(private_template), public_half,
	                            &enrolment->transport);
}

/* Appends to `out` the SubjectPublicKeyInfo of the public key whose attributes are in `template_`.
 */
static enum err write_public_der(const CK_ATTRIBUTE *template_, CK_ULONG count, struct buf *out)
{
	struct attribute_list list;
	EVP_PKEY *key = attributes_from_template(template_, count, &list) == CKR_OK
	                        ? openssl_key_from_parts(&list)
	                        : NULL;
	bool is_written = openssl_key_write_info(key, out) && !out->failed;
	EVP_PKEY_free(key);
	attribute_list_finish(&list);
	return is_written ? ERR_OK : ERR_NO_MEMORY;
}

/* Generates the transport key, and appends its public key to `der`. A token of the domain will wrap
 * the domain keys under that public key. */
static enum err offer_transport(struct enrolment *enrolment, struct buf *der,
                                struct complaint *complaint)
{
	struct ceremony *ceremony = &enrolment->ceremony;
	CK_OBJECT_HANDLE public_half;
	CK_BYTE n[ENROLMENT_TRANSPORT_BITS / 8 + 1], e[16];
	CK_ATTRIBUTE key[] = {
		{ CKA_MODULUS, n, sizeof n },
		{ CKA_PUBLIC_EXPONENT, e, sizeof e },
		{ CKA_CLASS, &public_class, sizeof public_class },
		{ CKA_KEY_TYPE, &key_rsa, sizeof key_rsa },
	};

	CK_RV rv = make_transport(enrolment, &public_half);
	if (rv == CKR_OK) {
		rv = ceremony->module.p11->C_GetAttributeValue(ceremony->session, public_half, key,
		                                               2);
		/* Confirm the modulus and the exponent with the token. A wrongly read modulus may
		 * be easy to factor, which would reveal the domain keys that are wrapped under it.
		 */
		for (size_t i = 0; rv == CKR_OK && i < 2; i++)
			rv = module_confirm_attribute(
				&ceremony->module, ceremony->session, public_half, key[i].type,
				(struct bytes){ key[i].pValue, key[i].ulValueLen });
		ceremony->module.p11->C_DestroyObject(ceremony->session, public_half);
	}

	if (rv != CKR_OK)
		return module_complain_unfit(&ceremony->module, complaint,
		                             "it can't make an RSA-4096 transport key", rv);
	return write_public_der(key, COUNT(key), der);
}

static enum err check_empty_token(struct ceremony *ceremony, struct complaint *complaint)
{
	enum err err = ceremony_expect_no_domain(ceremony, complaint);
	if (err != ERR_OK)
		return err;
	return ceremony_try_level(ceremony, complaint);
}

/* Checks that a token which may already hold domains can take a further one, and chooses the number
 * of the new domain. */
static enum err check_used_token(struct enrolment *enrolment, struct complaint *complaint)
{
	struct ceremony *ceremony = &enrolment->ceremony;
	struct domain_list list;
	enum err err = ceremony_list_domains(ceremony, &list, complaint);
	if (err != ERR_OK)
		return err;

	ceremony->number = domain_list_choose_number(&list, NULL);
	const struct domain_entry *present = domain_list_find(&list, NULL);
	if (!present)
		return ceremony_try_level(ceremony, complaint);

	enrolment->needs_pair = successor_needs_pair(ceremony, present);
	err = successor_check(ceremony, &list, present, complaint);
	if (err != ERR_OK)
		return err;

	/* Test that the token can hold the new keys. Both functions below do that, but after a
	 * failure ceremony_try_level also suggests protection level user. A new domain must not
	 * have a lower level than the present one, so that advice is right only if the present
	 * level is user. */
	if (present->level == DOMAIN_USER)
		return ceremony_try_level(ceremony, complaint);
	return ceremony_try_keys(ceremony, complaint);
}

static enum err begin_enrolment(const struct token_config *config, const struct secret *so_pin,
                                bool is_beside, struct enrolment **out,
                                struct buf *transport_public_der, struct complaint *complaint)
{
	struct enrolment *enrolment = calloc(1, sizeof *enrolment);
	if (!enrolment)
		return complain(complaint, ERR_NO_MEMORY, "no memory");

	struct ceremony *ceremony = &enrolment->ceremony;
	enrolment->is_beside = is_beside;

	enum err err = ceremony_begin_as_user(config, so_pin, ceremony, complaint);
	if (err == ERR_OK && is_beside)
		err = check_used_token(enrolment, complaint);
	else if (err == ERR_OK)
		err = check_empty_token(ceremony, complaint);
	if (err == ERR_OK)
		err = ceremony_be_maker(ceremony, complaint);
	if (err == ERR_OK)
		err = offer_transport(enrolment, transport_public_der, complaint);

	if (err == ERR_OK)
		*out = enrolment;
	else
		enrolment_destroy(enrolment);
	return err;
}

enum err enrolment_begin(const struct token_config *config, const struct secret *so_pin,
                         struct enrolment **out, struct buf *transport_public_der,
                         struct complaint *complaint)
{
	return begin_enrolment(config, so_pin, false, out, transport_public_der, complaint);
}

enum err enrolment_begin_beside(const struct token_config *config, const struct secret *so_pin,
                                struct enrolment **out, struct buf *transport_public_der,
                                struct complaint *complaint)
{
	return begin_enrolment(config, so_pin, true, out, transport_public_der, complaint);
}

const uint8_t *enrolment_domain_id(const struct enrolment *enrolment)
{
	return enrolment->id;
}

CK_TOKEN_INFO enrolment_token(const struct enrolment *enrolment)
{
	return enrolment->ceremony.module.info;
}

void enrolment_destroy(struct enrolment *enrolment)
{
	if (!enrolment)
		return;

	ceremony_end(&enrolment->ceremony);
	free(enrolment);
}

/* ---- The new token unwraps and stores the domain keys */

/* Reports a failed unwrapping of the domain keys. Tokens differ in their code for a ciphertext that
 * does not decrypt, so all four codes below count as damaged input. Any other code is blamed on the
 * token. */
static enum err complain_unwrap(const struct module *module, struct complaint *complaint, CK_RV rv)
{
	switch (rv) {
	case CKR_WRAPPED_KEY_INVALID:
	case CKR_WRAPPED_KEY_LEN_RANGE:
	case CKR_ENCRYPTED_DATA_INVALID:
	case CKR_ENCRYPTED_DATA_LEN_RANGE:
		return complain(complaint, ERR_DAMAGED,
		                "the token can't unwrap the domain keys, which seem to be wrapped "
		                "for another token or enrolment: %s; enrol again",
		                answer_describe(rv).text);
	default:
		return module_complain_unfit(module, complaint,
		                             "it can't unwrap the domain keys by CKM_RSA_PKCS_OAEP",
		                             rv);
	}
}

static enum err unwrap_keys(struct enrolment *enrolment, struct cursor *in,
                            struct domain_keys *made, struct complaint *complaint)
{
	struct ceremony *ceremony = &enrolment->ceremony;
	for (int i = 0; i < DOMAIN_KEY_COUNT; i++) {
		size_t size;
		const uint8_t *wrapped = cursor_block(in, &size);
		if (!wrapped)
			return complain(complaint, ERR_MALFORMED,
			                "the wrapped domain keys are cut short; enrol again");

		const struct domain_key_origin unwrapped = { DOMAIN_KEY_UNWRAPPED,
			                                     enrolment->transport,
			                                     &domain_pair_mechanism,
			                                     { wrapped, size } };
		CK_RV rv = domain_key_make(&ceremony->module, ceremony->session, (enum domain_key)i,
		                           &unwrapped, made);
		if (rv != CKR_OK)
			return complain_unwrap(&ceremony->module, complaint, rv);
	}
	return ERR_OK;
}

/* The domain's RSA pair, as it was received together with the domain keys. */
struct arrived_pair {
	struct bytes blocks;
	const uint8_t *mac; /* the HMAC of `blocks`, or NULL if no pair was sent */
	struct domain_pair pair;

	/* The wrapped sample keys that follow the pair, with which check_stored tests the two
	 * wrapping keys. The size is 0 if none were sent. */
	struct cursor samples;
};

static enum err unwrap_pair(struct enrolment *enrolment, struct cursor *in,
                            struct arrived_pair *out, struct complaint *complaint)
{
	size_t mac_size = 0;
	*out = (struct arrived_pair){ .mac = NULL };
	if (!in->size)
		return ERR_OK;

	out->blocks.data = cursor_block(in, &out->blocks.size);
	out->mac = cursor_block(in, &mac_size);
	if (!out->blocks.data || !out->mac || mac_size != SHA256_SIZE || in->size)
		return complain(complaint, ERR_MALFORMED,
		                "the wrapped domain keys are followed by extra bytes; enrol again");

	struct cursor blocks = cursor_over(out->blocks.data, out->blocks.size);
	CK_RV rv = domain_pair_unwrap(&enrolment->ceremony, enrolment->transport, &blocks,
	                              &out->pair);
	if (!blocks.failed)
		out->samples = blocks;
	if (rv != CKR_OK)
		log_warn("backend", "domain RSA pair not imported rv=%s", answer_name(rv).text);
	return ERR_OK;
}

/* Verifies the HMAC of the received RSA pair, and stores the pair. The secret domain keys are
 * already stored and work without the pair, so a failure to store it is only logged. */
static enum err keep_pair(struct ceremony *ceremony, const struct domain_keys *keys,
                          struct arrived_pair *arrived, struct complaint *complaint)
{
	uint8_t mac[SHA256_SIZE];
	struct complaint why = { "" };
	if (!arrived->pair.private_half)
		return ERR_OK;

	CK_RV rv = domain_keys_mac(&ceremony->module, ceremony->session, keys,
	                           ENROLMENT_PAIR_PURPOSE, &arrived->blocks, mac);
	if (rv != CKR_OK)
		return module_complain(&ceremony->module, complaint, "its domain key can't sign",
		                       rv);

	if (!secret_equal(mac, sizeof mac, arrived->mac, SHA256_SIZE))
		return complain(complaint, ERR_DAMAGED,
		                "the RSA pair that came with the domain keys is not this domain's; "
		                "enrol again");

	if (domain_pair_keep(ceremony, &arrived->pair, &why) != ERR_OK)
		log_warn("backend", "domain RSA pair not imported reason=\"%s\"", why.text);
	return ERR_OK;
}

static enum err check_id(struct ceremony *ceremony, const struct domain_keys *keys,
                         const uint8_t id[DOMAIN_ID_SIZE], struct complaint *complaint)
{
	uint8_t ours[DOMAIN_ID_SIZE];
	CK_RV rv = domain_keys_id(&ceremony->module, ceremony->session, keys, ours);
	if (rv != CKR_OK)
		return module_complain(&ceremony->module, complaint, "its domain key can't sign",
		                       rv);

	return secret_equal(ours, sizeof ours, id, DOMAIN_ID_SIZE)
	               ? ERR_OK
	               : complain(complaint, ERR_DAMAGED,
	                          "the wrapped domain keys are not those of the domain they name; "
	                          "enrol again");
}

/* Creates the wrapped sample keys with which check_stored tests the stored domain keys. This is
 * needed if the exporting token has sent no samples. It unwraps the domain keys a second time as
 * session objects, and wraps the samples under these copies. */
static enum err make_own_samples(struct enrolment *enrolment, struct cursor in, struct buf *out,
                                 struct complaint *complaint)
{
	struct ceremony *ceremony = &enrolment->ceremony;
	struct domain_keys copy = { .level = ceremony->level,
		                    .number = ceremony->number,
		                    .is_trial = true };

	enum err err = unwrap_keys(enrolment, &in, &copy, complaint);
	if (err == ERR_OK)
		err = ceremony_be_user(ceremony, complaint);

	CK_RV rv = CKR_OK;
	if (err == ERR_OK)
		rv = domain_keys_seal_samples(&ceremony->module, ceremony->session, copy, out);
	domain_keys_destroy(&ceremony->module, ceremony->session, &copy);

	if (rv != CKR_OK)
		return module_complain_unfit(&ceremony->module, complaint,
		                             "the domain keys do not wrap a test key", rv);
	return err;
}

/* Checks that the stored keys have the right values. The two wrapping keys must unwrap the
 * `samples`, and the HMAC key must give the domain's id. */
static enum err check_stored(struct enrolment *enrolment, const struct domain_keys *keys,
                             struct cursor samples, struct complaint *complaint)
{
	struct ceremony *ceremony = &enrolment->ceremony;
	CK_RV rv = domain_keys_open_samples(&ceremony->module, ceremony->session, *keys, samples);
	if (rv != CKR_OK)
		return complain(complaint, ERR_DAMAGED,
		                "the token's copy of the domain keys does not open the domain's "
		                "test keys, and was removed: %s; enrol again",
		                answer_describe(rv).text);

	return check_id(ceremony, keys, enrolment->id, complaint);
}

static enum err store_domain(struct enrolment *enrolment, struct cursor in,
                             struct complaint *complaint)
{
	struct ceremony *ceremony = &enrolment->ceremony;
	struct domain_keys made = { .level = ceremony->level, .number = ceremony->number };
	struct arrived_pair pair = { .mac = NULL };
	const struct cursor wrapped_keys = in;
	struct buf own_samples;
	buf_init(&own_samples, ENROLMENT_SIZE_MAX);

	enum err err = unwrap_keys(enrolment, &in, &made, complaint);
	if (err == ERR_OK)
		err = unwrap_pair(enrolment, &in, &pair, complaint);
	if (err == ERR_OK && !pair.samples.size) {
		err = make_own_samples(enrolment, wrapped_keys, &own_samples, complaint);
		pair.samples = cursor_over(own_samples.data, own_samples.size);
	}

	if (err == ERR_OK)
		err = ceremony_be_user(ceremony, complaint);
	if (err == ERR_OK)
		err = check_id(ceremony, &made, enrolment->id, complaint);
	if (err == ERR_OK)
		err = domain_keys_keep(&ceremony->module, ceremony->session, &made, complaint);
	if (err == ERR_OK)
		err = keep_pair(ceremony, &made, &pair, complaint);
	if (err == ERR_OK)
		err = check_stored(enrolment, &made, pair.samples, complaint);

	buf_finish(&own_samples);

	if (err == ERR_OK && enrolment->needs_pair && pair.mac && !pair.pair.private_half)
		err = complain(
			complaint, ERR_TOKEN,
			"the token has not stored the new domain's RSA pair, although it has that "
			"of the old domain; make sure that it has free space, and enrol it again");

	if (err == ERR_OK)
		return ERR_OK;
	domain_pair_destroy(ceremony, &pair.pair);
	domain_keys_destroy(&ceremony->module, ceremony->session, &made);
	return err;
}

/* Removes the domains whose creation or enrolment was interrupted, and puts the others into `list`.
 * Keys that the operator has created with the vendor's tool (DOMAIN_ADOPTED) are never removed. */
static enum err remove_unfinished(const struct ceremony *ceremony, struct domain_list *list,
                                  struct complaint *complaint)
{
	size_t kept = 0;
	enum err err = ceremony_list_domains(ceremony, list, complaint);

	for (size_t i = 0; err == ERR_OK && i < list->count; i++) {
		const struct domain_entry entry = list->entries[i];
		if (entry.is_unfinished && entry.level != DOMAIN_ADOPTED)
			err = own_objects_remove_domain(&ceremony->module, ceremony->session,
			                                entry.level, entry.number, complaint);
		else
			list->entries[kept++] = entry;
	}

	list->count = kept;
	return err;
}

/* Stores the received domain keys in addition to the token's other domains, unless the token has
 * these keys already. enrolment_begin_beside has listed the domains before. They are listed again,
 * because they may have changed during the long wait for the keys. */
static enum err store_beside(struct enrolment *enrolment, struct cursor in,
                             struct complaint *complaint)
{
	struct ceremony *ceremony = &enrolment->ceremony;
	struct domain_list list;
	enum err err = ceremony_be_user(ceremony, complaint);
	if (err == ERR_OK)
		err = remove_unfinished(ceremony, &list, complaint);
	if (err != ERR_OK || domain_list_find(&list, enrolment->id))
		return err;

	ceremony->number = domain_list_choose_number(&list, NULL);
	err = successor_begin(ceremony, complaint);
	if (err == ERR_OK)
		err = ceremony_be_maker(ceremony, complaint);
	if (err == ERR_OK)
		err = store_domain(enrolment, in, complaint);
	return successor_end(ceremony, err, complaint);
}

enum err enrolment_finish(struct enrolment *enrolment, const void *wrapped, size_t size,
                          struct complaint *complaint)
{
	struct cursor in = cursor_over(wrapped, size);
	size_t id_size = 0;
	bool known = cursor_u32(&in) == ENROLMENT_MAGIC;
	const uint8_t *id = cursor_block(&in, &id_size);
	if (!known || !id || id_size != DOMAIN_ID_SIZE)
		return complain(complaint, ERR_MALFORMED,
		                "the answer does not contain wrapped domain keys; enrol again");

	/* If an earlier call has stored the keys but failed to sync them, the caller may pass the
	 * wrapped keys again. Repeat that error, so that the keys are not stored twice. */
	struct complaint *failure = &enrolment->sync_failure;
	if (*failure->text)
		return complain(complaint, ERR_IO, "%s", failure->text);

	memcpy(enrolment->id, id, DOMAIN_ID_SIZE);
	enum err err = enrolment->is_beside ? store_beside(enrolment, in, complaint)
	                                    : store_domain(enrolment, in, complaint);
	if (err == ERR_OK &&
	    softhsm_sync_tokens(enrolment->ceremony.module.path, failure) != ERR_OK)
		return complain(complaint, ERR_IO, "%s", failure->text);
	return err;
}

/* ---- Testing both sides of an enrolment in one token */

/* Wraps the keys `given` under `transport`, unwraps them into `taken`, and compares the ids. */
static enum err pass_keys(struct enrolment *enrolment, CK_OBJECT_HANDLE transport,
                          const struct domain_keys *given, struct domain_keys *taken,
                          struct complaint *complaint)
{
	struct ceremony *ceremony = &enrolment->ceremony;
	struct buf wrapped;
	size_t id_size = 0;
	buf_init(&wrapped, ENROLMENT_SIZE_MAX);

	enum err err = ceremony_wrap_keys(ceremony, transport, given, &wrapped, complaint);
	struct cursor in = cursor_over(wrapped.data, wrapped.size);
	cursor_u32(&in);
	const uint8_t *id = cursor_block(&in, &id_size);

	if (err == ERR_OK)
		err = unwrap_keys(enrolment, &in, taken, complaint);
	if (err == ERR_OK)
		err = check_id(ceremony, taken, id, complaint);

	buf_finish(&wrapped);
	return err;
}

enum err ceremony_try_transport(struct ceremony *ceremony, struct complaint *complaint)
{
	struct enrolment enrolment = { .ceremony = *ceremony };
	struct domain_keys given = { .level = DOMAIN_USER, .is_trial = true }, taken = given;
	CK_OBJECT_HANDLE transport = 0;
	struct buf der;
	enrolment.ceremony.level = DOMAIN_USER;
	buf_init(&der, ENROLMENT_SIZE_MAX);

	enum err err = offer_transport(&enrolment, &der, complaint);
	if (err == ERR_OK)
		err = ceremony_import_transport(&enrolment.ceremony, der.data, der.size, &transport,
		                                complaint);
	buf_finish(&der);

	if (err == ERR_OK)
		err = domain_keys_generate(&ceremony->module, ceremony->session, &given, complaint);
	if (err == ERR_OK)
		err = pass_keys(&enrolment, transport, &given, &taken, complaint);

	domain_keys_destroy(&ceremony->module, ceremony->session, &given);
	domain_keys_destroy(&ceremony->module, ceremony->session, &taken);
	ceremony_destroy(ceremony, transport);
	ceremony_destroy(ceremony, enrolment.transport);
	return err;
}
