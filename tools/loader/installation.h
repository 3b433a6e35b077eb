/* Finds the other programs, and the PKCS#11 library, of the build or package that this program
 * belongs to. Three places are tried in order:
 *
 *   1. the folder of this program, as in a build folder;
 *   2. the usual folder under the same prefix, as in an unpacked archive;
 *   3. the folder that the build was configured with. */
#pragma once
#include <stdbool.h>
#include <stddef.h>

/* Writes the path of this installation's cratond to `path`. Returns false if no readable file is
 * found. `path` then has the place that the build was configured with. */
bool installation_find_cratond(char *path, size_t capacity);

/* Works like installation_find_cratond, but finds the program craton. */
bool installation_find_craton(char *path, size_t capacity);

/* Works like installation_find_cratond, but finds the program craton-kmip. */
bool installation_find_kmip(char *path, size_t capacity);

/* Works like installation_find_cratond, but finds the library libcraton-pkcs11.so. */
bool installation_find_library(char *path, size_t capacity);
