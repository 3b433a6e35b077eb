/* Two clusters in one process. Their slots have the same id and label, but different PINs. */
#include "common/base/clock.h"
#include "common/base/file.h"
#include "pkcs11/c_vendor.h"
#include "tests/unit/pkcs11/module.h"
#include <stdio.h>
#include <unistd.h>

#define OTHER_SLOT 1001
#define OTHER_PIN "5678"
#define LIST "[client other]\nfile = other.conf\n"
#define LONG_WAIT "wait = 5m\n"
#define LONG_WAIT_MS 300000
#define BY_LABEL "[slot]\nlabel = toy\n"

/* The stepped clock may advance this far during one probe. */
#define PROBE_MS 3000

static struct toy other_toy;
static struct fake_node *other_node;
static char other_socket[64], other_file[64];

static void start_other_node(void)
{
	other_node = fake_node_start("a", other_socket, toy_answer, &other_toy);
}

static void stop_other_node(void)
{
	fake_node_stop(other_node);
	other_node = NULL;
}

/* Both texts continue the section [recovery] of their file. */
static void prepare_clusters(const char *first_text, const char *other_text)
{
	module_command = "5m";
	module_prepare(1, first_text);
	snprintf(other_socket, sizeof other_socket, "%s/other.sock", module.folder);
	snprintf(other_file, sizeof other_file, "%s/other.conf", module.folder);

	char text[512];
	snprintf(text, sizeof text, "[member a]\naddress = unix:%s\n[recovery]\n%s", other_socket,
	         other_text);
	CU_ASSERT_EQUAL(file_write(other_file, text, strlen(text), 0644), ERR_OK);

	toy_init(&other_toy);
	snprintf(other_toy.pin, sizeof other_toy.pin, OTHER_PIN);
	start_other_node();
}

static void start_clusters(const char *first_text, const char *other_text)
{
	prepare_clusters(first_text, other_text);
	EXPECT(C_Initialize(NULL), CKR_OK);
}

static void remove_clusters(void)
{
	C_Finalize(NULL);
	if (other_node)
		stop_other_node();
	unlink(other_socket);
	unlink(other_file);
	toy_finish(&other_toy);
	module_finish();
}

static CK_SESSION_HANDLE log_in_to(CK_SLOT_ID slot, const char *pin)
{
	CK_SESSION_HANDLE session = CK_INVALID_HANDLE;
	EXPECT(C_OpenSession(slot, RW, NULL, NULL, &session), CKR_OK);
	EXPECT(login(session, CKU_USER, pin), CKR_OK);
	return session;
}

static void check_session(CK_SESSION_HANDLE session, CK_SLOT_ID slot, CK_STATE state)
{
	CK_SESSION_INFO info = { 0 };
	EXPECT(C_GetSessionInfo(session, &info), CKR_OK);
	CU_ASSERT_EQUAL(info.slotID, slot);
	CU_ASSERT_EQUAL(info.state, state);
}

static void check_slot_list(CK_SLOT_ID first, CK_SLOT_ID second)
{
	CK_SLOT_ID ids[3] = { 0 };
	CK_ULONG count = COUNT(ids);
	EXPECT(C_GetSlotList(CK_TRUE, ids, &count), CKR_OK);
	CU_ASSERT_EQUAL(count, 2);
	CU_ASSERT_EQUAL(ids[0], first);
	CU_ASSERT_EQUAL(ids[1], second);
}

static CK_RV describe_token(CK_SLOT_ID slot)
{
	CK_TOKEN_INFO info;
	return C_GetTokenInfo(slot, &info);
}

/* ---- the list */

static void each_slot_has_its_own_description_and_flags(void)
{
	CK_SLOT_INFO first, second;
	start_clusters(LIST, "[slot]\nremovable = yes\n[client not-followed]\n");
	check_slot_list(SLOT, OTHER_SLOT);
	CU_ASSERT_EQUAL(fake_node_connections(other_node), 0);

	EXPECT(C_GetSlotInfo(SLOT, &first), CKR_OK);
	EXPECT(C_GetSlotInfo(OTHER_SLOT, &second), CKR_OK);
	CU_ASSERT_EQUAL(first.flags, CKF_TOKEN_PRESENT);
	CU_ASSERT_EQUAL(second.flags, CKF_TOKEN_PRESENT | CKF_REMOVABLE_DEVICE);
	CU_ASSERT_EQUAL(memcmp(first.slotDescription, "Craton HA virtual slot ", 23), 0);
	CU_ASSERT_EQUAL(memcmp(second.slotDescription, "Craton HA client other ", 23), 0);
	EXPECT(describe_token(2), CKR_SLOT_ID_INVALID);
	remove_clusters();
}

