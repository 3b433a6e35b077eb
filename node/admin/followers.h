/* Writes the audit records of `craton backup follow`. A follower is one client on one host that
 * runs this command. Its requests leave no audit records of their own. Instead, a node serves them
 * only while the audit trail has a `backup.follow` record of that follower from the last hour. A
 * stolen certificate that is used on another host therefore gets a record of its own. */
#pragma once
#include "node/request/context.h"

/* The time for which one audit record covers a follower's requests, in milliseconds. */
#define FOLLOWER_RECORD_MS (INT64_C(60) * 60 * 1000)

/* The number of followers that the cluster remembers. If there are more within one hour, some get
 * more than one audit record in that hour. */
#define FOLLOWERS_MAX 16

/* Commits a `backup.follow` audit record for the requesting client, unless there is one from the
 * last hour. If this fails, the caller must not serve the request. */
CK_RV followers_record(struct context *context);

/* Returns the wall clock time of the latest `backup.follow` record of any follower, in
 * milliseconds. Returns 0 if there is none or the directory cannot be read. */
int64_t followers_get_last_ms(struct node *node);
