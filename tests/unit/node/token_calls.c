/* The table of docs/token-calls.md, which TOKEN_CALLS_PAGE names. The clock
 * stands still, so no job counts as slow: every call is made on the connection's thread in a fixed
 * order, and is put into the column of the function from which a slow token's job would be handed
 * over. */
#include "tests/unit/node/through_library.h"

/* more than the keys that wait for their first use, so that the last time is like all later ones */
#define REPEATS 36
#define PAGE_SIZE_MAX (1 << 17)

enum column { IN_TURN, OVERLAPPED, NOT_AWAITED, COLUMN_COUNT };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static char columns[COLUMN_COUNT][512];
static _Thread_local enum column column;

CK_RV intercept_token_call(const char *function)
{
	pthread_mutex_lock(&lock);
	char *text = columns[is_before_reply() ? column : NOT_AWAITED];
	size_t used = strlen(text);
	snprintf(text + used, sizeof columns[0] - used, "%s%s", used ? ", " : "",
	         function + strlen("C_"));
	pthread_mutex_unlock(&lock);
	return CKR_OK;
}

/* ---- where jobs are handed over */

static _Thread_local CK_RV (*run_really)(void *context, CK_SESSION_HANDLE own,
                                         CK_OBJECT_HANDLE *temporary);

/* Afterwards overlap_end destroys the temporary object. */
static CK_RV run_overlapped(void *context, CK_SESSION_HANDLE own, CK_OBJECT_HANDLE *temporary)
{
	column = OVERLAPPED;
	CK_RV rv = run_really(context, own, temporary);
	column = NOT_AWAITED;
	return rv;
}

CK_RV __real_overlap_end(struct overlap *overlap, CK_SESSION_HANDLE own);
CK_RV __wrap_overlap_end(struct overlap *overlap, CK_SESSION_HANDLE own);
void __real_background_run(struct background *background, struct job_timer *timer,
                           void (*run)(void *), const void *argument, size_t size);
void __wrap_background_run(struct background *background, struct job_timer *timer,
                           void (*run)(void *), const void *argument, size_t size);
void __real_background_return_session(struct background *background, CK_SESSION_HANDLE own,
                                      CK_RV rv, const CK_OBJECT_HANDLE *made, size_t count);
void __wrap_background_return_session(struct background *background, CK_SESSION_HANDLE own,
                                      CK_RV rv, const CK_OBJECT_HANDLE *made, size_t count);

CK_RV __wrap_overlap_end(struct overlap *overlap, CK_SESSION_HANDLE own)
{
	enum column before = column;
	run_really = overlap->run;
	overlap->run = run_overlapped;
	CK_RV rv = __real_overlap_end(overlap, own);
	column = before;
	return rv;
}

void __wrap_background_run(struct background *background, struct job_timer *timer,
                           void (*run)(void *), const void *argument, size_t size)
{
	enum column before = column;
	column = NOT_AWAITED;
	__real_background_run(background, timer, run, argument, size);
	column = before;
}

void __wrap_background_return_session(struct background *background, CK_SESSION_HANDLE own,
                                      CK_RV rv, const CK_OBJECT_HANDLE *made, size_t count)
{
	enum column before = column;
	column = NOT_AWAITED;
	__real_background_return_session(background, own, rv, made, count);
	column = before;
}

/* ---- operations. Each calls start_counting between its preparation and the calls that count. */

static CK_OBJECT_HANDLE aes_key, hmac_key, open_key, public_key, private_key;
static CK_BYTE data[32], output[128];

static void start_counting(void)
{
	library_await_idle();
	pthread_mutex_lock(&lock);
	memset(columns, 0, sizeof columns);
	pthread_mutex_unlock(&lock);
}

static void generate_pair(CK_BBOOL is_persistent, CK_OBJECT_HANDLE *public_half,
                          CK_OBJECT_HANDLE *private_half)
{
	static CK_BYTE p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
	CK_ATTRIBUTE list[] = { { CKA_TOKEN, &is_persistent, 1 },
		                { CKA_EC_PARAMS, p256, sizeof p256 } };
	MUST(p11->C_GenerateKeyPair(session, &(CK_MECHANISM){ CKM_EC_KEY_PAIR_GEN, NULL, 0 }, list,
	                            2, list, 1, public_half, private_half));
}

static CK_ULONG sign_data(CK_MECHANISM_TYPE mechanism, CK_OBJECT_HANDLE key)
{
	CK_ULONG size = sizeof output;
	MUST(p11->C_SignInit(session, &(CK_MECHANISM){ mechanism, NULL, 0 }, key));
	MUST(p11->C_Sign(session, data, sizeof data, output, &size));
	return size;
}

static void sign_again(void)
{
	start_counting();
	sign_data(CKM_ECDSA, private_key);
}

static void mac_again(void)
{
	start_counting();
	sign_data(CKM_SHA256_HMAC, hmac_key);
}

static void mac_once(void)
{
	CK_OBJECT_HANDLE key = generate_secret(session, CKM_GENERIC_SECRET_KEY_GEN, NULL, 0);
	start_counting();
	sign_data(CKM_SHA256_HMAC, key);
}

