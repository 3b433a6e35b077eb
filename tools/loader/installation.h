/* The other programs of the build, archive or package that this program belongs to.
 *
 * Each is sought beside this program, as in a build folder; then in its usual place below the same
 * prefix, as in an unpacked archive; then in the folder that the build was configured with. A
 * result of false leaves the last of these in `path`. */
#pragma once
#include <stdbool.h>
#include <stddef.h>

bool installation_find_cratond(char *path, size_t capacity);
bool installation_find_kmip(char *path, size_t capacity);
bool installation_find_library(char *path, size_t capacity);
