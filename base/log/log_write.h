/* Writing a line of the log without waiting for its reader. Takes no lock, which a forked child might find held. */
#pragma once
#include <stdbool.h>

/* Writes the line to a file, pipe, socket or terminal. If there is no room, it waits once, for at most wait_ms. False: the line was not written whole.
 * The descriptor keeps its flags, which other processes share. */
bool log_write_line(int fd, const char *line, int wait_ms);
