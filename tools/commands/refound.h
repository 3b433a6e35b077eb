/* The steps that `cratond recover`, `restore` and `domain replace` share. They "refound" a cluster:
 * they start it again with this node as its only member. The new contents of the state folder are
 * built beside the old ones (common/base/state/state_next.h). An interrupted command has therefore
 * either changed nothing or is complete.
 *
 * A command calls refound_begin, and puts a directory.db (the replicated database) into the folder
 * `next`. It then calls refound_open, refound_show_members, refound_confirm, refound_finish and
 * refound_end, in this order.
 *
 * A step that fails writes the reason to the field `complaint`. After a failure, only refound_end
 * may be called. */
#pragma once
#include "node/config/config.h"
#include "node/config/so_pin.h"
#include "store/transfer/refounding.h"

/* The state of one such command. */
struct refound {
	const struct node_config *config;

	/* The user who started the command, before it switched to the service's user. */
	uid_t caller;

	/* The lock on the node's state folder, which keeps the node from running. */
	struct state_folder *folder;

	/* The cluster secret, which authenticates the files in the state folder. */
	struct secret *secret;

	/* The path of the folder in which the new state is built. */
	char *next;

	/* The database in the folder `next`. It is NULL until refound_open has opened it. */
	struct directory *directory;

	/* This node's id in the new state, which refound_build sets. */
	uint64_t id;

	/* The error message of the step that has failed. */
	struct complaint complaint;
};

/* Initialises `refound`, switches to the service's user, loads the cluster secret and locks the
 * state folder. Creates the empty folder refound->next inside the state folder. Returns ERR_BUSY if
 * the node is running. The caller must call refound_end after a failure too. */
enum err refound_begin(struct refound *refound, struct node_config *config,
                       struct so_pin_source *so_pin);

/* Prints `step`, the description of the next step, to stderr if the directory.db in `folder` is so
 * large that the step will take a while. */
void refound_say_step(const char *folder, const char *step);

/* Opens and checks the directory.db in the folder refound->next, and sets refound->directory. */
enum err refound_open(struct refound *refound);

/* Prints the name, id and address of each member that the command will remove from the cluster,
 * with advice for their hosts. `self` is the id of the member that stays, or 0 if none stays.
 * Members that were removed earlier are left out. Prints nothing if no member remains to be
 * listed. */
void refound_show_members(Craton__Member *const *members, size_t count, uint64_t self);

/* Prints a warning that changes of access lists and PINs after the last known log entry are lost.
 * Also says what happens to logins: all end if `ends_logins` is true, and otherwise logins that
 * were ended after that entry become valid again. */
void refound_show_revocations(bool ends_logins);

/* Prints one line of the command's summary to stdout: the title `what` in a column of fixed width,
 * and then the formatted value. */
void refound_show(const char *what, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Prints a line like refound_show, whose value is the Unix time `wall_ms` as a date and time in
 * UTC. Adds a remark if that time is more than a minute in the future. */
void refound_show_time(const char *what, int64_t wall_ms);

/* Asks the operator `question`, and returns ERR_OK only if the answer is yes. If `is_yes` is true,
 * returns ERR_OK without asking. */
enum err refound_confirm(struct refound *refound, const char *question, bool is_yes);

/* Completes the new state, makes it the node's state, and prints what the operator must do next.
 * The caller prepares `refounding` after the operator has confirmed, except for refounding->caller,
 * which this function sets. `term` is the Raft term for the new log. It must be at least the term
 * of the previous log, or 1 if there was no log. */
enum err refound_finish(struct refound *refound, struct refounding *refounding, uint64_t term);

/* The first step of refound_finish: completes the new state in refound->next, and closes
 * refound->directory. The caller commits that state with state_next_adopt. */
enum err refound_build(struct refound *refound, struct refounding *refounding, uint64_t term);

/* Removes the new state unless refound_finish has installed it, unlocks the state folder, and frees
 * the contents of `refound`. Prints the complaint if `err` is an error. Returns the exit status for
 * `err`. */
int refound_end(struct refound *refound, enum err err);

/* ---- lost_revocations.c
 *
 * A restore or a recovery undoes the revocations of certificates that were made after the state
 * that it starts from. The cluster that made them is gone, so they can be listed only if a later
 * state is found on this host. That state is not authenticated, and is used only to print
 * advice. */

/* Prints the certificate revocations that restoring a backup undoes, each as a command that repeats
 * it, and warns that others may be lost too. Also warns if the backup revokes this node's own
 * certificate. The backup is at `path`, and is open as `fd`.
 *
 * The function looks for later revocations in two places. One is the latest backup of the same
 * cluster in the folder of `path`. The other is any state folder of that cluster that was moved
 * aside: it lies beside the node's state folder, and its name begins with that folder's name. */
void lost_revocations_show_for_backup(int fd, const char *path, const struct node_config *config);

/* Prints a warning that certificate revocations after the last entry of `directory` are lost, and
 * the number of revocations that stay. It is for `cratond recover`, where the node continues with
 * its own database and no later state exists to compare with. */
void lost_revocations_show_for_directory(struct directory *directory);

/* ---- running_member.c */

/* Checks whether another member of the supposedly lost cluster is still running, because it would
 * continue beside the refounded cluster. Returns the first of `members` that answers, or NULL if
 * none does. The search takes at most about 10 seconds.
 *
 * Removed members are skipped, and so is the member with the id `self`, which is 0 if no member
 * stays. A running node goes unnoticed if this host has changed to another certificate
 * authority. */
const Craton__Member *running_member_find(const struct refound *refound,
                                          Craton__Member *const *members, size_t count,
                                          uint64_t self);
