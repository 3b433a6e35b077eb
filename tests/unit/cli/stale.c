/* The commands of `craton` against one node that is out of contact. It replies to every read with
 * an empty list, and has no majority for a mutation. */
#include "tools/cli/program.h"
#include "tests/check.h"
#include "tests/support/fake_node.h"
#include "tests/support/stepped_clock.h"
#include <fcntl.h>
#include <unistd.h>

#define SET_BODY(NAME, field, type) \
	(reply->body_case = CRATON__REPLY__BODY_##NAME, \
	 craton__##type##__init(reply->field = fake_alloc(call, sizeof *reply->field)))
#define WORDS_MAX 16

static char folder[32], conf[64], socket_path[64], out[2048], errors[2048];
static struct fake_node *node;
static _Atomic unsigned moves;

static void answer_request(void *context, struct fake_call *call, const Craton__Request *request,
                           Craton__Reply *reply)
{
	(void)context;
	moves += request->body_case == CRATON__REQUEST__BODY_MEMBER_MOVE;
	switch (request->body_case) {
	case CRATON__REQUEST__BODY_SLOT_LIST:
		SET_BODY(SLOT_LIST, slot_list, slot_list_reply);
		break;
	case CRATON__REQUEST__BODY_MEMBER_LIST:
		SET_BODY(MEMBER_LIST, member_list, member_list_reply);
		break;
	case CRATON__REQUEST__BODY_CLIENT_LIST:
		SET_BODY(CLIENT_LIST, client_list, client_list_reply);
		break;
	case CRATON__REQUEST__BODY_CERTIFICATE_LIST:
		SET_BODY(CERTIFICATE_LIST, certificate_list, certificate_list_reply);
		break;
	case CRATON__REQUEST__BODY_STATUS:
		SET_BODY(STATUS, status, status);
		break;
	case CRATON__REQUEST__BODY_INVENTORY:
		SET_BODY(INVENTORY, inventory, inventory_page);
		craton__slot_list_reply__init(reply->inventory->slots = fake_alloc(
						      call, sizeof *reply->inventory->slots));
		break;
	default:
		reply->fault = CRATON__FAULT__FAULT_NO_MAJORITY;
	}
}

static void set_contact(bool is_in_contact)
{
	fake_node_set_health(node, (struct fake_health){ .lacks_lease = !is_in_contact,
	                                                 .is_disconnected = !is_in_contact });
}

static void set_up(void)
{
	snprintf(folder, sizeof folder, "/tmp/craton-test-XXXXXX");
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	snprintf(conf, sizeof conf, "%s/craton.conf", folder);
	snprintf(socket_path, sizeof socket_path, "%s/a", folder);
	FILE *file = fopen(conf, "we");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	fprintf(file, "[member a]\naddress = unix:%s\n[timeouts]\ncommand = 1s\n", socket_path);
	fclose(file);
	node = fake_node_start("a", socket_path, answer_request, NULL);
	stepped_clock_expire_waits(true);
}

static void tear_down(void)
{
	fake_node_stop(node);
	unlink(socket_path);
	unlink(conf);
	rmdir(folder);
}

static int redirect_stream(int fd)
{
	int saved = dup(fd), file = open(folder, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
	CU_ASSERT_EQUAL_FATAL(dup2(file, fd), fd);
	close(file);
	return saved;
}

static void restore_stream(int fd, int saved, char text[2048])
{
	ssize_t size = pread(fd, text, 2047, 0);
	text[size > 0 ? size : 0] = '\0';
	dup2(saved, fd);
	close(saved);
}

/* The exit status. The streams are in `out` and `errors`. */
static int run_command(const char *line)
{
	char copy[256], *argv[WORDS_MAX] = { "craton", "-c", conf }, *rest = copy;
	int argc = 3;
	snprintf(copy, sizeof copy, "%s", line);
	while (rest)
		argv[argc++] = strsep(&rest, " ");
	fflush(stdout);
	int saved_out = redirect_stream(STDOUT_FILENO),
	    saved_errors = redirect_stream(STDERR_FILENO);
	int status = command_main(argc, argv);
	fflush(stdout);
	restore_stream(STDOUT_FILENO, saved_out, out);
	restore_stream(STDERR_FILENO, saved_errors, errors);
	return status;
}

static void check_errors(const char *line, const char *part, bool is_expected)
{
	if ((strstr(errors, part) != NULL) != is_expected)
		printf("craton %s: %s", line, errors);
	CHECK_EQUAL(strstr(errors, part) != NULL, is_expected);
}

static void reading_command_warns_and_prints_the_same(void)
{
	static const char *const lines[] = {
		"slot list",    "slot list --json",   "client list",
		"member list",  "member list --json", "certificate list",
		"cluster show", "spare list",         "key list",
	};
	char current[sizeof out];
	for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
		set_contact(true);
		CHECK_EQUAL(run_command(lines[i]), COMMAND_OK);
		check_errors(lines[i], "majority", false);
		memcpy(current, out, sizeof out);
		set_contact(false);
		CHECK_EQUAL(run_command(lines[i]), COMMAND_OK);
		check_errors(lines[i], "majority", true);
		CU_ASSERT_STRING_EQUAL(out, current);
	}
}

static void missing_name_in_a_stale_list_comes_with_a_warning(void)
{
	static const char *const lines[] = { "key show db", "member admit d",
		                             "certificate renew d --output /nonexistent" };
	set_contact(false);
	for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
		CHECK_EQUAL(run_command(lines[i]), COMMAND_FAILED);
		check_errors(lines[i], "majority", true);
	}
}

static void changing_command_decides_nothing_from_a_stale_list(void)
{
	static const char *const lines[] = {
		"slot access x --allow none",
		"slot set x --max-objects 1",
		"slot pin x",
		"slot unlock x",
		"slot logout x",
		"slot remove x --yes",
		"slot undelete x",
		"slot purge x --yes",
		"cluster purge --yes",
		"key undelete db",
		"key purge db --yes",
		"client remove web --yes",
		"client add web --output /tmp/craton-test-never-written.tar",
		"certificate revoke client:web --yes",
		"certificate record x",
		"member remove d --yes",
		"spare passed s --serial 1",
	};
	set_contact(false);
	for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
		CHECK_EQUAL(run_command(lines[i]), COMMAND_FAILED);
		check_errors(lines[i], "this command needs the cluster's current state", true);
	}
}

static void member_move_reaches_a_node_without_majority(void)
{
	set_contact(false);
	moves = 0;
	CHECK_EQUAL(run_command("member move a --address hsm-a:7410"), COMMAND_FAILED);
	CU_ASSERT_NOT_EQUAL(moves, 0);
}

TESTS_WITH("cli stale", set_up, tear_down, SAY(reading_command_warns_and_prints_the_same),
           SAY(missing_name_in_a_stale_list_comes_with_a_warning),
           SAY(changing_command_decides_nothing_from_a_stale_list),
           SAY(member_move_reaches_a_node_without_majority))
