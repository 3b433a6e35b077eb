/* Runs a command of `craton` as the work of a scenario (scenario.h). */
#pragma once
#include "tests/fault/power/scenario.h"
#include "tests/unit/cli/runner.h"
#include <sys/types.h>

/* The command line that command_run_words runs. */
extern const char *command_words;

/* Enters the folder that loses power. The settings and the node's socket lie beside it. */
void command_enter_root(const char *settings);
void command_enter_root_with_socket(void);

/* Runs command_words, and acknowledges the work if the status is 0. */
void command_run_words(void);

/* Sets command_words, and runs the scenario with each power failure and each failed sync. */
void command_run_everywhere(const char *words, const struct scenario *scenario);

/* Returns the file's size, or -1 if it is missing. */
off_t command_measure_file(const char *path);

void command_tear_down(void);
