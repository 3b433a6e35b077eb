/*
 * Carries extractable keys from one session to another. They travel encrypted, except for a key
 * that is not sensitive and that the source cannot wrap.
 *
 * The target generates an RSA key pair. The source generates an AES-256 transport key, and wraps it
 * for that pair. It then wraps any number of keys under the transport key, by RFC 5649 if both
 * tokens have that. All helper keys are session objects, so the source stays unchanged.
 *
 * Some tokens pad a secret to whole blocks, and a node may have to read it to cut the padding off.
 * So a short secret of another length travels to a slot under RSA-OAEP, if both tokens allow that.
 */
#pragma once
#include "tools/cli/key/transfer/wrapping.h"

/* One wrapping format. Its CKM_ value may differ between the two tokens. */
struct transport_format {
	bool is_tested, is_usable;
	CK_MECHANISM_TYPE in_source, in_target;
};

/* An RSA key pair of the target, under which a short key travels. */
struct transport_pair {
	CK_OBJECT_HANDLE public_in_source, private_in_target;
};

struct transport {
	const struct key_session *source, *target;

	/* The transport key in each token. `target_key` is 0 until the key has arrived. */
	CK_OBJECT_HANDLE source_key, target_key;

	struct transport_format formats[WRAP_FORMAT_COUNT];

	/* The hash with which the transport key has arrived. */
	const struct oaep_hash *hash;

	/* The pair for secrets that would be padded. The first such secret creates it. */
	struct transport_pair exact_pair;
};

/*
 * Gives both sessions a new transport key, which ends with them. After an error, the transport
 * still carries the keys that can travel by value.
 */
enum err transport_open(const struct key_session *source, const struct key_session *target,
                        struct transport *out, struct complaint *complaint);

/* The most attributes that make up a key's value. An RSA key has this many. */
#define PACKED_PARTS_MAX 8

/* A key between the two tokens. */
struct packed_key {
	struct buf wrapped;
	enum wrap_format format;
	uint8_t iv[WRAPPING_IV_SIZE];

	/* The same key under transport.exact_pair, or empty. */
	struct buf exact;

	/* The length of a secret key in bytes, or 0 if it is unknown or its type fixes it. */
	CK_ULONG length;

	/* It is NULL unless the key travels by value, which the command reports to the user. The
	 * attributes in `parts` then point into it. */
	struct secret *value;
	CK_ATTRIBUTE parts[PACKED_PARTS_MAX];
	size_t part_count;
};

/*
 * Wraps the source's private or secret `key`. If that is impossible and the key is readable anyway,
 * its value is read into locked memory. Returns CKR_KEY_UNEXTRACTABLE or CKR_KEY_NOT_WRAPPABLE if
 * the key cannot leave, and otherwise the source's code. The caller calls packed_key_finish also
 * after an error.
 */
CK_RV transport_pack_key(struct transport *transport, CK_OBJECT_HANDLE key, struct packed_key *out);

/*
 * Creates the key in the target, and returns the target's code. It may be called several times.
 *
 * `template` has the class, the key type, CKA_TOKEN and all other attributes that the key shall
 * have. Those that follow from the key's value, such as CKA_VALUE_LEN, CKA_MODULUS and
 * CKA_EC_PARAMS, are ignored, because this function supplies them where the target needs them.
 */
CK_RV transport_unpack_key(const struct transport *transport, const struct packed_key *key,
                           const CK_ATTRIBUTE *template, size_t count, CK_OBJECT_HANDLE *out);

/* Wipes and frees `key`. It accepts a struct of zeros. */
void packed_key_finish(struct packed_key *key);

/* Wraps a key of the source and a key of the target in the same way, and compares the results. */
CK_RV transport_compare_wrapped(struct transport *transport, CK_OBJECT_HANDLE original,
                                CK_OBJECT_HANDLE copy, bool *is_equal);
