/* Records why a backup job fails, for the finding `backup_failing`. A backup job is one client's
 * `craton backup follow`, or its `craton backup save`. Its host is not part of that identity,
 * because nodes may see different addresses of one host.
 *
 * A failing job also reports the latest sound backup in its folder. The cluster does not know where
 * its own latest backup was saved. So if the job's is older, the job may have lost that one, and
 * only the job's counts until there is a new one.
 *
 * The records are in the directory, so that every node's status page and metrics have them. They
 * leave no audit record, and do not count as changes that need a backup. */
#pragma once
#include "node/request/context.h"

/* The time after its last report for which a failure is shown, in milliseconds. A job that still
 * fails reports at least each night, so this only ends the finding of a job that was given up.
 * A job that may have lost the cluster's latest backup is shown until there is a later one. */
#define BACKUP_FAILURE_SHOWN_MS (INT64_C(48) * 60 * 60 * 1000)

/* The size of a recorded cause in bytes, with its terminator. A longer one is cut. */
#define BACKUP_FAILURE_CAUSE_SIZE 512

/* The most failures in a status. */
#define BACKUP_FAILURES_MAX 16

/* Records the failure that the BackupEnd request reports. The same cause is recorded only once an
 * hour. */
CK_RV backup_failures_record(struct context *context);

/* Ends the recorded failure of the job that has sent the BackupEnd request, if there is one. The
 * record stays while the backup that the job may have lost is the latest. */
CK_RV backup_failures_clear(struct context *context);

/* Fills status->backup_failures, once status->backup_index is set. Failures from before a restore
 * or recovery are left out, unless the latest backup is still lost. Returns ERR_NO_MEMORY or the
 * directory's errors. */
enum err backup_failures_describe(struct node *node, Craton__Status *status);
