/* With a server's settings, the library waits minutes for a cluster that is down. A notice on
 * stderr explains that wait once it has lasted three seconds. */
#pragma once
#include "common/wire/client_config.h"

/* Starts the clock if `config`, which must stay valid, makes the library wait. */
void wait_notice_begin(const struct client_config *config);

/* Stops the clock. Each wait_notice_begin needs one such call, from the same thread. */
void wait_notice_end(void);
