/* A cluster that begins again with one node: what `cratond recover` and `cratond restore` do alike.
 * The new contents of the state folder are built beside the old ones
 * (common/base/state/state_next.h), so an interrupted command has changed nothing, or is complete.
 *
 *   refound_begin, a directory.db in `next`, refound_open, refound_show_members, refound_confirm,
 *     refound_finish, refound_end
 *
 * Each gives an err, with the reason in `complaint`. After one that is not ERR_OK only refound_end
 * may follow. */
#pragma once
#include "node/config/config.h"
#include "node/config/so_pin.h"
#include "store/transfer/refounding.h"

struct refound {
	const struct node_config *config;
	uid_t caller;                /* from before the switch to the service's user */
	struct state_folder *folder; /* locked: no cratond runs on it */
	struct secret *secret;       /* the cluster's */
	char *next;                  /* the folder for the new contents */
	struct directory *directory; /* the one in it, once refound_open has opened it */
	struct complaint complaint;
};

/* Goes on as the service's user, locks the state folder, and makes an empty folder `next` in it.
 * ERR_BUSY: the node runs. */
enum err refound_begin(struct refound *refound, struct node_config *config,
                       struct so_pin_source *so_pin);
/* Says on stderr what is done next, where that takes long: `folder` has a large directory.db. */
void refound_say_step(const char *folder, const char *step);
/* Opens and checks next/directory.db. */
enum err refound_open(struct refound *refound);
/* Prints name, id and address of each member that is not removed, and what that means for them;
 * nothing where there is none. `self`: the id of the one that goes on; 0: none of them does. */
void refound_show_members(Craton__Member *const *members, size_t count, uint64_t self);
/* Prints that revocations after the last known entry are lost, and what becomes of logins. */
void refound_show_revocations(bool ends_logins);
/* Prints "WHAT  TIME UTC" and the like: the same form for both commands. */
void refound_show(const char *what, const char *format, ...) __attribute__((format(printf, 2, 3)));
void refound_show_time(const char *what, int64_t wall_ms);
/* ERR_OK: yes was typed, or `is_yes`. */
enum err refound_confirm(struct refound *refound, const char *question, bool is_yes);

/* The new contents become the node's. `refounding` is begun after the confirmation; its caller is
 * set here. `term` is at least that of the log before, and 1 where there is none. Prints what to do
 * next. */
enum err refound_finish(struct refound *refound, struct refounding *refounding, uint64_t term);
/* Removes what was not adopted, and unlocks. Prints the complaint if `err` is one; the exit
 * status. */
int refound_end(struct refound *refound, enum err err);

/* ---- lost_revocations.c The revocations of certificates that a restore or a recovery undoes. The
 * cluster that made them is gone, so they are known only where a later state lies nearby. That
 * state is not authenticated: it only yields advice. */

/* For the backup at `path`, which is open as `fd`. Looks into the latest backup of the same cluster
 * in its folder, and into state folders of that cluster that were moved aside: beside the node's,
 * under a name that begins with its name. Prints a command for each revocation that they have and
 * the backup lacks, and says that others may be lost. Warns if the backup revokes the node's own
 * certificate. */
void lost_revocations_show_for_backup(int fd, const char *path, const struct node_config *config);
/* For a node that goes on with its own directory: there is no later state. */
void lost_revocations_show_for_directory(struct directory *directory);

/* Whether another member of a cluster that is lost runs after all: it would go on beside the one
 * that is founded again. */

/* The first that answers, within some seconds, or NULL. `self`: the id of the one that goes on, and
 * is not asked; 0: none. Removed ones aren't, either. A node is not seen where this host's
 * authority is another one than before. */
const Craton__Member *running_member_find(const struct refound *refound,
                                          Craton__Member *const *members, size_t count,
                                          uint64_t self);
