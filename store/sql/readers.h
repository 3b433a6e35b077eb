/* A pool of read-only connections, each borrowed for one question. */
#pragma once
#include "store/sql/database.h"

struct readers;
/* Opened as they are needed, up to count_max; beyond it borrowers wait for one to come back. */
struct readers *readers_create(const char *path, size_t count_max); /* NULL without memory */
void readers_destroy(struct readers *readers);
enum err readers_borrow(struct readers *readers, struct database **out);
/* The same with a read transaction, which readers_return ends. *out is NULL, or to be returned, also after an error. */
enum err readers_begin(struct readers *readers, struct database **out);
void readers_return(struct readers *readers, struct database *database); /* accepts NULL */
