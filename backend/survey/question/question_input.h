/* Builds the test call for a question of the token survey (question.h): its mechanism parameter,
 * its data and the sizes of its keys. This is the inverse of question_classify, which finds the
 * questions for a call. No function here calls a token. */
#pragma once
#include "backend/survey/question/question_fixed.h"

/* The description of a key that a test call needs. */
struct key_request {
	CK_KEY_TYPE type;

	/* The key's curve or parameter set, as question_curve_of numbers them, or 0 if it has
	 * none. */
	uint8_t curve;

	/* The length of a secret in bytes, or of an RSA modulus in bits. 0 selects the size of the
	 * key type's example key. */
	size_t size;
};

/* The arguments of one test call. The struct contains pointers into itself, so it must not be
 * copied. */
struct question_input {
	struct question question;
	struct mechanism_row row;

	/* The hash, KDF or pseudorandom function that the mechanism's parameter names. */
	const struct question_variant *variant;

	/* The mechanism with its parameter, in the form in which requests carry it. */
	Craton__Mechanism mechanism;

	/* The data to sign or encrypt. For wrapping, the caller stores the value of the wrapped key
	 * here. For an encapsulation, it holds the shared secret. */
	struct blob data;

	/* The other party, if the call is a key agreement. */
	const struct fixed_peer *peer;

	/* The key type of the derived key. */
	CK_KEY_TYPE new_type;

	/* The CKA_VALUE_LEN of the derived or unwrapped key, or 0 if the template does not state
	 * it. */
	size_t new_size;

	/* This union and the fields after it are the storage into which `mechanism` points. */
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

/* Describes the key that performs the operation of `question`. */
struct key_request question_request_key(struct mechanism_row row, const struct question *question);

/* Describes the key that is wrapped or unwrapped in the test call of `question`. */
struct key_request question_request_target(const struct question *question);

/* Fills `input` with the test call for `question`. `row` describes the question's mechanism, or the
 * mechanism for which that one is a substitute. `key` holds the attributes of the key that
 * question_request_key described, and `peers` comes from that key's struct fixed_key. If the
 * parameter refers to a further key (mechanism.n_keys), the same key serves for that too. */
void question_input_init(struct question_input *input, struct mechanism_row row,
                         const struct question *question, const struct attribute_list *key,
                         const struct fixed_peer peers[2]);

/* Produces the wrong input that the question tests. Damages either input->data or `result`, a
 * correct signature, ciphertext or wrapped key from the mechanism's usual call. */
void question_input_spoil(struct question_input *input, struct blob *result);
