/* The characters that mail programs, chat programs and web pages put into a pasted text: other
 * spaces in place of the ASCII one, and invisible marks. */
#pragma once
#include <stddef.h>

/* Returns the size in bytes of the white space or invisible character with which `text` begins, or
 * 0 if it begins with none. It knows those of UTF-8, and the no-break space of Latin-1. */
size_t blank_measure(const void *text, size_t size);

/* Replaces each space outside ASCII by an ASCII space, and removes the invisible characters.
 * Returns the new size. It suits only formats whose content is ASCII. */
size_t blank_normalise(void *text, size_t size);
