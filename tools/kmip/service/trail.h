/* Records which KMIP client has caused a fetch, a change or a refusal.
 *
 * The nodes record fetches of secrets and changes themselves, with the client's name that the
 * PKCS#11 session carries. They cannot see the server's refusals, so the server reports those.
 * Changes and refusals also go to the server's log. */
#pragma once
#include "tools/kmip/service/service_private.h"

/* Passes the session's client and group to its PKCS#11 session, which must be open. The function
 * sends no request. */
void trail_claim_session(const struct service_session *session);

/* Notes that the operation has found the object `handle`. A refusal is recorded with the object
 * that was noted last. `is_foreign` is true if the object belongs to another group. */
void trail_note_object(struct batch_item *call, CK_OBJECT_HANDLE handle, bool is_foreign);

/* Notes that the operation hands out a public key, which the nodes do not count as a read. */
void trail_note_public_fetch(struct batch_item *call);

/* Records the result of the KMIP operation `number`, which is 0 if the request names none. The
 * function needs no majority. If no member takes the report in time, only the log has it. It does
 * nothing for an operator's command, which prints its own results. */
void trail_record_result(struct batch_item *call, int64_t number, enum reason reason);

/* Reads CKA_CRATON_KMIP_DIGEST of the object `handle`, which does not count as a read of its value.
 * Sets *has_digest to false if that attribute is empty. */
enum reason trail_read_digest(struct batch_item *call, CK_OBJECT_HANDLE handle,
                              uint8_t digest[SHA256_SIZE], bool *has_digest);
