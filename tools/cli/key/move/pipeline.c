/*
 * Copies objects in a few threads, so that the next key is proved while the slot commits the last.
 *
 * A thread holds `work_lock` except while it creates and reads a copy in its own session of the
 * slot. So the source's module never gets two calls at once. Programs often take the first match of
 * a search, so the threads store their objects in the source's order, by tickets.
 */
#include "tools/cli/key/move/move_private.h"
