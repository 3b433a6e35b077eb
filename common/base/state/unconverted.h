/* The file `unconverted` in a state folder lists old states on the same host, one path in each
 * line. `cratond join` has found that they may have keys which `cratond domain replace` did not
 * convert. The node reports such a state until the operator has erased or moved it. */
#pragma once
#include "common/base/buf.h"
#include "common/base/err.h"

/* Replaces the list in the state folder `folder` with `lines`. An empty list removes the file.
 * Returns ERR_IO on failure. */
enum err unconverted_write(const char *folder, const struct buf *lines);

/* Returns the number of listed states that still exist, and calls `visit` for each unless that is
 * NULL. If the list cannot be read, its own path counts as one state. */
size_t unconverted_visit(const char *folder, void (*visit)(void *context, const char *path),
                         void *context);

/* The size limit of the list, in bytes. */
#define UNCONVERTED_SIZE_MAX (1 << 20)
