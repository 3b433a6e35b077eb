/* The common part of the audit commands that ask the cluster: settings, the reader, and --follow. */
#pragma once
#include "cli/audit/reader.h"

struct audit_session {
	struct admin admin;
	struct audit_reader reader; /* points at `admin` */
	int output_fd;              /* following ends when its reader closes it; stdout, unless the caller sets -1 */
};

/* An administrator has the members propose their counts first; a member that does not is named on stderr. After an error there is nothing to close. */
enum err audit_session_open(struct audit_session *session, const char *conf, struct complaint *complaint);
void audit_session_close(struct audit_session *session);

/* Begins a pass and reads it. An error of the output is ERR_CONFIG. */
typedef enum err audit_pass(struct audit_reader *reader, void *data, struct complaint *complaint);
/* Runs one pass. With `follows` it repeats that, also while no member answers, until an error is permanent or the output is closed. */
enum err audit_session_run(struct audit_session *session, bool follows, audit_pass *read_pass, void *data, struct complaint *complaint);
