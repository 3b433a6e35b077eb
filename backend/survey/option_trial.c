#include "backend/survey/option_trial.h"
#include "backend/key/physical.h"
#include "backend/key/resident/source_key.h"
#include "backend/key/use/operate.h"
#include "backend/survey/question/question_keys.h"
#include "backend/survey/question/question_reference.h"
#include "backend/token/answer.h"
#include "common/cryptoki/mechanism.h"
#include <openssl/err.h>
#include <stdlib.h>
#include <string.h>

/* The prefix keeps a signature of the test value from meaning anything elsewhere. */
#define TEST_PREFIX "craton option"
#define TEST_RANDOM_SIZE 16

/* One call with the option and one without it, and the key for the token and for OpenSSL. */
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

/* The two calls must differ in one option only. OpenSSL 3.0 has only plain EdDSA, so a trial of the
 * context also clears the prehash flag in `with`, and vice versa. */
static void remove_option(struct option_calls *calls)
{
	struct question_input *without = &calls->without;
	switch (calls->trial->option) {
	case OPTION_OAEP_LABEL:
		without->oaep.label.len = 0;
		break;
	case OPTION_OAEP_HASH:
		without->oaep.hash = CKM_SHA_1;
		without->oaep.mgf = CKG_MGF1_SHA1;
		break;
	case OPTION_OAEP_MASK:
		without->oaep.mgf = question_mgf_of_hash(without->oaep.hash);
		break;
	case OPTION_PSS_MASK:
		without->parameter.pss.mgf = question_mgf_of_hash(without->parameter.pss.hash);
		break;
	case OPTION_CONTEXT:
		calls->with.parameter.eddsa.prehashed = false;
		without->mechanism.parameter_case = CRATON__MECHANISM__PARAMETER__NOT_SET;
		break;
	case OPTION_PREHASH:
		calls->with.parameter.eddsa.context.len = 0;
		without->mechanism.parameter_case = CRATON__MECHANISM__PARAMETER__NOT_SET;
		break;
	case OPTION_TAG_LENGTH:
		break;
	}
}

static void prepare_calls(struct option_calls *calls)
{
	const Craton__Mechanism *mechanism = calls->trial->mechanism;
	copy_mechanism(mechanism, &calls->with);
	copy_mechanism(mechanism, &calls->without);
	remove_option(calls);

	struct blob text = { sizeof TEST_PREFIX + TEST_RANDOM_SIZE, TEST_PREFIX };
	random_bytes(text.data + sizeof TEST_PREFIX, TEST_RANDOM_SIZE);

	/* Raw PSS takes a digest, and so does EdDSA with prehashing on some tokens. */
	calls->with.data = text;
	if (mechanism->type == CKM_RSA_PKCS_PSS)
		reference_compute_hash(mechanism->pss->hash, &text, &calls->with.data);
	else if (calls->trial->option == OPTION_PREHASH)
		calls->with.data.size = hash_facts(CKM_SHA512)->size;
	calls->without.data = calls->with.data;
}

/* The token always gets the option. `result` is the signature to verify, or receives the output. */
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
	rv = operate(calls->trial->token, kind, mechanism, calls->key, data->data, data->size,
	             result->data, result->size, &output);
	if (rv == CKR_OK && output.size)
		blob_add(result, output.data, output.size);

	buf_finish(&output);
	free(mechanism);
	return rv;
}

/* ---- Resident keys */

static CK_RV try_signing(struct option_calls *calls)
{
	struct blob signature = { 0 };
	CK_RV rv = call_token(calls, CRATON__CRYPT_KIND__SIGN, &calls->with.data, &signature);
	if (rv != CKR_OK)
		return rv;

	enum verdict plain = reference_check_signature(&calls->without, &calls->known, &signature);
	calls->trial->is_ignored = plain == VERDICT_RIGHT;
	return CKR_OK;
}

/* The failure of the first ciphertext proves nothing unless the token decrypts the second. */
static CK_RV try_decrypting(struct option_calls *calls)
{
	const struct blob *text = &calls->with.data;
	struct blob wrong, right, decrypted = { 0 };
	if (!reference_encrypt(&calls->without, &calls->known, text, &wrong) ||
	    !reference_encrypt(&calls->with, &calls->known, text, &right))
		return CKR_OK;

	CK_RV rv = call_token(calls, CRATON__CRYPT_KIND__DECRYPT, &wrong, &decrypted);
	calls->trial->is_ignored = rv == CKR_OK;
	if (rv == CKR_OK)
		return CKR_OK;
	return call_token(calls, CRATON__CRYPT_KIND__DECRYPT, &right, &decrypted);
}

/* The application's IV must not be used twice. An IV of zeros asks some tokens for their own. */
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
	calls->trial->is_ignored = encrypted.size != with->data.size + gcm->tag_bits / 8;
	secret_wipe(&encrypted, sizeof encrypted);
	return rv;
}

CK_RV option_try_resident_key(struct option_trial *trial, const struct loaded_key *key)
{
	struct option_calls calls = { .trial = trial, .key = key };
	calls.known.type = object_number(key->object, CKA_KEY_TYPE, KEY_TYPE_NONE);
	calls.known.shared_parts = object_list(key->object);
	calls.known.pair = source_key_get_public_key(key->resident);
	prepare_calls(&calls);

	CK_RV rv;
	if (trial->use == CKF_SIGN)
		rv = try_signing(&calls);
	else if (trial->use == CKF_DECRYPT)
		rv = try_decrypting(&calls);
	else
		rv = try_tag_length(&calls);

	/* The thread's TLS connection shares OpenSSL's error queue. */
	ERR_clear_error();
	return rv;
}

/* ---- Public keys */

static CK_RV try_verifying(struct option_calls *calls)
{
	struct blob signature;
	if (!reference_sign(&calls->without, &calls->known, &signature))
		return CKR_MECHANISM_INVALID;

	CK_RV rv = call_token(calls, CRATON__CRYPT_KIND__VERIFY, &calls->with.data, &signature);
	calls->trial->is_ignored = rv == CKR_OK;
	return rv == CKR_SIGNATURE_INVALID ? CKR_OK : rv;
}

static CK_RV try_encrypting(struct option_calls *calls)
{
	struct blob encrypted = { 0 }, decrypted;
	CK_RV rv = call_token(calls, CRATON__CRYPT_KIND__ENCRYPT, &calls->with.data, &encrypted);
	if (rv == CKR_OK)
		calls->trial->is_ignored = reference_decrypt(&calls->without, &calls->known,
		                                             &encrypted, &decrypted);
	return rv;
}

/* Takes ownership of `object`. */
static CK_RV try_public_object(struct option_calls *calls, struct key_cache *cache,
                               Craton__Object *object)
{
	struct id id;
	struct loaded_key *key;
	id_from_bytes(&id, object->id.data, object->id.len);
	CK_RV rv = key_cache_load(cache, key_cache_epoch(cache), object, &key);
	if (rv != CKR_OK)
		return rv;

	calls->key = key;
	rv = calls->trial->use == CKF_VERIFY ? try_verifying(calls) : try_encrypting(calls);

	key_cache_return(cache, key);
	key_cache_remove(cache, &id);
	return rv;
}

CK_RV option_try_public_key(struct option_trial *trial, struct key_cache *cache,
                            const struct attribute_list *like)
{
	struct option_calls calls = { .trial = trial };
	prepare_calls(&calls);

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
	CK_RV rv = object ? try_public_object(&calls, cache, object) : CKR_KEY_TYPE_INCONSISTENT;

	fixed_key_finish(&calls.known);
	ERR_clear_error();
	return rv;
}
