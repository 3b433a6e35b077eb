/* A key's certificate and the authorities above it, picked from certificates in any order. */
#pragma once
#include "tools/cli/key/import/key_parts.h"
#include "common/pki/reader/key_file.h"

#define CHAIN_LENGTH_MAX 16

/* The certificates belong to the files. */
struct certificate_chain {
	X509 *certificates[CHAIN_LENGTH_MAX]; /* the key's own comes first */
	size_t count;                         /* 0: there is none for the key */
	size_t left_out;                      /* further certificates of the files */
};

/* The certificate that no other one in the file is below. NULL if there are several, and not
 * exactly one of them is an end entity's. */
X509 *chain_find_leaf(const struct key_file *file);
/* The newest certificate of the public key (key_parts.h) from `extra`, or else from `file`, and its
 * authorities from both. `extra` may be empty. Certificates that are valid now are preferred. Of
 * several authorities with one name, the best comes first, and the others follow if they are
 * valid. */
void chain_select(const struct attribute_list *key, const struct key_file *file,
                  const struct key_file *extra, struct certificate_chain *out);
/* Whether the file has a part of the chain, and is not the chain of another key. */
bool chain_fits_file(const struct certificate_chain *chain, const struct key_file *file);
/* The chain's best authority for a certificate, or NULL. */
X509 *chain_find_issuer(const struct certificate_chain *chain, X509 *certificate);

bool chain_is_root(const X509 *certificate);
/* By the signature, where this host's OpenSSL has the algorithm. */
bool chain_has_signed(X509 *authority, X509 *certificate);
