#include "backend/survey/option_trial.h"
#include "backend/key/physical.h"
#include "backend/key/resident/source_key.h"
#include "backend/key/use/operate.h"
#include "backend/key/wrap.h"
#include "backend/survey/question/question_keys.h"
#include "backend/survey/question/question_reference.h"
#include "backend/token/answer.h"
#include "common/cryptoki/arithmetic/mgf.h"
#include "common/cryptoki/mechanism/mechanism.h"
#include <openssl/err.h>
#include <stdlib.h>
#include <string.h>

/* The random test value begins with this text, so that its signature cannot be valid for any real
 * message. */
#define TEST_PREFIX "craton option"
#define TEST_SIZE 32

/* The test value for OAEP is shorter, because it must fit a short modulus, and also serves as an
 * AES key to unwrap. */
#define OAEP_TEST_SIZE 16

/* The two calls that a trial compares. `with` has the application's options, and `without` lacks
 * the ones under test. `key` is the key in the token, and `known` is the same key for OpenSSL. */
struct option_calls {
	struct option_trial *trial;
	struct question_input with, without;
	const struct loaded_key *key;
	struct fixed_key known;
};

/* ---- The two calls */

static void copy_mechanism(const Craton__Mechanism *mechanism, struct question_input *out)
{
	out->row = mechanism_find(mechanism->type);
	out->mechanism = *mechanism;

	if (question_form(out->row) == FORM_OAEP) {
		out->oaep = *mechanism->oaep;
		out->mechanism.oaep = &out->oaep;
	} else if (question_form(out->row) == FORM_RSA_AES) {
		out->oaep = *mechanism->rsa_aes->oaep;
		out->parameter.rsa_aes = *mechanism->rsa_aes;
		out->parameter.rsa_aes.aes_bits = 256;
		out->parameter.rsa_aes.oaep = &out->oaep;
		out->mechanism.rsa_aes = &out->parameter.rsa_aes;
	} else if (question_form(out->row) == FORM_PSS) {
		out->parameter.pss = *mechanism->pss;
		out->mechanism.pss = &out->parameter.pss;
	} else if (question_form(out->row) == FORM_EDDSA) {
		out->parameter.eddsa = *mechanism->eddsa;
		out->mechanism.eddsa = &out->parameter.eddsa;
	} else if (question_form(out->row) == FORM_GCM) {
		out->parameter.gcm = *mechanism->gcm;
		out->mechanism.gcm = &out->parameter.gcm;
	}
}

static void remove_options(struct option_calls *calls, unsigned options)
{
	struct question_input *without = &calls->without;
	if (options & OPTION_OAEP_LABEL)
		without->oaep.label.len = 0;
	if (options & OPTION_OAEP_HASH)
		without->oaep.hash = CKM_SHA_1;
	if (options & (OPTION_OAEP_HASH | OPTION_OAEP_MASK))
		without->oaep.mgf = mgf_of_hash(without->oaep.hash);
	if (options & OPTION_PSS_MASK)
		without->parameter.pss.mgf = mgf_of_hash(without->parameter.pss.hash);

	/* The call `without` gets neither an EdDSA context nor prehashing, because OpenSSL 3.0 has
	 * to compute or check it, and supports neither. The call `with` keeps only the option under
	 * test, so that the two calls differ in nothing else. */
	if (options & (OPTION_CONTEXT | OPTION_PREHASH))
		without->mechanism.parameter_case = CRATON__MECHANISM__PARAMETER__NOT_SET;
	if (options == OPTION_CONTEXT)
		calls->with.parameter.eddsa.prehashed = false;
	if (options == OPTION_PREHASH)
		calls->with.parameter.eddsa.context.len = 0;
}

/* Prepares calls->with and calls->without. Both get the same new random test value, and they differ
 * only in the set `options`. */
