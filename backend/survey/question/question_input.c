#include "backend/survey/question/question_input.h"
#include "common/cryptoki/arithmetic/mgf.h"
#include <string.h>

/* The default size in bytes of a test call's data. It is a whole number of blocks for every
 * cipher. */
#define DATA_SIZE 32

/* The size in bytes of a label, a context or additional authenticated data. */
#define TEXT_SIZE 13

#define CURVE_P256 0x07

static bool is_case(const struct question_input *input, enum question_case kind)
{
	return input->question.kind == kind;
}

/* ---- keys */

struct key_request question_request_key(struct mechanism_row row, const struct question *question)
{
	const struct question_variant *variant = question_find_variant(row, question->variant);
	struct key_request request = { question->key_type, question->curve, 0 };
	if (variant->value == CKM_AES_CMAC)
		request.type = CKK_AES;

	switch (question->kind) {
	case CASE_TINY_KEY:
		request.size = 8;
		break;
	case CASE_KEY_16:
		request.size = 16;
		break;
	case CASE_KEY_24:
		request.size = 24;
		break;
	case CASE_SHORT_KEY:
		request.size = request.type == CKK_RSA ? 1024 : 16;
		break;
	case CASE_LONG_KEY:
		request.size = 200;
		break;
	default:
		break;
	}
	return request;
}

struct key_request question_request_target(const struct question *question)
{
	switch (question->kind) {
	case CASE_HALF_BLOCK_SECRET:
		return (struct key_request){ CKK_AES, 0, 24 };
	case CASE_ODD_SECRET:
	case CASE_STATED_ODD_LENGTH:
		return (struct key_request){ CKK_GENERIC_SECRET, 0, 20 };
	case CASE_TINY_SECRET:
		return (struct key_request){ CKK_GENERIC_SECRET, 0, 8 };
	case CASE_RSA_KEY:
		return (struct key_request){ CKK_RSA, 0, 0 };
	case CASE_PRIVATE_KEY:
		return (struct key_request){ CKK_EC, CURVE_P256, 0 };
	default:
		return (struct key_request){ CKK_AES, 0, 16 };
	}
}

static void choose_derived_key(struct question_input *input, const struct attribute_list *key)
{
	size_t whole = question_derived_size(input->row, &input->question, key, DATA_SIZE);
	input->new_type = is_case(input, CASE_TRUNCATED_AES) || is_case(input, CASE_NO_LENGTH_AES)
	                          ? CKK_AES
	                          : CKK_GENERIC_SECRET;

	switch (input->question.kind) {
	case CASE_TRUNCATED:
	case CASE_TRUNCATED_AES:
		input->new_size = 16;
		break;
	case CASE_LONG_OUTPUT:
		input->new_size = whole + 8;
		break;
	case CASE_DES_KEY:
		input->new_type = CKK_DES3;
		break;
	case CASE_NO_LENGTH:
	case CASE_NO_LENGTH_AES:
		break;
	default:
		input->new_size = whole ? whole : SIZE_ANY_RESULT;
	}
}

/* ---- data */

static const struct hash_facts *find_pss_hash(const struct question_input *input)
{
	return hash_facts(input->variant->hash ? input->variant->hash : input->row.facts->hash);
}

static size_t choose_plain_size(const struct question_input *input,
                                const struct attribute_list *key)
{
	size_t digest_size = question_digest_size(input->row, key);
	if (input->row.type == CKM_RSA_X_509)
		return key_modulus_size(key);
	if (question_form(input->row) == FORM_PSS && input->variant->hash)
		return find_pss_hash(input)->size;
	if (question_form(input->row) == FORM_HASH_SIGN_CONTEXT)
		return prehash_facts(input->variant->value)->size;
	return digest_size ? digest_size : DATA_SIZE;
}

static size_t choose_data_size(const struct question_input *input, const struct attribute_list *key)
{
	size_t plain = choose_plain_size(input, key);
	bool is_pair = input->question.key_type == CKK_RSA || question_digest_size(input->row, key);
	bool is_opened = input->question.use == CKF_DECRYPT || input->question.use == CKF_UNWRAP;

	switch (input->question.kind) {
	case CASE_EMPTY:
		return 0;
	case CASE_PARTIAL_BLOCK:
		return 3 * DATA_SIZE + 5;
	case CASE_SHORT_INPUT:
		return is_pair ? (plain > 20 ? 20 : 16)
		       : input->row.facts && input->row.facts->block_size == 8 ? 8
		                                                               : 5;
	case CASE_LONG_INPUT:
		return plain < 64 ? 64 : 80;
	case CASE_WRONG_LENGTH:
		if (is_opened)
			return plain;
		return is_pair && question_form(input->row) != FORM_PSS ? key_modulus_size(key) + 1
		                                                        : plain - 1;
	default:
		return plain;
	}
}

