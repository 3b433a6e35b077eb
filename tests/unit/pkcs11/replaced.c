/* All nodes are replaced while the application runs: the cluster was restored at other addresses,
 * or recovered from one node. */
#include "tests/unit/pkcs11/parts.h"
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#define LATER 1797926400ull

static CK_MECHANISM ecdsa = { CKM_ECDSA, NULL, 0 };
static CK_OBJECT_HANDLE open_key, stored, fleeting;

static CK_RV sign(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key)
{
	CK_BYTE signature[64];
	CK_ULONG size = sizeof signature;
	CK_RV rv = C_SignInit(session, &ecdsa, key);
	return rv == CKR_OK ? C_Sign(session, BYTES("text"), 4, signature, &size) : rv;
}

static CK_SESSION_HANDLE start(CK_FLAGS flags)
{
	CK_C_INITIALIZE_ARGS arguments = { .flags = CKF_OS_LOCKING_OK | flags };
	module_prepare(2, "interval = 10ms");
	EXPECT(C_Initialize(&arguments), CKR_OK);
	CK_SESSION_HANDLE session = open_session(RW);
	EXPECT(login(session, CKU_USER, TOY_PIN), CKR_OK);
	make_ec(session, true, &open_key, &stored);
	make_ec(session, false, &open_key, &fleeting);
	return session;
}

static void write_settings(const char *lines)
{
	FILE *file = fopen(getenv("CRATON_CONF"), "w");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	fputs(lines, file);
	fclose(file);
}

/* Node c, where none was before, takes the place of all others. */
static void replace_all(const char *name)
{
	char lines[256];
	module.count = 3;
	node_stop(0);
	node_stop(1);
	node_start_as(2, name);
	snprintf(lines, sizeof lines, "[member %s]\naddress = unix:%s/c.sock\n", name,
	         module.folder);
	write_settings(lines);
}

static void goes_on(CK_SESSION_HANDLE session)
{
	EXPECT(sign(session, stored), CKR_OK);
	EXPECT(sign(session, fleeting), CKR_OK);
	CU_ASSERT_NOT_EQUAL(make_aes(session, true, "made later"), CK_INVALID_HANDLE);
}

/* Its first call is served. */
static void idle_application_finds_the_nodes_that_craton_conf_names_now(void)
{
	CK_SESSION_HANDLE session = start(0);
	replace_all("c");
	goes_on(session);
	module_stop();
}

static void application_without_threads_finds_them_too(void)
{
	CK_SESSION_HANDLE session = start(CKF_LIBRARY_CANT_CREATE_OS_THREADS);
	replace_all("c");
	goes_on(session);
	module_stop();
}

static void node_of_a_known_name_is_found_at_its_new_address(void)
{
	CK_SESSION_HANDLE session = start(0);
	replace_all("a");
	goes_on(session);
	module_stop();
}

static void mistake_in_craton_conf_changes_nothing_and_can_be_mended(void)
{
	CK_SESSION_HANDLE session = start(0);
	CK_BYTE byte;
	node_stop(0);
	node_stop(1);
	write_settings("[member c]\naddress = nowhere at all\n");
	EXPECT(C_GenerateRandom(session, &byte, 1), CKR_DEVICE_REMOVED);
	node_start(0);
	node_start(1);
	AWAIT_EXPIRING("a member's recovery", C_GenerateRandom(session, &byte, 1) == CKR_OK);
	replace_all("c");
	goes_on(session);
	module_stop();
}

/* ------------------------------------------------------------------ recovered: the same node, of a
 * later era, with less than the application has seen */

/* The survivor had not heard of the last pair. */
static void recover(void)
{
	node_stop(0);
	node_stop(1);
	for (int i = 0; i < 2; i++)
		craton__object__free_unpacked(module.toy.objects[--module.toy.count], NULL);
	module.toy.index = LATER << 16;
	node_start(1);
	fake_node_enter_era(module.nodes[1], LATER);
}

