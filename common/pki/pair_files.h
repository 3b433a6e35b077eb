/* The one way to write a private key together with its certificate.
 *
 * Two files cannot be replaced at once. So the certificate's file first gets the new certificate
 * after the old one, then the key is replaced, and then the old certificate is dropped. After a
 * kill or a power failure, the file therefore has a certificate for whichever key is there, and
 * common/wire/transport/tls.c picks that one. Writing a pair again completes an interrupted swap.
 *
 * All drafts are written before the first rename, so a full disk changes nothing. Each file is
 * written as common/base/write/draft.h promises. */
#pragma once
#include "common/base/write/draft.h"
#include "common/pki/certificate.h"

struct pki_pair {
	/* Both may name one file. It then gets the certificates and the key, with `key_access`. */
	const char *certificate_file, *key_file;

	const pki_certificates *chain;

	/* If it is NULL, only the certificate's file is written, and `key_file` may be NULL too.
	 * The write is refused if both name one file, because that would erase the key. */
	const EVP_PKEY *key;

	struct file_access certificate_access, key_access;
};

enum err pki_pair_save(const struct pki_pair *pair, struct complaint *complaint);

/* ---- the steps of pki_pair_save, for a caller that replaces a further file in between */

/* The drafts replace their files in this order. */
struct pki_pair_drafts {
	struct file_draft both_certificates, key, certificate;
};

/* Writes the drafts. The caller calls pki_pair_close, also after an error. */
enum err pki_pair_write(const struct pki_pair *pair, struct pki_pair_drafts *out,
                        struct complaint *complaint);

enum err pki_pair_commit(struct pki_pair_drafts *drafts, struct complaint *complaint);
void pki_pair_close(struct pki_pair_drafts *drafts);
