/* The MariaDB plugin's check of its next start, with a fake module that counts wrong PINs as a slot
 * does. */
#include "tools/mariadb/login.h"
#include "tools/mariadb/server.h"
#include "tools/mariadb/pin_text.h"
#include "tests/check.h"
#include <fcntl.h>
#include <unistd.h>

/* tests/system/commands/logins checks the warning about equal labels. */
void server_log(enum server_severity severity, const char *format, ...)
{
	(void)severity, (void)format;
}

#define TRIES_MAX 10

static char pin_file[32];
static struct slot_login login;
static struct failure failure;
static struct {
	const char *pin;
	CK_ULONG generation;
	unsigned tries, wrong_tries;
	bool is_logged_in, is_down, has_bad_settings, has_second_slot, hides_generation;
} token;

static CK_RV get_slots(CK_BBOOL is_present, CK_SLOT_ID *slots, CK_ULONG *count)
{
	(void)is_present;
	*slots = *count = 1;
	if (token.has_second_slot)
		slots[(*count)++] = 2;
	return CKR_OK;
}

static CK_RV get_token(CK_SLOT_ID slot, CK_TOKEN_INFO *info)
{
	*info = (CK_TOKEN_INFO){ .flags = token.wrong_tries == TRIES_MAX - 1
		                                  ? CKF_USER_PIN_FINAL_TRY
		                                  : 0 };
	memset(info->label, ' ', sizeof info->label);
	info->label[0] = 'a';
	return token.is_down && slot == 1 ? CKR_TOKEN_NOT_PRESENT : CKR_OK;
}

static CK_RV open_session(CK_SLOT_ID slot, CK_FLAGS flags, void *application, CK_NOTIFY notify,
                          CK_SESSION_HANDLE *session)
{
	(void)slot, (void)flags, (void)application, (void)notify;
	*session = 1;
	return CKR_OK;
}

static CK_RV close_session(CK_SESSION_HANDLE session)
{
	(void)session;
	token.is_logged_in = false;
	return CKR_OK;
}

static CK_RV get_session(CK_SESSION_HANDLE session, CK_SESSION_INFO *info)
{
	(void)session;
	info->state = token.is_logged_in ? CKS_RO_USER_FUNCTIONS : CKS_RO_PUBLIC_SESSION;
	return CKR_OK;
}

static CK_RV check_pin(CK_SESSION_HANDLE session, CK_UTF8CHAR *pin, CK_ULONG size)
{
	(void)session;
	bool fits = size == strlen(token.pin) && memcmp(pin, token.pin, size) == 0;
	token.tries++;
	token.wrong_tries = fits ? 0 : token.wrong_tries + 1;
	return fits ? CKR_OK : CKR_PIN_INCORRECT;
}

static CK_RV log_in(CK_SESSION_HANDLE session, CK_USER_TYPE user, CK_UTF8CHAR *pin, CK_ULONG size)
{
	(void)user;
	CK_RV rv = token.is_logged_in ? CKR_USER_ALREADY_LOGGED_IN : check_pin(session, pin, size);
	token.is_logged_in |= rv == CKR_OK;
	return rv;
}

static CK_RV get_pin_generation(CK_SESSION_HANDLE session, CK_ULONG *generation)
{
	(void)session;
	*generation = token.generation;
	return token.hides_generation ? CKR_DEVICE_ERROR : CKR_OK;
}

static CK_RV check_settings(void)
{
	return token.has_bad_settings ? CKR_GENERAL_ERROR : CKR_OK;
}

static CK_FUNCTION_LIST functions = { .C_GetSlotList = get_slots,
	                              .C_GetTokenInfo = get_token,
	                              .C_OpenSession = open_session,
	                              .C_CloseSession = close_session,
	                              .C_GetSessionInfo = get_session,
	                              .C_Login = log_in };
static const struct craton_functions vendor = { .get_pin_generation = get_pin_generation,
	                                        .check_pin = check_pin,
	                                        .check_settings = check_settings };

/* Each file gets a time of its own. */
static void write_pin(const char *pin)
{
	static time_t count;
	FILE *file = fopen(pin_file, "w");
	count++;
	if (!file || fputs(pin, file) < 0 || fclose(file) != 0 ||
	    utimensat(AT_FDCWD, pin_file, (struct timespec[]){ { count, 0 }, { count, 0 } }, 0) !=
	            0)
		abort();
}

static void change_pin(const char *pin)
{
	token.pin = pin;
	token.generation++;
}

static void start_server(const struct craton_functions *craton)
{
	token = (typeof(token)){ .pin = "first", .generation = 1 };
	login = (struct slot_login){ .settings = { .pin_file = pin_file, .slot = "" },
		                     .slot = { &functions, craton, 0 } };
	write_pin("first\n");
	CU_ASSERT(login_open(&login, &failure));
}

