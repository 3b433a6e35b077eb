/* The cluster's list of certificates: those that administrators have recorded, and those that they
 * have revoked. Each entry is a CertificateInfo (common/messages/craton.proto), stored as its own
 * row of the directory's settings. There are two kinds of entry:
 *
 * - An entry with a key hash describes the certificate that was recorded last for that public key
 *   and identity. If it is revoked, the key is refused under every identity and in every encoding
 *   (common/cryptoki/key/key_forms.h).
 * - An entry without a key hash means that the whole identity was revoked. A key is then accepted
 *   under this identity only if it has an entry that is not revoked, that is, if it was recorded
 *   after the revocation.
 *
 * Whether a certificate is revoked never depends on a clock. Only root on a node can remove a
 * revocation, with the event CertificateForget.
 *
 * A stolen administrator's certificate could fill the list. So from CERTIFICATE_AUTHORS_LEVEL on, a
 * reserve lies beyond the two ordinary limits below, for other administrators and for root. */
#pragma once
#include "store/directory.h"
#include "common/wire/transport/peer_certificate.h"

/* When the cluster's list of certificates has this many entries, recording a certificate first
 * drops the expired entries. If the list is still full, the new entry counts against the small
 * allowance that each administrator has for a full list (CERTIFICATES_SHARE). */
#define CERTIFICATES_RECORDED_MAX 10000

/* When the cluster's list of certificates has this many entries, a revocation that needs a new
 * entry counts against the small allowance that each administrator has for a full list
 * (CERTIFICATES_SHARE). A certificate that already has an entry can still be revoked. */
#define CERTIFICATES_MAX 12000

/* The number of entries that each administrator's key may add, in total, while the list of
 * certificates is full. */
#define CERTIFICATES_SHARE 100

/* When the cluster's list of certificates has this many entries, only root on a node can add
 * more. */
#define CERTIFICATES_SHARED_MAX 14000

/* When the cluster's list of certificates has this many entries, not even root can add more. */
#define CERTIFICATES_ROOT_MAX 15000

/* The advice at the end of an error message about a full list of certificates. */
#define CERTIFICATES_FULL_ADVICE \
	"If a stolen certificate has filled it, root on a node can go on: see \"A full list\" in " \
	"certificates.md"

/* The name of an entry's row has only this many bytes of each hash. Two real keys never share them,
 * but a made-up hash can begin like a real one, and then leads to that key's row. */
#define CERTIFICATE_ROW_HASH_SIZE 12

/* The maximum number of keys and identities that one event can revoke. */
#define REVOCATION_TARGETS_MAX 32

/* Returns the number of events so far that have revoked certificates or removed entries from the
 * cluster's list of certificates. While this number stays the same, an accepted certificate stays
 * accepted, so a caller need not check it again. The call only reads an atomic variable. */
uint64_t directory_revocations(struct directory *directory);

/* Checks whether the certificate with this `identity` (such as "client:web") and public `key` is
 * revoked, and stores the result in *out. Any thread may call this. Returns ERR_NO_MEMORY or ERR_IO
 * if the list cannot be read. */
enum err certificates_judge(struct directory *directory, const char *identity,
                            const struct key_forms *key, Craton__Revocation *out);

/* Appends all entries of the cluster's list of recorded and revoked certificates to out->entries.
 * The caller frees them with certificates_release, also after an error. Returns ERR_NO_MEMORY or
 * ERR_IO on failure. */
enum err certificates_read(struct directory *directory, Craton__CertificateListReply *out);

/* Works like certificates_read, but only for the entries with the identity and the key of
 * `certificate`, in any encoding. */
enum err certificates_read_key(struct directory *directory,
                               const Craton__CertificateInfo *certificate,
                               Craton__CertificateListReply *out);

/* Appends to out->entries the recorded and revoked certificates from the directory file in the
 * state folder `folder`. No running node may be using that folder. Appends nothing unless the
 * directory belongs to the cluster with the id `cluster`. The file's integrity is not checked.
 * The caller frees the entries with certificates_release, also after an error. */
enum err certificates_read_folder(const char *folder, const struct bytes *cluster,
                                  Craton__CertificateListReply *out);

/* Appends `entry` to list->entries, which then owns it. On ERR_NO_MEMORY, `entry` is freed. */
enum err certificates_append(Craton__CertificateListReply *list, Craton__CertificateInfo *entry);

/* Frees list->entries and list->renewals, and leaves both empty. Elements of list->entries may be
 * NULL. `list` itself is not freed. */
void certificates_release(Craton__CertificateListReply *list);

/* Unpacks the certificate entry from a setting with this `name` and `value`. The caller frees the
 * result with craton__certificate_info__free_unpacked. Returns NULL if the setting is not a
 * well-formed certificate entry, or if memory runs out. */
Craton__CertificateInfo *certificates_unpack_setting(const char *name, const struct bytes *value);

/* Returns true if `entry` has a valid identity, and its hashes and serial number have valid sizes.
 * An entry without a key hash is well-formed. Returns false if `entry` is NULL. */
bool certificate_entry_is_well_formed(const Craton__CertificateInfo *entry);
