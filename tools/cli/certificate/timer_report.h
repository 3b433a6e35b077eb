/* Tells all members that a renewal timer has run, for `craton checkup`. Call these functions only
 * after a run that was able to renew. A run from a terminal is no timer's, and does not count.
 * Failures are ignored, because the next run reports again. */
#pragma once
#include "tools/admin/admin.h"

/* Reports a run of `craton client renew` for the certificate that `admin` uses. */
void timer_report_holder(struct admin *admin);

/* Reports a run of `craton certificate renew --due`. `key_file` need not exist. */
void timer_report_authority(struct admin *admin, const char *key_file);
