/* A ticket is what a login gives: it says who logged in to which slot as what, and any node of
 * the cluster can check it: its HMAC key is the domain's, so it is good also after the cluster was restored with a new secret. Release 0.1.0
 * used a key that comes from the cluster's secret; ticket_keys.h says when that still counts.
 *
 *	u8 version, u8 role, u32 slot, u64 logins, u8 kind and 16 bytes of the client's identity,
 *	16 random bytes, then 32 bytes of HMAC-SHA256 over them. Integers big endian.
 *
 * The identity is the start of the SHA-256 of the certificate's name, or of "uid:N". Raising the slot's count of logins revokes that role's tickets.
 *
 * From ACCESS_LOSS_LEVEL on the version is 2, and u64 index and u64 mark take the place of the random bytes. Libraries never look into a ticket. */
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

/* The key that comes from the cluster's secret; NULL without memory. */
struct secret *ticket_key(const struct secret *cluster_secret);
void ticket_make(const struct secret *key, const struct identity *client, const struct ticket *ticket,
                 uint8_t out[TICKET_SIZE]);
/* ERR_REFUSED: forged, altered, or another client's. A certificate's ticket is good for the same certificate name, a
 * local user's for the same uid. Between the two kinds it is good as well: an application that reaches one node through a
 * Unix socket and the next through TLS is the same application under two names. */
enum err ticket_check(const struct secret *key, const struct identity *client, const void *data, size_t size,
                      struct ticket *out);
