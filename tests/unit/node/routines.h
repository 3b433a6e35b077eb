/* The routines (common/base/routine.h) of a node in a test. None gets a thread when the node
 * starts: it would propose, wait for barriers and call the token at any time, and use up the faults
 * that the test has planned.
 *
 * `part` is one of these fields of struct node: reconciler, backups, proofs, agreement,
 * housekeeping, usage, residents. */
#pragma once
#include <stdint.h>

/* Runs one turn on the calling thread. Returns the ms after which the routine asks for the next. */
int64_t routines_run_turn(const void *part);
/* Gives the routine its thread, until the node stops. */
void routines_start_thread(const void *part);
