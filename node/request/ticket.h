/* A ticket is what a login gives: it says who logged in to which slot as what, and any node of
 * the cluster can check it: its HMAC key is the domain's, so it is good also after the cluster was restored with a new secret.
 *
 *	u8 version, u8 role, u32 slot, u64 logins, u8 kind and 16 bytes of the client's identity,
 *	u64 index, u64 mark, then 32 bytes of HMAC-SHA256 over them. Integers big endian.
 *
 * The identity is the start of the SHA-256 of the certificate's name, or of "uid:N". Raising the slot's count of logins revokes that role's tickets.
 *
 * The version is 2. A running application may hold one of version 1, with random bytes in place of index and mark, which the previous release issues
 * until its cluster is upgraded. Libraries never look into a ticket. */
#pragma once
#include "common/base/secret.h"
#include "common/messages/craton.pb-c.h"
#include "common/wire/transport/tls.h"

#define TICKET_SIZE 79 /* bytes */

struct ticket {
	Craton__Role role;
	uint32_t slot;
	uint64_t logins; /* the slot's of this role when the PIN was checked: slot_record.so_logins, user_logins */
	uint64_t index;  /* an applied log index at which the client had access; 0 in version 1 */
	uint64_t mark;   /* the mark of the client's name (store/slot/ended_logins.h); for version 1, ticket_check derives it from the identity */
};

void ticket_make(const struct secret *key, const struct identity *client, const struct ticket *ticket,
                 uint8_t out[TICKET_SIZE]);
/* ERR_REFUSED: forged, altered, or another client's. A certificate's ticket is good for the same certificate name, a
 * local user's for the same uid. Between the two kinds it is good as well: an application that reaches one node through a
 * Unix socket and the next through TLS is the same application under two names. */
enum err ticket_check(const struct secret *key, const struct identity *client, const void *data, size_t size,
                      struct ticket *out);