static void verify_signature(void)
{
	CK_ULONG size = sign_data(CKM_ECDSA, private_key);
	start_counting();
	MUST(p11->C_VerifyInit(session, &(CK_MECHANISM){ CKM_ECDSA, NULL, 0 }, public_key));
	MUST(p11->C_Verify(session, data, sizeof data, output, size));
}

static void encrypt_block(void)
{
	start_counting();
	encrypt_zeros(session, aes_key, output);
}

static void decrypt_blocks(void)
{
	CK_ULONG size = sizeof output;
	start_counting();
	MUST(p11->C_DecryptInit(session, &(CK_MECHANISM){ CKM_AES_ECB, NULL, 0 }, aes_key));
	MUST(p11->C_Decrypt(session, data, sizeof data, output, &size));
}

static void digest_data(void)
{
	CK_ULONG size = sizeof output;
	start_counting();
	MUST(p11->C_DigestInit(session, &(CK_MECHANISM){ CKM_SHA256, NULL, 0 }));
	MUST(p11->C_Digest(session, data, sizeof data, output, &size));
}

static void draw_random(void)
{
	start_counting();
	MUST(p11->C_GenerateRandom(session, output, 32));
}

static void encrypt_unloaded(CK_OBJECT_HANDLE key)
{
	library_await_idle();
	key_cache_remove_all(house.node->key_cache);
	key_cache_clean(house.node->key_cache);
	start_counting();
	encrypt_zeros(session, key, output);
}

static void use_unloaded_persistent_key(void)
{
	encrypt_unloaded(aes_key);
}

static void use_unloaded_session_key(void)
{
	encrypt_unloaded(generate_secret(session, CKM_AES_KEY_GEN, NULL, 0));
}

static void use_new_persistent_key(void)
{
	CK_OBJECT_HANDLE key = generate_secret(session, CKM_AES_KEY_GEN, TEMPLATE(YES(CKA_TOKEN)));
	start_counting();
	encrypt_zeros(session, key, output);
}

static void generate_session_key(void)
{
	start_counting();
	generate_secret(session, CKM_AES_KEY_GEN, NULL, 0);
}

static void generate_persistent_key(void)
{
	start_counting();
	generate_secret(session, CKM_AES_KEY_GEN, TEMPLATE(YES(CKA_TOKEN)));
}

static void generate_session_pair(void)
{
	CK_OBJECT_HANDLE halves[2];
	start_counting();
	generate_pair(CK_FALSE, &halves[0], &halves[1]);
}

static void generate_persistent_pair(void)
{
	CK_OBJECT_HANDLE halves[2];
	start_counting();
	generate_pair(CK_TRUE, &halves[0], &halves[1]);
}

static void wrap_open_key(void)
{
	start_counting();
	wrap_secret(CKM_AES_KEY_WRAP, aes_key, open_key);
}

static CK_OBJECT_HANDLE unwrap_as(CK_MECHANISM_TYPE mechanism, const CK_ATTRIBUTE *more,
                                  size_t count)
{
	struct wrapped_key wrapped = wrap_secret(mechanism, aes_key, open_key);
	CK_OBJECT_HANDLE key;
	start_counting();
	MUST(unwrap_secret(session, &wrapped, CKK_AES, more, count, &key));
	return key;
}

static void unwrap_session_key(void)
{
	unwrap_as(CKM_AES_KEY_WRAP_PAD, NULL, 0);
}

static void unwrap_closed_key(void)
{
	unwrap_as(CKM_AES_KEY_WRAP_PAD, TEMPLATE(NO(CKA_EXTRACTABLE)));
}

static void unwrap_persistent_key(void)
{
	unwrap_as(CKM_AES_KEY_WRAP_PAD, TEMPLATE(YES(CKA_TOKEN)));
}

static void use_unwrapped_key(void)
{
	CK_OBJECT_HANDLE key = unwrap_as(CKM_AES_KEY_WRAP, NULL, 0);
	start_counting();
	encrypt_zeros(session, key, output);
}

static void derive_session_key(void)
{
	start_counting();
	derive_secret(session, aes_key, NULL, 0);
}

static void import_session_key(void)
{
	CK_OBJECT_HANDLE key;
	start_counting();
	MUST(import_secret(CKK_AES, data, sizeof data, NULL, 0, &key));
}

static void destroy_session_key(void)
{
	CK_OBJECT_HANDLE key = generate_secret(session, CKM_AES_KEY_GEN, NULL, 0);
	start_counting();
	MUST(p11->C_DestroyObject(session, key));
}

static void destroy_persistent_key(void)
{
	CK_OBJECT_HANDLE key = generate_secret(session, CKM_AES_KEY_GEN, TEMPLATE(YES(CKA_TOKEN)));
	encrypt_zeros(session, key, output);
	start_counting();
	MUST(p11->C_DestroyObject(session, key));
}

