/* The certificates that administrators have recorded, and those they have revoked. An entry is a
 * CertificateInfo, and a setting of its own:
 *
 *   - with a key: the certificate recorded last for that key and identity. A revoked key is refused
 *     under every identity, and in every form.
 *   - without a key: the identity was revoked. Under it only keys are accepted that have an entry
 *     which is not revoked, so one recorded later.
 *
 * No verdict depends on a clock. Only root removes a revocation, with the event
 * CertificateForget. */
#pragma once
#include "store/directory.h"
#include "common/wire/transport/peer_certificate.h"

/* entries beyond which none is recorded; expired records are dropped first */
#define CERTIFICATES_RECORDED_MAX 10000
/* entries beyond which only recorded certificates can be revoked */
#define CERTIFICATES_MAX 12000
/* A stolen certificate can fill the list. From CERTIFICATE_AUTHORS_LEVEL on, a reserve follows both
 * limits. */
/* entries that each administrator's key may ever add to a full list */
#define CERTIFICATES_SHARE 100
#define CERTIFICATES_SHARED_MAX 14000 /* entries beyond which only root adds any */
#define CERTIFICATES_ROOT_MAX 15000
#define CERTIFICATES_FULL_ADVICE \
	"If a stolen certificate has filled it, root on a node can go on: see \"A full list\" in " \
	"certificates.md"
#define REVOCATION_TARGETS_MAX 32 /* in one event */

/* The number of revocations applied so far. While it stays the same, an accepted certificate stays
 * accepted. Cheap: an atomic. */
uint64_t directory_revocations(struct directory *directory);

/* `identity` as in "client:web". ERR_NO_MEMORY, ERR_IO. */
enum err certificates_judge(struct directory *directory, const char *identity,
                            const struct key_forms *key, Craton__Revocation *out);

/* Appends all entries to out->entries, which the caller frees also after an error. ERR_NO_MEMORY,
 * ERR_IO. */
enum err certificates_read(struct directory *directory, Craton__CertificateListReply *out);
/* The same for the directory in a state folder that no node uses, if it is of this cluster. Nothing
 * is verified, and an error only ends the list. */
void certificates_read_folder(const char *folder, const struct bytes *cluster,
                              Craton__CertificateListReply *out);
/* Takes `entry`, also after ERR_NO_MEMORY. */
enum err certificates_append(Craton__CertificateListReply *list, Craton__CertificateInfo *entry);
/* Frees list->entries, of which some may be NULL, and list->renewals. */
void certificates_release(Craton__CertificateListReply *list);
/* The entry in a setting of that name, which the caller frees. NULL: the setting is not an entry,
 * or no memory. */
Craton__CertificateInfo *certificates_unpack_setting(const char *name, const struct bytes *value);

/* Accepts NULL. An entry without a key is well-formed. */
bool certificate_entry_is_well_formed(const Craton__CertificateInfo *entry);
