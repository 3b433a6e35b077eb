/* Look-ups at a slow name server, and calls meanwhile. */
#include "ha/settings/names.h"
#include "ha/connection.h"
#include "tests/support/fake_node.h"
#include "tests/unit/ha/two.h"
#include <dlfcn.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdio.h>
#include <sys/wait.h>

/* ---- the name server: replaces libc's function */

static atomic_ulong asked, answers, answered;
static atomic_bool is_unreachable;

typedef int looking(const char *host, const char *port, const struct addrinfo *hints, struct addrinfo **out);

int getaddrinfo(const char *restrict host, const char *restrict port, const struct addrinfo *restrict hints, struct addrinfo **restrict out)
{
	looking *libc = (looking *)(uintptr_t)dlsym(RTLD_NEXT, "getaddrinfo");
	if (strcmp(host, "127.0.0.1") == 0)
		return libc(host, port, hints, out);
	if (hints->ai_flags & AI_NUMERICHOST)
		return EAI_NONAME;
	unsigned long number = ++asked;
	AWAIT("the name server's turn to answer", answers >= number);
	int error = !is_unreachable && strcmp(host, "slow.test") == 0 ? libc("127.0.0.1", port, hints, out) : EAI_NONAME;
	atomic_fetch_add(&answered, 1);
	return error;
}

/* It answers that many requests. */
static void start_server(unsigned long count)
{
	atomic_store(&asked, 0);
	atomic_store(&answered, 0);
	atomic_store(&answers, count);
}

/* Waits until it has had that many requests, and answered them. */
static void stop_server(unsigned long count)
{
	AWAIT("requests at the name server", asked >= count);
	atomic_store(&answers, count);
	AWAIT("the name server's answers", answered >= count);
	CU_ASSERT_EQUAL(atomic_load(&asked), count);
}

static struct names *names_of(const char *host, bool may_start_threads)
{
	struct address address = { .port = 7400 };
	snprintf(address.host, sizeof address.host, "%s", host);
	struct names *names = names_create(&address, may_start_threads);
	CU_ASSERT_PTR_NOT_NULL_FATAL(names);
	return names;
}

static struct resolved where;

static bool is_readable(int fd)
{
	return poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, 0) == 1;
}

static void address_is_not_looked_up(void)
{
	start_server(0);
	struct names *names = names_of("127.0.0.1", true);
	CU_ASSERT_EQUAL(names_resolve(names, &where), ERR_OK);
	CU_ASSERT_EQUAL(where.count, 1);
	names_destroy(names);
	stop_server(0);
}

static void descriptor_is_readable_once_a_name_is_resolved(void)
{
	start_server(0);
	struct names *names = names_of("slow.test", true);
	CU_ASSERT_EQUAL(names_resolve(names, &where), ERR_OK);
	CU_ASSERT_EQUAL(where.count, 0);
	CU_ASSERT_EQUAL(names_resolve(names, &where), ERR_OK); /* one look-up serves all callers */
	CU_ASSERT(!is_readable(names_fd(names)));
	atomic_store(&answers, 1);
	AWAIT("the end of the look-up", is_readable(names_fd(names)));
	CU_ASSERT_EQUAL(names_result(names, &where), ERR_OK);
	CU_ASSERT_EQUAL(where.count, 1);
	CU_ASSERT(is_readable(names_fd(names))); /* for other callers, too */
	names_destroy(names);
	stop_server(1);
}

static void last_result_is_used_during_the_next_look_up(void)
{
	start_server(1);
	struct names *names = names_of("slow.test", true);
	(void)names_resolve(names, &where);
	AWAIT("the end of the look-up", is_readable(names_fd(names)));
	CU_ASSERT_EQUAL(names_resolve(names, &where), ERR_OK);
	CU_ASSERT_EQUAL(where.count, 1);
	AWAIT("the second look-up", asked >= 2);
	CU_ASSERT_EQUAL(names_resolve(names, &where), ERR_OK);
	CU_ASSERT_EQUAL(where.count, 1);
	names_destroy(names);
	stop_server(2);
}

static void unknown_host_is_looked_up_again(void)
{
	start_server(2);
	struct names *names = names_of("nowhere.test", true);
	(void)names_resolve(names, &where);
	AWAIT("the end of the look-up", is_readable(names_fd(names)));
	CU_ASSERT_EQUAL(names_result(names, &where), ERR_NOT_FOUND);
	(void)names_resolve(names, &where);
	names_destroy(names);
	stop_server(2);
}