static void find_objects(void)
{
	CK_OBJECT_HANDLE found;
	CK_ULONG count;
	start_counting();
	MUST(p11->C_FindObjectsInit(session, TEMPLATE(YES(CKA_DERIVE))));
	MUST(p11->C_FindObjects(session, &found, 1, &count));
	MUST(p11->C_FindObjectsFinal(session));
}

static void read_attribute_of(CK_OBJECT_HANDLE key, CK_ATTRIBUTE_TYPE type)
{
	start_counting();
	MUST(p11->C_GetAttributeValue(session, key, &(CK_ATTRIBUTE){ type, output, sizeof output },
	                              1));
}

static void read_persistent_attribute(void)
{
	read_attribute_of(aes_key, CKA_CHECK_VALUE);
}

static void read_session_attribute(void)
{
	read_attribute_of(generate_secret(session, CKM_AES_KEY_GEN, NULL, 0), CKA_LABEL);
}

static void read_session_check_value(void)
{
	read_attribute_of(generate_secret(session, CKM_AES_KEY_GEN, NULL, 0), CKA_CHECK_VALUE);
}

static void log_in(void)
{
	MUST(p11->C_Logout(session));
	start_counting();
	MUST(p11->C_Login(session, CKU_USER, (CK_BYTE *)USER_PIN, strlen(USER_PIN)));
}

static const struct {
	const char *name;
	void (*run)(void);
} operations[] = {
	{ "sign, with the same key as before", sign_again },
	{ "MAC, with the same key as before", mac_again },
	{ "MAC or sign, with another key", mac_once },
	{ "verify", verify_signature },
	{ "encrypt", encrypt_block },
	{ "decrypt", decrypt_blocks },
	{ "digest", digest_data },
	{ "random bytes", draw_random },
	{ "encrypt with a new session key", use_unwrapped_key },
	{ "encrypt with a new persistent key", use_new_persistent_key },
	{ "encrypt with a session key that is not loaded", use_unloaded_session_key },
	{ "encrypt with a persistent key that is not loaded", use_unloaded_persistent_key },
	{ "generate a session key", generate_session_key },
	{ "generate a persistent key", generate_persistent_key },
	{ "generate a session EC pair", generate_session_pair },
	{ "generate a persistent EC pair", generate_persistent_pair },
	{ "unwrap a session key", unwrap_session_key },
	{ "unwrap a closed session key", unwrap_closed_key },
	{ "unwrap a persistent key", unwrap_persistent_key },
	{ "derive a closed session key", derive_session_key },
	{ "import a session key", import_session_key },
	{ "wrap", wrap_open_key },
	{ "destroy a session key", destroy_session_key },
	{ "destroy a persistent key", destroy_persistent_key },
	{ "find", find_objects },
	{ "read attributes of a persistent key", read_persistent_attribute },
	{ "read attributes of a session key", read_session_attribute },
	{ "read a session key's check value", read_session_check_value },
	{ "login", log_in },
};

/* ---- the table */

static void make_keys(void)
{
	aes_key = generate_secret(session, CKM_AES_KEY_GEN,
	                          TEMPLATE(YES(CKA_TOKEN), YES(CKA_DERIVE)));
	open_key = generate_secret(session, CKM_AES_KEY_GEN,
	                           TEMPLATE(YES(CKA_TOKEN), YES(CKA_EXTRACTABLE)));
	hmac_key = generate_secret(session, CKM_GENERIC_SECRET_KEY_GEN, TEMPLATE(YES(CKA_TOKEN)));
	generate_pair(CK_TRUE, &public_key, &private_key);
}

static const char *show_column(enum column which)
{
	return *columns[which] ? columns[which] : "–";
}

/* The rows below the table's head. */
static const char *read_table(void)
{
	static char page[PAGE_SIZE_MAX];
	FILE *file = fopen(getenv("TOKEN_CALLS_PAGE"), "re");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	CU_ASSERT_TRUE(fread(page, 1, sizeof page - 1, file) > 0);
	fclose(file);
	char *section = strstr(page, "# Token calls\n"),
	     *rule = section ? strstr(section, "--- |\n") : NULL;
	CU_ASSERT_PTR_NOT_NULL_FATAL(rule);
	char *end = strstr(rule, "\n\n");
	if (end)
		end[1] = '\0';
	return rule + strlen("--- |\n");
}

static void token_calls_are_those_of_the_manual(void)
{
	char table[8192];
	size_t used = 0;
	make_keys();
	for (size_t i = 0; i < sizeof operations / sizeof *operations; i++) {
		for (int repeat = 0; repeat < REPEATS; repeat++)
			operations[i].run();
		library_await_idle();
		used += (size_t)snprintf(table + used, sizeof table - used,
		                         "| %s | %s | %s | %s |\n", operations[i].name,
		                         show_column(IN_TURN), show_column(OVERLAPPED),
		                         show_column(NOT_AWAITED));
		CU_ASSERT_FATAL(used < sizeof table);
	}
	CU_ASSERT_STRING_EQUAL(table, read_table());
}

TESTS_WITH("token calls", library_open, library_close, SAY(token_calls_are_those_of_the_manual))