static void application_that_has_seen_more_goes_on(void)
{
	CK_SESSION_HANDLE session = start(0), other = open_session(RO);
	CK_OBJECT_HANDLE open_lost, lost;
	CK_ULONG size;
	make_ec(session, true, &open_lost, &lost);
	recover();
	AWAIT_EXPIRING("the survivor's recovery", sign(session, stored) == CKR_OK);
	goes_on(session);
	EXPECT(sign(other, stored), CKR_OK);
	EXPECT(sign(session, lost), CKR_KEY_HANDLE_INVALID);
	EXPECT(C_GetObjectSize(session, open_lost, &size), CKR_OBJECT_HANDLE_INVALID);
	node_start(0); /* which was left behind */
	for (int i = 0; i < 20; i++)
		EXPECT(sign(session, stored), CKR_OK);
	CU_ASSERT_EQUAL(fake_node_requests(module.nodes[0]), 0);
	module_stop();
}

/* Node b comes back in a later era, and the application hears of it while a serves as before. */
static void leave_behind_a(CK_SESSION_HANDLE session)
{
	CK_BYTE byte;
	module.toy.index = LATER << 16;
	node_start(1);
	fake_node_enter_era(module.nodes[1], LATER);
	AWAIT_STEPPING("a request at b", 10,
	               C_GenerateRandom(session, &byte, 1) != CKR_OK ||
	                       fake_node_requests(module.nodes[1]));
	CU_ASSERT_NOT_EQUAL(fake_node_requests(module.nodes[1]), 0);
}

/* What is kept of the data goes to another node; a longer operation is lost with the node that has
 * it. */
static void operation_in_parts_gets_no_result_of_a_node_that_was_left_behind(void)
{
	CK_SESSION_HANDLE session = start_with_members(2), other = open_session(RO);
	CK_MECHANISM hmac = { CKM_SHA256_HMAC, NULL, 0 };
	CK_OBJECT_HANDLE key = make_secret(session);
	CK_BYTE expected[32], mac[32];
	CK_ULONG size = sizeof mac;
	mac_whole(session, key, text, 50, expected);
	node_stop(1);
	EXPECT(C_SignInit(session, &hmac, key), CKR_OK);
	EXPECT(C_SignUpdate(session, text, 500), CKR_OK);
	EXPECT(C_SignInit(other, &hmac, key), CKR_OK);
	EXPECT(C_SignUpdate(other, text, 40), CKR_OK);
	leave_behind_a(session);
	EXPECT(C_SignUpdate(session, text, 500), CKR_DEVICE_ERROR);
	EXPECT(C_SignUpdate(other, text + 40, 10), CKR_OK);
	EXPECT(C_SignFinal(other, mac, &size), CKR_OK);
	CU_ASSERT_EQUAL(memcmp(mac, expected, sizeof mac), 0);
	module_stop();
}

static int sign_in_child(void)
{
	/* which ThreadSanitizer can't follow */
	CK_C_INITIALIZE_ARGS arguments = { .flags = CKF_OS_LOCKING_OK |
		                                    CKF_LIBRARY_CANT_CREATE_OS_THREADS };
	if (C_Initialize(&arguments) != CKR_OK)
		return 1;
	CK_SESSION_HANDLE session = open_session(RW);
	if (login(session, CKU_USER, TOY_PIN) != CKR_OK ||
	    make_aes(session, true, "the child's") == CK_INVALID_HANDLE)
		return 2;
	return C_Finalize(NULL) == CKR_OK ? 0 : 3;
}

static void forked_child_finds_the_nodes_of_the_later_era_and_the_parent_goes_on(void)
{
	CK_SESSION_HANDLE session = start(0);
	int status = -1;
	node_stop(1);
	leave_behind_a(session);
	node_stop(0);
	fflush(NULL);
	stepped_clock_settle(); /* as in parts.c */
	pid_t child = fork();
	if (child == 0)
		_exit(sign_in_child());
	AWAIT("the child to end", waitpid(child, &status, WNOHANG) == child);
	CU_ASSERT_EQUAL(status, 0);
	goes_on(session);
	module_stop();
}

TESTS("pkcs11: replaced", SAY(idle_application_finds_the_nodes_that_craton_conf_names_now),
      SAY(application_without_threads_finds_them_too),
      SAY(node_of_a_known_name_is_found_at_its_new_address),
      SAY(mistake_in_craton_conf_changes_nothing_and_can_be_mended),
      SAY(application_that_has_seen_more_goes_on),
      SAY(operation_in_parts_gets_no_result_of_a_node_that_was_left_behind),
      SAY(forked_child_finds_the_nodes_of_the_later_era_and_the_parent_goes_on))
