/* Work that dies in the middle, at a place that can be named: before its nth system call that
 * changes a file or folder, of any of its threads. */
#pragma once
#include <stdbool.h>

/* Runs `work` in a child process, which is killed there. *status: as waitpid gives it. False: this
 * process may not trace its children. */
bool kill_at(unsigned call, void (*work)(void *context), void *context, int *status);
