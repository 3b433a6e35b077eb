/* A temporary working directory for cratond's commands, and checks of their results. */
#pragma once
#include "common/base/err.h"
#include "common/base/path.h"

/* A command's call of exit_report stores its error message here. */
extern struct complaint scratch_complaint;

/* Changes to a new, empty folder, and removes the previous one. */
void scratch_begin(void);
void scratch_end(void);

void scratch_write(const char *file, const char *text);

/* Returns the beginning of the file, or an empty text if it is missing. */
struct path scratch_read(const char *file);

/* Checks that scratch_complaint contains `words`, and clears it. */
void scratch_check_complaint(const char *words);
