/* All members are lost at once, and back: what an application that lives on is told, with [recovery] mode = enhanced and with basic.
 * Needs CRATON and CRATON_CLUSTER, the command and the cluster's folder. */
#include "tests/support/programs/application.h"
#include "tests/support/await.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TEXT(text) (CK_BYTE_PTR)(uintptr_t)(text), strlen(text)

static CK_MECHANISM hmac = { CKM_SHA256_HMAC, NULL, 0 }, sha256 = { CKM_SHA256, NULL, 0 };

static void dev(const char *deed)
{
	char command[1024];
	snprintf(command, sizeof command, "\"%s\" dev %s --dir \"%s\" >/dev/null", getenv("CRATON"), deed, getenv("CRATON_CLUSTER"));
	EXPECT_TRUE(system(command) == 0);
}

static void kill_all(void)
{
	dev("kill a");
	dev("kill b");
	dev("kill c");
}

static void expect_event(void)
{
	CK_SLOT_ID where = slot + 1;
	EXPECT(p11->C_WaitForSlotEvent(0, &where, NULL), CKR_OK);
	EXPECT_TRUE(where == slot);
}

static void expect_no_event(void)
{
	CK_SLOT_ID where;
	EXPECT(p11->C_WaitForSlotEvent(CKF_DONT_BLOCK, &where, NULL), CKR_NO_EVENT);
}

/* The token is there again before all of its members are; what needs a majority of them waits for that. */
static void get_all_back(void)
{
	CK_TOKEN_INFO info;
	dev("start");
	AWAIT("the token to be back", p11->C_GetTokenInfo(slot, &info) == CKR_OK);
}

static CK_SESSION_HANDLE start_logged_in(void)
{
	load();
	start(NULL);
	CK_SESSION_HANDLE session = open_session(RW);
	EXPECT(login(session, CKU_USER, PIN), CKR_OK);
	return session;
}

/* AES session keys that no member has used. */
struct new_keys {
	CK_OBJECT_HANDLE generated, unwrapped;
	CK_BYTE block[16]; /* zeros, encrypted by the key that was wrapped */
};

static void encrypt_zeros(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key, CK_BYTE out[16])
{
	CK_BYTE zeros[16] = { 0 };
	CK_ULONG size = sizeof zeros;
	EXPECT(p11->C_EncryptInit(session, &(CK_MECHANISM){ CKM_AES_ECB, NULL, 0 }, key), CKR_OK);
	EXPECT(p11->C_Encrypt(session, zeros, sizeof zeros, out, &size), CKR_OK);
}

/* Several times, because a member defers no check value of its first key. */
static struct new_keys make_new_keys(CK_SESSION_HANDLE session)
{
	CK_MECHANISM generation = { CKM_AES_KEY_GEN, NULL, 0 }, key_wrap = { CKM_AES_KEY_WRAP, NULL, 0 };
	CK_OBJECT_CLASS class = CKO_SECRET_KEY;
	CK_KEY_TYPE type = CKK_AES;
	CK_BBOOL yes = CK_TRUE;
	CK_BYTE wrapped[40];
	CK_ULONG length = 32, size = sizeof wrapped;
	CK_ATTRIBUTE sized[] = { { CKA_VALUE_LEN, &length, sizeof length }, { CKA_EXTRACTABLE, &yes, 1 } };
	CK_ATTRIBUTE typed[] = { { CKA_CLASS, &class, sizeof class }, { CKA_KEY_TYPE, &type, sizeof type } };
	CK_OBJECT_HANDLE wrapping_key, original;
	struct new_keys keys;
	for (int i = 0; i < 6; i++)
		EXPECT(p11->C_GenerateKey(session, &generation, sized, 1, &wrapping_key), CKR_OK);
	EXPECT(p11->C_GenerateKey(session, &generation, sized, 2, &original), CKR_OK);
	encrypt_zeros(session, original, keys.block);
	EXPECT(p11->C_WrapKey(session, &key_wrap, wrapping_key, original, wrapped, &size), CKR_OK);
	EXPECT(p11->C_GenerateKey(session, &generation, sized, 1, &keys.generated), CKR_OK);
	EXPECT(p11->C_UnwrapKey(session, &key_wrap, wrapping_key, wrapped, size, typed, 2, &keys.unwrapped), CKR_OK);
	return keys;
}

static void expect_check_value(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key, CK_BYTE block[16])
{
	CK_BYTE check[3];
	CK_ATTRIBUTE attribute = { CKA_CHECK_VALUE, check, sizeof check };
	encrypt_zeros(session, key, block);
	EXPECT(p11->C_GetAttributeValue(session, key, &attribute, 1), CKR_OK);
	EXPECT_TRUE(attribute.ulValueLen == sizeof check && memcmp(check, block, sizeof check) == 0);
}

