/* The signals that cratond heeds, SIGTERM, SIGINT and SIGHUP: the main thread takes them, one after the other, when it has time for them.
 * None is lost where the process begins again (restart.h): what was not taken outlasts the new beginning, and one that was taken and
 * ends us comes first. */
#pragma once
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* Before any thread is made, so that all of them leave the signals to us. False: the kernel gives us no descriptor for them. */
bool signals_hold(void);
/* Waits for the next and takes it; 0 when none has come for so long. */
int signals_take(int64_t patience_ms);
/* The sender of a signal that was queued with a value; zeros for any other. */
struct signal_sender {
	pid_t pid;
	int value;
};
int signals_take_from(int64_t patience_ms, struct signal_sender *sender);
/* From any thread that leaves them to us, too: has one come that ends us, and nobody has taken it yet? */
bool signals_end_waits(void);
/* From any thread: no more are taken from now on, those that come wait. False, and all as before, if one that ends us was taken. */
bool signals_leave(void);
/* Returns true for the signals that end the process. SIGHUP and SIGUSR2 are held too, but do not end it. */
bool signals_is_end(int which);
