/* The common part of the audit commands that ask the cluster: settings, the reader, and --follow. */
#pragma once
#include "cli/audit/reader.h"

/* Begins a pass and reads it. An error of the output is ERR_CONFIG. */
typedef enum err audit_pass(struct audit_reader *reader, void *data, struct complaint *complaint);
/* Connects, and runs one pass. With --follow it repeats that, also while no member answers, until an error is permanent or the reader of `output_fd`
 * closes it (-1: there is none). An administrator has the members propose their counts first; a member that does not is named on stderr. */
enum err audit_session_run(const struct options *options, int output_fd, audit_pass *read_pass, void *data, struct complaint *complaint);
