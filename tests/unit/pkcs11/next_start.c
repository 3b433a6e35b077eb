/* The vendor functions that tell a process whether its successor could log in. */
#include "tools/keys/interface.h"
#include "tests/unit/pkcs11/module.h"

static const struct craton_functions *get_vendor(void)
{
	CK_INTERFACE *found = NULL;
	if (C_GetInterface(BYTES(CRATON_INTERFACE_NAME), NULL, &found, 0) != CKR_OK)
		abort();
	return found->pFunctionList;
}

static CK_RV check_pin(CK_SESSION_HANDLE session, const char *pin)
{
	return get_vendor()->check_pin(session, BYTES(pin), strlen(pin));
}

static CK_STATE get_state(CK_SESSION_HANDLE session)
{
	CK_SESSION_INFO info = { 0 };
	EXPECT(C_GetSessionInfo(session, &info), CKR_OK);
	return info.state;
}

static void pin_check_neither_begins_nor_ends_a_login(void)
{
	CK_SESSION_HANDLE session = module_start();
	EXPECT(check_pin(session, TOY_PIN), CKR_OK);
	EXPECT(check_pin(session, "wrong"), CKR_PIN_INCORRECT);
	EXPECT(get_vendor()->check_pin(session, NULL, 0), CKR_ARGUMENTS_BAD);
	CHECK_EQUAL(get_state(session), CKS_RW_USER_FUNCTIONS);
	EXPECT(C_Logout(session), CKR_OK);
	EXPECT(check_pin(session, TOY_PIN), CKR_OK);
	CHECK_EQUAL(get_state(session), CKS_RW_PUBLIC_SESSION);
	EXPECT(check_pin(session + 1, TOY_PIN), CKR_SESSION_HANDLE_INVALID);
	module_stop();
}

static void pin_generation_is_that_of_the_slot(void)
{
	CK_SESSION_HANDLE session = module_start();
	CK_ULONG generation = 1;
	EXPECT(get_vendor()->get_pin_generation(session, &generation), CKR_OK);
	CHECK_EQUAL(generation, 0);
	EXPECT(get_vendor()->get_pin_generation(session, NULL), CKR_ARGUMENTS_BAD);
	module_stop();
}

static void expect_refused_settings(const char *path, const char *text)
{
	FILE *file = fopen(path, "w");
	if (!file || fputs(text, file) < 0 || fclose(file) != 0)
		abort();
	EXPECT(get_vendor()->check_settings(), CKR_GENERAL_ERROR);
}

static void settings_check_reads_the_files_again(void)
{
	CK_SESSION_HANDLE session = module_start();
	char path[64];
	snprintf(path, sizeof path, "%s/craton.conf", module.folder);
	EXPECT(get_vendor()->check_settings(), CKR_OK);
	expect_refused_settings(path, "[member a\n");
	expect_refused_settings(path, "[member a]\naddress = localhost:1\n[tls]\nauthority = "
	                              "none.pem\ncertificate = none.pem\nkey = none.key\n");
	EXPECT(check_pin(session, TOY_PIN), CKR_OK);
	module_stop();
}

TESTS("pkcs11 next_start", SAY(pin_check_neither_begins_nor_ends_a_login),
      SAY(pin_generation_is_that_of_the_slot), SAY(settings_check_reads_the_files_again))
