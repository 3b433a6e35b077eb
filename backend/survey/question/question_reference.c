/* Computes with OpenSSL the results that the standards prescribe for ciphers, MACs and key
 * derivations, as the reference for a token's results. */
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

/* Returns the cipher mode of the call's mechanism, or NULL if there is no reference for it. The
 * mechanisms of Camellia and ARIA are not in the table of mechanisms, so the survey also tries them
 * with keys of other types. Those calls have no reference. */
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
	char name[32];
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

static bool compute_named_mac(const char *mac, const char *algorithm, const struct blob *key,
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
		return compute_named_mac("HMAC", hash->name, &key->value, &input->data, out);

	if (!mode)
		return false;

	name_cipher(&job, key->type, mode->name);
	return mode->use == MODE_CMAC
	               ? compute_named_mac("CMAC", job.name, &key->value, &input->data, out)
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

/* ---- derivation. Each function gives at least `size` bytes, if the mechanism can. */

/* Runs the hash-based KDF of an ECDH derivation. For each block, ANSI X9.63 hashes the secret, the
 * counter and the shared data. SP 800-56A puts the counter first. */
static bool run_hash_kdf(const struct question_input *input, size_t size, struct blob *out)
{
	const Craton__EcdhParameter *ecdh = input->mechanism.ecdh;
	const struct blob *secret = &input->peer->secret;
	bool is_counter_first = ecdh->kdf >= CKD_SHA1_KDF_SP800;
	for (uint8_t counter[4] = { 0, 0, 0, 1 }; out->size < size; counter[3]++) {
		struct blob text = { 0 }, block;
		blob_add(&text, counter, is_counter_first ? sizeof counter : 0);
		blob_add(&text, secret->data, secret->size);
		blob_add(&text, counter, is_counter_first ? 0 : sizeof counter);
		blob_add(&text, ecdh->shared_data.data, ecdh->shared_data.len);

		if (!reference_compute_hash(input->variant->hash, &text, &block) ||
		    !blob_add(out, block.data, block.size))
			return false;
	}
	return size;
}

/* Computes HKDF (RFC 5869). */
static bool run_hkdf(const struct question_input *input, const struct fixed_key *key, size_t size,
                     struct blob *out)
{
	const Craton__HkdfParameter *hkdf = input->mechanism.hkdf;
	const struct hash_facts *hash = hash_facts(input->variant->hash);
	struct blob salt = { .size = hash->size }, secret = key->value, block = { 0 };
	if (hkdf->salt_type != CKF_HKDF_SALT_NULL) {
		salt.size = 0;
		blob_add(&salt, hkdf->salt.len ? hkdf->salt.data : key->value.data,
		         hkdf->salt.len ? hkdf->salt.len : key->value.size);
	}

	if (hkdf->extract && !compute_named_mac("HMAC", hash->name, &salt, &key->value, &secret))
		return false;
	if (!hkdf->expand)
		return blob_add(out, secret.data, secret.size);

	for (uint8_t counter = 1; out->size < size; counter++) {
		struct blob text = block;
		blob_add(&text, hkdf->info.data, hkdf->info.len);
		blob_add(&text, &counter, 1);
		if (!compute_named_mac("HMAC", hash->name, &secret, &text, &block) ||
		    !blob_add(out, block.data, block.size))
			return false;
	}
	return size;
}

static void add_kdf_number(const Craton__KdfPart *part, uint64_t number, struct blob *text)
{
	for (size_t i = 0, size = part->bits / 8; i < size; i++) {
		uint8_t byte = (uint8_t)(number >> 8 * (part->little_endian ? i : size - 1 - i));
		blob_add(text, &byte, 1);
	}
}

/* Returns the input of one round of a KDF of SP 800-108. `chained` is the value of the iteration
 * variable in the modes where that is not a counter. If it is NULL, only the parts that are the
 * same in each round are written. */
static struct blob write_kdf_parts(const Craton__KdfParameter *kdf, const struct blob *chained,
                                   uint64_t counter, size_t size)
{
	struct blob text = { 0 };
	for (size_t i = 0; i < kdf->n_parts; i++) {
		const Craton__KdfPart *part = kdf->parts[i];
		if (part->type == CK_SP800_108_BYTE_ARRAY)
			blob_add(&text, part->value.data, part->value.len);
		else if (part->type == CK_SP800_108_DKM_LENGTH)
			add_kdf_number(part, 8 * size, &text);
		else if (chained && part->bits)
			add_kdf_number(part, counter, &text);
		else if (chained)
			blob_add(&text, chained->data, chained->size);
	}
	return text;
}

/* Runs a KDF of SP 800-108 in counter, feedback or double-pipeline mode (sections 4.1 to 4.3). */
static bool run_sp800_108(const struct question_input *input, const struct fixed_key *key,
                          size_t size, struct blob *out)
{
	const Craton__KdfParameter *kdf = input->mechanism.kdf;
	const struct hash_facts *hash = hash_facts(input->variant->hash);
	const char *mac = hash ? "HMAC" : "CMAC", *algorithm = hash ? hash->name : "AES-256-CBC";
	struct blob block = { 0 }, pipeline = write_kdf_parts(kdf, NULL, 0, size);
	bool has_pipeline = input->row.type == CKM_SP800_108_DOUBLE_PIPELINE_KDF;
	blob_add(&block, kdf->iv.data, kdf->iv.len);

	for (uint64_t counter = 1; out->size < size; counter++) {
		struct blob text = pipeline;
		if (has_pipeline &&
		    !compute_named_mac(mac, algorithm, &key->value, &text, &pipeline))
			return false;
		text = write_kdf_parts(kdf, has_pipeline ? &pipeline : &block, counter, size);
		if (!compute_named_mac(mac, algorithm, &key->value, &text, &block) ||
		    !blob_add(out, block.data, block.size))
			return false;
	}
	return size;
}

static bool hash_key(CK_MECHANISM_TYPE type, const struct fixed_key *key, struct blob *out)
{
#define HASHES(hash) { CKM_##hash##_KEY_DERIVATION, CKM_##hash }
	static const CK_MECHANISM_TYPE hashes[][2] = {
		HASHES(MD5),        { CKM_SHA1_KEY_DERIVATION, CKM_SHA_1 },
		HASHES(SHA224),     HASHES(SHA256),
		HASHES(SHA384),     HASHES(SHA512),
		HASHES(SHA512_224), HASHES(SHA512_256),
		HASHES(SHA3_224),   HASHES(SHA3_256),
		HASHES(SHA3_384),   HASHES(SHA3_512),
	};
	for (size_t i = 0; i < COUNT(hashes); i++)
		if (hashes[i][0] == type)
			return reference_compute_hash(hashes[i][1], &key->value, out);
	return false;
}

static bool combine_key(const struct question_input *input, const struct fixed_key *key,
                        size_t size, struct blob *out)
{
	const struct blob *base = &key->value;
	struct blob data = { 0 };
	blob_add(&data, input->text, sizeof input->text);

	switch (input->row.type) {
	case CKM_CONCATENATE_BASE_AND_KEY:
		data = *base;
		/* fall through */
	case CKM_CONCATENATE_BASE_AND_DATA:
		return blob_add(out, base->data, base->size) && blob_add(out, data.data, data.size);
	case CKM_CONCATENATE_DATA_AND_BASE:
		return blob_add(out, data.data, data.size) && blob_add(out, base->data, base->size);
	case CKM_XOR_BASE_AND_DATA:
		for (; out->size < data.size && out->size < base->size; out->size++)
			out->data[out->size] = data.data[out->size] ^ base->data[out->size];
		return true;
	case CKM_EXTRACT_KEY_FROM_KEY:
		for (size_t at = input->mechanism.number / 8;
		     out->size < size && at + 1 < base->size; at++)
			out->data[out->size++] =
				(uint8_t)((base->data[at] << 8 | base->data[at + 1]) >>
			                  (8 - input->mechanism.number % 8));
		return size;
	default:
		return hash_key(input->row.type, key, out) ||
		       reference_run_cipher(input, key, true, &data, out);
	}
}

static bool derive_whole(const struct question_input *input, const struct fixed_key *key,
                         size_t size, struct blob *out)
{
	switch (question_form(input->row)) {
	case FORM_ECDH:
	case FORM_BYTES:
		if (!input->peer->secret.size ||
		    (!input->variant->hash && input->question.kind == CASE_SHARED_DATA))
			return false;
		return input->variant->hash
		               ? run_hash_kdf(input, size, out)
		               : blob_add(out, input->peer->secret.data, input->peer->secret.size);
	case FORM_HKDF:
		return run_hkdf(input, key, size, out);
	case FORM_KDF:
	case FORM_KDF_FEEDBACK:
		return run_sp800_108(input, key, size, out);
	default:
		return combine_key(input, key, size, out);
	}
}

static void take_value(const struct question_input *input, const uint8_t *data, size_t size,
                       struct blob *out)
{
	blob_add(out, data, size);
	if (question_has_parity(input->new_type))
		fixed_set_parity(out);
}

/* A key that is shorter than a raw shared secret consists of the secret's last bytes, because "the
 * truncation removes bytes from the leading end" (PKCS#11 3.1, 6.3.17 and 6.4.11). */
bool reference_derive(const struct question_input *input, const struct fixed_key *key,
                      struct blob *out, struct blob *leading)
{
	enum form_kind form = question_form(input->row);
	size_t size = input->new_type == CKK_DES3 ? 24 : input->new_size;
	struct blob whole = { 0 };
	out->size = leading->size = 0;
	if ((!size && input->new_type == CKK_AES) || !derive_whole(input, key, size, &whole) ||
	    whole.size < size)
		return false;

	size = size ? size : whole.size;
	bool takes_end = (form == FORM_ECDH || form == FORM_BYTES) && !input->variant->hash;
	take_value(input, whole.data + (takes_end ? whole.size - size : 0), size, out);
	if (takes_end)
		take_value(input, whole.data, size, leading);
	return true;
}
