/* The result of a command under --json. A command puts its facts into json_result() and prints its
 * text, whether JSON is wanted or not. If it is, the text goes to stderr, and the facts go to
 * stdout once the command has succeeded. For the main thread only. */
#pragma once
#include "common/base/text/json_output.h"

/* If JSON is wanted, stdio's `stdout` names stderr until the result ends. Descriptor 1 stays as it
 * is. */
void json_result_begin(bool wants_json);
bool json_result_is_wanted(void);
/* The object for the facts. It belongs to this module. */
json_t *json_result(void);
/* The array of this name in that object; the first call creates it. */
json_t *json_result_list(const char *name);
/* Ends the result, and prints it if it is wanted and has not ended before. False, after a line on
 * stderr, if it cannot be written. */
bool json_result_print(void);
/* Ends the result without printing it: after a failure, or before a command writes JSON of its own
 * to stdout. */
void json_result_drop(void);
/* One line on stdout, in place of the result. Ends the process with status 1 without memory. */
void json_print(json_t *document);
