/* Computes with OpenSSL the results that the standards prescribe for ciphers, hashes and MACs, as
 * the reference for a token's results. */
#include "backend/survey/question/question_reference.h"
#include "common/base/array.h"
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

/* ---- ciphers */

enum mode_use { MODE_CIPHER, MODE_PADDED, MODE_CBC_MAC, MODE_CMAC };

static const struct mode {
	CK_MECHANISM_TYPE type;
	const char *name; /* the suffix of the cipher's name in OpenSSL */
	enum mode_use use;
} modes[] = {
#define OF_BLOCK_CIPHER(cipher) \
	{ CKM_##cipher##_ECB, "-ECB", MODE_CIPHER }, { CKM_##cipher##_CBC, "-CBC", MODE_CIPHER }, \
		{ CKM_##cipher##_CBC_PAD, "-CBC", MODE_PADDED }, \
		{ CKM_##cipher##_ECB_ENCRYPT_DATA, "-ECB", MODE_CIPHER }, \
		{ CKM_##cipher##_CBC_ENCRYPT_DATA, "-CBC", MODE_CIPHER }, \
		{ CKM_##cipher##_MAC, "-CBC", MODE_CBC_MAC }, \
	{ \
		CKM_##cipher##_MAC_GENERAL, "-CBC", MODE_CBC_MAC \
	}
	OF_BLOCK_CIPHER(AES),
	OF_BLOCK_CIPHER(DES3),
	OF_BLOCK_CIPHER(CAMELLIA),
	OF_BLOCK_CIPHER(ARIA),
	{ CKM_AES_CMAC, "-CBC", MODE_CMAC },
	{ CKM_AES_CMAC_GENERAL, "-CBC", MODE_CMAC },
	{ CKM_DES3_CMAC, "-CBC", MODE_CMAC },
	{ CKM_DES3_CMAC_GENERAL, "-CBC", MODE_CMAC },
	{ CKM_AES_CTR, "-CTR", MODE_CIPHER },
	{ CKM_AES_OFB, "-OFB", MODE_CIPHER },
	{ CKM_AES_XTS, "-XTS", MODE_CIPHER },
	{ CKM_AES_CFB1, "-CFB1", MODE_CIPHER },
	{ CKM_AES_CFB8, "-CFB8", MODE_CIPHER },
	{ CKM_AES_CFB128, "-CFB", MODE_CIPHER },
	{ CKM_AES_GCM, "-GCM", MODE_CIPHER },
	{ CKM_AES_CCM, "-CCM", MODE_CIPHER },
	{ CKM_AES_KEY_WRAP, "-WRAP", MODE_CIPHER },
	{ CKM_AES_KEY_WRAP_PKCS7, "-WRAP", MODE_PADDED },
	{ CKM_AES_KEY_WRAP_KWP, "-WRAP-PAD", MODE_CIPHER },
	{ CKM_AES_KEY_WRAP_PAD, "-WRAP-PAD", MODE_CIPHER },
	{ CKM_CHACHA20, "", MODE_CIPHER },
	{ CKM_CHACHA20_POLY1305, "-Poly1305", MODE_CIPHER },
};

/* Returns the cipher mode in which OpenSSL can compute the call's expected result, or NULL. The
 * survey does not know which key type the mechanisms of Camellia and ARIA need, so it also tries
 * them with keys of other types. Such a call has no expected result. */
static const struct mode *find_mode(const struct question_input *input, const struct fixed_key *key)
{
	CK_MECHANISM_TYPE type = input->row.type;
	if (!input->row.facts && key->type != (type >= CKM_ARIA_KEY_GEN ? CKK_ARIA : CKK_CAMELLIA))
		return NULL;

	for (size_t i = 0; i < COUNT(modes); i++)
		if (modes[i].type == type)
			return &modes[i];
	return NULL;
}

struct cipher_job {
	char name[48];
	const struct blob *key;
	ProtobufCBinaryData iv, aad;
	size_t tag_size;
	uint8_t counter_and_nonce[16];
};

static void name_cipher(struct cipher_job *job, CK_KEY_TYPE type, const char *mode)
{
	size_t bits = 8 * job->key->size;
	const char *family = type == CKK_CAMELLIA ? "CAMELLIA" : type == CKK_ARIA ? "ARIA" : "AES";
	if (question_has_parity(type))
		snprintf(job->name, sizeof job->name, "DES-EDE%s%s", type == CKK_DES3 ? "3" : "",
		         mode);
	else if (type == CKK_CHACHA20)
		snprintf(job->name, sizeof job->name, "ChaCha20%s", mode);
	else
		snprintf(job->name, sizeof job->name, "%s-%zu%s", family,
		         type == CKK_AES_XTS ? bits / 2 : bits, mode);
}

static void read_chacha(struct cipher_job *job, const Craton__ChachaParameter *chacha)
{
	job->iv = (ProtobufCBinaryData){ chacha->counter.len + chacha->nonce.len,
		                         job->counter_and_nonce };
	if (job->iv.len != sizeof job->counter_and_nonce)
		return; /* start_cipher refuses the length */
	memcpy(job->counter_and_nonce, chacha->counter.data, chacha->counter.len);
	memcpy(job->counter_and_nonce + chacha->counter.len, chacha->nonce.data, chacha->nonce.len);
}

static void read_aead(struct cipher_job *job, ProtobufCBinaryData iv, ProtobufCBinaryData aad,
                      size_t tag_size)
{
	job->iv = iv;
	job->aad = aad;
	job->tag_size = tag_size;
}

static void read_parameter(struct cipher_job *job, const struct question_input *input)
{
	const Craton__Mechanism *wire = &input->mechanism;
	switch (question_form(input->row)) {
	case FORM_BYTES:
		job->iv = wire->raw;
		break;
	case FORM_CTR:
		job->iv = wire->ctr->block;
		break;
	case FORM_ENCRYPT_DATA_8:
	case FORM_ENCRYPT_DATA_16:
		job->iv = wire->encrypt_data->iv;
		break;
	case FORM_CHACHA:
		read_chacha(job, wire->chacha);
		break;
	case FORM_GCM:
		read_aead(job, wire->gcm->iv, wire->gcm->aad, wire->gcm->tag_bits / 8);
		break;
	case FORM_CCM:
		read_aead(job, wire->ccm->nonce, wire->ccm->aad, wire->ccm->mac_size);
		break;
	case FORM_CHACHA_POLY:
		read_aead(job, wire->chacha_poly->nonce, wire->chacha_poly->aad, 16);
		break;
	default:
		break;
	}
}

/* Sets the cipher's key, IV, tag and additional data. `tag` is the tag that a decryption must
 * check, or NULL for an encryption. */
static bool start_cipher(EVP_CIPHER_CTX *context, const struct cipher_job *job, size_t size,
                         uint8_t *tag)
{
	bool is_ccm = EVP_CIPHER_CTX_get_mode(context) == EVP_CIPH_CCM_MODE;
	int written;
	if (job->tag_size
	            ? EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_IVLEN, (int)job->iv.len,
	                                  NULL) != 1
	            : job->iv.len && (int)job->iv.len != EVP_CIPHER_CTX_get_iv_length(context))
		return false;

	if (job->tag_size && (tag || is_ccm) &&
	    EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, (int)job->tag_size, tag) != 1)
		return false;

	return EVP_CipherInit_ex2(context, NULL, job->key->data, job->iv.len ? job->iv.data : NULL,
	                          -1, NULL) == 1 &&
	       EVP_CIPHER_CTX_set_padding(context, 0) == 1 &&
	       (!is_ccm || EVP_CipherUpdate(context, NULL, &written, NULL, (int)size) == 1) &&
	       (!job->aad.len ||
	        EVP_CipherUpdate(context, NULL, &written, job->aad.data, (int)job->aad.len) == 1);
}

static bool run_started(EVP_CIPHER_CTX *context, const struct cipher_job *job,
                        const struct blob *in, size_t size, struct blob *out)
{
	int written = 0, last = 0;
	if (EVP_CipherUpdate(context, out->data, &written, in->data, (int)size) != 1 ||
	    EVP_CipherFinal_ex(context, out->data + written, &last) != 1)
		return false;
	out->size = (size_t)written + (size_t)last;

	if (!job->tag_size || !EVP_CIPHER_CTX_is_encrypting(context))
		return true;
	out->size += job->tag_size;
	return EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, (int)job->tag_size,
	                           out->data + written + last) == 1;
}

static bool run_job(const struct cipher_job *job, bool encrypts, const struct blob *in,
                    struct blob *out)
{
	uint8_t tag[16];
	size_t tag_size = encrypts ? 0 : job->tag_size;
	if (in->size < tag_size || tag_size > sizeof tag || in->size > sizeof out->data - 32)
		return false;

	size_t size = in->size - tag_size;
	memcpy(tag, in->data + size, tag_size);

	EVP_CIPHER *cipher = EVP_CIPHER_fetch(digest_context(), job->name, NULL);
	EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
	bool is_done = cipher && context &&
	               (size_t)EVP_CIPHER_get_key_length(cipher) == job->key->size &&
	               (size || EVP_CIPHER_get_mode(cipher) != EVP_CIPH_WRAP_MODE) &&
	               EVP_CipherInit_ex2(context, cipher, NULL, NULL, encrypts, NULL) == 1 &&
	               start_cipher(context, job, size, encrypts ? NULL : tag) &&
	               run_started(context, job, in, size, out);

	EVP_CIPHER_CTX_free(context);
	EVP_CIPHER_free(cipher);
	return is_done;
}

static size_t measure_block(const struct question_input *input, const struct fixed_key *key)
{
	return question_has_parity(key->type) || input->row.type == CKM_AES_KEY_WRAP_PKCS7 ? 8 : 16;
}

/* Encrypts or decrypts with the padding of PKCS #7 (RFC 5652, 6.3). */
static bool run_padded(const struct cipher_job *job, size_t block_size, bool encrypts,
                       const struct blob *in, struct blob *out)
{
	struct blob padded = *in;
	uint8_t padding[16];
	size_t count = block_size - in->size % block_size;
	memset(padding, (int)count, sizeof padding);

	if (encrypts)
		return blob_add(&padded, padding, count) && run_job(job, true, &padded, out);

	if (!run_job(job, false, in, out) || !out->size || out->data[out->size - 1] > block_size ||
	    out->data[out->size - 1] > out->size)
		return false;

	out->size -= out->data[out->size - 1];
	return true;
}

bool reference_run_cipher(const struct question_input *input, const struct fixed_key *key,
                          bool encrypts, const struct blob *in, struct blob *out)
{
	const struct mode *mode = find_mode(input, key);
	struct cipher_job job = { .key = &key->value };
	if (!mode || input->question.kind == CASE_COUNTER_OVERFLOW)
		return false;

	name_cipher(&job, key->type, mode->name);
	read_parameter(&job, input);
	return mode->use == MODE_PADDED
	               ? run_padded(&job, measure_block(input, key), encrypts, in, out)
	               : run_job(&job, encrypts, in, out);
}

bool reference_run_key_wrap(const struct blob *key, bool encrypts, const struct blob *in,
                            struct blob *out)
{
	struct cipher_job job = { .key = key };
	name_cipher(&job, CKK_AES, "-WRAP-PAD");
	return run_job(&job, encrypts, in, out);
}

/* ---- hashes and MACs */

bool reference_compute_hash(CK_MECHANISM_TYPE hash, const struct blob *in, struct blob *out)
{
	const struct hash_facts *facts = hash_facts(hash);
	return facts && EVP_Q_digest(digest_context(), facts->name, NULL, in->data, in->size,
	                             out->data, &out->size) == 1;
}

bool reference_compute_named_mac(const char *mac, const char *algorithm, const struct blob *key,
                                 const struct blob *in, struct blob *out)
{
	return EVP_Q_mac(digest_context(), mac, NULL, algorithm, NULL, key->data, key->size,
	                 in->data, in->size, out->data, sizeof out->data, &out->size);
}

/* Computes a CBC-MAC (FIPS 113), which is the last block of a CBC encryption with zeros as padding
 * and as IV. */
static bool compute_cbc_mac(struct cipher_job *job, size_t block_size, const struct blob *in,
                            struct blob *out)
{
	uint8_t zeros[16] = { 0 };
	struct blob padded = *in, blocks;
	job->iv = (ProtobufCBinaryData){ block_size, zeros };
	out->size = 0;
	bool is_done = in->size &&
	               blob_add(&padded, zeros,
	                        (block_size - in->size % block_size) % block_size) &&
	               run_job(job, true, &padded, &blocks) &&
	               blob_add(out, blocks.data + blocks.size - block_size, block_size);
	job->iv = (ProtobufCBinaryData){ 0, NULL };
	return is_done;
}

static bool compute_whole_mac(const struct question_input *input, const struct fixed_key *key,
                              struct blob *out)
{
	const struct hash_facts *hash = input->row.facts ? hash_facts(input->row.facts->hash)
	                                                 : NULL;
	const struct mode *mode = find_mode(input, key);
	struct cipher_job job = { .key = &key->value };
	if (hash)
		return reference_compute_named_mac("HMAC", hash->name, &key->value, &input->data,
		                                   out);

	if (!mode)
		return false;

	name_cipher(&job, key->type, mode->name);
	return mode->use == MODE_CMAC
	               ? reference_compute_named_mac("CMAC", job.name, &key->value, &input->data,
	                                             out)
	               : compute_cbc_mac(&job, measure_block(input, key), &input->data, out);
}

bool reference_compute_mac(const struct question_input *input, const struct fixed_key *key,
                           struct blob *out)
{
	bool is_general = question_form(input->row) == FORM_NUMBER;
	size_t size = is_general         ? input->mechanism.number
	              : input->row.facts ? input->row.facts->result_size
	                                 : 0;
	if (!size || !compute_whole_mac(input, key, out) || out->size < size)
		return false;

	out->size = size;
	return true;
}
