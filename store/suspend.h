/* The directory while consensus is suspended after a failed write. Readers are served throughout. For the raft thread. */
#pragma once
#include "store/directory.h"

/* machine_ops.suspend and machine_ops.resume */
enum err directory_suspend(void *machine, struct complaint *complaint);
enum err directory_resume(void *machine, struct complaint *complaint);
/* Whether directory_close leaves the WAL as it is. */
void directory_keep_wal(struct directory *directory, bool keeps);
