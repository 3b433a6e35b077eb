/* Keeps copies in memory of the small files that a node needs for its next start. The node changes
 * such a file only by renaming a new one over it. So a file whose bytes change while its inode
 * stays is damaged, and is restored from the copy. So is a deleted file. A file in tls/ that is
 * deleted or has a new modification time counts as edited, not as damaged. One thread at a time may
 * use the copies.
 */
#pragma once
#include "common/base/err.h"

struct small_files;

/* `folder` is the state folder, and must outlive the result. Returns NULL if memory runs out. */
struct small_files *small_files_create(const char *folder);
void small_files_destroy(struct small_files *files);

/* Copies the files that are new or were replaced since the last call. */
void small_files_learn(struct small_files *files);

/* Reads the files from the disk, and repairs the damaged ones. Returns ERR_DAMAGED if it has
 * repaired one, and ERR_IO if one stays damaged. The complaint names that file. */
enum err small_files_repair(struct small_files *files, struct complaint *complaint);
