/* Detects whether the node starts with an outdated copy of its state folder. Such a copy lacks Raft
 * votes that the node has cast and log entries that it has acknowledged. A node that votes with it
 * can make the cluster lose acknowledged keys, so the node abstains (raft/driver/abstain.c).
 *
 * Each start of the node begins a run, which has a number. The file `last-run` in the state folder
 * holds that number, the identity of the log file (its inode and birth time), and whether the run
 * ended with a clean stop. The token holds the number too, beside the domain keys
 * (backend/token/records.h). At its start, the node decides as follows:
 *
 * | the token's number is     | same log file | other log file,  | other log file, |
 * |                           |               | clean stop       | no clean stop   |
 * | ------------------------- | ------------- | ---------------- | --------------- |
 * | not above the folder's    | votes         | votes: was moved | abstains        |
 * | above the folder's        | abstains      | abstains         | abstains        |
 * | missing or cannot be read | votes         | abstains         | abstains        |
 *
 * The node writes the number to the folder first, then to the token, and then starts consensus. If
 * the process is killed in between, or the token loses its last write in a power failure, the
 * folder's number is above the token's. That does not keep the node from voting.
 *
 * A release that does not count runs writes no such file. A folder without the file is accepted,
 * unless the token has a number. The folder is then a copy from before the counting began. If such
 * a release runs in between, it changes neither the file nor the token's number, so the two still
 * agree when a counting release starts again.
 *
 * The file has these lines:
 *
 *   craton 1
 *   folder <random id>
 *   run <number of this run>
 *   log <inode of log.db> <its birth time, seconds> <nanoseconds>
 *   ended <1 after a clean stop>
 *   votes <0 while the node abstains>
 *   seal <the first 16 bytes of an HMAC-SHA256 under the cluster secret, in hex>
 *
 * Any thread may call the functions between last_run_open and last_run_close. */
#pragma once
#include "backend/token/records.h"
#include "common/base/err.h"
#include "common/base/secret.h"
#include <stdbool.h>

struct last_run;

/* Reads the file `last-run` in `folder`, and writes nothing yet. `secret` is the cluster secret.
 * `is_fresh` means that the folder is new, so that the node has never voted or acknowledged an
 * entry with it. The caller frees *out with last_run_close. Returns ERR_IO or ERR_NO_MEMORY on
 * failure. */
enum err last_run_open(const char *folder, const struct secret *secret, bool is_fresh,
                       struct last_run **out, struct complaint *complaint);

/* Frees `last_run` without changing its file. Accepts NULL. */
void last_run_close(struct last_run *last_run);

/* Returns the reason why the state folder may be an outdated copy, or NULL if there is none. It
 * decides as last_run_begin would, and changes nothing. */
const char *last_run_find_doubt(struct last_run *last_run, const struct run_count *count);

/* Counts a new start (run) of the node. Decides whether the state folder is an outdated copy, logs
 * a warning if so, and saves the new run number in the folder. `count` is the number of runs as
 * stored in the token, which reveals a folder that has missed later runs. It is NULL if the token
 * cannot be read. Only the first call has an effect. Returns an error if the file cannot be
 * written. */
enum err last_run_begin(struct last_run *last_run, const struct run_count *count,
                        struct complaint *complaint);

/* Returns the state folder's id and the current run number, which counts the node's starts. The
 * caller stores both in the token, so that a later start can recognise an outdated copy of the
 * folder. */
struct run_count last_run_count(struct last_run *last_run);

/* Saves the inode and birth time of the Raft log's file, by which the next start can tell whether
 * the state folder was copied. Call this after consensus has started, because a node's first start
 * creates that file only then. Returns an error if `last-run` cannot be written. The node must then
 * stop, because a copy of its folder could pass for the original. */
enum err last_run_note_log(struct last_run *last_run, struct complaint *complaint);

/* Returns true if the state folder may be an outdated copy, so that the node must not vote. Call
 * this after last_run_begin. */
bool last_run_has_forgotten(struct last_run *last_run);

/* Returns true if the Raft log is another file than in the last run, which means that the state
 * folder was copied or moved. Call this after last_run_begin. */
bool last_run_is_copied(struct last_run *last_run);

/* Records that the node votes again. It had abstained because its state folder might be an outdated
 * copy. Call this once the votes and log entries that such a copy may lack have ceased to
 * matter. */
void last_run_votes_again(struct last_run *last_run);

/* Records a clean stop, after which the state folder may safely be moved. The node must not vote or
 * acknowledge entries afterwards. Does nothing if no run has begun. Accepts NULL. */
void last_run_end(struct last_run *last_run);
