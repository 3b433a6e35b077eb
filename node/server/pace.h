/* Tells a client on the node's own host whether its requests only compute, or also sleep: for a
 * device, a lock or the other nodes. The library limits its calls in flight by that (ha/window.h).
 * A sample costs two system calls, so only some requests are sampled. */
#pragma once
#include "common/messages/craton.pb-c.h"
#include <stdbool.h>

/* requests for each sample; a prime, so that samples do not follow a short cycle of calls */
#define PACE_PERIOD 7

/* Of one connection, whose thread owns it. */
struct pace {
	unsigned processors; /* that the thread may run on; 0: no request is sampled */
	unsigned requests;   /* since the last sample */
	long sleeps;         /* of the thread, before the sampled request */
};

struct pace pace_make(bool is_local);
/* Around the work on each request. `reply` may be NULL. */
void pace_begin(struct pace *pace);
void pace_end(struct pace *pace, Craton__Reply *reply);
