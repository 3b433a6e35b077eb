/* How keys are made, opened and sealed in a token, decided from its traits, the domain's keys in it
 * and the key's object: the only part of backend/key/ that knows how tokens differ. Pure: it calls
 * no token. What C_UnwrapKey needs besides is in backend/token/unwrap.h. */
#pragma once
#include "backend/key/physical.h"
#include "backend/token/traits.h"

struct plan_token {
	struct traits traits;
	bool is_trusted; /* the closed domain key is: it wraps keys with CKA_WRAP_WITH_TRUSTED */
	bool has_pair;   /* it holds the domain's RSA pair, and so does another member */
	/* a format of seals may be written from some level of the cluster on
	 * (domain_set_cluster_level) */
	uint32_t cluster_level;
};

/* ---- templates */

/* Class, key type, a session object, and the uses that keys of this type have: true where the
 * virtual attributes allow them. Strict tokens refuse any other use, even false. */
void plan_identity(struct physical *template_, const struct plan_token *token,
                   const Craton__Object *object);
/* Of an RSA pair whose template has none: 65537, which most tokens take by themselves, and some
 * want to be told. */
void plan_public_exponent(struct physical *template_, const Craton__Object *object);
/* CKA_PARAMETER_SET, of the types that have one. Not for C_UnwrapKey: the wrapped key names its
 * set, and tokens refuse it in the template. */
void plan_parameter_set(struct physical *template_, const Craton__Object *object);
/* A private or secret key that is about to be sealed: it can leave under the domain key. */
void plan_new_key(struct physical *template_, const struct plan_token *token,
                  const Craton__Object *object);
/* Whether that template asks for a key whose value can be read. */
bool plan_is_made_readable(const struct plan_token *token, const Craton__Object *object);
/* For C_CopyObject: makes of such a key one that is guarded as if it had been unsealed. */
void plan_kept_copy(struct physical *template_, const struct plan_token *token,
                    const Craton__Object *object);
/* A new key where plan_is_sealed_as_used: as it will be used. */
void plan_kept_key(struct physical *template_, const struct plan_token *token,
                   const Craton__Object *object);
/* One that is opened to be used. CKR_TEMPLATE_INCOMPLETE: this token must be told something that
 * the object lacks. */
CK_RV plan_opened_key(struct physical *template_, const struct plan_token *token,
                      const Craton__Object *object);
/* One that is opened to be sealed again under the closed domain key. As plan_opened_key. */
CK_RV plan_closed_key(struct physical *template_, const struct plan_token *token,
                      const Craton__Object *object);

/* ---- sealing */

/* The format of a private data object's value. */
enum seal_format plan_data_format(const struct plan_token *token);
/* How a key is sealed that this token has made. CKR_ATTRIBUTE_VALUE_INVALID: a closed secret whose
 * length its wrapping would change. */
CK_RV plan_seal(const struct plan_token *token, const Craton__Object *object, struct seal_way *way);
/* Whether some token may have wrapped this sealed key with zeros behind it (length.h). */
bool plan_may_be_padded(const Craton__Object *object);
/* A key that can be sealed as it is used may stay in the token for its first use. */
bool plan_is_sealed_as_used(const struct plan_token *token, const Craton__Object *object);
