/* The main() of the unit tests. A process runs the cases of one file, so files that share a program
 * share no state. */
#include "tests/check.h"

static struct check_program *programs;

void check_register(struct check_program *program)
{
	program->next = programs;
	programs = program;
}

static bool is_named(const struct check_program *program, const char *name)
{
	const char *file = basename(program->source);
	return strncmp(file, name, strlen(name)) == 0 && strcmp(file + strlen(name), ".c") == 0;
}

int main(int argc, char **argv)
{
	setvbuf(stdout, NULL, _IOLBF, 0);
	for (const struct check_program *program = programs; program; program = program->next)
		if (argc > 1 ? is_named(program, argv[1]) : !programs->next)
			return check_run(program);
	fprintf(stderr, "usage: %s NAME, which is one of these files without its folder and .c:\n",
	        argv[0]);
	for (const struct check_program *program = programs; program; program = program->next)
		fprintf(stderr, "  %s\n", program->source);
	return 2;
}
