/* Reasons for return codes that do not explain themselves, such as CKR_DEVICE_ERROR. They go to
 * CRATON_DEBUG and, once a minute for each cause, to syslog. Mistakes of the application, such as
 * CKR_MECHANISM_INVALID, go to CRATON_DEBUG only. */
#pragma once
#include "ha/request.h"
#include "common/cryptoki/cryptoki.h"

/* Reports a request that ended with `rv`. `reply` is NULL if no member replied; `err` says why. */
void failure_report(const struct request *request, enum err err, const Craton__Reply *reply,
                    CK_RV rv);
/* Reports a reply that the library cannot use. Returns CKR_DEVICE_ERROR. */
CK_RV failure_reject_reply(const char *reason);
/* The same for a result of a length that its mechanism does not allow. */
CK_RV failure_reject_length(void);
