/* Checks of a token's PIN. Linked with --wrap=p11_kit_module_load: the workers' token has its PIN,
 * flags and counters in shared memory. */
#include "node/pin/pin_check.h"
#include "node/pin/pin_watch.h"
#include "tests/check.h"
#include "tests/support/softhsm.h"
#include <limits.h>
#include <sys/mman.h>
#include <unistd.h>

#define TEXT(text) (&(struct secret){ .data = (uint8_t *)(uintptr_t)(text), .size = strlen(text) })
#define STATE(name) CRATON__TOKEN_PIN_STATE__TOKEN_PIN_##name

static struct shared_token {
	char pin[32];
	CK_FLAGS flags, flags_after_wrong_pin;
	CK_RV refusal;
	unsigned logins, wrong_logins;
} *token;

static struct softhsm softhsm;
static struct node_config config;
static struct complaint why;
static CK_C_GetTokenInfo real_get_token_info;

static CK_RV get_token_info(CK_SLOT_ID slot, CK_TOKEN_INFO *info)
{
	CK_RV rv = real_get_token_info(slot, info);
	info->flags |= token->flags;
	return rv;
}

static CK_RV log_in(CK_SESSION_HANDLE session, CK_USER_TYPE user, CK_UTF8CHAR *pin, CK_ULONG size)
{
	bool is_right = session && user == CKU_USER &&
	                secret_equal(pin, size, token->pin, strlen(token->pin));
	token->logins++;
	token->wrong_logins += !is_right;
	token->flags = is_right ? 0 : token->flags_after_wrong_pin;
	return is_right ? CKR_OK : token->refusal;
}

static CK_RV set_pin(CK_SESSION_HANDLE session, CK_UTF8CHAR *old_pin, CK_ULONG old_size,
                     CK_UTF8CHAR *pin, CK_ULONG size)
{
	CK_RV rv = size < 4 ? CKR_PIN_LEN_RANGE : log_in(session, CKU_USER, old_pin, old_size);
	if (rv == CKR_OK)
		snprintf(token->pin, sizeof token->pin, "%.*s", (int)size, (const char *)pin);
	return rv;
}

CK_FUNCTION_LIST *__real_p11_kit_module_load(const char *path, int flags);
CK_FUNCTION_LIST *__wrap_p11_kit_module_load(const char *path, int flags);

CK_FUNCTION_LIST *__wrap_p11_kit_module_load(const char *path, int flags)
{
	CK_FUNCTION_LIST *list = __real_p11_kit_module_load(path, flags);
	if (!list || !token)
		return list;
	real_get_token_info = list->C_GetTokenInfo;
	list->C_GetTokenInfo = get_token_info;
	list->C_Login = log_in;
	list->C_SetPIN = set_pin;
	return list;
}

static void set_up(void)
{
	softhsm_start(&softhsm, (const char *[]){ "a" }, 1);
	token = mmap(NULL, sizeof *token, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1,
	             0);
}

static void tear_down(void)
{
	softhsm_stop(&softhsm);
}

static void reset_token(CK_FLAGS flags_after_wrong_pin)
{
	char path[PATH_MAX];
	snprintf(path, sizeof path, "%s/" PIN_HISTORY_FILE, softhsm.folder);
	unlink(path);
	*token = (struct shared_token){ .pin = "right",
		                        .flags_after_wrong_pin = flags_after_wrong_pin,
		                        .refusal = CKR_PIN_INCORRECT };
	config = (struct node_config){ .module = (char *)(uintptr_t)softhsm_module(),
		                       .uri = softhsm.uris[0],
		                       .state_folder = softhsm.folder };
}

static enum pin_verdict check_pin(const char *pin)
{
	return pin_check_run(&(struct pin_check){ .config = &config,
	                                          .cluster_secret = TEXT("cluster"),
	                                          .pin = TEXT(pin) },
	                     &why);
}

