/*
 * Builds the certificate chain of an imported key from files that hold certificates in any order.
 */
#pragma once
#include "tools/cli/key/import/key_parts.h"
#include "common/pki/reader/key_file.h"

#define CHAIN_LENGTH_MAX 16

/*
 * A key's certificate and the authorities above it. The struct key_file from which a certificate
 * came still owns it.
 */
struct certificate_chain {
	/* The key's own certificate, followed by those of the authorities. */
	X509 *certificates[CHAIN_LENGTH_MAX];

	/* The number of certificates in the chain. It is 0 if the files have none for the key. */
	size_t count;

	/* The number of certificates in the files that are not part of the chain. */
	size_t left_out;
};

/*
 * Returns the certificate in `file` that has issued no other certificate there. If several keys
 * have such a certificate, it returns the only one that is not an authority's. Returns NULL if that
 * does not decide.
 */
X509 *chain_find_leaf(const struct key_file *file);

/*
 * Builds the chain for the public key `key` (key_parts.h). It takes the key's newest certificate
 * from `extra`, or else from `file`, and the authorities from both. `extra` may be empty.
 *
 * Certificates that are currently valid are preferred. If several authorities have the same name,
 * the best one comes first, and the others follow if they are valid.
 */
void chain_select(const struct attribute_list *key, const struct key_file *file,
                  const struct key_file *extra, struct certificate_chain *out);

/* Returns true if `file` holds a part of `chain`, and is not the chain of another key. */
bool chain_fits_file(const struct certificate_chain *chain, const struct key_file *file);

/* Returns the best authority in `chain` that is named as the issuer of `certificate`, or NULL. */
X509 *chain_find_issuer(const struct certificate_chain *chain, X509 *certificate);

/* Returns true if the certificate's subject is also its issuer. */
bool chain_is_root(const X509 *certificate);

/*
 * Returns true if the signature on `certificate` verifies with the key of `authority`. If this
 * host's OpenSSL lacks the algorithm, it compares only names and key identifiers.
 */
bool chain_has_signed(X509 *authority, X509 *certificate);
