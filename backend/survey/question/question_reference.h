/* The standard's results for the survey's questions, computed by OpenSSL in the library context of
 * common/base/crypto/digest.h. A function returns false, or VERDICT_NONE, if OpenSSL lacks the
 * algorithm, its policy forbids it, or the standard leaves the result open. */
#pragma once
#include "backend/survey/question/question_input.h"
#include "common/base/buf.h"

enum verdict { VERDICT_NONE, VERDICT_RIGHT, VERDICT_WRONG };

/* ---- question_reference.c: secret keys */

bool reference_run_cipher(const struct question_input *input, const struct fixed_key *key,
                          bool encrypts, const struct blob *in, struct blob *out);
/* RFC 5649 without a parameter. */
bool reference_run_key_wrap(const struct blob *key, bool encrypts, const struct blob *in,
                            struct blob *out);
/* The MAC of input->data. */
bool reference_compute_mac(const struct question_input *input, const struct fixed_key *key,
                           struct blob *out);
bool reference_compute_hash(CK_MECHANISM_TYPE hash, const struct blob *in, struct blob *out);
/* The derived key's value. `leading`: the beginning of the result where the standard takes its end;
 * else empty. */
bool reference_derive(const struct question_input *input, const struct fixed_key *key,
                      struct blob *out, struct blob *leading);

/* ---- question_judge.c: any key */

/* Of input->data. */
enum verdict reference_check_signature(const struct question_input *input,
                                       const struct fixed_key *key, const struct blob *signature);
bool reference_encrypt(const struct question_input *input, const struct fixed_key *key,
                       const struct blob *in, struct blob *out);
bool reference_decrypt(const struct question_input *input, const struct fixed_key *key,
                       const struct blob *in, struct blob *out);
/* PKCS#8. */
bool reference_encode_private_key(const struct fixed_key *key, struct blob *out);
/* Whether `encoded` begins with any PKCS#8 form of the key. */
bool reference_holds_private_key(const struct fixed_key *key, const struct blob *encoded);

/* ---- question_set_keys.c: keys with a parameter set */

enum verdict reference_check_set_signature(const struct question_input *input,
                                           const struct fixed_key *key,
                                           const struct buf *signature);
enum verdict reference_check_encapsulation(const struct fixed_key *key,
                                           const struct blob *ciphertext,
                                           const struct blob *secret);
