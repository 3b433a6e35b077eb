#include "common/wire/transport/descriptors.h"
#include "tests/check.h"
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

static int is_open(int fd)
{
	return fcntl(fd, F_GETFD) != -1;
}

static void open_pair(int fds[2], uint64_t cookies[2])
{
	CU_ASSERT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), 0);
	for (int i = 0; i < 2; i++)
		cookies[i] = descriptor_opened(fds[i]);
}

static void close_pair(const int fds[2])
{
	close(fds[0]);
	close(fds[1]);
}

static void socket_is_ours_until_it_is_closed(void)
{
	int fds[2];
	uint64_t cookies[2];
	open_pair(fds, cookies);
	CU_ASSERT(descriptor_is_ours(fds[0], cookies[0]));
	CU_ASSERT(!descriptor_is_ours(fds[0], cookies[1]));
	CU_ASSERT(descriptor_closing(fds[0], cookies[0]));
	close_pair(fds);
	CU_ASSERT(!descriptor_is_ours(fds[0], cookies[0]));
	CU_ASSERT(!descriptor_closing(fds[1], cookies[1]));
}

static void applications_file_under_the_same_number_is_not_ours(void)
{
	int fds[2], file = open("/dev/null", O_RDONLY | O_CLOEXEC);
	uint64_t cookies[2];
	open_pair(fds, cookies);
	CU_ASSERT_EQUAL(dup2(file, fds[0]), fds[0]);
	CU_ASSERT(!descriptor_is_ours(fds[0], cookies[0]));
	CU_ASSERT(!descriptor_closing(fds[0], cookies[0]));
	close_pair(fds);
	close(file);
}

static void applications_socket_under_the_same_number_is_not_ours(void)
{
	int fds[2], others[2];
	uint64_t cookies[2];
	open_pair(fds, cookies);
	close_pair(fds);
	CU_ASSERT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, others), 0);
	CU_ASSERT_EQUAL(others[0], fds[0]);
	CU_ASSERT(!descriptor_is_ours(fds[0], cookies[0]));
	close_pair(others);
}

/* Two connections of the library may have had the same number one after the other. */
static void newer_socket_of_the_library_is_not_the_older_owners(void)
{
	int older[2], newer[2];
	uint64_t older_cookies[2], newer_cookies[2];
	open_pair(older, older_cookies);
	close_pair(older);
	open_pair(newer, newer_cookies);
	CU_ASSERT_EQUAL(newer[0], older[0]);
	CU_ASSERT(!descriptor_closing(older[0], older_cookies[0]));
	CU_ASSERT(descriptor_is_ours(newer[0], newer_cookies[0]));
	descriptors_close_inherited(); /* still knows the newer one */
	CU_ASSERT(!is_open(newer[0]));
	CU_ASSERT(!is_open(newer[1]));
}

static void only_the_parents_sockets_are_closed(void)
{
	int fds[2], others[2], file = open("/dev/null", O_RDONLY | O_CLOEXEC);
	uint64_t cookies[2];
	open_pair(fds, cookies);
	CU_ASSERT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, others), 0);
	CU_ASSERT_EQUAL(dup2(file, fds[0]), fds[0]);
	descriptors_close_inherited();
	CU_ASSERT(is_open(fds[0]));
	CU_ASSERT(!is_open(fds[1]));
	CU_ASSERT(is_open(others[0]));
	close(fds[0]);
	close_pair(others);
	close(file);
}

static void numbers_that_are_no_sockets_are_ignored(void)
{
	static const int numbers[] = { -1, 1 << 30 };
	int file = open("/dev/null", O_RDONLY | O_CLOEXEC);
	CU_ASSERT_EQUAL(descriptor_opened(file), 0);
	for (int i = 0; i < 2; i++) {
		CU_ASSERT_EQUAL(descriptor_opened(numbers[i]), 0);
		CU_ASSERT(!descriptor_closing(numbers[i], 1));
	}
	descriptors_close_inherited();
	CU_ASSERT(is_open(file));
	close(file);
}

static void socket_does_not_take_the_number_of_stdin(void)
{
	int before = dup(STDIN_FILENO), fds[2];
	close(STDIN_FILENO);
	CU_ASSERT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), 0);
	CU_ASSERT_EQUAL(fds[0], STDIN_FILENO);
	int moved = descriptor_move_up(fds[0]);
	CU_ASSERT(moved > STDERR_FILENO);
	CU_ASSERT(!is_open(STDIN_FILENO));
	CU_ASSERT_EQUAL(descriptor_move_up(moved), moved);
	CU_ASSERT_EQUAL(send(moved, "a", 1, 0), 1);
	CU_ASSERT_EQUAL(descriptor_move_up(-1), -1);
	close(moved);
	close(fds[1]);
	dup2(before, STDIN_FILENO);
	close(before);
}

TESTS("wire descriptors", SAY(socket_does_not_take_the_number_of_stdin),
      SAY(socket_is_ours_until_it_is_closed),
      SAY(applications_file_under_the_same_number_is_not_ours),
      SAY(applications_socket_under_the_same_number_is_not_ours),
      SAY(newer_socket_of_the_library_is_not_the_older_owners),
      SAY(only_the_parents_sockets_are_closed), SAY(numbers_that_are_no_sockets_are_ignored))
