/* Syslog has the reason for a return code that does not explain itself, without CRATON_DEBUG. */
#include "tests/unit/pkcs11/parts.h"
#include "tests/support/syslog.h"

#define CHECK_CONTAINS(line, part) \
	do { \
		const char *text_ = line; \
		CU_ASSERT_STRING_EQUAL(strstr(text_, part) ? (part) : text_, part); \
	} while (0)

static CK_SESSION_HANDLE start_with_syslog(size_t nodes, const char *recovery)
{
	module_prepare(nodes, recovery);
	syslog_open();
	EXPECT(C_Initialize(NULL), CKR_OK);
	return open_session(RW);
}

/* The next line, which another thread may be about to write. */
static const char *await_line(void)
{
	const char *line;
	AWAIT_EXPIRING("a line in syslog", *(line = syslog_line()));
	return line;
}

static void stop_without_further_lines(void)
{
	module_stop();
	CU_ASSERT_STRING_EQUAL(syslog_line(), "");
	syslog_close();
}

static void loss_of_all_members_and_recovery_are_reported_once(void)
{
	CK_BYTE random[4];
	char lines[8192] = "";
	CK_SESSION_HANDLE session = start_with_syslog(2, "interval = 10ms");
	node_stop(0);
	EXPECT(C_GenerateRandom(session, random, sizeof random), CKR_OK);
	CU_ASSERT_STRING_EQUAL(syslog_line(), "");
	node_stop(1);
	for (int i = 0; i < 3; i++)
		EXPECT(C_GenerateRandom(session, random, sizeof random), CKR_DEVICE_REMOVED);
	for (size_t i = 0, used = 0; i < 2; i++) /* two threads write them, in any order */
		used += (size_t)snprintf(lines + used, sizeof lines - used, "%s", await_line());
	CHECK_CONTAINS(lines, "no member reachable reason=\"a: no connection, b: no connection\"");
	CHECK_CONTAINS(lines,
	               "request failed request=random slot=1 rv=CKR_DEVICE_REMOVED member=none");
	node_start(1);
	CHECK_CONTAINS(await_line(), "cluster reachable again name=b");
	stop_without_further_lines();
}

static void fault_is_reported_once_with_member_and_reason(void)
{
	CK_BYTE random[4];
	CK_SESSION_HANDLE session = start_with_syslog(1, "");
	atomic_store(&module.toy.fault, CRATON__FAULT__FAULT_MALFORMED);
	for (int i = 0; i < 3; i++)
		EXPECT(C_GenerateRandom(session, random, sizeof random), CKR_DEVICE_ERROR);
	CHECK_CONTAINS(
		syslog_line(),
		"rv=CKR_DEVICE_ERROR member=a reason=\"the member does not understand the request");
	stop_without_further_lines();
}

static void mistake_of_the_application_is_not_reported(void)
{
	EXPECT(login(start_with_syslog(1, ""), CKU_USER, "wrong"), CKR_PIN_INCORRECT);
	stop_without_further_lines();
}

static void lost_operation_names_the_replay_limit(void)
{
	CK_BYTE data[64] = { 0 };
	CK_ULONG size = sizeof data;
	CK_MECHANISM mechanism = { CKM_SHA256_HMAC, NULL, 0 };
	CK_SESSION_HANDLE session = start_with_syslog(2, "replay = 16");
	EXPECT(login(session, CKU_USER, TOY_PIN), CKR_OK);
	EXPECT(C_SignInit(session, &mechanism, make_secret(session)), CKR_OK);
	EXPECT(C_SignUpdate(session, data, sizeof data), CKR_OK);
	atomic_store(&module.toy.cut_at, 1);
	EXPECT(C_SignFinal(session, data, &size), CKR_DEVICE_ERROR);
	CHECK_CONTAINS(syslog_line(), "multi-part operation lost its member rv=CKR_DEVICE_ERROR "
	                              "reason=\"its input exceeds [recovery] replay\"");
	stop_without_further_lines();
}

TESTS("pkcs11 failure", SAY(loss_of_all_members_and_recovery_are_reported_once),
      SAY(fault_is_reported_once_with_member_and_reason),
      SAY(mistake_of_the_application_is_not_reported), SAY(lost_operation_names_the_replay_limit))
