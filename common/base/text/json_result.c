#include "common/base/text/json_result.h"
#include "common/base/terminal/last_error.h"
#include "common/base/terminal/output.h"
#include <errno.h>
#include <stdlib.h>
#include <string.h>

static bool is_wanted, has_printed;
static FILE *saved_stdout; /* NULL: no result is to be printed */
static json_t *facts;

void json_result_begin(bool wants_json)
{
	is_wanted = wants_json;
	has_printed = false;
	saved_stdout = wants_json ? stdout : NULL;
	stdout = wants_json ? stderr : stdout; /* glibc's streams are variables that may be set */
}

bool json_result_is_wanted(void)
{
	return is_wanted;
}

json_t *json_result(void)
{
	return facts ? facts : (facts = json_object());
}

json_t *json_result_list(const char *name)
{
	json_t *list = json_object_get(json_result(), name);
	return list ? list : json_put(json_result(), name, json_array());
}

void json_result_drop(void)
{
	stdout = saved_stdout ? saved_stdout : stdout;
	saved_stdout = NULL;
	json_decref(facts);
	facts = NULL;
}

bool json_result_print(void)
{
	FILE *out = saved_stdout;
	has_printed |= out != NULL;
	bool is_written = out && json_write(out, json_incref(json_result()), 0) &&
	                  fflush(out) == 0 && !ferror(out);
	bool is_done = !out ||
	               (is_written && (output_sync(fileno(out), "/dev/stdout") || errno == EINVAL));
	if (!is_done)
		fprintf(stderr,
		        "%s: the command is done, but its result cannot be written to stdout: %s\n",
		        program_invocation_short_name, strerror(errno));
	json_result_drop();
	return is_done;
}

void json_result_fail(int status)
{
	json_result_drop();
	if (!is_wanted || has_printed)
		return;

	struct complaint error = last_error_get();
	json_t *document = json_object();
	json_put_text(document, "error",
	              *error.text ? error.text : "the command has failed; stderr has the reason");
	json_put_signed(document, "exit_status", status);
	json_write(stdout, document, 0);
}

void json_print(json_t *document)
{
	json_result_drop();
	has_printed = true;
	if (json_write(stdout, document, 0))
		return;
	fputs("out of memory\n", stderr);
	exit(EXIT_FAILURE);
}
