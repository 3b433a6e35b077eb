/* power.h for scripts. The processes under test run with libfault-disk.so and
 * CRATON_DISK_POWER=ROOT.
 *
 *     power begin ROOT                  exits with 77 if the file system is not supported
 *     power cut ROOT SYNC
 *     power fail ROOT SURVIVORS SEED    SURVIVORS: nothing, names, removals, additions or blocks */
#include "tests/fault/disk/power.h"
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int print_usage(void)
{
	fprintf(stderr, "usage: power begin ROOT | power cut ROOT SYNC | power fail ROOT SURVIVORS "
	                "SEED; ROOT is an existing folder\n");
	return 2;
}

static int run_begin(const char *root)
{
	if (!power_is_supported(root))
		return 77;
	power_begin(root);
	return 0;
}

static int run_fail(const char *root, const char *name, unsigned seed)
{
	for (unsigned survivors = 0; survivors < POWER_SURVIVORS_COUNT; survivors++) {
		if (strcmp(name, power_survivors_names[survivors]) != 0)
			continue;
		power_fail(root, (enum power_survivors)survivors, seed);
		return 0;
	}
	return print_usage();
}

int main(int argc, char **argv)
{
	char root[PATH_MAX];
	if (argc < 3 || !realpath(argv[2], root))
		return print_usage();
	if (argc == 3 && strcmp(argv[1], "begin") == 0)
		return run_begin(root);
	if (argc == 5 && strcmp(argv[1], "fail") == 0)
		return run_fail(root, argv[3], (unsigned)strtoul(argv[4], NULL, 10));
	if (argc != 4 || strcmp(argv[1], "cut") != 0)
		return print_usage();
	power_cut_at(root, (unsigned)strtoul(argv[3], NULL, 10));
	return 0;
}
