/* The call by which a question is asked: its parameter, its data, and the sizes of its keys. Pure,
 * and the inverse of question_classify. */
#pragma once
#include "backend/survey/question/question_fixed.h"

/* A key that a question needs. */
struct key_request {
	CK_KEY_TYPE type;
	uint8_t curve;
	size_t size; /* bytes of a secret, bits of an RSA modulus; 0: as the type's example */
};

/* It points into itself, so it is not copied. */
struct question_input {
	struct question question;
	struct mechanism_row row;
	const struct question_variant *variant;
	Craton__Mechanism mechanism;
	/* the input for signing or encrypting; for wrapping, the caller puts the key's value here;
	 * an encapsulation, its secret */
	struct blob data;
	const struct fixed_peer *peer; /* of a key agreement */
	CK_KEY_TYPE new_type;          /* of the derived key */
	size_t new_size; /* CKA_VALUE_LEN of the derived or unwrapped key; 0: not stated */

	union {
		Craton__PssParameter pss;
		Craton__GcmParameter gcm;
		Craton__CtrParameter ctr;
		Craton__CcmParameter ccm;
		Craton__EcdhParameter ecdh;
		Craton__EncryptDataParameter encrypt_data;
		Craton__HkdfParameter hkdf;
		Craton__RsaAesParameter rsa_aes;
		Craton__EcdhAesParameter ecdh_aes;
		Craton__ChachaParameter chacha;
		Craton__ChachaPolyParameter chacha_poly;
		Craton__EddsaParameter eddsa;
		Craton__SignContextParameter sign_context;
		Craton__KdfParameter kdf;
	} parameter;
	Craton__OaepParameter oaep;
	Craton__KdfPart kdf_parts[3], *kdf_list[3];
	uint8_t iv[64], text[32], counter[8];
	struct blob point;
};

/* The key that does the operation. */
struct key_request question_request_key(struct mechanism_row row, const struct question *question);
/* The key that is wrapped. */
struct key_request question_request_target(const struct question *question);

/* `row` describes the question's mechanism, or one that it stands for. `key`: the attributes of the
 * key that question_request_key asked for. `peers`: as in struct fixed_key. A key that the
 * parameter names (mechanism.n_keys) is that same key. */
void question_input_init(struct question_input *input, struct mechanism_row row,
                         const struct question *question, const struct attribute_list *key,
                         const struct fixed_peer peers[2]);
/* Turns the input's data, or the result of the plain case (a signature, ciphertext or wrapped key),
 * into the question's wrong input. */
void question_input_spoil(struct question_input *input, struct blob *result);