static void prepare_calls(struct option_calls *calls, unsigned options)
{
	const Craton__Mechanism *mechanism = calls->trial->mechanism;
	copy_mechanism(mechanism, &calls->with);
	copy_mechanism(mechanism, &calls->without);
	remove_options(calls, options);

	struct blob text = { TEST_SIZE, TEST_PREFIX };
	random_bytes(text.data + sizeof TEST_PREFIX, TEST_SIZE - sizeof TEST_PREFIX);
	if (calls->with.oaep.hash)
		text.size = OAEP_TEST_SIZE;

	/* The input must have the size of a digest for raw PSS, and on some tokens also for EdDSA
	 * with prehashing. */
	calls->with.data = text;
	if (mechanism->type == CKM_RSA_PKCS_PSS)
		reference_compute_hash(mechanism->pss->hash, &text, &calls->with.data);
	else if (options == OPTION_PREHASH)
		calls->with.data.size = hash_facts(CKM_SHA512)->size;
	calls->without.data = calls->with.data;
}

/* Calls the token with the mechanism that has the options (calls->with). `result` is the signature
 * to verify, or else receives the output. */
static CK_RV call_token(const struct option_calls *calls, Craton__CryptKind kind,
                        const struct blob *data, struct blob *result)
{
	CK_MECHANISM *mechanism;
	CK_RV rv = mechanism_from_wire(calls->with.row, &calls->with.mechanism, false, NULL,
	                               &mechanism);
	if (rv != CKR_OK)
		return rv;

	struct buf output;
	buf_init(&output, BLOB_SIZE_MAX);
	rv = operate(domain_token(calls->trial->domain), kind, mechanism, calls->key, data->data,
	             data->size, result->data, result->size, &output);
	if (rv == CKR_OK && output.size)
		blob_add(result, output.data, output.size);

	buf_finish(&output);
	free(mechanism);
	return rv;
}

/* ---- Signatures */

/* Lets the token sign with the option under test, such as an EdDSA context. Sets *is_ignored if
 * OpenSSL verifies the signature without that option. */
static CK_RV try_signing(struct option_calls *calls, bool *is_ignored)
{
	struct blob signature = { 0 };
	CK_RV rv = call_token(calls, CRATON__CRYPT_KIND__SIGN, &calls->with.data, &signature);
	if (rv != CKR_OK)
		return rv;

	enum verdict plain = reference_check_signature(&calls->without, &calls->known, &signature);
	*is_ignored = plain == VERDICT_RIGHT;
	return CKR_OK;
}

/* Signs in software without the option under test, such as an EdDSA context, and lets the token
 * verify with that option. Sets *is_ignored if the token accepts the signature. */
static CK_RV try_verifying(struct option_calls *calls, bool *is_ignored)
{
	struct blob signature;
	if (!reference_sign(&calls->without, &calls->known, &signature))
		return CKR_MECHANISM_INVALID;

	CK_RV rv = call_token(calls, CRATON__CRYPT_KIND__VERIFY, &calls->with.data, &signature);
	*is_ignored = rv == CKR_OK;
	return rv == CKR_SIGNATURE_INVALID ? CKR_OK : rv;
}

static CK_RV try_signature_options(struct option_calls *calls)
{
	struct option_trial *trial = calls->trial;
	unsigned options = option_list(trial->mechanism);
	CK_RV rv = CKR_OK;

	for (unsigned option = 1; rv == CKR_OK && option <= options; option <<= 1) {
		if (!(option & options))
			continue;

		bool is_ignored = false;
		prepare_calls(calls, option);
		if (trial->use == CKF_SIGN)
			rv = try_signing(calls, &is_ignored);
		else
			rv = try_verifying(calls, &is_ignored);
		if (is_ignored)
			trial->ignored |= option;
	}
	return rv;
}

/* ---- OAEP
 *
 * A token may ignore several options at once, so these trials go through all subsets of them. */

/* Returns the subset of `options` that follows `subset` in descending order. The last is 0. */
static unsigned get_next_subset(unsigned subset, unsigned options)
{
	return (subset - 1) & options;
}

static CK_RV unwrap_test_key(const struct option_calls *calls, const struct blob *wrapped)
{
	Craton__Object *object = question_create_template(CKK_AES, 0);
	if (!object)
		return CKR_HOST_MEMORY;

	CK_MECHANISM *mechanism = NULL;
	CK_RV rv = mechanism_from_wire(calls->with.row, &calls->with.mechanism, false, NULL,
	                               &mechanism);
	if (rv == CKR_OK)
		rv = unwrap_key(calls->trial->domain, mechanism, calls->key, wrapped->data,
		                wrapped->size, object);

	struct id id;
	id_from_bytes(&id, object->id.data, object->id.len);
	key_cache_remove(calls->trial->cache, &id);
	craton__object__free_unpacked(object, NULL);
	free(mechanism);
	return rv;
}

