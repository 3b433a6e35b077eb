#include "tools/cli/audit/reader.h"
#include "tools/cli/audit/flush.h"
#include <poll.h>
#include <stdio.h>

#define FOLLOW_PAUSE_MS 500

/* While a command follows the trail, all members may be replaced. */
static bool learn_members(struct audit_reader *reader)
{
	admin_disconnect(&reader->connection);
	return admin_learn_members(reader->admin, NULL, NULL) == ERR_OK;
}

static enum err pause_unless_closed(int fd, struct complaint *complaint)
{
	struct pollfd output = { .fd = fd };
	if (poll(&output, 1, FOLLOW_PAUSE_MS) > 0)
		return complain(complaint, ERR_CONFIG, "stdout was closed");
	return ERR_OK;
}

static enum err run_passes(struct audit_reader *reader, bool follows, int output_fd,
                           audit_pass *read_pass, void *data, struct complaint *complaint)
{
	uint64_t members = 0;
	bool was_stale = false, was_failing = false;
	for (;;) {
		reader->admin->is_stale = false;
		enum err err = read_pass(reader, data, complaint);
		if (reader->admin->is_stale && !was_stale)
			fprintf(stderr, "craton: no member is in contact with a majority; the "
			                "latest records may be missing\n");
		if (!follows ||
		    (err != ERR_OK && !(reader->has_replied && retry_is_transient(err))))
			return err;
		if (err != ERR_OK && !was_failing)
			fprintf(stderr, "craton: %s; still following\n", complaint->text);
		was_stale = reader->admin->is_stale || (was_stale && err != ERR_OK);
		was_failing = err != ERR_OK;
		if (reader->members != members && learn_members(reader))
			members = reader->members;
		if (pause_unless_closed(output_fd, complaint) != ERR_OK)
			return ERR_CONFIG;

		if (admin_reload_tls(reader->admin))
			admin_disconnect(&reader->connection);
	}
}

enum err audit_session_run(const struct options *options, int output_fd, audit_pass *read_pass,
                           void *data, struct complaint *complaint)
{
	struct admin admin;
	struct audit_reader reader;
	enum err err = admin_conf_open(options->conf, IDENTITY_AUDITOR, &admin, complaint);
	if (err != ERR_OK)
		return err;
	audit_reader_init(&reader, &admin);
	err = admin_learn_members(&admin, NULL, complaint);
	if (err == ERR_OK) {
		struct audit_flush flush = audit_flush_members(&admin);
		if (flush.missing)
			fprintf(stderr, "craton: the latest uses on %s may be missing\n",
			        flush.names);
		err = run_passes(&reader, options->follow, output_fd, read_pass, data, complaint);
	}
	audit_reader_finish(&reader);
	admin_close(&admin);
	return err;
}
