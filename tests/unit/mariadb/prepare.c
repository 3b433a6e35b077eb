/* The MariaDB plugin's part in `mariadb-backup --prepare`. A child process stands for that
 * program. */
#include "tools/mariadb/prepare.h"
#include "tools/mariadb/server.h"
#include "tests/check.h"
#include <fcntl.h>
#include <ftw.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

static char folder[32], increment[64];

void server_log(enum server_severity severity, const char *format, ...)
{
	(void)severity, (void)format;
}

static void date_back(const char *path)
{
	if (utimensat(AT_FDCWD, path, (struct timespec[]){ { 1, 0 }, { 1, 0 } }, 0) != 0)
		abort();
}

static void write_file(const char *path, const char *text)
{
	FILE *file = fopen(path, "w");
	if (!file || fputs(text, file) < 0 || fclose(file) != 0)
		abort();
}

static void enter_backups(void)
{
	static const char *const folders[] = { "full", "full/shop", "increment", "increment/shop" };
	snprintf(folder, sizeof folder, "/tmp/craton-test-XXXXXX");
	if (!mkdtemp(folder) || chdir(folder) != 0)
		abort();
	for (size_t i = 0; i < sizeof folders / sizeof *folders; i++)
		mkdir(folders[i], 0700);
	snprintf(increment, sizeof increment, "%s/increment/", folder);
	if (chdir("full") != 0)
		abort();
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *place)
{
	(void)status, (void)type, (void)place;
	return remove(path);
}

static void remove_backups(void)
{
	CHECK_EQUAL(chdir("/"), 0);
	nftw(folder, remove_entry, 4, FTW_DEPTH | FTW_PHYS);
}

static void abandon_in_child(void (*work)(void), bool has_merged)
{
	int status = 0;
	pid_t child = fork();
	if (child == 0) {
		work();
		prepare_abandon(increment, has_merged);
	}
	waitpid(child, &status, 0);
	CHECK_EQUAL(status, W_EXITCODE(EXIT_FAILURE, 0));
}

static void move_new_table(void)
{
	rename("../increment/shop/late.new", "shop/late.ibd");
}

static void move_and_write_new_table(void)
{
	move_new_table();
	write_file("shop/late.ibd", "recovered");
}

static void write_tables(void)
{
	write_file("shop/changed.ibd", "");
	date_back("shop/changed.ibd");
	write_file("../increment/shop/changed.ibd.delta", "");
	write_file("../increment/shop/late.new", "");
	date_back("../increment/shop/late.new");
}

static void only_the_new_table_returns_to_the_increment(void)
{
	enter_backups();
	write_tables();
	write_file("shop/dropped.ibd", "");
	abandon_in_child(move_new_table, false);
	CHECK_EQUAL(access("../increment/shop/late.new", F_OK), 0);
	CHECK_EQUAL(access("shop/late.ibd", F_OK), -1);
	CHECK_EQUAL(access("shop/changed.ibd", F_OK), 0);
	CHECK_EQUAL(access("shop/dropped.ibd", F_OK), 0);
	remove_backups();
}

static void new_table_returns_after_recovery_has_written_it(void)
{
	enter_backups();
	write_tables();
	abandon_in_child(move_and_write_new_table, true);
	CHECK_EQUAL(access("../increment/shop/late.new", F_OK), 0);
	remove_backups();
}

/* As `cp -a` in a shell that then becomes mariadb-backup. */
static void copy_dropped_table(void)
{
	write_file("shop/dropped.ibd", "");
	date_back("shop/dropped.ibd");
	date_back("../increment/shop");
}

static void dropped_table_that_was_just_copied_stays(void)
{
	enter_backups();
	abandon_in_child(copy_dropped_table, false);
	CHECK_EQUAL(access("shop/dropped.ibd", F_OK), 0);
	remove_backups();
}

TESTS("mariadb prepare", SAY(only_the_new_table_returns_to_the_increment),
      SAY(new_table_returns_after_recovery_has_written_it),
      SAY(dropped_table_that_was_just_copied_stays))
