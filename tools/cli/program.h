/* The program `craton` as a whole: its table of commands (commands.c) and its entry point. */
#pragma once
#include "tools/cli/command.h"

/* Each of these tables ends with a row of zeros (common/base/command/command.h). */
extern const struct option command_options[];
extern const struct option_text command_option_texts[];
extern const struct command commands[];
extern const struct command_group command_groups[];
extern const struct command_section command_sections[];
extern const struct command_choice command_choices[];

/* Runs the command that the arguments name, and returns the process's exit status. */
int command_main(int argc, char **argv);
