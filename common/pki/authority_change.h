/* Signs and verifies a change of the certificate authorities that a node trusts. An administrator's
 * certificate alone must not be enough to install an authority. So the change must be signed with
 * the key of an authority that the node already trusts. The signature covers the node's name and a
 * challenge from that node, so it cannot be replayed.
 *
 * The signed bytes are "craton authority change 1\0", followed by the four fields of struct
 * authority_change. Each field is preceded by its size as a u32. */
#pragma once
#include "common/pki/authority.h"

struct authority_change {
	/* The name of the node that is to change its list of trusted certificate authorities. */
	const char *node;

	/* The challenge that the node has issued for this change, which prevents a replay. */
	struct bytes challenge;

	/* The authority certificates to add and to remove, in PEM form. Either list may be
	 * empty. */
	struct bytes added, removed;
};

/* Signs `change`, a change to the certificate authorities that a node trusts, with the key of the
 * authority `signer`, and appends the signature to `out`. */
enum err authority_change_sign(const struct authority_change *change,
                               const struct authority *signer, struct buf *out,
                               struct complaint *complaint);

/* Returns true if `signature` is a valid signature of the change by one of `authorities`. Only CA
 * certificates that have not expired count. */
bool authority_change_is_signed(const struct authority_change *change, struct bytes signature,
                                const pki_certificates *authorities);

/* Returns a new list with the certificates of `present` and `added`, without those of `removed` and
 * without duplicates. Each argument may be NULL. The caller frees the list with
 * pki_certificates_free. Returns NULL if memory runs out. */
pki_certificates *authority_list_combine(const pki_certificates *present,
                                         const pki_certificates *added,
                                         const pki_certificates *removed);

/* Returns true if `list` contains at least one certificate of `wanted`. */
bool authority_list_has_any(const pki_certificates *list, const pki_certificates *wanted);

/* Returns true if `list` contains every certificate of `wanted`. */
bool authority_list_has_all(const pki_certificates *list, const pki_certificates *wanted);

/* Returns true if `key` belongs to any of the certificates. Returns false if `key` is NULL. */
bool pki_certificates_have_key(const pki_certificates *certificates, const EVP_PKEY *key);