/* Fills in the call's fixed data. Its first byte is 1, so that the input of raw RSA stays below the
 * modulus. */
static void choose_data(struct question_input *input, const struct attribute_list *key)
{
	size_t size = choose_data_size(input, key);
	input->data.size = size < sizeof input->data.data ? size : sizeof input->data.data;
	fixed_bytes("data", input->data.data, input->data.size);
	input->data.data[0] = 0x01;
}

/* ---- parameters */

#define BEGIN(input, field, CASE, type) \
	((input)->mechanism.parameter_case = CRATON__MECHANISM__PARAMETER_##CASE, \
	 craton__##type##_parameter__init(&(input)->parameter.field), \
	 (input)->mechanism.field = &(input)->parameter.field)

/* Returns a fixed text if the question's case is `kind`, and otherwise an empty one. */
static ProtobufCBinaryData choose_text(struct question_input *input, enum question_case kind)
{
	return (ProtobufCBinaryData){ is_case(input, kind) ? TEXT_SIZE : 0, input->text };
}

static ProtobufCBinaryData choose_iv(struct question_input *input, size_t long_size,
                                     size_t huge_size)
{
	size_t size = is_case(input, CASE_SHORT_IV)  ? 8
	              : is_case(input, CASE_LONG_IV) ? long_size
	              : is_case(input, CASE_HUGE_IV) ? huge_size
	                                             : 12;
	return (ProtobufCBinaryData){ size, input->iv };
}

static size_t choose_tag_size(const struct question_input *input)
{
	return is_case(input, CASE_SHORT_TAG)  ? 12
	       : is_case(input, CASE_ODD_TAG)  ? 6
	       : is_case(input, CASE_TINY_TAG) ? 4
	                                       : 16;
}

static CK_ULONG choose_mgf(const struct question_input *input, CK_MECHANISM_TYPE hash)
{
	if (is_case(input, CASE_OTHER_MGF))
		return hash == CKM_SHA_1 ? CKG_MGF1_SHA256 : CKG_MGF1_SHA1;
	return mgf_of_hash(hash);
}

static void set_raw(struct question_input *input, ProtobufCBinaryData raw)
{
	input->mechanism.parameter_case = CRATON__MECHANISM__PARAMETER_RAW;
	input->mechanism.raw = raw;
}

/* Sets a parameter that is a plain byte string: the other party's public value for a derivation,
 * and otherwise an IV. The optional IV of AES key wrap has 8 bytes in RFC 3394, and 4 bytes in RFC
 * 5649. */
static void set_bytes(struct question_input *input)
{
	const struct form *form = input->row.form;
	if (input->question.use == CKF_DERIVE) {
		input->point = input->peer->value;
		set_raw(input, (ProtobufCBinaryData){ input->point.size, input->point.data });
	} else if (form->min == form->max) {
		set_raw(input, (ProtobufCBinaryData){ form->min, input->iv });
	} else if (form->min) {
		set_raw(input, choose_iv(input, 16, 64));
	} else if (is_case(input, CASE_GIVEN_IV)) {
		set_raw(input, (ProtobufCBinaryData){ input->row.type == CKM_AES_KEY_WRAP ||
		                                                      input->row.type ==
		                                                              CKM_AES_KEY_WRAP_PKCS7
		                                              ? 8
		                                              : 4,
		                                      input->iv });
	}
}

static void set_number(struct question_input *input)
{
	Craton__Mechanism *mechanism = &input->mechanism;
	mechanism->parameter_case = CRATON__MECHANISM__PARAMETER_NUMBER;
	if (input->question.use == CKF_DERIVE)
		mechanism->number = is_case(input, CASE_BIT_OFFSET) ? 11 : 8;
	else if (is_case(input, CASE_SHORT_TAG) || is_case(input, CASE_TINY_TAG))
		mechanism->number = is_case(input, CASE_SHORT_TAG) ? 8 : 4;
	else
		mechanism->number = input->row.facts ? input->row.facts->result_size : 16;
}

static void set_pss(struct question_input *input)
{
	const struct hash_facts *hash = find_pss_hash(input);
	Craton__PssParameter *pss = BEGIN(input, pss, PSS, pss);
	pss->hash = hash->type;
	pss->mgf = choose_mgf(input, hash->type);
	pss->salt_size = is_case(input, CASE_NO_SALT) ? 0
	                 : is_case(input, CASE_SHORT_SALT)
	                         ? 16
	                         : hash->size + (is_case(input, CASE_LONG_SALT) ? 64 : 0);
}