static enum pin_verdict change_pin(const char *pin, const char *new_pin)
{
	return pin_check_run(&(struct pin_check){ .config = &config,
	                                          .cluster_secret = TEXT("cluster"),
	                                          .pin = TEXT(pin),
	                                          .new_pin = TEXT(new_pin) },
	                     &why);
}

static void wrong_pin_is_tried_once(void)
{
	const CK_FLAGS flags[] = { 0, CKF_USER_PIN_COUNT_LOW };
	for (size_t i = 0; i < 2; i++) {
		reset_token(flags[i]);
		CHECK_EQUAL(check_pin("wrong"), PIN_REFUSED);
		CHECK_EQUAL(check_pin("wrong"), PIN_REFUSED);
		CHECK_EQUAL(check_pin("right"), PIN_ACCEPTED);
		CHECK_EQUAL(check_pin("wrong"), PIN_REFUSED);
		CHECK_EQUAL(token->wrong_logins, 1);
	}
}

static void refusal_with_a_vendors_code_is_remembered(void)
{
	reset_token(CKF_USER_PIN_COUNT_LOW);
	token->refusal = CKR_VENDOR_DEFINED + 1;
	CHECK_EQUAL(check_pin("wrong"), PIN_REFUSED);
	CHECK_EQUAL(check_pin("wrong"), PIN_REFUSED);
	CHECK_EQUAL(token->logins, 1);
}

static void refused_pin_is_tried_again_after_another_programs_login(void)
{
	reset_token(CKF_USER_PIN_COUNT_LOW);
	CHECK_EQUAL(check_pin("next"), PIN_REFUSED);
	strcpy(token->pin, "next");
	token->flags = 0;
	CHECK_EQUAL(check_pin("next"), PIN_ACCEPTED);
}

static void final_try_is_never_used(void)
{
	reset_token(0);
	token->flags = CKF_USER_PIN_FINAL_TRY;
	CHECK_EQUAL(check_pin("right"), PIN_BLOCKED);
	CHECK_EQUAL(change_pin("right", "next"), PIN_BLOCKED);
	CHECK_EQUAL(token->logins, 0);
}

static void pin_is_not_tried_without_history_or_token(void)
{
	char missing[PATH_MAX];
	reset_token(0);
	snprintf(missing, sizeof missing, "%s/missing", softhsm.folder);
	config.state_folder = missing;
	CHECK_EQUAL(check_pin("wrong"), PIN_UNCHECKED);
	config.state_folder = softhsm.folder;
	config.uri = (char[]){ "pkcs11:token=absent" };
	CHECK_EQUAL(check_pin("wrong"), PIN_UNCHECKED);
	CHECK_EQUAL(token->logins, 0);
}

static void editors_bytes_are_tried_as_they_are_and_named(void)
{
	reset_token(0);
	CHECK_EQUAL(check_pin("\xef\xbb\xbfright"), PIN_REFUSED);
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, "byte-order mark"));
	strcpy(token->pin, "right\r");
	CHECK_EQUAL(check_pin("right\r"), PIN_ACCEPTED);
	CHECK_EQUAL(token->logins, 2);
}

static void change_can_be_repeated_without_a_wrong_try(void)
{
	reset_token(0);
	CHECK_EQUAL(change_pin("right", "new"), PIN_UNCHECKED);
	CU_ASSERT_STRING_EQUAL(token->pin, "right");
	CHECK_EQUAL(change_pin("right", "next"), PIN_ACCEPTED);
	CU_ASSERT_STRING_EQUAL(token->pin, "next");
	CHECK_EQUAL(change_pin("right", "next"), PIN_ACCEPTED);
	CHECK_EQUAL(check_pin("right"), PIN_REFUSED);
	CHECK_EQUAL(token->wrong_logins, 0);
}