static void without_threads_the_caller_looks_it_up(void)
{
	start_server(1);
	struct names *names = names_of("slow.test", false);
	CU_ASSERT_EQUAL(names_resolve(names, &where), ERR_OK);
	CU_ASSERT_EQUAL(where.count, 1);
	names_destroy(names);
	stop_server(1);
}

static void child_without_a_name_server_uses_its_parents_result(void)
{
	int status;
	without_threads_the_caller_looks_it_up();
	pid_t child = fork();
	if (child == 0) {
		is_unreachable = true;
		start_server(1);
		_exit(names_resolve(names_of("slow.test", false), &where) != ERR_OK || where.count != 1);
	}
	CU_ASSERT_EQUAL(waitpid(child, &status, 0), child);
	CU_ASSERT_EQUAL(status, 0);
}

/* So C_Finalize does not, either. */
static void destroying_does_not_wait_for_the_name_server(void)
{
	start_server(0);
	struct names *names = names_of("slow.test", true);
	(void)names_resolve(names, &where);
	names_destroy(names);
	CU_ASSERT_EQUAL(atomic_load(&answered), 0);
	stop_server(1);
}

static void interrupt_ends_the_wait_for_a_name(void)
{
	start_server(0);
	struct names *names = names_of("slow.test", true);
	(void)names_resolve(names, &where);
	names_interrupt(names);
	AWAIT("the end of the look-up", is_readable(names_fd(names)));
	CU_ASSERT_EQUAL(names_result(names, &where), ERR_CLOSED);
	names_destroy(names);
	stop_server(1);
}

/* The application has closed all descriptors, and its file has the number. */
static void name_is_resolved_although_the_application_closed_the_descriptor(void)
{
	start_server(0);
	struct names *names = names_of("slow.test", true);
	(void)names_resolve(names, &where);
	int number = names_fd(names), file = open("/dev/null", O_RDONLY | O_CLOEXEC);
	CU_ASSERT_EQUAL(dup2(file, number), number);
	CU_ASSERT_EQUAL(names_result(names, &where), ERR_OK);
	CU_ASSERT_NOT_EQUAL(names_fd(names), number);
	atomic_store(&answers, 1);
	AWAIT("the end of the look-up", is_readable(names_fd(names)));
	CU_ASSERT_EQUAL(names_result(names, &where), ERR_OK);
	CU_ASSERT_EQUAL(where.count, 1);
	names_destroy(names);
	CU_ASSERT_EQUAL(close(number), 0);
	close(file);
	stop_server(1);
}

/* ---- calls */

static char folder[] = "/tmp/craton-test-XXXXXX";

static void answer(void *context, struct fake_call *call, const Craton__Request *request, Craton__Reply *reply)
{
	(void)context;
	(void)call;
	(void)request;
	reply->index = 1;
}

static void slow_name_server_delays_no_call_that_another_member_can_serve(void)
{
	struct client_member by_name = { .name = (char *)(uintptr_t)"a", .address = { .port = 7400, .host = "slow.test" } };
	struct client_member by_path = { .name = (char *)(uintptr_t)"b", .address = { .is_unix = true } };
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	snprintf(by_path.address.host, sizeof by_path.address.host, "%s/b", folder);
	start_server(0);
	struct fake_node *node = fake_node_start("b", by_path.address.host, answer, NULL);
	struct member *members[] = { node_member_create(&by_name, NULL, 3600000, true), node_member_create(&by_path, NULL, PATIENCE_MS, true) };
	struct group *group = group_create(&watchful, members, 2);
	stepped_clock_expire_waits(true);
	for (int i = 0; i < 10; i++)
		CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	stepped_clock_expire_waits(false);
	CU_ASSERT(members[0]->is_suspect);
	group_destroy(group);
	stop_server(1);
	fake_node_stop(node);
	unlink(by_path.address.host);
	rmdir(folder);
}

TESTS("ha names", SAY(address_is_not_looked_up), SAY(descriptor_is_readable_once_a_name_is_resolved),
	SAY(last_result_is_used_during_the_next_look_up), SAY(unknown_host_is_looked_up_again),
	SAY(without_threads_the_caller_looks_it_up), SAY(destroying_does_not_wait_for_the_name_server),
	SAY(interrupt_ends_the_wait_for_a_name), SAY(name_is_resolved_although_the_application_closed_the_descriptor),
	SAY(child_without_a_name_server_uses_its_parents_result), SAY(slow_name_server_delays_no_call_that_another_member_can_serve))
