/* A SoftHSM token survives a kill or a power failure at any moment of a call that writes to it
 * (common/token/softhsm_guard.h). $SOFTHSM_MODULE names another version of SoftHSM. */
#undef _FILE_OFFSET_BITS /* else ftruncate would be another name of ftruncate64 */
#include "common/base/array.h"
#include "common/base/path.h"
#include "common/token/library.h"
#include "common/token/softhsm_guard.h"
#include "tests/check.h"
#include "tests/fault/disk/power_private.h"
#include "tests/fault/power/scenario.h"
#include "tests/support/kill_at.h"
#include "tests/support/softhsm.h"
#include <glob.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define NEW_PIN "another-pin"
#define TEXT(text) (CK_UTF8CHAR *)(uintptr_t)(text), strlen(text)
#define FLAG(type) { type, &(CK_BBOOL){ CK_TRUE }, sizeof(CK_BBOOL) }
#define NUMBER(type, value) { type, &(CK_ULONG){ value }, sizeof(CK_ULONG) }

/* The steps of change_token. */
enum step { STEP_NONE, STEP_PIN, STEP_LABEL, STEP_KEY };

static const char key_value[] = "0123456789abcdef";
static CK_FUNCTION_LIST *p11;
static CK_SESSION_HANDLE session;

/* kill_at kills before a system call. The second one here lets it kill just after SoftHSM has
 * emptied a file. The names of glibc's parameters are reserved identifiers. */
/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
__attribute__((visibility("default"))) int ftruncate(int fd, off_t size)
{
	syscall(SYS_ftruncate, fd, size);
	return (int)syscall(SYS_ftruncate, fd, size);
}

/* ---- the token */

static void open_token(void)
{
	struct token_library library;
	CK_SLOT_ID slots[2];
	CK_ULONG count = COUNT(slots);

	if (!p11) {
		REQUIRE_OK(
			token_library_load(softhsm_module(), NULL, &library, &scenario_complaint));
		p11 = library.p11;
	}
	REQUIRE(p11->C_Initialize(NULL) == CKR_OK);
	REQUIRE(p11->C_GetSlotList(CK_TRUE, slots, &count) == CKR_OK);
	REQUIRE(p11->C_OpenSession(slots[0], CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL,
	                           &session) == CKR_OK);
}

static CK_RV log_in(const char *pin)
{
	return p11->C_Login(session, CKU_USER, TEXT(pin));
}

static void create_key(const char *label)
{
	CK_ATTRIBUTE template[] = {
		NUMBER(CKA_CLASS, CKO_SECRET_KEY),
		NUMBER(CKA_KEY_TYPE, CKK_AES),
		FLAG(CKA_TOKEN),
		FLAG(CKA_PRIVATE),
		FLAG(CKA_EXTRACTABLE),
		{ CKA_LABEL, TEXT(label) },
		{ CKA_VALUE, TEXT(key_value) },
	};
	CK_OBJECT_HANDLE key;
	REQUIRE(p11->C_CreateObject(session, template, COUNT(template), &key) == CKR_OK);
}

/* Returns 0 if no key has this label. A key that has it must have its value. */
static CK_OBJECT_HANDLE find_key(const char *label)
{
	CK_ATTRIBUTE name = { CKA_LABEL, TEXT(label) };
	CK_OBJECT_HANDLE key = 0;
	CK_ULONG count = 0;
	REQUIRE(p11->C_FindObjectsInit(session, &name, 1) == CKR_OK);
	REQUIRE(p11->C_FindObjects(session, &key, 1, &count) == CKR_OK);
	REQUIRE(p11->C_FindObjectsFinal(session) == CKR_OK);
	if (!count)
		return 0;

	char value[sizeof key_value] = "";
	CK_ATTRIBUTE wanted = { CKA_VALUE, value, sizeof value - 1 };
	REQUIRE(p11->C_GetAttributeValue(session, key, &wanted, 1) == CKR_OK);
	REQUIRE(strcmp(value, key_value) == 0);
	return key;
}

