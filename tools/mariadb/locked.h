/* SPDX-License-Identifier: GPL-2.0-only */
/* Memory for the MariaDB plugin's secrets. It is locked against swapping, left out of core dumps,
 * and wiped when it is freed. */
#pragma once
#include "tools/mariadb/failure.h"
#include <stddef.h>

/* Returns `size` bytes of zeroed, locked memory, which the caller frees with locked_free. Returns
 * NULL and fills `failure` if the memory cannot be allocated or locked. */
void *locked_allocate(size_t size, struct failure *failure);

/* Wipes and frees `memory`, which came from locked_allocate. Accepts NULL. */
void locked_free(void *memory);