static void unknown_label_shifts_no_slot(void)
{
	start_clusters("[slot]\nlabel = unknown\n" LIST, BY_LABEL);
	EXPECT(describe_token(1000), CKR_TOKEN_NOT_PRESENT);
	check_slot_list(1000, OTHER_SLOT);
	check_session(log_in_to(OTHER_SLOT, OTHER_PIN), OTHER_SLOT, CKS_RW_USER_FUNCTIONS);
	remove_clusters();
}

static void missing_client_fails_the_check_and_the_next_start(void)
{
	start_clusters(LIST, "");
	EXPECT(vendor_functions.check_settings(), CKR_OK);

	unlink(other_file);
	EXPECT(vendor_functions.check_settings(), CKR_GENERAL_ERROR);
	EXPECT(C_Finalize(NULL), CKR_OK);
	EXPECT(C_Initialize(NULL), CKR_GENERAL_ERROR);
	remove_clusters();
}

/* ---- nothing crosses */

static void logins_and_sessions_end_in_one_slot_only(void)
{
	start_clusters(LIST, "");
	CK_SESSION_HANDLE other = log_in_to(OTHER_SLOT, OTHER_PIN);
	CK_SESSION_HANDLE first = open_session(RW);
	check_session(first, SLOT, CKS_RW_PUBLIC_SESSION);
	EXPECT(login(first, CKU_USER, OTHER_PIN), CKR_PIN_INCORRECT);
	EXPECT(login(first, CKU_USER, TOY_PIN), CKR_OK);

	EXPECT(C_Logout(first), CKR_OK);
	EXPECT(C_CloseAllSessions(SLOT), CKR_OK);
	EXPECT(C_CloseSession(first), CKR_SESSION_HANDLE_INVALID);

	CK_UTF8CHAR label[32] = "new";
	EXPECT(C_InitToken(SLOT, BYTES(TOY_SO_PIN), 6, label), CKR_OK);
	EXPECT(C_InitToken(OTHER_SLOT, BYTES(TOY_SO_PIN), 6, label), CKR_SESSION_EXISTS);
	check_session(other, OTHER_SLOT, CKS_RW_USER_FUNCTIONS);
	remove_clusters();
}

static void handles_and_saved_states_are_invalid_in_another_slot(void)
{
	start_clusters(LIST, "");
	CK_SESSION_HANDLE first = log_in_to(SLOT, TOY_PIN);
	CK_SESSION_HANDLE other = log_in_to(OTHER_SLOT, OTHER_PIN);
	CK_OBJECT_HANDLE first_key = make_aes(first, true, "key");
	CK_OBJECT_HANDLE other_key = make_aes(other, true, "key");
	EXPECT(C_DestroyObject(other, first_key), CKR_OBJECT_HANDLE_INVALID);
	EXPECT(C_DestroyObject(first, other_key), CKR_OBJECT_HANDLE_INVALID);

	CK_OBJECT_HANDLE derived;
	CK_MECHANISM joining = { CKM_CONCATENATE_BASE_AND_KEY, &first_key, sizeof first_key };
	EXPECT(C_DeriveKey(first, &joining, first_key, NULL, 0, &derived), CKR_OK);
	EXPECT(C_DeriveKey(other, &joining, other_key, NULL, 0, &derived), CKR_KEY_HANDLE_INVALID);

	CK_BYTE state[64];
	CK_ULONG size = sizeof state;
	CK_MECHANISM hashing = { CKM_SHA256, NULL, 0 };
	EXPECT(C_DigestInit(first, &hashing), CKR_OK);
	EXPECT(C_GetOperationState(first, state, &size), CKR_OK);
	EXPECT(C_SetOperationState(other, state, size, 0, 0), CKR_SAVED_STATE_INVALID);
	EXPECT(C_SetOperationState(first, state, size, 0, 0), CKR_OK);
	remove_clusters();
}

/* ---- outages */

