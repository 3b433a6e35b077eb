/* The access of local users on hosts whose name service has unusual results, or fails. */
#include "common/base/array.h"
#include "tests/unit/node/asks.h"
#include <errno.h>
#include <grp.h>
#include <pwd.h>

#define ALICE "uid:2000000001"
#define ROOT "uid:0"

static const int missing_codes[] = { 0, ENOENT, ESRCH, EBADF, EPERM };
static const int failure_codes[] = { EIO, EMFILE, ENOMEM, EAGAIN, ERANGE };

/* ---- the name service */

static struct fake_name_service {
	/* A lookup that finds nothing returns `code`. No lookup by name finds anything. */
	bool finds_nothing;
	int code;

	size_t entry_size;

	/* Each user is in the groups from 1 to this number. With 0, listing them fails. */
	int group_count;
} service;

__typeof__(getpwnam_r) __wrap_getpwnam_r;
__typeof__(getgrnam_r) __wrap_getgrnam_r;
__typeof__(getpwuid_r) __wrap_getpwuid_r;
__typeof__(getgrouplist) __wrap_getgrouplist;

int __wrap_getpwnam_r(const char *name, struct passwd *entry, char *text, size_t size,
                      struct passwd **out)
{
	snprintf(text, size, "%s", name);
	*entry = (struct passwd){ .pw_name = text };
	*out = NULL;
	return service.code;
}

int __wrap_getgrnam_r(const char *name, struct group *entry, char *text, size_t size,
                      struct group **out)
{
	snprintf(text, size, "%s", name);
	*entry = (struct group){ .gr_name = text };
	*out = NULL;
	return service.code;
}

int __wrap_getpwuid_r(uid_t uid, struct passwd *entry, char *text, size_t size, struct passwd **out)
{
	*out = NULL;
	if (service.finds_nothing)
		return service.code;
	if (size < service.entry_size)
		return ERANGE;

	snprintf(text, size, "%s", uid ? "alice" : "root");
	*entry = (struct passwd){ .pw_name = text, .pw_uid = uid, .pw_gid = 1 };
	*out = entry;
	return 0;
}

int __wrap_getgrouplist(const char *name, gid_t first, gid_t *groups, int *count)
{
	(void)name;
	if (!service.group_count)
		return -1;

	int capacity = *count;
	*count = service.group_count;
	for (int i = 0; i < *count && i < capacity; i++)
		groups[i] = first + (gid_t)i;
	return *count <= capacity ? *count : -1;
}

static void fail_lookups(int code)
{
	service = (struct fake_name_service){ .finds_nothing = true, .code = code };
}

static void restore_service(void)
{
	service = (struct fake_name_service){ .group_count = 1 };
}

/* ---- [listen] users */

static bool may_connect(struct node_visitor listed)
{
	struct node_config config = { .visitors = &listed, .visitor_count = 1 };
	return access_allowed(&config, &(struct identity){ IDENTITY_LOCAL_USER, ALICE });
}

static bool is_admitted_by_group(gid_t group)
{
	return may_connect((struct node_visitor){ .name = "staff", .is_group = true, .id = group });
}

static void check_complaint(bool is_group, const char *expected)
{
	struct node_visitor listed = { .name = "alice", .is_group = is_group, .id = -1 };
	struct node_config config = house.config;
	struct complaint why = { "" };
	config.visitors = &listed;
	config.visitor_count = 1;

	CHECK_EQUAL(access_find_users(&config, &why), ERR_NOT_YET);
	if (!strstr(why.text, expected))
		CU_ASSERT_STRING_EQUAL(why.text, expected);
	CHECK_EQUAL(listed.id, -1);
	CU_ASSERT_FALSE(may_connect(listed));
}

static void each_code_for_a_missing_entry_is_reported_as_such(void)
{
	for (size_t i = 0; i < COUNT(missing_codes); i++) {
		fail_lookups(missing_codes[i]);
		check_complaint(false, "there is no user");
		check_complaint(true, "there is no group");
	}
}

static void failed_lookup_is_reported_and_admits_no_user(void)
{
	for (size_t i = 0; i < COUNT(failure_codes); i++) {
		fail_lookups(failure_codes[i]);
		check_complaint(false, strerror(failure_codes[i]));
		check_complaint(true, strerror(failure_codes[i]));
		CU_ASSERT_FALSE(is_admitted_by_group(1));
	}
}