/* Encrypts in software without the options `removed`, and lets the token decrypt or unwrap the
 * result with all options. Returns the token's code. */
static CK_RV open_ciphertext(struct option_calls *calls, unsigned removed)
{
	struct blob encrypted, decrypted = { 0 };
	prepare_calls(calls, removed);
	if (!reference_encrypt(&calls->without, &calls->known, &calls->with.data, &encrypted))
		return CKR_MECHANISM_PARAM_INVALID;

	if (calls->trial->use == CKF_UNWRAP)
		return unwrap_test_key(calls, &encrypted);
	return call_token(calls, CRATON__CRYPT_KIND__DECRYPT, &encrypted, &decrypted);
}

/* Returns true if OpenSSL can encrypt the test value with the application's parameter. Its policy
 * may forbid the hash, or the key may be too short for the test value. */
static bool can_reference_encrypt(const struct option_calls *calls)
{
	struct blob encrypted;
	return reference_encrypt(&calls->with, &calls->known, &calls->with.data, &encrypted);
}

/* Returns true if `rv` may mean that the token has found the ciphertext invalid. Some tokens say
 * that with CKR_DEVICE_ERROR. */
static bool may_reject_ciphertext(CK_RV rv)
{
	return rv == CKR_DEVICE_ERROR ||
	       (answer_is_refusal(rv) && rv != CKR_MECHANISM_PARAM_INVALID);
}

/* Finds the OAEP options (label, hash and MGF) that the token ignores when it decrypts or unwraps.
 * If the token accepts a correct ciphertext, it has used the right hash and MGF. But it may have
 * skipped the comparison of the label. So it first gets a ciphertext that was made without the
 * label, which it must reject. */
static CK_RV try_opening(struct option_calls *calls)
{
	unsigned options = option_list(calls->trial->mechanism);
	calls->trial->is_for_this_call_only = !can_reference_encrypt(calls);
	if (calls->trial->is_for_this_call_only)
		return CKR_OK;

	if (options & OPTION_OAEP_LABEL) {
		CK_RV label_rv = open_ciphertext(calls, OPTION_OAEP_LABEL);
		if (label_rv == CKR_OK)
			calls->trial->ignored = OPTION_OAEP_LABEL;
		if (!may_reject_ciphertext(label_rv))
			return label_rv;
	}

	CK_RV rv = open_ciphertext(calls, 0);
	if (!may_reject_ciphertext(rv))
		return rv;

	for (unsigned subset = options; subset; subset = get_next_subset(subset, options)) {
		if (subset != OPTION_OAEP_LABEL && open_ciphertext(calls, subset) == CKR_OK) {
			calls->trial->ignored = subset;
			return CKR_OK;
		}
	}
	return rv;
}

/* Finds the OAEP options (label, hash and MGF) that the token ignores when it encrypts. If OpenSSL
 * cannot decrypt the token's ciphertext, it tries again with each subset of the options left out.
 * The subset that works is the ignored one. If none works, all options count as ignored, but that
 * finding is not applied to other calls. */
static CK_RV try_encrypting(struct option_calls *calls)
{
	if (!can_reference_encrypt(calls))
		return CKR_MECHANISM_PARAM_INVALID;

	struct blob encrypted = { 0 }, decrypted;
	CK_RV rv = call_token(calls, CRATON__CRYPT_KIND__ENCRYPT, &calls->with.data, &encrypted);
	if (rv != CKR_OK || reference_decrypt(&calls->with, &calls->known, &encrypted, &decrypted))
		return rv;

	unsigned options = option_list(calls->trial->mechanism);
	unsigned subset = options;
	for (; subset; subset = get_next_subset(subset, options)) {
		prepare_calls(calls, subset);
		if (reference_decrypt(&calls->without, &calls->known, &encrypted, &decrypted))
			break;
	}

	calls->trial->ignored = subset ? subset : options;
	calls->trial->is_for_this_call_only = !subset;
	return CKR_OK;
}

/* ---- Secret keys */

/* Encrypts the same data with two different IVs. If the ciphertexts are equal, the token ignores
 * the IV. */
