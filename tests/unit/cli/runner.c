#include "tests/unit/cli/runner.h"
#include "common/base/file.h"
#include "tools/cli/program.h"
#include "tests/check.h"
#include <fcntl.h>
#include <ftw.h>
#include <glob.h>
#include <pty.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define WORDS_MAX 24

char runner_printed[RUNNER_TEXT_SIZE];
static char folder[32];

/* ---- commands */

static long measure_locked_kib(void)
{
	const char *line = strstr(runner_read("/proc/self/status"), "VmLck:");
	return line ? strtol(line + strlen("VmLck:"), NULL, 10) : -1;
}

static bool redirect_stream(int stream, const char *path, int flags)
{
	int fd = open(path, flags | O_CLOEXEC, 0600);
	return fd >= 0 && dup2(fd, stream) == stream && close(fd) == 0;
}

static int run_redirected(char *words)
{
	char *argv[WORDS_MAX + 1] = { "craton" };
	int argc = 1;
	bool is_ready = redirect_stream(STDIN_FILENO, "/dev/null", O_RDONLY);
	for (char *word; argc < WORDS_MAX && (word = strsep(&words, " "));) {
		if (*word == '<')
			is_ready &= redirect_stream(STDIN_FILENO, word + 1, O_RDONLY);
		else if (*word == '>')
			is_ready &= redirect_stream(STDOUT_FILENO, word + 1,
			                            O_WRONLY | O_CREAT | O_TRUNC);
		else
			argv[argc++] = word;
	}
	return is_ready ? command_main(argc, argv) : -1;
}

int runner_run(const char *words)
{
	char copy[512];
	long locked_kib = measure_locked_kib();
	int saved[] = { dup(STDIN_FILENO), dup(STDOUT_FILENO), dup(STDERR_FILENO) },
	    printed = memfd_create("printed", MFD_CLOEXEC);
	snprintf(copy, sizeof copy, "%s", words);
	fflush(NULL);
	dup2(printed, STDOUT_FILENO);
	dup2(printed, STDERR_FILENO);
	int status = run_redirected(copy);
	fflush(NULL);
	for (int stream = 0; stream < 3; stream++) {
		dup2(saved[stream], stream);
		close(saved[stream]);
	}
	clearerr(stdout);
	ssize_t size = pread(printed, runner_printed, sizeof runner_printed - 1, 0);
	runner_printed[size > 0 ? size : 0] = '\0';
	close(printed);
	CHECK_EQUAL(measure_locked_kib(), locked_kib);
	return status;
}

void runner_check(const char *words, int status, const char *expected)
{
	int actual = runner_run(words);
	bool is_expected = actual == status && strstr(runner_printed, expected);
	if (!is_expected)
		fprintf(stderr, "craton %s\nexpected status %d and: %s\ngot status %d and: %s\n",
		        words, status, expected, actual, runner_printed);
	CU_ASSERT_TRUE(is_expected);
}

bool runner_call_on_terminal(void (*work)(void), const char *answer)
{
	int keyboard, terminal;
	CU_ASSERT_EQUAL_FATAL(openpty(&keyboard, &terminal, NULL, NULL, NULL), 0);
	fflush(NULL);

	pid_t child = fork();
	if (child == 0) {
		unsigned failures = CU_get_number_of_failures();
		if (setsid() < 0 || ioctl(terminal, TIOCSCTTY, 0) != 0 ||
		    dup2(terminal, STDIN_FILENO) < 0)
			abort();
		work();
		_exit(CU_get_number_of_failures() != failures);
	}
	close(terminal);

	char first;
	bool has_question = read(keyboard, &first, 1) == 1;
	if (has_question)
		dprintf(keyboard, "%s\n", answer);

	int status = -1;
	waitpid(child, &status, 0);
	close(keyboard);
	CHECK_EQUAL(status, 0);
	return has_question;
}

/* ---- files */

static int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *position)
{
	(void)status, (void)kind, (void)position;
	return remove(path);
}

void runner_leave_folder(void)
{
	if (*folder)
		CU_ASSERT_TRUE(chdir("/") == 0 &&
		               nftw(folder, remove_entry, 16, FTW_DEPTH | FTW_PHYS) == 0);
	*folder = '\0';
}

void runner_enter_folder(void)
{
	runner_leave_folder();
	snprintf(folder, sizeof folder, "/tmp/craton-cli-XXXXXX");
	if (!mkdtemp(folder) || chdir(folder) != 0)
		abort();
	setenv("HOME", folder, 1);
	unsetenv("CRATON_AUTHORITY");
	umask(0);
}

static void write_bytes(const char *path, const void *data, size_t size)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	CU_ASSERT_TRUE(fd >= 0 && file_write_all(fd, data, size) && close(fd) == 0);
}

void runner_write(const char *path, const char *text)
{
	write_bytes(path, text, strlen(text));
}

static char *take_buffer(void)
{
	static char texts[4][RUNNER_TEXT_SIZE];
	static unsigned next;
	return memset(texts[next++ % 4], 0, RUNNER_TEXT_SIZE);
}

const char *runner_read(const char *path)
{
	char *text = take_buffer();
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return "(missing)";
	CU_ASSERT_TRUE(read(fd, text, RUNNER_TEXT_SIZE - 1) >= 0 && close(fd) == 0);
	return text;
}

int runner_read_mode(const char *path)
{
	struct stat status;
	return stat(path, &status) == 0 ? (int)(status.st_mode & ALLPERMS) : -1;
}

const char *runner_list(const char *pattern)
{
	char *text = take_buffer();
	glob_t names = { .gl_pathc = 0 };
	glob(pattern, 0, NULL, &names);
	for (size_t i = 0; i < names.gl_pathc; i++)
		snprintf(text + strlen(text), RUNNER_TEXT_SIZE - strlen(text), "%s%s", i ? " " : "",
		         names.gl_pathv[i]);
	globfree(&names);
	return text;
}

/* RSAPublicKey (RFC 8017, A.1.1) */
void runner_write_recipient(const char *path, unsigned char variant)
{
	unsigned char der[9 + 256 + 5] = { 0x30, 0x82, 0x01, 0x0a, 0x02,
		                           0x82, 0x01, 0x01, 0,    [9 + 256] = 0x02,
		                           3,    1,    0,    1 };
	memset(der + 9, 0xff, 256);
	der[9 + 254] = variant;
	write_bytes(path, der, sizeof der);
}