/* `cause`: a part of the failure's text; empty for a success. */
static void expect_check(bool is_requested, const char *cause)
{
	const char *text = login_check_start(&login, is_requested, &failure) ? "" : failure.text;
	CU_ASSERT_STRING_EQUAL(*cause && strstr(text, cause) ? cause : text, cause);
	CU_ASSERT(token.is_logged_in);
}

static void unchanged_pin_is_sent_again_only_on_request(void)
{
	start_server(&vendor);
	expect_check(false, "");
	CHECK_EQUAL(token.tries, 1);
	expect_check(true, "");
	CHECK_EQUAL(token.tries, 2);
}

static void changed_pin_is_reported_and_tried_once(void)
{
	start_server(&vendor);
	change_pin("second");
	for (int i = 0; i < TRIES_MAX; i++)
		expect_check(i % 2, "the next start would fail: the slot rejects the PIN");
	CHECK_EQUAL(token.wrong_tries, 1);
	write_pin("second");
	expect_check(false, "");
}

static void report_clears_when_the_slot_gets_the_pin_of_the_file(void)
{
	start_server(&vendor);
	write_pin("second");
	expect_check(false, "rejects the PIN");
	change_pin("second");
	expect_check(false, "");
}

static void last_try_is_never_used(void)
{
	start_server(&vendor);
	for (int i = 0; i < 2 * TRIES_MAX; i++) {
		write_pin(i % 2 ? "odd" : "even");
		expect_check(false, i < TRIES_MAX - 1 ? "rejects the PIN" : "too many wrong PINs");
	}
	CHECK_EQUAL(token.wrong_tries, TRIES_MAX - 1);
}

static void outage_keeps_the_login(void)
{
	start_server(&vendor);
	token.is_down = true;
	expect_check(false, "not available");
	CU_ASSERT(failure.is_transient);
}

static void broken_settings_are_reported(void)
{
	start_server(&vendor);
	token.has_bad_settings = true;
	expect_check(false, "the next start would fail: craton.conf");
}

static void only_an_accepted_pin_is_sent_again_without_a_generation(void)
{
	start_server(&vendor);
	token.hides_generation = true;
	expect_check(false, "");
	CHECK_EQUAL(token.tries, 2);

	change_pin("second");
	expect_check(false, "rejects the PIN");
	expect_check(true, "rejects the PIN");
	CHECK_EQUAL(token.wrong_tries, 1);
}

static void other_module_gets_no_second_pin(void)
{
	start_server(NULL);
	write_pin("second");
	expect_check(true, "");
	write_pin("");
	expect_check(false, "not one line");
	unlink(pin_file);
	expect_check(false, "cannot read the PIN file");
	CHECK_EQUAL(token.tries, 1);
}

static bool restart_with_label(const char *label)
{
	token.is_logged_in = false;
	login = (struct slot_login){ .settings = { .pin_file = pin_file, .slot = label },
		                     .slot = { &functions, &vendor, 0 } };
	return login_open(&login, &failure);
}

static void second_slot_never_replaces_the_first(void)
{
	start_server(&vendor);
	token.has_second_slot = true;
	CU_ASSERT(restart_with_label(""));

	token.is_down = true;
	CU_ASSERT_FALSE(restart_with_label(""));

	token.is_down = false;
	CU_ASSERT_FALSE(restart_with_label("a"));
	CU_ASSERT_PTR_NOT_NULL(strstr(failure.text, "several slots are labelled 'a'"));

	login.slot.craton = NULL; /* another maker's module */
	CU_ASSERT_FALSE(login_open(&login, &failure));
}

static void pin_beyond_ascii_is_read_from_utf16(void)
{
	static const char file[] = "\xff\xfe \0\xfc\0\xac\x20\x3d\xd8\x11\xdd\r\0\n\0";
	char buffer[PIN_TEXT_CAPACITY(sizeof file - 1)], text[sizeof buffer] = "";
	struct scan pin;
	memcpy(buffer, file, sizeof file);
	CU_ASSERT_FATAL(pin_text_find(buffer, sizeof file - 1, &pin));

	memcpy(text, pin.next, (size_t)(pin.end - pin.next));
	CU_ASSERT_STRING_EQUAL(text, " \u00fc\u20ac\U0001f511");
}

static void make_file(void)
{
	snprintf(pin_file, sizeof pin_file, "/tmp/craton-test-XXXXXX");
	close(mkstemp(pin_file));
}

static void remove_file(void)
{
	unlink(pin_file);
}

TESTS_WITH("mariadb login", make_file, remove_file, SAY(pin_beyond_ascii_is_read_from_utf16),
           SAY(unchanged_pin_is_sent_again_only_on_request),
           SAY(changed_pin_is_reported_and_tried_once),
           SAY(report_clears_when_the_slot_gets_the_pin_of_the_file), SAY(last_try_is_never_used),
           SAY(outage_keeps_the_login), SAY(broken_settings_are_reported),
           SAY(only_an_accepted_pin_is_sent_again_without_a_generation),
           SAY(other_module_gets_no_second_pin), SAY(second_slot_never_replaces_the_first))
