/* A change of the authorities that a node trusts. An administrator's certificate alone must not
 * install an authority, so the change is signed with the key of one that the node trusts already.
 * The signature is for one node and one challenge of that node, and cannot be replayed.
 *
 * The signed bytes are "craton authority change 1\0", then the node's name, the challenge and both
 * lists, each after its u32 size. */
#pragma once
#include "common/pki/authority.h"

struct authority_change {
	const char *node;
	struct bytes challenge;
	struct bytes added, removed; /* certificates in PEM form; may be empty */
};

/* Appends the signature to `out`. */
enum err authority_change_sign(const struct authority_change *change,
                               const struct authority *signer, struct buf *out,
                               struct complaint *complaint);
/* Whether one of `authorities` has signed it that may issue certificates now. */
bool authority_change_is_signed(const struct authority_change *change, struct bytes signature,
                                const pki_certificates *authorities);

/* A new list: `present` and `added` without `removed`, each certificate once. All three may be
 * NULL. NULL without memory. */
pki_certificates *authority_list_combine(const pki_certificates *present,
                                         const pki_certificates *added,
                                         const pki_certificates *removed);
bool authority_list_has_any(const pki_certificates *list, const pki_certificates *wanted);
bool authority_list_has_all(const pki_certificates *list, const pki_certificates *wanted);
/* Whether `key`, which may be NULL, belongs to any of them. */
bool pki_certificates_have_key(const pki_certificates *certificates, const EVP_PKEY *key);