static Craton__OaepParameter *fill_oaep(struct question_input *input)
{
	craton__oaep_parameter__init(&input->oaep);
	input->oaep.hash = input->variant->hash;
	input->oaep.mgf = choose_mgf(input, input->variant->hash);
	input->oaep.label = choose_text(input, CASE_LABEL);
	return &input->oaep;
}

static void set_oaep(struct question_input *input)
{
	input->mechanism.parameter_case = CRATON__MECHANISM__PARAMETER_OAEP;
	input->mechanism.oaep = fill_oaep(input);
}

static void set_rsa_aes(struct question_input *input)
{
	Craton__RsaAesParameter *rsa_aes = BEGIN(input, rsa_aes, RSA_AES, rsa_aes);
	rsa_aes->aes_bits = 256;
	rsa_aes->oaep = fill_oaep(input);
}

static void set_gcm(struct question_input *input)
{
	Craton__GcmParameter *gcm = BEGIN(input, gcm, GCM, gcm);
	if (is_case(input, CASE_ZERO_IV))
		memset(input->iv, 0, sizeof input->iv);
	gcm->iv = choose_iv(input, 16, 64);
	gcm->iv_bits = is_case(input, CASE_IV_BITS) ? 0 : 8 * gcm->iv.len;
	gcm->aad = choose_text(input, CASE_AAD);
	gcm->tag_bits = 8 * choose_tag_size(input);
}

static void set_ccm(struct question_input *input)
{
	Craton__CcmParameter *ccm = BEGIN(input, ccm, CCM, ccm);
	bool wraps = input->question.use == CKF_WRAP || input->question.use == CKF_UNWRAP;
	ccm->data_size = wraps ? question_request_target(&input->question).size : input->data.size;
	ccm->nonce = choose_iv(input, 13, 13);
	ccm->aad = choose_text(input, CASE_AAD);
	ccm->mac_size = choose_tag_size(input);
}

/* Sets the parameter of a CTR test. The counter's last byte normally starts at 0xff, so that the
 * token must carry into the next byte for the second block. */
static void set_ctr(struct question_input *input)
{
	Craton__CtrParameter *ctr = BEGIN(input, ctr, CTR, ctr);
	input->iv[12] = 0;
	input->iv[15] = 0xff;

	ctr->counter_bits = is_case(input, CASE_COUNTER_OVERFLOW) ? 8
	                    : is_case(input, CASE_NARROW_COUNTER) ? 32
	                                                          : 128;
	if (is_case(input, CASE_ZERO_COUNTER)) {
		ctr->counter_bits = 32;
		memset(input->iv + 12, 0, 4);
	}

	ctr->block = (ProtobufCBinaryData){ 16, input->iv };
}

static void set_chacha(struct question_input *input)
{
	Craton__ChachaParameter *chacha = BEGIN(input, chacha, CHACHA, chacha);
	chacha->nonce = choose_iv(input, 12, 24);
	if (question_form(input->row) == FORM_SALSA && chacha->nonce.len == 12)
		chacha->nonce.len = 8;
	input->counter[0] = 1;
	chacha->counter = (ProtobufCBinaryData){ chacha->nonce.len == 12 ? 4 : 8, input->counter };
}

static void set_chacha_poly(struct question_input *input)
{
	Craton__ChachaPolyParameter *chacha_poly = BEGIN(input, chacha_poly, CHACHA_POLY,
	                                                 chacha_poly);
	chacha_poly->nonce = choose_iv(input, 12, 24);
	chacha_poly->aad = choose_text(input, CASE_AAD);
	chacha_poly->counts_bits = is_case(input, CASE_IV_BITS);
}

static void set_eddsa(struct question_input *input)
{
	if (!is_case(input, CASE_PARAMETER) && !is_case(input, CASE_CONTEXT) &&
	    !is_case(input, CASE_PREHASH))
		return;

	Craton__EddsaParameter *eddsa = BEGIN(input, eddsa, EDDSA, eddsa);
	eddsa->prehashed = is_case(input, CASE_PREHASH);
	eddsa->context = choose_text(input, CASE_CONTEXT);
}

