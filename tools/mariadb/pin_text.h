/* SPDX-License-Identifier: GPL-2.0-only */
/* Finds the PIN in a file that an editor has saved with a byte-order mark, CRLF, blank lines or
 * UTF-16. The server must start with each file that `craton key` accepts in craton-mariadb-setup.
 */
#pragma once
#include "tools/keys/scan.h"

/* The size of a buffer for a file of `size` bytes, followed by its conversion to UTF-8. */
#define PIN_TEXT_CAPACITY(size) (3 * (size_t)(size))

/* `buffer` has PIN_TEXT_CAPACITY(size) bytes, and begins with the file. Points `pin` into it.
 * Returns false unless exactly one line is left. Spaces in that line belong to the PIN. */
bool pin_text_find(char *buffer, size_t size, struct scan *pin);
