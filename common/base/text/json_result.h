/* Collects the result that a command prints under --json. A command always does two things: it adds
 * its results to json_result(), and it prints its text for people. With --json, that text goes to
 * stderr, and the JSON goes to stdout once the command has succeeded.
 *
 * Only the main thread may call these functions. */
#pragma once
#include "common/base/text/json_output.h"

/* Starts to collect the JSON result of a command. If `wants_json` is true, this call also points
 * the stdio variable `stdout` to stderr until json_result_print or json_result_drop, so that text
 * for people does not mix with the JSON. File descriptor 1 is not changed. */
void json_result_begin(bool wants_json);

bool json_result_is_wanted(void);

/* Returns the JSON object to which the command adds its results. The caller must not release it. */
json_t *json_result(void);

/* Returns the array called `name` in the command's JSON result. The first call for a name creates
 * the array. */
json_t *json_result_list(const char *name);

/* Prints the JSON result if --json was given, then frees it and restores `stdout`. Prints nothing
 * if the result was already printed or dropped. If writing fails, reports that on stderr and
 * returns false. */
bool json_result_print(void);

/* Frees the JSON result without printing it, and restores `stdout`. Call it before a command
 * writes its own JSON to stdout. */
void json_result_drop(void);

/* Drops the result of a command that has failed with the exit status `status`. If --json was given,
 * prints an object with that status and the last error (common/base/terminal/last_error.h), unless
 * the command has printed a result already. */
void json_result_fail(int status);

/* Drops the collected result, and prints `document` instead, as one line on stdout. Releases
 * `document`. If memory runs out, the process exits with status 1. */
void json_print(json_t *document);