static void create_token(void)
{
	struct path settings = path_format("directories.tokendir = %s\nlog.level = ERROR\n",
	                                   scenario_path("tokens"));
	scenario_write("softhsm2.conf", settings.text);
	REQUIRE(mkdir(scenario_path("tokens"), 0700) == 0);
	REQUIRE(setenv("SOFTHSM2_CONF", scenario_path("softhsm2.conf"), 1) == 0);
	softhsm_add("a");

	open_token();
	REQUIRE(log_in(SOFTHSM_PIN) == CKR_OK);
	create_key("old");
	REQUIRE(p11->C_Finalize(NULL) == CKR_OK);
}

/* ---- the work */

static void acknowledge(enum step step)
{
	if (!softhsm_guard_take_failure())
		scenario_acknowledge(step);
}

static void change_pin(void)
{
	open_token();
	REQUIRE(log_in(SOFTHSM_PIN) == CKR_OK);
	REQUIRE(p11->C_SetPIN(session, TEXT(SOFTHSM_PIN), TEXT(NEW_PIN)) == CKR_OK);
	acknowledge(STEP_PIN);
}

static void change_existing_files(void)
{
	CK_ATTRIBUTE label = { CKA_LABEL, TEXT("a label that is longer than one block") };
	change_pin();
	REQUIRE(p11->C_Logout(session) == CKR_OK);
	REQUIRE(log_in("wrong") == CKR_PIN_INCORRECT);
	REQUIRE(log_in(NEW_PIN) == CKR_OK);

	REQUIRE(p11->C_SetAttributeValue(session, find_key("old"), &label, 1) == CKR_OK);
	acknowledge(STEP_LABEL);
}

static void change_token(void)
{
	change_existing_files();
	create_key("new");
	acknowledge(STEP_KEY);
}

static size_t count_files(const char *pattern)
{
	glob_t found;
	size_t count = glob(scenario_path(pattern), 0, NULL, &found) == 0 ? found.gl_pathc : 0;
	globfree(&found);
	return count;
}

static void check_token(unsigned acknowledged)
{
	open_token();
	bool has_new_pin = log_in(NEW_PIN) == CKR_OK;
	CU_ASSERT_TRUE(has_new_pin || (acknowledged < STEP_PIN && log_in(SOFTHSM_PIN) == CKR_OK));

	bool has_new_label = find_key("a label that is longer than one block");
	CU_ASSERT_TRUE(has_new_label || (acknowledged < STEP_LABEL && find_key("old")));
	CU_ASSERT_TRUE(find_key("new") || acknowledged < STEP_KEY);
	CHECK_EQUAL(count_files("tokens/*/.*draft*"), 0);
	REQUIRE(p11->C_Finalize(NULL) == CKR_OK);
}

/* ---- the cases */

static void token_survives_a_power_failure_at_each_sync(void)
{
	scenario_cut_everywhere(&(struct scenario){
		.prepare = create_token, .work = change_token, .check = check_token });
}

static void failed_sync_of_a_new_pin_is_reported(void)
{
	scenario_fail_each_sync(&(struct scenario){
		.prepare = create_token, .work = change_pin, .check = check_token });
}

static void work_until_killed(void *context)
{
	(void)context;
	change_existing_files();
}

/* The files after a kill are also those that a concurrent process sees at that moment. */
static void token_survives_a_kill_at_each_change_of_a_file(void)
{
	int status = 0;
	unsigned call = 0;

	do {
		power_remove_tree(scenario_root);
		REQUIRE(mkdir(scenario_root, 0700) == 0);
		create_token();
		if (!kill_at(++call, work_until_killed, NULL, &status))
			CHECK_SKIP("processes cannot be traced here");
		check_token(WIFSIGNALED(status) ? STEP_NONE : STEP_LABEL);
	} while (WIFSIGNALED(status));

	CHECK_EQUAL(status, 0);
	CU_ASSERT_TRUE(call > 10);
}

TESTS_WITH("power: softhsm", scenario_set_up, scenario_tear_down,
           SAY(token_survives_a_kill_at_each_change_of_a_file),
           SAY(token_survives_a_power_failure_at_each_sync),
           SAY(failed_sync_of_a_new_pin_is_reported))
