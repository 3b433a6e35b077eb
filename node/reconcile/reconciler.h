/* The thread that makes the changes which no request asks for: it founds the cluster (founding.h), opens the version gate (gate.h), and makes the Raft
 * configuration follow the members' records (membership.h). Each of the three decides its next step with a pure function. */
#pragma once
#include <stdbool.h>

struct node;
struct reconciler;

struct reconciler *reconciler_create(struct node *node); /* NULL without memory */
void reconciler_destroy(struct reconciler *reconciler);  /* accepts NULL */
/* The thread runs from when consensus has started until before it stops. False: there is no thread. */
bool reconciler_start(struct reconciler *reconciler);
void reconciler_stop(struct reconciler *reconciler); /* accepts NULL, and one that was not started */
/* A setting of the directory has changed. From any thread. */
void reconciler_wake(struct reconciler *reconciler);
