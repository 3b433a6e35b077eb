/* A command whose work goes on in the background once it has succeeded. The process that the operator started (the front) waits, and shows what the
 * other process waits for when that takes longer than a second. If the front is ended before, so is the other. */
#pragma once
#include "base/err.h"

struct front_end; /* the other process's end */

typedef int front_work(void *context, struct front_end *front);

/* Runs `work` in a process of its own. 0 when it has called front_leave, else the exit status that it ended with. Before there are threads. */
int front_run(front_work *work, void *context);
/* Again, for a process that has changed its user: the kernel forgets then that it is to end with the front. */
void front_tie(void);
/* What the work waits for now; shown if it lasts. */
void front_show(struct front_end *front, const char *text);
/* Shown at once. */
void front_say(struct front_end *front, const char *text);
/* The work has succeeded; this process goes on without the front and its terminal. */
void front_leave(struct front_end *front);

#define FRONT_LOG_FILE "cratond.log"
/* From now on stdout and stderr go to that file in `folder`, and stdin is empty. ERR_IO. */
enum err front_log_to(const char *folder, struct complaint *complaint);
