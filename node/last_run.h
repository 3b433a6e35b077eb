/* Is the state folder the one that this node last ran with? An older copy of it has forgotten
 * votes, and entries that the node said it had; a node that votes with one can lose acknowledged
 * keys (raft/driver/abstain.c).
 *
 * Each start is a run with a number. The folder keeps it in the file `last-run`, with the identity
 * of the log's file (inode and time of birth), and whether the run has ended in an orderly way. The
 * token keeps the number, too, beside the domain keys (backend/token/records.h). What that tells:
 *
 * | the token's number is   | the log's file | it is another,    | it is another, |
 * |                         | is the same    | the run had ended | it had not     |
 * | ----------------------- | -------------- | ----------------- | -------------- |
 * | not above the folder's  | goes on        | goes on: moved    | has forgotten  |
 * | above                   | has forgotten  | has forgotten     | has forgotten  |
 * | not there, or token out | goes on        | has forgotten     | has forgotten  |
 *
 * The folder is written first, then the token, then consensus begins. A process that is killed in
 * between, or a token that loses its last write with the power, leaves the folder's number above
 * the token's, which condemns no node.
 *
 * A folder of a program that did not count has no such file. It goes on, unless the token has a
 * number: then it is a copy made before. A program that does not count, and runs in between, leaves
 * file and number alone, and both fit when the next one comes that does.
 *
 * The file:
 *
 *   craton 1
 *   folder <random id>
 *   run <number of this run>
 *   log <inode of log.db> <its birth time, seconds> <nanoseconds>
 *   ended <1 after a clean stop>
 *   votes <0 while the node abstains>
 *   seal <the first 16 bytes of an HMAC-SHA256 under the cluster secret, in hex> */
#pragma once
#include "backend/token/records.h"
#include "common/base/err.h"
#include "common/base/secret.h"
#include <stdbool.h>

struct last_run;

/* Reads the file; changes nothing yet. `is_fresh`: nothing was promised from this folder. ERR_IO,
 * ERR_NO_MEMORY. */
enum err last_run_open(const char *folder, const struct secret *secret, bool is_fresh,
                       struct last_run **out, struct complaint *complaint);
/* Forgets what it holds, not what is on disk. Accepts NULL. */
void last_run_close(struct last_run *last_run);

/* This run begins; `count` is what the token says, NULL if it can't be asked. Only the first call
 * does anything. Logs what is found. Any thread, as the others. */
enum err last_run_begin(struct last_run *last_run, const struct run_count *count,
                        struct complaint *complaint);
/* What the token is to keep. */
struct run_count last_run_count(struct last_run *last_run);
/* The log is there by now: a first start makes it. */
void last_run_note_log(struct last_run *last_run);
/* Of the folder, once the run has begun: it does not vote. */
bool last_run_has_forgotten(struct last_run *last_run);
/* Once the run has begun: the log is another file than in the last run. */
bool last_run_is_copied(struct last_run *last_run);
/* It votes again: what was forgotten does not matter any more. */
void last_run_votes_again(struct last_run *last_run);
/* Nothing is promised from this folder any more in this run, if it has begun: it may be moved.
 * Accepts NULL. */
void last_run_end(struct last_run *last_run);