static void user_with_a_long_entry_and_many_groups_is_admitted(void)
{
	service = (struct fake_name_service){ .entry_size = 100000, .group_count = 2000 };
	CU_ASSERT_TRUE(is_admitted_by_group(2000));
	CU_ASSERT_FALSE(is_admitted_by_group(2001));
}

static void failed_list_of_groups_admits_no_user(void)
{
	service = (struct fake_name_service){ .group_count = 0 };
	CU_ASSERT_FALSE(is_admitted_by_group(0));
}

/* ---- access lists */

/* Opens a connection of `user` to a slot whose list has this one entry, or none if it is NULL. */
static struct talk connect_to_slot(const char *user, char *entry)
{
	Craton__SlotAccess body = CRATON__SLOT_ACCESS__INIT;
	body.slot = talk.slot;
	body.allowed = &entry;
	body.n_allowed = entry != NULL;
	REQUEST(SLOT_ACCESS, slot_access, body);
	restore_service();
	CU_ASSERT_EQUAL_FATAL(talk_rv(&talk, &request, NULL), CKR_OK);

	struct talk connection;
	talk_begin(&connection, &house, talk.slot);
	snprintf(connection.client.identity.name, sizeof connection.client.identity.name, "%s",
	         user);
	return connection;
}

static void check_search(struct talk *connection, Craton__Fault expected, enum rights rights)
{
	Craton__Find body = CRATON__FIND__INIT;
	Craton__Fault fault;
	REQUEST(FIND, find, body);

	CHECK_EQUAL(talk_rv(connection, &request, &fault) == CKR_OK, rights != RIGHTS_NONE);
	CHECK_EQUAL(fault, expected);
	CHECK_EQUAL(connection->client.rights, rights);
}

static void check_postponed(struct talk connection, enum rights rights)
{
	fail_lookups(EIO);
	check_search(&connection, CRATON__FAULT__FAULT_NOT_SERVING, RIGHTS_NONE);

	restore_service();
	check_search(&connection, CRATON__FAULT__FAULT_NONE, rights);
}

static void failed_lookup_neither_lifts_a_limit_nor_denies_the_slot(void)
{
	check_postponed(connect_to_slot(ROOT, "user:root=sign"), RIGHTS_SIGN);
	check_postponed(connect_to_slot(ALICE, "user:alice"), RIGHTS_ALL);
}

static void check_decided(struct talk connection, int code, enum rights rights)
{
	fail_lookups(code);
	check_search(&connection, CRATON__FAULT__FAULT_NONE, rights);
}

static void list_that_needs_no_name_works_without_the_name_service(void)
{
	check_decided(connect_to_slot(ALICE, NULL), EIO, RIGHTS_ALL);
	check_decided(connect_to_slot(ALICE, "client:web"), EIO, RIGHTS_NONE);
	check_decided(connect_to_slot(ROOT, "user:alice"), EIO, RIGHTS_ALL);
}

/* A name service that has not started yet may report every user as missing. */
static void missing_user_gets_access_on_the_same_connection_once_it_is_found(void)
{
	for (size_t i = 0; i < COUNT(missing_codes); i++) {
		struct talk connection = connect_to_slot(ALICE, "user:alice=use");
		fail_lookups(missing_codes[i]);
		check_search(&connection, CRATON__FAULT__FAULT_NONE, RIGHTS_NONE);

		restore_service();
		check_search(&connection, CRATON__FAULT__FAULT_NONE, RIGHTS_USE);
	}
}

static size_t count_own_users(int code)
{
	Craton__Event event = CRATON__EVENT__INIT;
	struct own_users users;
	fail_lookups(code);
	access_add_own_users(&event, &users);
	return event.n_own_users;
}

static void event_lists_no_own_users_after_a_failed_lookup(void)
{
	CHECK_EQUAL(count_own_users(ENOENT), OWN_USERS_MAX);
	CHECK_EQUAL(count_own_users(EIO), 0);
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node: name service", begin, tear_down,
           SAY(each_code_for_a_missing_entry_is_reported_as_such),
           SAY(failed_lookup_is_reported_and_admits_no_user),
           SAY(user_with_a_long_entry_and_many_groups_is_admitted),
           SAY(failed_list_of_groups_admits_no_user),
           SAY(failed_lookup_neither_lifts_a_limit_nor_denies_the_slot),
           SAY(list_that_needs_no_name_works_without_the_name_service),
           SAY(missing_user_gets_access_on_the_same_connection_once_it_is_found),
           SAY(event_lists_no_own_users_after_a_failed_lookup))
