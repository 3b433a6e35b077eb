#include "common/base/state/sqlite_settings.h"

static const char settings[] =
	/* Deleted rows hold the seals of destroyed keys. */
	"PRAGMA secure_delete = ON;"
	/* The page guard and the budgets of the disk count in pages of this size. */
	"PRAGMA page_size = 4096;"
	/* An error of the disk in a mapped file would be a signal, not an error code. */
	"PRAGMA mmap_size = 0;"
	/* The directory's readers work beside its writer. */
	"PRAGMA locking_mode = NORMAL;"
	/* The sort of a large import must not need memory for all its rows. */
	"PRAGMA temp_store = FILE;"
	"PRAGMA cell_size_check = ON;";

int sqlite_settings_apply(sqlite3 *db)
{
	return sqlite3_exec(db, settings, nullptr, nullptr, nullptr);
}