static void change_confirms_a_pin_that_the_token_got_later(void)
{
	reset_token(0);
	CHECK_EQUAL(check_pin("next"), PIN_REFUSED);
	strcpy(token->pin, "next");
	CHECK_EQUAL(change_pin("next", "next"), PIN_ACCEPTED);
	CHECK_EQUAL(check_pin("next"), PIN_ACCEPTED);
}

static void state_tells_whether_the_next_start_logs_in(void)
{
	static const struct {
		struct pin_facts facts;
		Craton__TokenPinState state;
	} rows[] = {
		{ { PIN_ACCEPTED, PIN_FILE_SAME, PIN_UNCHECKED }, STATE(FITS) },
		{ { PIN_UNCHECKED, PIN_FILE_SAME, PIN_UNCHECKED }, STATE(FITS) },
		{ { PIN_REFUSED, PIN_FILE_SAME, PIN_UNCHECKED }, STATE(REFUSED) },
		{ { PIN_BLOCKED, PIN_FILE_SAME, PIN_UNCHECKED }, STATE(BLOCKED) },
		{ { PIN_ACCEPTED, PIN_FILE_MISSING, PIN_UNCHECKED }, STATE(UNREADABLE) },
		{ { PIN_ACCEPTED, PIN_FILE_OTHER, PIN_UNCHECKED }, STATE(REFUSED) },
		{ { PIN_UNCHECKED, PIN_FILE_OTHER, PIN_UNCHECKED }, STATE(FILE_CHANGED) },
		{ { PIN_REFUSED, PIN_FILE_OTHER, PIN_REFUSED }, STATE(REFUSED) },
		{ { PIN_ACCEPTED, PIN_FILE_HIDDEN, PIN_UNCHECKED }, STATE(FILE_CHANGED) },
		{ { PIN_ACCEPTED, PIN_FILE_HIDDEN, PIN_REFUSED }, STATE(REFUSED) },
		{ { PIN_ACCEPTED, PIN_FILE_HIDDEN, PIN_ACCEPTED }, STATE(FITS) },
		{ { PIN_REFUSED, PIN_FILE_HIDDEN, PIN_ACCEPTED }, STATE(NEEDS_RESTART) },
	};
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		CHECK_EQUAL(pin_watch_judge(&rows[i].facts), rows[i].state);
}

/* For commands that follow each other without a pause. */
static int count_checks(int64_t *planned_ms, int64_t now_ms, int64_t check_ms)
{
	int count = 0;
	for (; now_ms >= *planned_ms && count < 100; now_ms += check_ms, count++)
		*planned_ms = pin_watch_plan_check(*planned_ms, now_ms, now_ms + check_ms);
	return count;
}

static void unused_checks_are_saved_up_to_six(void)
{
	int64_t planned_ms = 0;
	CHECK_EQUAL(count_checks(&planned_ms, 3600000, 20), 6);
	CHECK_EQUAL(count_checks(&planned_ms, 3609000, 20), 0);
	CHECK_EQUAL(count_checks(&planned_ms, 3611000, 20), 1);
	CHECK_EQUAL(count_checks(&planned_ms, 3631000, 20), 2);
	CHECK_EQUAL(pin_watch_plan_check(0, 0, 2000), 40000);
	CHECK_EQUAL(pin_watch_plan_check(9000, 0, 20), 10020);
}

TESTS_WITH("node pin check", set_up, tear_down, SAY(unused_checks_are_saved_up_to_six),
           SAY(wrong_pin_is_tried_once), SAY(refusal_with_a_vendors_code_is_remembered),
           SAY(refused_pin_is_tried_again_after_another_programs_login),
           SAY(final_try_is_never_used), SAY(pin_is_not_tried_without_history_or_token),
           SAY(editors_bytes_are_tried_as_they_are_and_named),
           SAY(change_can_be_repeated_without_a_wrong_try),
           SAY(change_confirms_a_pin_that_the_token_got_later),
           SAY(state_tells_whether_the_next_start_logs_in))
