/* Computes the keys that the standards prescribe for key derivations, as the reference for a
 * token's results. A function here that derives a value with a `size` argument writes at least
 * `size` bytes, unless the mechanism cannot produce that many. */
#include "backend/survey/question/question_reference.h"
#include "common/base/array.h"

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

	if (hkdf->extract &&
	    !reference_compute_named_mac("HMAC", hash->name, &salt, &key->value, &secret))
		return false;
	if (!hkdf->expand)
		return blob_add(out, secret.data, secret.size);

	for (uint8_t counter = 1; out->size < size; counter++) {
		struct blob text = block;
		blob_add(&text, hkdf->info.data, hkdf->info.len);
		blob_add(&text, &counter, 1);
		if (!reference_compute_named_mac("HMAC", hash->name, &secret, &text, &block) ||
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

/* Returns the input of one round of a KDF of SP 800-108. In feedback and double-pipeline mode,
 * `chained` is the iteration variable, which comes from the previous round. If `chained` is NULL,
 * the counter and the iteration variable are left out, so only the parts that are the same in each
 * round remain. */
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
		    !reference_compute_named_mac(mac, algorithm, &key->value, &text, &pipeline))
			return false;
		text = write_kdf_parts(kdf, has_pipeline ? &pipeline : &block, counter, size);
		if (!reference_compute_named_mac(mac, algorithm, &key->value, &text, &block) ||
		    !blob_add(out, block.data, block.size))
			return false;
	}
	return size;
}

static bool hash_key(CK_MECHANISM_TYPE type, const struct fixed_key *key, struct blob *out)
{
#define HASHES(hash) \
	{ \
		CKM_##hash##_KEY_DERIVATION, CKM_##hash \
	}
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

/* Computes into `out` the key that the standard prescribes for this derivation. A key that is
 * shorter than a raw shared secret consists of the secret's last bytes, because "the truncation
 * removes bytes from the leading end" (PKCS#11 3.1, 6.3.17 and 6.4.11). `leading` then receives the
 * secret's first bytes, which some tokens return instead. */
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
