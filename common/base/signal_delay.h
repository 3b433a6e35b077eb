/* Delays the signals that would end the process, so that they do not interrupt a login to a token.
 * SoftHSM empties and rewrites the token's file at each login. If the process ends between these
 * two steps, the token and all its keys are lost.
 *
 * The signals are SIGINT, SIGQUIT, SIGTERM and SIGHUP, except those that the process ignores or
 * handles itself. A delayed signal takes over alarm(2) and SIGALRM. libcraton-pkcs11.so must not
 * call these functions, because the application owns the signal handlers. */
#pragma once

/* The longest delay in seconds. This limit lets the user end a program whose token hangs. */
#define SIGNAL_DELAY_S 2

/* Begins the delay. Any thread may call this, and the delays of several threads may overlap. */
void signal_delay_begin(void);

/* Ends the delay. If a signal has arrived and no other delay is left, the process now ends by that
 * signal. */
void signal_delay_end(void);
