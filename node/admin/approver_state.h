/* The certificates of the approvers (store/approvals.h). An approver is a key, and can vote only
 * while that key has a valid certificate. The cluster learns of a certificate when it is recorded,
 * when the approver is added or renewed with it, and when the approver lists the acts with it.
 *
 * Any administrator can record a certificate. So its expiry is only shown, and never decides
 * whether a vote counts: the TLS handshake has checked the certificate of each voter. */
#pragma once
#include "node/request/context.h"

/* Works like approvals_read, and also fills in each approver's expiry, is_expired and
 * is_untrusted. */
enum err approvers_read_state(struct node *node, Craton__Approvals **out);

/* Corrects `approvals` if the caller is an approver with a certificate that the cluster does not
 * know yet. Also stores that certificate in the directory, if this is possible now. Sets no
 * fault. */
void approvers_note_caller(struct context *context, Craton__Approvals *approvals);

/* Returns true if the caller is an approver, and the cluster carries approvers' renewals. */
bool approver_may_request_renewal(struct context *context);

/* Returns true if `renewal` keeps its key, as an approver's does. */
bool renewal_keeps_key(const Craton__Renewal *renewal);

/* Returns true if the host that presents `own` still waits for `renewal`, whose holder or
 * successor has that key. If the key is kept, only the certificate tells the two apart. */
bool renewal_is_open_for(const Craton__Renewal *renewal, const struct certificate_summary *own);
