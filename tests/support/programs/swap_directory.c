/* A library for LD_PRELOAD that simulates lost writes. Once the file $SWAP_AFTER exists, it moves
 * the file $SWAP_FROM over the next database that is opened. */
#include <dlfcn.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

__attribute__((visibility("default"))) int sqlite3_open_v2(const char *filename, sqlite3 **ppDb,
                                                           int flags, const char *zVfs)
{
	const char *after = getenv("SWAP_AFTER");
	const char *from = getenv("SWAP_FROM");
	if (after && from && access(after, F_OK) == 0)
		rename(from, filename);

	__typeof__(sqlite3_open_v2) *open_database = dlsym(RTLD_NEXT, "sqlite3_open_v2");
	return open_database(filename, ppDb, flags, zVfs);
}