static void set_sign_context(struct question_input *input)
{
	CK_HEDGE_TYPE hedge = is_case(input, CASE_DETERMINISTIC) ? CKH_DETERMINISTIC_REQUIRED
	                      : is_case(input, CASE_HEDGED)      ? CKH_HEDGE_REQUIRED
	                                                         : CKH_HEDGE_PREFERRED;
	if (question_form(input->row) == FORM_SIGN_CONTEXT && hedge == CKH_HEDGE_PREFERRED &&
	    !is_case(input, CASE_PARAMETER) && !is_case(input, CASE_CONTEXT))
		return;

	Craton__SignContextParameter *parameter = BEGIN(input, sign_context, SIGN_CONTEXT,
	                                                sign_context);
	parameter->hedge = hedge;
	parameter->context = choose_text(input, CASE_CONTEXT);
	parameter->hash = input->variant->value;
}

static void set_ecdh(struct question_input *input)
{
	Craton__EcdhParameter *ecdh = BEGIN(input, ecdh, ECDH, ecdh);
	const struct blob *value = &input->peer->value;
	const uint8_t short_header[] = { 0x04, (uint8_t)value->size },
		      long_header[] = { 0x04, 0x81, (uint8_t)value->size };
	if (is_case(input, CASE_DER_POINT))
		blob_add(&input->point, value->size < 128 ? short_header : long_header,
		         value->size < 128 ? 2 : 3);
	blob_add(&input->point, value->data, value->size);

	ecdh->kdf = input->variant->value;
	ecdh->shared_data = choose_text(input, CASE_SHARED_DATA);
	ecdh->public_data = (ProtobufCBinaryData){ input->point.size, input->point.data };
}

static void set_ecdh_aes(struct question_input *input)
{
	Craton__EcdhAesParameter *ecdh_aes = BEGIN(input, ecdh_aes, ECDH_AES, ecdh_aes);
	ecdh_aes->aes_bits = 256;
	ecdh_aes->kdf = input->variant->value;
	ecdh_aes->shared_data = choose_text(input, CASE_SHARED_DATA);
}

static void set_string(struct question_input *input)
{
	set_raw(input, (ProtobufCBinaryData){ DATA_SIZE, input->text });
}

static void set_encrypt_data(struct question_input *input)
{
	Craton__EncryptDataParameter *encrypt_data = BEGIN(input, encrypt_data, ENCRYPT_DATA,
	                                                   encrypt_data);
	encrypt_data->iv = (ProtobufCBinaryData){
		question_form(input->row) == FORM_ENCRYPT_DATA_8 ? 8 : 16, input->iv
	};
	encrypt_data->data = (ProtobufCBinaryData){ DATA_SIZE, input->text };
}

static void set_key(struct question_input *input)
{
	input->mechanism.n_keys = 1;
}

static void set_hkdf(struct question_input *input)
{
	Craton__HkdfParameter *hkdf = BEGIN(input, hkdf, HKDF, hkdf);
	hkdf->extract = !is_case(input, CASE_EXPAND_ONLY);
	hkdf->expand = !is_case(input, CASE_EXTRACT_ONLY);
	hkdf->prf = input->variant->value;
	hkdf->salt_type = is_case(input, CASE_SALT)       ? CKF_HKDF_SALT_DATA
	                  : is_case(input, CASE_SALT_KEY) ? CKF_HKDF_SALT_KEY
	                                                  : CKF_HKDF_SALT_NULL;
	hkdf->salt = choose_text(input, CASE_SALT);
	hkdf->info = choose_text(input, CASE_SHARED_DATA);
	if (is_case(input, CASE_SALT_KEY))
		set_key(input);
}

static Craton__KdfPart *add_kdf_part(struct question_input *input, CK_ULONG type)
{
	size_t index = input->parameter.kdf.n_parts++;
	Craton__KdfPart *part = input->kdf_list[index] = &input->kdf_parts[index];
	craton__kdf_part__init(part);
	part->type = type;
	return part;
}

/* Sets the parameter of a KDF of SP 800-108. In counter mode, the iteration variable is the
 * counter. The other modes need no counter, and get one only in the tests of a little-endian or an
 * 8-bit counter. */
static void set_kdf(struct question_input *input)
{
	Craton__KdfParameter *kdf = BEGIN(input, kdf, KDF, kdf);
	kdf->prf = input->variant->value;
	kdf->parts = input->kdf_list;
	kdf->iv = (ProtobufCBinaryData){ is_case(input, CASE_GIVEN_IV) ? 16 : 0, input->iv };

	Craton__KdfPart *counter = add_kdf_part(input, CK_SP800_108_ITERATION_VARIABLE);
	if (input->row.type != CKM_SP800_108_COUNTER_KDF)
		counter = is_case(input, CASE_LITTLE_ENDIAN) || is_case(input, CASE_NARROW_COUNTER)
		                  ? add_kdf_part(input, CK_SP800_108_COUNTER)
		                  : NULL;
	if (counter) {
		counter->bits = is_case(input, CASE_NARROW_COUNTER) ? 8 : 32;
		counter->little_endian = is_case(input, CASE_LITTLE_ENDIAN);
	}

	add_kdf_part(input, CK_SP800_108_BYTE_ARRAY)->value = (ProtobufCBinaryData){ TEXT_SIZE,
		                                                                     input->text };

	if (!is_case(input, CASE_LENGTH_FIELD))
		return;

	Craton__KdfPart *length = add_kdf_part(input, CK_SP800_108_DKM_LENGTH);
	length->bits = 32;
	length->method = CK_SP800_108_DKM_LENGTH_SUM_OF_KEYS;
}