static void outage_is_an_event_and_ends_sessions_of_one_slot(void)
{
	CK_SLOT_ID slot = 0;
	start_clusters("mode = basic\n" LIST, "mode = basic\n");
	CK_SESSION_HANDLE first = log_in_to(SLOT, TOY_PIN);
	CK_SESSION_HANDLE other = log_in_to(OTHER_SLOT, OTHER_PIN);

	stop_other_node();
	EXPECT(C_WaitForSlotEvent(0, &slot, NULL), CKR_OK);
	CU_ASSERT_EQUAL(slot, OTHER_SLOT);
	EXPECT(C_WaitForSlotEvent(CKF_DONT_BLOCK, &slot, NULL), CKR_NO_EVENT);
	EXPECT(C_CloseSession(other), CKR_SESSION_HANDLE_INVALID);
	check_session(first, SLOT, CKS_RW_USER_FUNCTIONS);

	start_other_node();
	EXPECT(C_WaitForSlotEvent(0, &slot, NULL), CKR_OK);
	EXPECT(describe_token(OTHER_SLOT), CKR_OK);

	node_stop(0);
	EXPECT(C_WaitForSlotEvent(0, &slot, NULL), CKR_OK);
	CU_ASSERT_EQUAL(slot, SLOT);
	remove_clusters();
}

static void listing_the_tokens_costs_one_probe_of_a_silent_cluster(void)
{
	start_clusters(LONG_WAIT BY_LABEL LIST, LONG_WAIT);
	pthread_mutex_lock(&module.toy.silence);

	deadline_ms until = deadline_in(PROBE_MS);
	for (int round = 0; round < 3; round++) {
		CK_SLOT_INFO info;
		check_slot_list(1000, OTHER_SLOT);
		EXPECT(C_GetSlotInfo(1000, &info), CKR_OK);
		CU_ASSERT_EQUAL(info.flags, CKF_TOKEN_PRESENT);
		EXPECT(describe_token(1000), CKR_TOKEN_NOT_PRESENT);
		EXPECT(describe_token(OTHER_SLOT), CKR_OK);
	}
	CU_ASSERT_FALSE(deadline_passed(until));

	pthread_mutex_unlock(&module.toy.silence);
	log_in_to(1000, TOY_PIN);
	EXPECT(describe_token(1000), CKR_OK);
	remove_clusters();
}

static void further_slot_is_empty_until_its_cluster_replies(void)
{
	CK_SLOT_INFO info;
	start_clusters(LIST, LONG_WAIT);
	stop_other_node();
	EXPECT(C_GetSlotInfo(OTHER_SLOT, &info), CKR_OK);
	CU_ASSERT_EQUAL(info.flags, CKF_REMOVABLE_DEVICE);
	check_slot_list(SLOT, OTHER_SLOT);

	start_other_node();
	AWAIT_EXPIRING("the token", describe_token(OTHER_SLOT) == CKR_OK);
	EXPECT(C_GetSlotInfo(OTHER_SLOT, &info), CKR_OK);
	CU_ASSERT_EQUAL(info.flags, CKF_REMOVABLE_DEVICE | CKF_TOKEN_PRESENT);
	remove_clusters();
}

static void required_slot_is_waited_for(void)
{
	start_clusters(LIST, "wait = 30s\n[slot]\nrequired = yes\n");
	stop_other_node();

	deadline_ms until = deadline_in(30000);
	EXPECT(describe_token(OTHER_SLOT), CKR_TOKEN_NOT_PRESENT);
	CU_ASSERT(deadline_passed(until));
	remove_clusters();
}

static void *describe_both_tokens(void *results)
{
	CK_RV *rv = results;
	rv[0] = describe_token(SLOT);
	rv[1] = describe_token(OTHER_SLOT);
	return NULL;
}

static void check_start_before_clusters(bool first_starts)
{
	pthread_t thread;
	CK_RV rv[2] = { CKR_CANCEL, CKR_CANCEL };
	start_clusters(LONG_WAIT LIST, LONG_WAIT "interval = 10s\n");
	node_stop(0);
	stop_other_node();

	deadline_ms boot = deadline_in(21000), end = deadline_in(LONG_WAIT_MS);
	pthread_create(&thread, NULL, describe_both_tokens, rv);
	AWAIT_EXPIRING("the start of the clusters", deadline_passed(boot));
	if (first_starts)
		node_start(0);
	start_other_node();

	AWAIT_THREAD_EXPIRING(thread, NULL);
	EXPECT(rv[0], first_starts ? CKR_OK : CKR_TOKEN_NOT_PRESENT);
	EXPECT(rv[1], CKR_OK);
	CU_ASSERT_FALSE(deadline_passed(end));
	remove_clusters();
}

