#include "cli/audit/session.h"
#include "cli/audit/flush.h"
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#define FOLLOW_PAUSE_MS 500

enum err audit_session_open(struct audit_session *session, const char *conf, struct complaint *complaint)
{
	enum err err = admin_conf_open(conf, IDENTITY_AUDITOR, &session->admin, complaint);
	if (err != ERR_OK)
		return err;
	err = admin_learn_members(&session->admin, NULL, complaint);
	if (err != ERR_OK) {
		admin_close(&session->admin);
		return err;
	}
	struct audit_flush flush = audit_flush_members(&session->admin);
	if (flush.missing)
		fprintf(stderr, "craton: the latest uses on %s may be missing\n", flush.names);
	session->output_fd = STDOUT_FILENO;
	audit_reader_init(&session->reader, &session->admin);
	return ERR_OK;
}

void audit_session_close(struct audit_session *session)
{
	audit_reader_finish(&session->reader);
	admin_close(&session->admin);
}

/* While a command follows the trail, all members may be replaced. */
static bool learn_members(struct audit_session *session)
{
	admin_disconnect(&session->reader.connection);
	return admin_learn_members(&session->admin, NULL, NULL) == ERR_OK;
}

static enum err pause_unless_closed(int fd, struct complaint *complaint)
{
	struct pollfd output = { .fd = fd };
	if (poll(&output, 1, FOLLOW_PAUSE_MS) > 0)
		return complain(complaint, ERR_CONFIG, "stdout was closed");
	return ERR_OK;
}

enum err audit_session_run(struct audit_session *session, bool follows, audit_pass *read_pass, void *data, struct complaint *complaint)
{
	struct audit_reader *reader = &session->reader;
	uint64_t members = 0;
	bool was_stale = false, was_failing = false;
	for (;;) {
		session->admin.is_stale = false;
		enum err err = read_pass(reader, data, complaint);
		if (session->admin.is_stale && !was_stale)
			fprintf(stderr, "craton: no member is in contact with a majority; the latest records may be missing\n");
		if (!follows || (err != ERR_OK && !(reader->has_replied && retry_is_transient(err))))
			return err;
		if (err != ERR_OK && !was_failing)
			fprintf(stderr, "craton: %s; still following\n", complaint->text);
		was_stale = session->admin.is_stale || (was_stale && err != ERR_OK);
		was_failing = err != ERR_OK;
		if (reader->members != members && learn_members(session))
			members = reader->members;
		if (pause_unless_closed(session->output_fd, complaint) != ERR_OK)
			return ERR_CONFIG;
	}
}
