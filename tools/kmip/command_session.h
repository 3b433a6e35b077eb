/* The session in which an operator's command works on the slot, and the group that it names. The
 * command needs no running server: it reads kmip.conf, and logs in to the slot itself. */
#pragma once
#include "tools/kmip/kmip_private.h"

struct command_session {
	struct service_settings library;
	struct service *service;

	/* The session has no group at first, so it sees all objects. */
	struct service_session *session;

	/* The time after which an operation is not attempted again. */
	deadline_ms deadline;
};

/* Loads the library and logs in. `out` must not move afterwards. The caller closes it, also after
 * an error. The errors are those of kmip_settings_open_library and service_create. */
enum err command_session_open(const struct kmip_settings *settings, struct command_session *out,
                              struct complaint *complaint);

void command_session_close(struct command_session *command);

/* Returns the session for the next operation, which may then wait 20 seconds for the cluster. */
struct service_session *command_session_renew(struct command_session *command);

/* Checks the value of --group. Returns ERR_USAGE for an invalid name. Returns ERR_REFUSED if no
 * client of this server is in that group, or if the server would show the group's objects to the
 * clients of another, unless --force is given. */
enum err command_session_check_group(const struct options *options,
                                     const struct kmip_settings *settings,
                                     struct complaint *complaint);

/* Chooses the group of new objects: that of --group, or else the only group of a server with
 * groups. Returns ERR_USAGE if that server has none or several. */
enum err command_session_choose_group(const struct options *options,
                                      const struct kmip_settings *settings,
                                      struct service_client *out, struct complaint *complaint);

/* Returns the beginning of a command that a message advises: the program's name, and --conf if the
 * settings are not the default ones. */
struct complaint command_session_name_program(const struct options *options);