static void expect_new_keys(CK_SESSION_HANDLE session, const struct new_keys *keys)
{
	CK_BYTE block[16];
	expect_check_value(session, keys->generated, block);
	expect_check_value(session, keys->unwrapped, block);
	EXPECT_TRUE(memcmp(block, keys->block, sizeof block) == 0);
}

void run_enhanced(void)
{
	CK_SESSION_HANDLE session = start_logged_in(), other = open_session(RW);
	CK_OBJECT_HANDLE stored = make_key(session, true), fleeting = make_key(session, false), found[2];
	CK_BYTE mac[32], digest[32];
	CK_ULONG count, size = sizeof mac;
	CK_TOKEN_INFO info;
	EXPECT(p11->C_SignInit(other, &hmac, fleeting), CKR_OK);
	EXPECT(p11->C_SignUpdate(other, TEXT("da")), CKR_OK);
	EXPECT(p11->C_DigestInit(other, &sha256), CKR_OK);
	EXPECT(p11->C_DigestUpdate(other, TEXT("da")), CKR_OK);
	EXPECT(p11->C_FindObjectsInit(other, NULL, 0), CKR_OK);
	EXPECT(p11->C_FindObjects(other, &found[0], 1, &count), CKR_OK);
	EXPECT_TRUE(count == 1);
	expect_no_event();
	struct new_keys keys = make_new_keys(session);
	kill_all();
	expect_event();
	EXPECT(p11->C_GetTokenInfo(slot, &info), CKR_TOKEN_NOT_PRESENT);
	EXPECT(use_key(session, stored), CKR_DEVICE_REMOVED);
	EXPECT(p11->C_DigestUpdate(other, TEXT("ta")), CKR_OK);
	EXPECT_TRUE(state_of(session) == CKS_RW_USER_FUNCTIONS);
	expect_no_event();
	get_all_back();
	expect_event();
	expect_no_event();
	EXPECT(use_key(session, stored), CKR_OK);
	EXPECT(use_key(session, fleeting), CKR_OK);
	expect_new_keys(session, &keys);
	EXPECT(p11->C_SignUpdate(other, TEXT("ta")), CKR_OK);
	EXPECT(p11->C_SignFinal(other, mac, &size), CKR_OK);
	EXPECT(p11->C_VerifyInit(other, &hmac, fleeting), CKR_OK);
	EXPECT(p11->C_Verify(other, TEXT("data"), mac, size), CKR_OK);
	size = sizeof digest;
	EXPECT(p11->C_DigestFinal(other, digest, &size), CKR_OK);
	EXPECT(p11->C_FindObjects(other, &found[1], 1, &count), CKR_OK);
	EXPECT_TRUE(count == 1 && found[1] != found[0]);
	EXPECT(p11->C_DestroyObject(session, stored), CKR_OK);
	EXPECT(p11->C_Finalize(NULL), CKR_OK);
}

/* The only object there is. */
static CK_OBJECT_HANDLE find_object(CK_SESSION_HANDLE session)
{
	CK_OBJECT_HANDLE found[2];
	CK_ULONG count;
	EXPECT(p11->C_FindObjectsInit(session, NULL, 0), CKR_OK);
	EXPECT(p11->C_FindObjects(session, found, 2, &count), CKR_OK);
	EXPECT(p11->C_FindObjectsFinal(session), CKR_OK);
	EXPECT_TRUE(count == 1);
	return found[0];
}

void run_basic(void)
{
	CK_SESSION_HANDLE session = start_logged_in(), other = open_session(RO);
	CK_OBJECT_HANDLE stored = make_key(session, true), fleeting = make_key(session, false);
	CK_SESSION_INFO info;
	kill_all();
	/* Sessions end with the loss, which the library may notice before the call: it probes members that were slow. */
	CK_RV rv = use_key(session, stored);
	EXPECT_TRUE(rv == CKR_DEVICE_REMOVED || rv == CKR_SESSION_HANDLE_INVALID);
	EXPECT(p11->C_GetSessionInfo(other, &info), CKR_SESSION_HANDLE_INVALID);
	get_all_back();
	EXPECT(use_key(session, stored), CKR_SESSION_HANDLE_INVALID);
	EXPECT(p11->C_CloseSession(session), CKR_SESSION_HANDLE_INVALID);
	session = open_session(RW);
	EXPECT_TRUE(state_of(session) == CKS_RW_PUBLIC_SESSION);
	EXPECT(login(session, CKU_USER, PIN), CKR_OK);
	EXPECT(use_key(session, stored), CKR_KEY_HANDLE_INVALID); /* handles of private objects end with the login */
	EXPECT(use_key(session, fleeting), CKR_KEY_HANDLE_INVALID);
	stored = find_object(session);
	EXPECT(use_key(session, stored), CKR_OK);
	EXPECT(p11->C_DestroyObject(session, stored), CKR_OK);
	EXPECT(p11->C_Finalize(NULL), CKR_OK);
}
