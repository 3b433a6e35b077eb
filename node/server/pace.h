/* Tells a client on the node's own host whether its requests only compute, or also sleep while they
 * wait for a device, a lock or other nodes. The library uses this to limit its calls in flight
 * (ha/window.h). A sample costs two system calls, so only some requests are sampled. */
#pragma once
#include "common/messages/craton.pb-c.h"
#include <stdbool.h>

/* One request in this many is sampled. The number is prime, so that the samples do not fall in step
 * with a short cycle of calls. */
#define PACE_PERIOD 7

/* The sampling state of one connection. Only the connection's thread uses it. */
struct pace {
	/* The number of processors on which the thread may run. If it is 0, no request is
	 * sampled. */
	unsigned processors;

	/* The number of requests since the last sample. */
	unsigned requests;

	/* The thread's count of voluntary context switches before the sampled request, or -1 if
	 * unknown. */
	long sleeps;
};

/* Returns the initial state for the calling thread's connection. Requests are sampled only if
 * `is_local` says that the client is on this host. */
struct pace pace_make(bool is_local);

/* Counts a request before the work on it begins, and starts a sample if one is due. */
void pace_begin(struct pace *pace);

/* Ends the sample after the work on a request, if one was started. Notes in `reply` whether the
 * thread has slept, and how many processors it may use. `reply` may be NULL. */
void pace_end(struct pace *pace, Craton__Reply *reply);
