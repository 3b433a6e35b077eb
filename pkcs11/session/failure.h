/* Logs the reasons behind return codes that do not explain themselves, such as CKR_DEVICE_ERROR.
 * The reasons go to the debug log that CRATON_DEBUG enables. They also go to syslog, at most once a
 * minute for each cause. Mistakes of the application, such as CKR_MECHANISM_INVALID, go only to the
 * debug log. */
#pragma once
#include "ha/request.h"
#include "common/cryptoki/cryptoki.h"

/* Logs why `request` has failed with the return code `rv`. If no member replied, `reply` is NULL
 * and `err` gives the reason. `client` names the [client NAME] section of the request's slot, and
 * is NULL for the first slot. */
void failure_report(const char *client, const struct request *request, enum err err,
                    const Craton__Reply *reply, CK_RV rv);

/* Logs that the library cannot use a member's reply, for the given `reason`. Returns
 * CKR_DEVICE_ERROR, which the caller passes on to the application. */
CK_RV failure_reject_reply(const char *reason);

/* Logs that a token's result has a length that its mechanism does not allow. Returns
 * CKR_DEVICE_ERROR, which the caller passes on to the application. */
CK_RV failure_reject_length(void);
