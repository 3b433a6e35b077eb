/* Computes the results that the standards prescribe for the survey's test calls, so that a token's
 * results can be judged. OpenSSL computes them, in the library context of
 * common/base/crypto/digest.h. A function returns false, or VERDICT_NONE, if OpenSSL lacks the
 * algorithm, if its policy forbids the algorithm, or if the standard leaves the result open. */
#pragma once
#include "backend/survey/question/question_input.h"
#include "common/base/buf.h"

/* The outcome of checking a token's result in software. VERDICT_NONE means that it could not be
 * checked. */
enum verdict { VERDICT_NONE, VERDICT_RIGHT, VERDICT_WRONG };

/* ---- question_reference.c: secret keys */

/* Encrypts or decrypts `in` with the secret `key` and the mechanism in `input`. Returns false if
 * OpenSSL cannot do that. */
bool reference_run_cipher(const struct question_input *input, const struct fixed_key *key,
                          bool encrypts, const struct blob *in, struct blob *out);

/* Wraps or unwraps `in` under the AES key `key` by RFC 5649, with the default IV. Returns false on
 * failure. */
bool reference_run_key_wrap(const struct blob *key, bool encrypts, const struct blob *in,
                            struct blob *out);

/* Computes the MAC of input->data with `key` and the mechanism in `input`. Returns false if OpenSSL
 * cannot compute it. */
bool reference_compute_mac(const struct question_input *input, const struct fixed_key *key,
                           struct blob *out);

bool reference_compute_hash(CK_MECHANISM_TYPE hash, const struct blob *in, struct blob *out);

/* Computes the MAC of `in` under `key`. `mac` is "HMAC" or "CMAC", and `algorithm` is OpenSSL's
 * name of its hash or cipher. Returns false if OpenSSL cannot compute it. */
bool reference_compute_named_mac(const char *mac, const char *algorithm, const struct blob *key,
                                 const struct blob *in, struct blob *out);

/* ---- question_derive.c: derived keys */

/* Computes into `out` the value of the key that the call in `input` derives from `key`. The
 * standard truncates a raw shared secret to its last bytes. In that case `leading` receives the
 * first bytes, which some tokens return instead, and otherwise it is empty. Returns false if the
 * value cannot be computed. */
bool reference_derive(const struct question_input *input, const struct fixed_key *key,
                      struct blob *out, struct blob *leading);

/* ---- question_judge.c: any key */

/* Checks in software that `signature` is a correct signature or MAC of input->data under `key`. */
enum verdict reference_check_signature(const struct question_input *input,
                                       const struct fixed_key *key, const struct blob *signature);

/* Signs input->data with PSS or with plain EdDSA. Returns false if OpenSSL cannot. */
bool reference_sign(const struct question_input *input, const struct fixed_key *key,
                    struct blob *out);

/* Encrypts `in` in software with the mechanism in `input`. `key` is a secret key or an RSA key.
 * Returns false if OpenSSL cannot do that. */
bool reference_encrypt(const struct question_input *input, const struct fixed_key *key,
                       const struct blob *in, struct blob *out);

/* Decrypts `in` in software with `key` and the mechanism in `input`. Returns false on failure. */
bool reference_decrypt(const struct question_input *input, const struct fixed_key *key,
                       const struct blob *in, struct blob *out);

/* Writes the private key of `key` to `out` in PKCS#8 form. Returns false on failure. */
bool reference_encode_private_key(const struct fixed_key *key, struct blob *out);

/* Returns true if `encoded` begins with any PKCS#8 encoding of the private key of `key`. */
bool reference_holds_private_key(const struct fixed_key *key, const struct blob *encoded);

/* ---- question_set_keys.c: post-quantum keys */

/* Checks in software that `signature` is a correct ML-DSA or SLH-DSA signature of input->data under
 * `key`. */
enum verdict reference_check_set_signature(const struct question_input *input,
                                           const struct fixed_key *key,
                                           const struct buf *signature);

/* Checks in software that decapsulating `ciphertext` with `key` gives `secret`. */
enum verdict reference_check_encapsulation(const struct fixed_key *key,
                                           const struct blob *ciphertext,
                                           const struct blob *secret);
