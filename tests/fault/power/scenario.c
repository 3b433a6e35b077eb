#include "tests/fault/power/scenario.h"
#include "tests/check.h"
#include "tests/fault/disk/power_private.h"
#include "tests/support/memory_folder.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>

char scenario_root[PATH_MAX];
struct complaint scenario_complaint;
static char parent[PATH_MAX], circumstances[96];
static unsigned *acknowledged; /* shared with the children */
static bool is_child;
static unsigned syncs_until_failure; /* in the child; 0: none fails */
static bool *has_sync_failed;        /* shared with the children */

/* SQLite calls these, too. Outside a child nothing has to be durable. */
__attribute__((visibility("default"))) int fsync(int fd)
{
	if (is_child && syncs_until_failure && --syncs_until_failure == 0) {
		*has_sync_failed = true;
		errno = EIO;
		return -1;
	}
	if (is_child)
		power_sync(scenario_root, fd);
	return 0;
}

__attribute__((visibility("default"))) int fdatasync(int fildes)
{
	return fsync(fildes);
}

void scenario_require(enum err err, const char *what, const char *file, int line)
{
	if (err == ERR_OK)
		return;
	fprintf(stderr, "%s:%d: FAILED: %s (%s): %s\n", file, line, what, circumstances,
	        scenario_complaint.text);
	_exit(1);
}

void scenario_set_up(void)
{
	const char *folder = memory_folder_choose();
	char pattern[PATH_MAX];
	power_format_path(pattern, "%s/craton-power-XXXXXX",
	                  power_is_supported(folder) ? folder : "/tmp");
	REQUIRE(mkdtemp(pattern) && realpath(pattern, parent));
	power_format_path(scenario_root, "%s/disk", parent);
	acknowledged = mmap(NULL, sizeof *acknowledged, PROT_READ | PROT_WRITE,
	                    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	has_sync_failed = mmap(NULL, sizeof *has_sync_failed, PROT_READ | PROT_WRITE,
	                       MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	REQUIRE(acknowledged != MAP_FAILED && has_sync_failed != MAP_FAILED);
}

void scenario_tear_down(void)
{
	power_remove_tree(parent);
	munmap(acknowledged, sizeof *acknowledged);
	munmap(has_sync_failed, sizeof *has_sync_failed);
}

void scenario_acknowledge(unsigned step)
{
	*acknowledged = step;
}

/* ------------------------------------------------------------------ files */

const char *scenario_path(const char *name)
{
	static char paths[4][PATH_MAX];
	static unsigned next;
	char *path = paths[next++ % 4];
	power_format_path(path, "%s/%s", scenario_root, name);
	return path;
}

void scenario_write(const char *name, const char *text)
{
	int fd = open(scenario_path(name), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	REQUIRE(fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text) &&
	        close(fd) == 0);
}

const char *scenario_read(const char *name)
{
	static char text[64];
	int fd = open(scenario_path(name), O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return "(missing)";
	memset(text, 0, sizeof text);
	REQUIRE(read(fd, text, sizeof text - 1) >= 0 && close(fd) == 0);
	return text;
}

/* ------------------------------------------------------------------ runs */

/* False if the cut has killed it. */
static bool run_child(void (*work)(void), unsigned cut)
{
	int status = 0;
	power_cut_at(scenario_root, cut);
	pid_t child = fork();
	if (child == 0) {
		is_child = true;
		work();
		_exit(0);
	}
	REQUIRE(child > 0 && waitpid(child, &status, 0) == child);
	REQUIRE(status == 0 || (cut && WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL));
	return status == 0;
}

/* True if the work came to its end. */
static bool run_once(const struct scenario *scenario, unsigned cut, enum power_survivors survivors)
{
	unsigned failures = CU_get_number_of_failures();
	snprintf(circumstances, sizeof circumstances, "cut=%u survivors=%s", cut,
	         power_survivors_names[survivors]);
	power_remove_tree(scenario_root);
	REQUIRE(mkdir(scenario_root, 0700) == 0);
	*acknowledged = 0;
	if (scenario->prepare)
		scenario->prepare();
	power_begin(scenario_root);
	bool is_complete = run_child(scenario->work, cut);
	if (scenario->restart)
		run_child(scenario->restart, 0);
	power_fail(scenario_root, survivors, cut);
	scenario->check(*acknowledged);
	if (CU_get_number_of_failures() > failures)
		fprintf(stderr, "after the power failure with %s acknowledged=%u\n", circumstances,
		        *acknowledged);
	return is_complete;
}

static bool run_with_all_survivors(const struct scenario *scenario, unsigned cut)
{
	bool is_complete = true;
	for (unsigned survivors = 0; survivors < POWER_SURVIVORS_COUNT; survivors++)
		is_complete &= run_once(scenario, cut, (enum power_survivors)survivors);
	return is_complete;
}

#define UNSUPPORTED "the file system of /tmp keeps no birth times"

void scenario_cut_everywhere(const struct scenario *scenario)
{
	if (!power_is_supported(parent))
		CHECK_SKIP(UNSUPPORTED);
	for (unsigned cut = 1; !run_with_all_survivors(scenario, cut);)
		cut++;
}

void scenario_cut_at_end(const struct scenario *scenario)
{
	if (!power_is_supported(parent))
		CHECK_SKIP(UNSUPPORTED);
	run_with_all_survivors(scenario, 0);
}

void scenario_cut_once(const struct scenario *scenario, enum power_survivors survivors)
{
	if (!power_is_supported(parent))
		CHECK_SKIP(UNSUPPORTED);
	run_once(scenario, 0, survivors);
}

void scenario_fail_each_sync(const struct scenario *scenario)
{
	if (!power_is_supported(parent))
		CHECK_SKIP(UNSUPPORTED);
	for (syncs_until_failure = 1;; syncs_until_failure++) {
		*has_sync_failed = false;
		run_once(scenario, 0, POWER_NOTHING);
		CHECK_EQUAL(*acknowledged != 0, !*has_sync_failed);
		if (!*has_sync_failed)
			break;
	}
	CU_ASSERT_NOT_EQUAL(syncs_until_failure, 1);
	syncs_until_failure = 0;
}
