/* The traits of a token describe its behaviour in the points where PKCS#11 tokens differ. The node
 * finds them by experiment each time it opens the token. All code that adapts to a token decides by
 * these traits, and never by the vendor's name. */
#pragma once
#include "common/base/err.h"
#include "common/cryptoki/cryptoki.h"
#include <stdbool.h>

struct module;

/* NSS's attribute CKA_NSS_DB, which holds the public value of an EC private key. The value is the
 * bare point, without an OCTET STRING around it. */
#define CKA_PUBLIC_VALUE_VENDOR 0xD5A0DB00UL

/* The values of CKA_PRIVATE that a token accepts for a public key: either value, only true, or only
 * false. */
enum public_keys { PUBLIC_KEYS_EITHER, PUBLIC_KEYS_PRIVATE, PUBLIC_KEYS_PUBLIC };

/* The behaviour of one token in the points where PKCS#11 tokens differ, as found by experiment. If
 * you add a field, also add it to traits_are_equal and to the token report in
 * tools/commands/domain/domain_report.c, and make the test token simulate it in
 * tests/support/standin/replay_report.c. */
struct traits {
	/* The token's mechanism number for AES key wrap with padding (RFC 5649). All members wrap
	 * stored keys with this algorithm. */
	CK_MECHANISM_TYPE key_wrap;

	/* True if a secret key keeps its length when it is wrapped and unwrapped. Otherwise the
	 * token pads it with zeros to a multiple of eight bytes. */
	bool keeps_length;

	/* True if C_CreateObject creates a secret key from a plaintext value. A token in FIPS mode
	 * refuses that. */
	bool takes_clear_keys;

	/* True if a template for C_UnwrapKey may contain CKA_EXTRACTABLE true and CKA_SENSITIVE
	 * false. Otherwise these attributes must be left out, and the key gets those values by
	 * default. */
	bool unwraps_named_open;

	/* True if C_CopyObject can copy a session object to a new session object. */
	bool copies;

	/* True if a key that is unwrapped with CKA_SENSITIVE true is unreadable at once. Otherwise
	 * it stays readable until C_SetAttributeValue sets CKA_SENSITIVE again. */
	bool unwraps_sensitive;

	/* True if the other sessions of the process can see a session object. It is false for a
	 * token that allows only one session, or whose login counts only in one. */
	bool shares_objects;

	/* True if the token has CKM_ECDH_AES_KEY_WRAP, so that its EC keys can wrap and unwrap. */
	bool wraps_by_ec;

	/* The attribute in which the template must give the public point when an EC private key is
	 * unwrapped, or 0 if the token needs none. */
	CK_ATTRIBUTE_TYPE ec_public_value;

	/* True if no secret key's value can be read. The token refuses CKA_SENSITIVE false, or
	 * treats it as true. */
	bool hides_secrets;

	/* True if no private key's value can be read. The token refuses CKA_SENSITIVE false, or
	 * treats it as true. */
	bool hides_private_keys;

	/* True if the token unwraps a secret key only with CKA_VALUE_LEN in the template. */
	bool unwrap_needs_length;

	/* True if the token needs CKA_VALUE_LEN to unwrap, and makes a longer key when that length
	 * is too great. The right length then cannot be found by trying. */
	bool extends_secrets;

	/* True if the token refuses templates that contain CKA_SIGN_RECOVER or
	 * CKA_VERIFY_RECOVER. */
	bool refuses_recovery;

	/* The values of CKA_PRIVATE that the token accepts for a public key. */
	enum public_keys public_keys;
};

bool traits_are_equal(const struct traits *a, const struct traits *b);

/* Finds out by experiment how the token behaves in the points where PKCS#11 tokens differ, and
 * stores the results in `out` once two runs in a row agree. `session` is a read/write session in
 * which the user is logged in. The call leaves no object behind in it. `named` is the mechanism
 * number that the operator has configured for AES key wrap with padding (RFC 5649), or 0 to try the
 * standard's numbers.
 *
 * Returns ERR_CONFIG if the token lacks a feature that a node needs, and writes an error message
 * that names the feature to `complaint`. Returns ERR_TOKEN, a transient error, if the token fails.
 * A missing feature also gives ERR_TOKEN if the token has worked with these settings before
 * (module.has_worked). */
enum err traits_find(const struct module *module, CK_SESSION_HANDLE session,
                     CK_MECHANISM_TYPE named, struct traits *out, struct complaint *complaint);