static void server_that_starts_before_all_clusters_finds_both_tokens(void)
{
	check_start_before_clusters(true);
}

static void server_stops_waiting_once_one_cluster_is_up(void)
{
	check_start_before_clusters(false);
}

/* ---- the application's mutexes */

/* One mutex for each slot, and one for the calls that name no slot. */
#define MUTEXES 3

static pthread_mutex_t mutexes[MUTEXES];
static size_t mutex_count, mutex_limit;

static CK_RV create_mutex(void **mutex)
{
	if (mutex_count == mutex_limit)
		return CKR_HOST_MEMORY;

	*mutex = &mutexes[mutex_count++];
	return (CK_RV)pthread_mutex_init(*mutex, NULL);
}

static CK_RV destroy_mutex(void *mutex)
{
	mutex_count--;
	return (CK_RV)pthread_mutex_destroy(mutex);
}

/* A call that would have to wait for another thread fails instead. */
static CK_RV lock_mutex(void *mutex)
{
	return (CK_RV)pthread_mutex_trylock(mutex);
}

static CK_RV unlock_mutex(void *mutex)
{
	return (CK_RV)pthread_mutex_unlock(mutex);
}

static CK_RV initialize_with_mutexes(size_t limit)
{
	CK_C_INITIALIZE_ARGS arguments = { create_mutex, destroy_mutex, lock_mutex, unlock_mutex, 0,
		                           NULL };
	mutex_limit = limit;
	return C_Initialize(&arguments);
}

static void *count_first_mechanisms(void *rv)
{
	CK_ULONG count;
	*(CK_RV *)rv = C_GetMechanismList(SLOT, NULL, &count);
	return NULL;
}

static void waiting_call_holds_only_the_mutex_of_its_slot(void)
{
	pthread_t thread;
	CK_RV rv = CKR_OK;
	prepare_clusters(LONG_WAIT LIST, "");
	node_stop(0);
	EXPECT(initialize_with_mutexes(MUTEXES), CKR_OK);
	pthread_create(&thread, NULL, count_first_mechanisms, &rv);
	stepped_clock_settle();

	EXPECT(C_CloseAllSessions(SLOT), CKR_GENERAL_ERROR);
	check_slot_list(SLOT, OTHER_SLOT);
	make_aes(log_in_to(OTHER_SLOT, OTHER_PIN), true, "key");

	EXPECT(C_Finalize(NULL), CKR_OK);
	pthread_join(thread, NULL);
	EXPECT(rv, CKR_CRYPTOKI_NOT_INITIALIZED);
	CU_ASSERT_EQUAL(mutex_count, 0);
	remove_clusters();
}

static void failed_creation_of_a_mutex_leaves_none_behind(void)
{
	prepare_clusters(LIST, "");
	for (size_t limit = 0; limit < MUTEXES; limit++) {
		EXPECT(initialize_with_mutexes(limit), CKR_HOST_MEMORY);
		CU_ASSERT_EQUAL(mutex_count, 0);
		EXPECT(describe_token(SLOT), CKR_CRYPTOKI_NOT_INITIALIZED);
	}
	remove_clusters();
}

TESTS("pkcs11: several slots", SAY(each_slot_has_its_own_description_and_flags),
      SAY(unknown_label_shifts_no_slot), SAY(missing_client_fails_the_check_and_the_next_start),
      SAY(logins_and_sessions_end_in_one_slot_only),
      SAY(handles_and_saved_states_are_invalid_in_another_slot),
      SAY(outage_is_an_event_and_ends_sessions_of_one_slot),
      SAY(listing_the_tokens_costs_one_probe_of_a_silent_cluster),
      SAY(further_slot_is_empty_until_its_cluster_replies), SAY(required_slot_is_waited_for),
      SAY(server_that_starts_before_all_clusters_finds_both_tokens),
      SAY(server_stops_waiting_once_one_cluster_is_up),
      SAY(waiting_call_holds_only_the_mutex_of_its_slot),
      SAY(failed_creation_of_a_mutex_leaves_none_behind))