static CK_RV try_iv(struct option_calls *calls)
{
	struct question_input *with = &calls->with;
	if (with->mechanism.raw.len > sizeof with->iv)
		return CKR_MECHANISM_PARAM_INVALID;
	with->mechanism.raw.data = with->iv;

	struct blob first = { 0 }, second = { 0 };
	CK_RV rv = call_token(calls, CRATON__CRYPT_KIND__ENCRYPT, &with->data, &first);
	with->iv[0] ^= 1;
	if (rv == CKR_OK)
		rv = call_token(calls, CRATON__CRYPT_KIND__ENCRYPT, &with->data, &second);

	if (rv == CKR_OK && memcmp(first.data, second.data, first.size) == 0)
		calls->trial->ignored = option_list_for_use(calls->trial->mechanism, CKF_WRAP);
	return rv;
}

/* Encrypts with GCM, and checks that the tag has the requested length. The trial uses a random IV,
 * because the application's IV must not be used twice. An IV of zeros is kept, because it asks some
 * tokens to choose the IV themselves. */
static CK_RV try_tag_length(struct option_calls *calls)
{
	struct question_input *with = &calls->with;
	Craton__GcmParameter *gcm = &with->parameter.gcm;
	if (bytes_skip_zeros(bytes_of_field(gcm->iv)).size)
		random_bytes(with->iv, sizeof with->iv);
	gcm->iv.data = with->iv;
	if (gcm->iv.len > sizeof with->iv) {
		gcm->iv.len = sizeof with->iv;
		gcm->iv_bits = 8 * sizeof with->iv;
	}

	struct blob encrypted = { 0 };
	CK_RV rv = call_token(calls, CRATON__CRYPT_KIND__ENCRYPT, &with->data, &encrypted);
	if (rv == CKR_OK && encrypted.size != with->data.size + gcm->tag_bits / 8)
		calls->trial->ignored = OPTION_TAG_LENGTH;
	secret_wipe(&encrypted, sizeof encrypted);
	return rv;
}

/* ---- Keys */

CK_RV option_try_resident_key(struct option_trial *trial, const struct loaded_key *key)
{
	struct option_calls calls = { .trial = trial, .key = key };
	calls.known.type = object_number(key->object, CKA_KEY_TYPE, KEY_TYPE_NONE);
	calls.known.shared_parts = object_list(key->object);
	calls.known.pair = source_key_get_public_key(key->resident);
	prepare_calls(&calls, 0);

	CK_RV rv;
	if (trial->use == CKF_SIGN)
		rv = try_signature_options(&calls);
	else if (trial->mechanism->parameter_case == CRATON__MECHANISM__PARAMETER_RAW)
		rv = try_iv(&calls);
	else if (trial->use == CKF_ENCRYPT)
		rv = try_tag_length(&calls);
	else
		rv = try_opening(&calls);

	/* Clear OpenSSL's error queue, because this thread's TLS connection uses the same queue. */
	ERR_clear_error();
	return rv;
}

/* Loads the public key `object` into the token, runs the trial with it, and removes it again. Takes
 * ownership of `object`. */
static CK_RV try_public_object(struct option_calls *calls, Craton__Object *object)
{
	struct key_cache *cache = calls->trial->cache;
	struct id id;
	struct loaded_key *key;
	id_from_bytes(&id, object->id.data, object->id.len);
	CK_RV rv = key_cache_load(cache, key_cache_epoch(cache), object, &key);
	if (rv != CKR_OK)
		return rv;

	calls->key = key;
	rv = calls->trial->use == CKF_VERIFY ? try_signature_options(calls) : try_encrypting(calls);

	key_cache_return(cache, key);
	key_cache_remove(cache, &id);
	return rv;
}

CK_RV option_try_public_key(struct option_trial *trial, const struct attribute_list *like)
{
	struct option_calls calls = { .trial = trial };
	prepare_calls(&calls, 0);

	const struct question_call call = {
		.row = calls.with.row,
		.mechanism = trial->mechanism,
		.use = trial->use,
		.key = like,
	};
	struct question_set questions;
	question_classify(&call, &questions);
	struct question question = question_from_id(questions.ids[0]);

	Craton__Object *object = question_create_public_key(&question, &calls.known);
	CK_RV rv = object ? try_public_object(&calls, object) : CKR_KEY_TYPE_INCONSISTENT;

	fixed_key_finish(&calls.known);
	ERR_clear_error();
	return rv;
}
