/* The states on a host that are still sealed under a former domain. There are two kinds.
 *
 * `cratond domain replace` keeps the state that it has converted in STATE/replaced-ERA. That is
 * inside the state folder, which may be a mount point, or have a parent that the service's user
 * cannot write. Renaming it to STATE/adopted makes it the node's state again
 * (common/base/state/state_next.h). `cratond domain retire` renames it to STATE/retired-ERA.
 *
 * `cratond join --again` moves the state of another member to STATE.old-TIME. If the wrong node was
 * converted, such a state has keys that the cluster lacks. */
#pragma once
#include "common/base/path.h"
#include "node/config/config.h"
#include "store/cluster/former_domains.h"

/* Returns the path of the state that was kept in `folder` by the replacement that began `era`. */
struct path old_states_locate(const char *folder, uint64_t era);

/* Copies the state in `folder` into the new contents `next`, so that state_next_adopt syncs and
 * commits both together. The old log must be closed. Returns ERR_IO on failure. */
enum err old_states_keep(const char *folder, const char *next, uint64_t era,
                         struct complaint *complaint);

/* Renames the state that was kept by the replacement that began `era`, if `folder` has it. The
 * command for going back then fails, instead of overwriting the node's state with one that its
 * token cannot open. Returns ERR_IO on failure. */
enum err old_states_retire(const char *folder, uint64_t era, struct complaint *complaint);

/* Compares each state that `join --again` has set aside with the state that was converted. Prints a
 * warning for each that has further changes (store/cluster/backup_mark.h), or that cannot be
 * compared, and returns their number. Their paths are appended to `lines`, unless that is NULL.
 * Call it as the node's user. The node may be running. */
size_t old_states_warn(const struct node_config *config, struct buf *lines);

/* Returns true if `folder` is among the states that old_states_warn examines. */
bool old_states_is_own(const struct node_config *config, const char *folder);

/* Sets *is_ahead if the state in `folder` has changes that were not in the
 * state that was `converted`. It writes temporary files to `folder`, so no node may be using it. */
enum err old_states_compare(const struct node_config *config, const char *folder,
                            const struct former_domain *converted, bool *is_ahead,
                            struct complaint *complaint);

/* Prints the states of both kinds that belong to a former domain, with the advice to erase them,
 * and adds them to the list "old_states" of json_result(). */
void old_states_show(const struct node_config *config);

/* The position of the last change in an old state. */
struct last_change {
	uint64_t era, index;

	/* The term of that entry, or 0 if the log no longer has it. */
	uint64_t term;
};

/* Returns true if `change` may have been acknowledged, and was not in the state that was
 * `converted`. The function is pure. */
bool old_states_is_ahead(const struct last_change *change, const struct former_domain *converted);
