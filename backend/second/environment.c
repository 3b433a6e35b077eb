#include "backend/second/environment.h"
#include "common/base/array.h"
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The variables that the child process inherits from the node. They include the library path and
 * the sanitizers' options, because this program itself may need them in order to start. */
static const char *const inherited[] = {
	"PATH=",         "HOME=",         "USER=",          "LOGNAME=",
	"LANG=",         "TZ=",           "TMPDIR=",        "LD_LIBRARY_PATH=",
	"ASAN_OPTIONS=", "TSAN_OPTIONS=", "UBSAN_OPTIONS=",
};

static const char *find_variable(char *const *variables, const char *prefix)
{
	for (; *variables; variables++) {
		if (strncmp(*variables, prefix, strlen(prefix)) == 0)
			return *variables;
	}
	return NULL;
}

static bool fill_environment(char **environment, const char *const *configured, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		environment[i] = strdup(configured[i]);
		if (!environment[i])
			return false;
	}

	for (size_t i = 0; i < COUNT(inherited); i++) {
		const char *variable = find_variable(environ, inherited[i]);
		if (!variable || find_variable(environment, inherited[i]))
			continue;

		environment[count] = strdup(variable);
		if (!environment[count++])
			return false;
	}
	return true;
}

char **second_environment_create(const char *const *configured)
{
	size_t count = 0;
	while (configured && configured[count])
		count++;

	char **environment = calloc(count + COUNT(inherited) + 1, sizeof *environment);
	if (environment && fill_environment(environment, configured, count))
		return environment;

	second_environment_destroy(environment);
	return NULL;
}

void second_environment_destroy(char **environment)
{
	for (size_t i = 0; environment && environment[i]; i++)
		free(environment[i]);
	free(environment);
}