static void (*const setters[FORM_COUNT])(struct question_input *input) = {
	[FORM_BYTES] = set_bytes,
	[FORM_NUMBER] = set_number,
	[FORM_KEY] = set_key,
	[FORM_PSS] = set_pss,
	[FORM_OAEP] = set_oaep,
	[FORM_GCM] = set_gcm,
	[FORM_CTR] = set_ctr,
	[FORM_CCM] = set_ccm,
	[FORM_ECDH] = set_ecdh,
	[FORM_STRING] = set_string,
	[FORM_ENCRYPT_DATA_8] = set_encrypt_data,
	[FORM_ENCRYPT_DATA_16] = set_encrypt_data,
	[FORM_HKDF] = set_hkdf,
	[FORM_RSA_AES] = set_rsa_aes,
	[FORM_ECDH_AES] = set_ecdh_aes,
	[FORM_CHACHA] = set_chacha,
	[FORM_SALSA] = set_chacha,
	[FORM_CHACHA_POLY] = set_chacha_poly,
	[FORM_EDDSA] = set_eddsa,
	[FORM_KDF] = set_kdf,
	[FORM_KDF_FEEDBACK] = set_kdf,
	[FORM_SIGN_CONTEXT] = set_sign_context,
	[FORM_HASH_SIGN_CONTEXT] = set_sign_context,
};

void question_input_init(struct question_input *input, struct mechanism_row row,
                         const struct question *question, const struct attribute_list *key,
                         const struct fixed_peer peers[2])
{
	*input = (struct question_input){
		.question = *question,
		.row = row,
		.variant = question_find_variant(row, question->variant),
		.peer = &peers[question->kind == CASE_LEADING_ZERO],
	};

	craton__mechanism__init(&input->mechanism);
	input->mechanism.type = question->mechanism;
	fixed_bytes("iv", input->iv, sizeof input->iv);
	fixed_bytes("text", input->text, sizeof input->text);

	choose_data(input, key);
	if (question->use == CKF_DERIVE)
		choose_derived_key(input, key);
	else if (is_case(input, CASE_STATED_LENGTH) || is_case(input, CASE_STATED_ODD_LENGTH))
		input->new_size = question_request_target(question).size;

	void (*set_parameter)(struct question_input *) = setters[question_form(row)];
	if (set_parameter)
		set_parameter(input);
}

/* ---- wrong inputs */

/* Damages a signature, ciphertext or wrapped key. In a padded CBC ciphertext, it changes the byte
 * that makes the last byte of the padding invalid. An RSA block is replaced with fixed bytes, so
 * that the wrong input is the same in each survey. */
static void spoil_content(const struct mechanism_facts *facts, struct blob *result)
{
	if (facts && facts->result == RESULT_MODULUS) {
		fixed_bytes("wrong block", result->data, result->size);
		result->data[0] = 0x01;
	} else if (facts && facts->result == RESULT_PADDED && result->size > facts->block_size) {
		result->data[result->size - facts->block_size - 1] ^= 0x55;
	} else {
		result->data[result->size - 1] ^= 0x01;
	}
}

void question_input_spoil(struct question_input *input, struct blob *result)
{
	const struct mechanism_facts *facts = input->row.facts;
	if (!result->size)
		return;

	switch (input->question.kind) {
	case CASE_WRONG_SIGNATURE:
		input->data.data[1] ^= 0x01;
		break;
	case CASE_SIGNATURE_OUT_OF_RANGE:
		memset(result->data, 0xff, result->size);
		break;
	case CASE_WRONG_SIGNATURE_LENGTH:
		result->size--;
		break;
	case CASE_WRONG_LENGTH:
		if (facts && facts->result == RESULT_MODULUS)
			spoil_content(facts, result);
		result->size = facts && facts->result == RESULT_TAGGED ? 8 : result->size - 1;
		break;
	default:
		spoil_content(facts, result);
	}
}
