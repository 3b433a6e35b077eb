/* The audit records of `craton backup follow`. A *follower* is a client at one host. Its requests
 * leave no records of their own: a node serves them only while the trail has a `backup.follow` of
 * that follower from the last hour. So a stolen certificate that is used elsewhere gets a record of
 * its own. */
#pragma once
#include "node/request/context.h"

#define FOLLOWER_RECORD_MS (INT64_C(60) * 60 * 1000)
#define FOLLOWERS_MAX 16 /* with more of them in one hour, some are recorded more often */

/* Commits the client's record, unless there is one of the last hour. After a fault, the request
 * must not be served. */
CK_RV followers_record(struct context *context);
/* The wall clock time of the latest record; 0: there is none. */
int64_t followers_get_last_ms(struct node *node);
