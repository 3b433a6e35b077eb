/* Converts seals from one domain to another, when the domain keys are replaced. Both domains must
 * be open on the same struct token. An object keeps its id, slot and attributes. Only
 * Object.sealed changes, and a closed key stays closed.
 *
 * The caller first calls domain_set_held on the old domain. The
 * functions borrow a session, so the caller must not hold one. They leave no object in the token.
 *
 * The errors are the same for all functions. `complaint` gets the reason as a clause without the
 * object's name, such as "this token cannot unwrap it (CKR_WRAPPED_KEY_INVALID)".
 *
 *   ERR_DAMAGED   The old MAC is wrong: the object is damaged, forged or of another domain.
 *   ERR_REFUSED   This token or node cannot convert the object, or the proof has failed.
 *   ERR_TOKEN     The token has failed, so the result is not about this object. */
#pragma once
#include "backend/key/seal.h"

/* The way that an object's secret takes during its conversion. */
enum seal_route {
	/* The object has no seal, like a certificate or a public key. It does not change. */
	SEAL_ROUTE_NONE,

	/* The record of a resident key has no secret, and only gets a new MAC. */
	SEAL_ROUTE_RECORD,

	/* The token unwraps the secret and wraps it again. All keys take this route, except
	 * those of SEAL_ROUTE_HOST_KEY.
	 *
	 * The node never reads a closed key here. It reads an open secret key in one case:
	 * another token has sealed it with an odd length, and this token would pad it. */
	SEAL_ROUTE_TOKEN,

	/* A data object's value passes through locked memory, as it does whenever it is read. */
	SEAL_ROUTE_HOST_DATA,

	/* A node-generated post-quantum key (backend/key/held.h) passes through locked memory, as
	 * it does whenever it is loaded. The node's settings must allow its kind. */
	SEAL_ROUTE_HOST_KEY,

	SEAL_ROUTE_COUNT,
};

/* Returns the route of `object`, for example to count it in a summary. It calls no token. */
enum seal_route seal_conversion_route(const Craton__Object *object);

/* A difference between the old and the new seal that may matter to other tokens. It arises only for
 * a key that another token has sealed. */
enum seal_change {
	SEAL_CHANGE_NONE,

	/* The private key gets this token's PKCS #8 encoding. */
	SEAL_CHANGE_ENCODING,

	/* The secret key's exact form moves from AES key wrap to the domain's RSA pair. */
	SEAL_CHANGE_NEEDS_PAIR,

	/* The secret key loses its exact form, which is under an RSA pair that this token lacks. */
	SEAL_CHANGE_ONLY_PADDED,
};

/* Checks with the old domain alone that `object` can be converted: its MAC is right, and this token
 * unwraps it and can wrap it again. `*out` tells how the seal will change. It succeeds for an
 * object without a seal. */
enum err seal_conversion_check(struct domain *old_domain, const Craton__Object *object,
                               enum seal_change *out, struct complaint *complaint);

/* Checks once, before the first seal_convert, that `new_domain` can replace `old_domain`. It must
 * not have a lower protection level, and none of its keys may equal a key of the old domain.
 * `complaint` gets a whole message here. */
enum err seal_conversion_check_domains(struct domain *old_domain, struct domain *new_domain,
                                       struct complaint *complaint);

/* Verifies the old MAC, seals the object's secret under `new_domain`, and proves that the new seal
 * holds the same secret as the old one. Only then does it replace `object->sealed`, which must have
 * been allocated with malloc. After a failure the object is unchanged. It succeeds for an object
 * without a seal.
 *
 * The object must have passed seal_conversion_check, which is part of the proof: only it finds a
 * change that the token makes on the way to the new domain and undoes on the way back. */
enum err seal_convert(struct domain *old_domain, struct domain *new_domain, Craton__Object *object,
                      struct complaint *complaint);
