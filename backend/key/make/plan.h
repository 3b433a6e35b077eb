/* Decides with which templates a token creates and unseals keys, and in which way they are sealed
 * (wrapped under a domain key). The decisions follow from the token's traits, the domain keys in
 * the token, and the key's object. This is the only part of backend/key/ that knows how tokens
 * differ. It calls no token. backend/token/unwrap.h has the further adjustments that C_UnwrapKey
 * needs.
 *
 * A closed key is sensitive and not extractable for applications. Any other private or secret key
 * is open. Each of the two kinds is sealed under its own domain key. */
#pragma once
#include "backend/key/physical.h"
#include "backend/token/traits.h"

/* The facts about a token and its cluster on which the plans depend. */
struct plan_token {
	/* The ways in which this token differs from others. */
	struct traits traits;

	/* True if the domain key that seals closed keys has CKA_TRUSTED, so that it can wrap keys
	 * with CKA_WRAP_WITH_TRUSTED. */
	bool is_trusted;

	/* True if this token and at least one other member's token hold the domain's RSA key
	 * pair. */
	bool has_pair;
};

/* ---- Templates. Each function adds attributes to `template_`. */

/* Adds the key's class and type, CKA_TOKEN false, and the usage flags (CKA_SIGN and so on) with the
 * values that `object` has. Flags that do not apply to the class and key type are left out, because
 * strict tokens refuse them even if they are false. */
void plan_identity(struct physical *template_, const struct plan_token *token,
                   const Craton__Object *object);

/* Adds the public exponent 65537 if `object` is an RSA public key without an exponent. Most tokens
 * choose that value by default, but some require it in the template. */
void plan_public_exponent(struct physical *template_, const Craton__Object *object);

/* Adds CKA_PARAMETER_SET if the key type has one. Do not use this for C_UnwrapKey. The wrapped key
 * names its own set, and tokens refuse the attribute in that template. */
void plan_parameter_set(struct physical *template_, const Craton__Object *object);

/* Adds the attributes that the token needs to generate the key's value, such as its size or curve.
 */
void plan_generation(struct physical *template_, const Craton__Object *object);

/* Builds the public key's template for C_GenerateKeyPair. */
void plan_generated_public_key(struct physical *template_, const struct plan_token *token,
                               const Craton__Object *object);

/* Builds the template of a new private or secret key that is about to be sealed. The key is
 * extractable in the token, so that a domain key can wrap it. */
void plan_new_key(struct physical *template_, const struct plan_token *token,
                  const Craton__Object *object);

/* Returns true if plan_new_key makes this key non-sensitive in the token, so that the node can read
 * its value. */
bool plan_is_made_readable(const struct plan_token *token, const Craton__Object *object);

/* Builds the C_CopyObject template for a key that was created with plan_new_key. The copy has the
 * same protection as if the key had been unsealed for use. */
void plan_kept_copy(struct physical *template_, const struct plan_token *token,
                    const Craton__Object *object);

/* Builds the template of a new key that stays in the token for its first use, with the attributes
 * of an unsealed key. Use it only if plan_is_sealed_as_used returns true. */
void plan_kept_key(struct physical *template_, const struct plan_token *token,
                   const Craton__Object *object);

/* Builds the template with which a sealed key is unwrapped for use. Returns CKR_TEMPLATE_INCOMPLETE
 * if this token needs the public point of an EC private key and `object` lacks it. */
CK_RV plan_opened_key(struct physical *template_, const struct plan_token *token,
                      const Craton__Object *object);

/* Builds the template with which a sealed key is unwrapped in order to be sealed again as a closed
 * (sensitive, non-extractable) key. Fails as plan_opened_key does. */
CK_RV plan_closed_key(struct physical *template_, const struct plan_token *token,
                      const Craton__Object *object);

/* Builds the template of a sensitive secret key of this `type` that is only wrapped and unwrapped,
 * under the domain key for `kind`. */
void plan_opaque_key(struct physical *template_, const struct plan_token *token, CK_KEY_TYPE type,
                     enum seal_kind kind);

/* ---- Sealing */

/* Chooses the kind and format of seal for a key that this token has created. Returns
 * CKR_ATTRIBUTE_VALUE_INVALID for a closed (sensitive, non-extractable) secret key whose length
 * would change in every format that is available. */
CK_RV plan_seal(const struct plan_token *token, const Craton__Object *object, struct seal_way *way);

/* Returns true if some token may have appended zeros to this sealed key when wrapping it
 * (backend/key/length.h). That applies to closed secrets of up to 64 bytes whose length is not a
 * multiple of eight. */
bool plan_may_be_padded(const Craton__Object *object);

/* Returns true if the key can be sealed while it has the attributes that it needs for use. Such a
 * key may stay in the token for its first use, without being copied. */
bool plan_is_sealed_as_used(const struct plan_token *token, const Craton__Object *object);
