/* The requests that describe a slot and its token.
 *
 * Most programs call C_GetSlotInfo and C_GetTokenInfo for every slot before they use one. Among
 * several slots, these calls therefore must not wait long for a cluster that is down. But while all
 * clusters are down there is nothing else to use, and C_GetTokenInfo waits as it does with one
 * slot, so that a server can start before its clusters.
 *
 * The errors are those of request_send. On CKR_OK, the caller frees `*reply` with reply_free. */
#pragma once
#include "pkcs11/session/library.h"

/* Requests the slot's information, for about the time of one connection attempt, and sets
 * library->slot_flags. Among several slots, a failure that took time is remembered, and the next
 * probes fail at once. */
CK_RV presence_probe(struct library *library, Craton__Reply **reply);

/* Requests the slot's information for C_GetTokenInfo. */
CK_RV presence_describe_token(struct library *library, Craton__Reply **reply);

/* Returns the flags for C_GetSlotInfo. They depend on the cluster's tokens, and are requested until
 * a member has replied once. */
CK_FLAGS presence_describe_slot(struct library *library);
