/* Keeps copies in memory of the small files that a node needs for its next start. The node changes
 * such a file only by renaming a new one over it. So a file that is deleted, or whose bytes change
 * while its inode stays, is damaged, and is restored from the copy. The owner may delete a file in
 * tls/, or overwrite it with usable content. One thread at a time may use the copies. */
#pragma once
#include "node/config/config.h"

struct small_files;

/* `config` must outlive the result. Returns NULL if memory runs out. */
struct small_files *small_files_create(const struct node_config *config);
void small_files_destroy(struct small_files *files);

/* Copies the files that are new or were replaced since the last call. */
void small_files_learn(struct small_files *files);

/* Reads the files from the disk, and repairs the damaged ones. Returns ERR_DAMAGED if it has
 * repaired one, and ERR_IO if one stays damaged. The complaint names that file. */
enum err small_files_repair(struct small_files *files, struct complaint *complaint);
