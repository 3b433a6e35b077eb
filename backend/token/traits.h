/* What a token does where tokens differ: found out by trying, each time it is opened. All decisions
 * about a token are made from this: no code asks who made it. */
#pragma once
#include "common/base/err.h"
#include "common/cryptoki/cryptoki.h"
#include <stdbool.h>

struct module;

/* NSS's CKA_NSS_DB, by which an EC private key names its public value: the point, without an OCTET
 * STRING around it. */
#define CKA_PUBLIC_VALUE_VENDOR 0xD5A0DB00UL

/* The values of CKA_PRIVATE that a public key may have. */
enum public_keys { PUBLIC_KEYS_EITHER, PUBLIC_KEYS_PRIVATE, PUBLIC_KEYS_PUBLIC };

/* A new trait also needs its line in tools/commands/domain/domain_report.c, and a habit in
 * tests/standin/replay_report.c. */
struct traits {
	/* its number for AES key wrap with padding (RFC 5649), by which all members seal keys */
	CK_MECHANISM_TYPE key_wrap;
	/* a secret comes back from its wrapping as long as it was; otherwise with zeros up to a
	 * multiple of eight bytes */
	bool keeps_length;
	bool takes_clear_keys; /* C_CreateObject makes secret keys of values; not so in FIPS mode */
	/* a template for unwrapping may say CKA_EXTRACTABLE true and CKA_SENSITIVE false; otherwise
	 * a key comes back so by itself */
	bool unwraps_named_open;
	bool copies; /* C_CopyObject makes session objects of session objects */
	/* what is unwrapped as sensitive can't be read; otherwise only after
	 * C_SetAttributeValue(CKA_SENSITIVE) */
	bool unwraps_sensitive;
	bool shares_objects; /* a session object is seen by the other sessions of the process */
	bool wraps_by_ec;    /* EC keys wrap and unwrap (CKM_ECDH_AES_KEY_WRAP) */
	/* the attribute that must name the public value where an EC private key is unwrapped; 0:
	 * none */
	CK_ATTRIBUTE_TYPE ec_public_value;
	/* The rules of strict tokens, to which adapt.h and unwrap.h fit the templates. */
	/* no secret key can be read: the token refuses CKA_SENSITIVE false, or takes it for true */
	bool hides_secrets;
	bool hides_private_keys;  /* the same for private keys */
	bool unwrap_needs_length; /* a secret is unwrapped only with CKA_VALUE_LEN */
	/* such a token accepts a length that is too great and makes a longer key of it, so lengths
	 * can't be tried out */
	bool extends_secrets;
	bool refuses_recovery; /* no template may name CKA_SIGN_RECOVER or CKA_VERIFY_RECOVER */
	enum public_keys public_keys;
};

/* `session` is a read/write session in which the user is logged in; nothing is left in it. `named`:
 * the operator's number for RFC 5649; 0: found by trying the standard's. ERR_CONFIG: the token
 * can't be a member, with what it can't do; ERR_TOKEN: it fails, or is a member's that could do it
 * before. */
enum err traits_find(const struct module *module, CK_SESSION_HANDLE session,
                     CK_MECHANISM_TYPE named, struct traits *out, struct complaint *complaint);
