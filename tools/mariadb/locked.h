/* SPDX-License-Identifier: GPL-2.0-only */
/* Memory for secrets: locked against swapping, left out of core dumps, and wiped when it is
 * freed. */
#pragma once
#include "tools/mariadb/failure.h"
#include <stddef.h>

/* Filled with zeros. NULL if it cannot be allocated or locked. */
void *locked_allocate(size_t size, struct failure *failure);
/* Accepts NULL. */
void locked_free(void *memory);
