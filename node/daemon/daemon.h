/* cratond as a process: starts a node, serves, stops when told to. */
#pragma once
#include "node/config/config.h"
#include <sys/types.h>

/* For a command that starts a node and waits until it serves. */
struct daemon_events {
	/* what it waits for before it serves; from several threads */
	void (*waits)(void *context, const char *text);
	void (*fails)(void *context, const char *text); /* why it ends, or a warning */
	void (*serves)(void *context);
	void *context;
};

/* The process's exit status. Before it serves, any mistake is one line on stderr. `events` may be
 * NULL. */
int daemon_run(const struct node_config *config, const struct daemon_events *events);
/* sysexits.h: 78 for settings, files and tokens an operator must mend, 75 for something in use, 69
 * for a token that is away or fails, 65 for damaged state, 71 otherwise. */
int exit_status(enum err err);
/* exit_status, after the complaint has been printed if `err` is an error. */
int exit_report(enum err err, const struct complaint *complaint);

/* Makes the node with this pid load its TLS files, and waits for the result. ERR_CONFIG or
 * ERR_NOT_YET: it cannot use them; ERR_CLOSED: it cannot be signalled; ERR_TIMEOUT: the files are
 * good, but it does not reply, like a node of release 0.2.0. */
enum err reload_request(const struct node_config *config, pid_t node, struct complaint *complaint);

/* ---- takeover.c `cratond join` leaves its node running in the background. An ordinary start of
 * the same node, by hand or by its service, takes the state folder over from that process: it ends
 * it and waits until it is gone. */

#define BACKGROUND_LOG_FILE "cratond.log"

/* Sends stdout and stderr to that file in the state folder, and empties stdin. False with errno. */
bool takeover_redirect_output(const struct node_config *config);
/* This process may be ended by a later start. It holds a lock by which that one finds it. */
enum err takeover_offer(const struct node_config *config, struct complaint *complaint);
/* The process that offered it; 0: there is none. */
pid_t takeover_find(const struct node_config *config);
/* Ends that process, if there is one, and waits for its end. */
void takeover_take(const struct node_config *config);
