/* Token calls beside requests (backend/token/pool/background.h). Each call steps the clock by a
 * millisecond, so every job is slow. */
#include "backend/token/pool/share.h"
#include "tests/unit/node/through_library.h"
#include "tests/support/stepped_clock.h"

#define ROUNDS 12
#define THREAD_COUNT 6

static atomic_bool holds_destructions, holds_generations, holds_openings, refuses_generation,
	fails_in_background, ends_macs, pairs_encryptions;
static atomic_int held, paired_count, background_calls, background_reads;

static void hold_call(const atomic_bool *holds)
{
	if (!*holds)
		return;
	held++;
	AWAIT("the test to let go", !*holds);
	held--;
}

CK_RV intercept_token_call(const char *function)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	pthread_mutex_lock(&lock);
	stepped_clock_advance(1);
	pthread_mutex_unlock(&lock);
	if (strcmp(function, "C_Sign") == 0 && atomic_exchange(&ends_macs, false))
		return CKR_OPERATION_NOT_INITIALIZED;
	if (strcmp(function, "C_GenerateKey") == 0) {
		hold_call(&holds_generations);
		return atomic_exchange(&refuses_generation, false) ? CKR_ATTRIBUTE_READ_ONLY
		                                                   : CKR_OK;
	}
	if (strcmp(function, "C_Encrypt") == 0 && pairs_encryptions) {
		paired_count++;
		AWAIT("the other encryption", paired_count >= 2);
	}
	if (strcmp(function, "C_OpenSession") == 0)
		hold_call(&holds_openings);
	if (!background_is_current() || strcmp(function, "C_OpenSession") == 0 ||
	    strcmp(function, "C_CloseSession") == 0)
		return CKR_OK;
	background_calls++;
	background_reads += strcmp(function, "C_GetAttributeValue") == 0;

	/* Like a request's own thread, a second computation destroys by itself if no thread is
	 * free. */
	if (strcmp(function, "C_DestroyObject") == 0 && !share_wants_spare_sessions())
		hold_call(&holds_destructions);
	return fails_in_background ? CKR_SESSION_HANDLE_INVALID : CKR_OK;
}

static CK_OBJECT_HANDLE master;
static struct wrapped_key wrapped;
static CK_BYTE wrapped_block[BLOCK_SIZE], derived_block[BLOCK_SIZE];

static void expect_block(CK_SESSION_HANDLE own, CK_OBJECT_HANDLE key, const CK_BYTE *expected)
{
	CK_BYTE block[BLOCK_SIZE];
	CK_ULONG length = 0;
	encrypt_zeros(own, key, block);
	MUST(p11->C_GetAttributeValue(own, key,
	                              &(CK_ATTRIBUTE){ CKA_VALUE_LEN, &length, sizeof length }, 1));
	MUST(length == 32 && (!expected || memcmp(block, expected, sizeof block) == 0)
	             ? CKR_OK
	             : CKR_GENERAL_ERROR);
	MUST(p11->C_DestroyObject(own, key));
}

static void *use_new_keys(void *unused)
{
	CK_SESSION_HANDLE own = library_open_session();
	CK_OBJECT_HANDLE key;
	for (int i = 0; i < ROUNDS; i++) {
		expect_block(own, generate_secret(own, CKM_AES_KEY_GEN, NULL, 0), NULL);
		MUST(unwrap_secret(own, &wrapped, CKK_AES,
		                   TEMPLATE({ CKA_EXTRACTABLE, i % 2 ? &yes : &no, 1 }), &key));
		expect_block(own, key, wrapped_block);
		expect_block(own, derive_secret(own, master, NULL, 0), derived_block);
	}
	MUST(p11->C_CloseSession(own));
	return unused;
}

/* The session objects in the node's token. */
static size_t count_objects(void)
{
	struct token *token = house.node->token;
	CK_FUNCTION_LIST *module = token_functions(token);
	CK_OBJECT_HANDLE found[1024];
	CK_SESSION_HANDLE own;
	CK_ULONG count;
	MUST(token_borrow(token, &own));
	MUST(module->C_FindObjectsInit(own, TEMPLATE(NO(CKA_TOKEN))));
	MUST(module->C_FindObjects(own, found, sizeof found / sizeof *found, &count));
	MUST(module->C_FindObjectsFinal(own));
	token_return(token, own, CKR_OK);
	return count;
}

/* Empties the key cache. */
static void expect_only_cached_keys(void)
{
	library_await_idle();
	domain_use_spare_sessions(house.node->domain, 0);
	key_cache_remove_all(house.node->key_cache);
	key_cache_clean(house.node->key_cache);
	CU_ASSERT_EQUAL(count_objects(), 0);
	domain_use_spare_sessions(house.node->domain, (size_t)house.config.sessions);
}

static void start_node(void)
{
	library_open();
	master = generate_secret(session, CKM_AES_KEY_GEN,
	                         TEMPLATE(YES(CKA_EXTRACTABLE), YES(CKA_DERIVE)));
	wrapped = wrap_secret(CKM_AES_KEY_WRAP_PAD, master, master);
	encrypt_zeros(session, master, wrapped_block);
	encrypt_zeros(session, derive_secret(session, master, NULL, 0), derived_block);
	use_new_keys(NULL);
}

static void many_threads_get_right_keys_and_leave_no_objects(void)
{
	pthread_t threads[THREAD_COUNT];
	int before = background_calls;
	for (size_t i = 0; i < THREAD_COUNT; i++)
		CU_ASSERT_EQUAL_FATAL(pthread_create(&threads[i], NULL, use_new_keys, NULL), 0);
	for (size_t i = 0; i < THREAD_COUNT; i++)
		AWAIT_THREAD(threads[i], NULL);
	expect_only_cached_keys();
	CU_ASSERT(background_calls > before);
}

static void requests_do_not_wait_for_destructions_which_take_half_the_sessions_at_most(void)
{
	holds_destructions = true;
	use_new_keys(NULL);
	CU_ASSERT(held > 0);
	CU_ASSERT(held <= house.config.sessions / 2);
	holds_destructions = false;
	expect_only_cached_keys();
}

static void failures_of_spare_sessions_reach_no_request(void)
{
	fails_in_background = true;
	use_new_keys(NULL);
	fails_in_background = false;
	restart_token(); /* the keeper's session has failed, too */
}

static void key_is_sealed_although_the_token_has_ended_the_prepared_mac(void)
{
	use_new_keys(NULL);
	expect_only_cached_keys();
	ends_macs = true;
	CK_OBJECT_HANDLE key = generate_secret(session, CKM_AES_KEY_GEN, NULL, 0);
	CU_ASSERT_FALSE(ends_macs);
	restart_token();
	expect_block(session, key, NULL);
}

static void new_keys_survive_a_restart_of_the_token_during_background_work(void)
{
	CK_OBJECT_HANDLE key;
	for (int i = 0; i < 3; i++) {
		use_new_keys(NULL);
		MUST(unwrap_secret(session, &wrapped, CKK_AES, NULL, 0, &key));
		restart_token();
		expect_block(session, key, wrapped_block);
	}
	use_new_keys(NULL);
	expect_only_cached_keys();
}

static void ended_session_keys_leave_the_token_with_the_next_request(void)
{
	CK_BYTE block[BLOCK_SIZE];
	CK_SESSION_HANDLE own = library_open_session();
	library_await_idle();
	key_cache_remove_all(house.node->key_cache);
	CK_OBJECT_HANDLE destroyed = generate_secret(session, CKM_AES_KEY_GEN, NULL, 0),
			 kept = generate_secret(session, CKM_AES_KEY_GEN, NULL, 0);
	generate_secret(own, CKM_AES_KEY_GEN, NULL, 0);
	MUST(p11->C_DestroyObject(session, destroyed));
	MUST(p11->C_CloseSession(own));
	encrypt_zeros(session, kept, block);
	CU_ASSERT_EQUAL(key_cache_counts(house.node->key_cache).loaded, 1);
	expect_only_cached_keys();
}

static void release_evicts_only_idle_session_keys_of_its_slot(void)
{
	struct key_cache *cache = house.node->key_cache;
	Craton__Fault fault;
	Craton__Reply *reply;
	struct id ids[2] = { generate_token_key("stored") };
	Craton__Object *carried = session_key(&reply);
	CU_ASSERT_TRUE(id_from_bytes(&ids[1], carried->id.data, carried->id.len));
	CU_ASSERT_EQUAL(mac_rv(&ids[0], NULL, &fault), CKR_OK);
	uint64_t loaded = key_cache_counts(cache).loaded;
	key_cache_release(cache, talk.slot + 1, (struct bytes){ ids, sizeof ids });
	key_cache_release(cache, talk.slot, (struct bytes){ ids, sizeof ids - 1 });
	struct loaded_key *key = key_cache_borrow(cache, &ids[1]);
	key_cache_release(cache, talk.slot, (struct bytes){ ids, sizeof ids });
	key_cache_return(cache, key);
	CU_ASSERT_EQUAL(key_cache_counts(cache).loaded, loaded);
	key_cache_release(cache, talk.slot, (struct bytes){ ids, sizeof ids });
	CU_ASSERT_EQUAL(key_cache_counts(cache).loaded, loaded - 1);
	key_cache_clean(cache);
	reply_free(reply);
}

/* Each of the two computations waits in the token for the other. */
static void both_computations_of_a_result_are_in_the_token_at_once(void)
{
	CK_BYTE block[BLOCK_SIZE];
	restart_token();
	use_new_keys(NULL);
	expect_only_cached_keys();

	pairs_encryptions = true;
	encrypt_zeros(session, master, block);
	pairs_encryptions = false;
	CU_ASSERT_EQUAL(paired_count, 2);
}

static void calls_for_a_key_pair_overlap(void)
{
	static CK_BYTE p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
	CK_OBJECT_HANDLE public_key, private_key;
	int before = background_reads;
	for (int i = 0; i < ROUNDS; i++)
		MUST(p11->C_GenerateKeyPair(session,
		                            &(CK_MECHANISM){ CKM_EC_KEY_PAIR_GEN, NULL, 0 },
		                            TEMPLATE({ CKA_EC_PARAMS, p256, sizeof p256 }), NULL, 0,
		                            &public_key, &private_key));
	CU_ASSERT(background_reads > before);
	expect_only_cached_keys();
}

/* ---- keepers */

static void *generate_one(void *unused)
{
	CK_SESSION_HANDLE own = library_open_session();
	expect_block(own, generate_secret(own, CKM_AES_KEY_GEN, NULL, 0), NULL);
	MUST(p11->C_CloseSession(own));
	return unused;
}

static void keys_are_generated_in_parallel_and_the_loss_of_any_keeper_is_noticed(void)
{
	struct token *token = house.node->token;
	pthread_t threads[3];
	CK_SESSION_HANDLE keeper;

	/* By the stepped clock the token has done one call at a time. A restart forgets that. */
	restart_token();
	expect_only_cached_keys();
	token_sessions(token, 8);
	holds_generations = true;
	for (size_t i = 0; i < 3; i++)
		CU_ASSERT_EQUAL_FATAL(pthread_create(&threads[i], NULL, generate_one, NULL), 0);
	AWAIT("three generations to be in the token", held == 3);
	holds_generations = false;
	for (size_t i = 0; i < 3; i++)
		AWAIT_THREAD(threads[i], NULL);
	expect_only_cached_keys();
	CU_ASSERT_EQUAL(domain_probe(house.node->domain), CKR_OK);
	CU_ASSERT_EQUAL_FATAL(token_keeper_enter_at(token, 2, &keeper), CKR_OK);
	MUST(token_functions(token)->C_CloseSession(keeper));
	token_keeper_leave(token);
	CU_ASSERT_EQUAL(domain_probe(house.node->domain), CKR_SESSION_HANDLE_INVALID);
	restart_token();
}

/* Occupies a keeper as a slow key generation does. It uses no other session, so holds_openings
 * stops only the opening of a keeper. */
static void *occupy_keeper(void *token)
{
	CK_SESSION_HANDLE keeper;
	MUST(token_keeper_enter_any(token, &keeper));
	hold_call(&holds_generations);
	token_keeper_leave(token);
	return NULL;
}

static void thread_that_waited_while_a_keeper_opened_opens_the_next_one(void)
{
	pthread_t threads[3];
	restart_token();
	library_await_idle();
	struct token *token = house.node->token;
	token_sessions(token, 8);

	/* One thread gets the open keeper, one stops in C_OpenSession, and the third waits. */
	holds_generations = holds_openings = true;
	for (size_t i = 0; i < 3; i++)
		CU_ASSERT_EQUAL_FATAL(pthread_create(&threads[i], NULL, occupy_keeper, token), 0);
	AWAIT("two threads to be in the token", held == 2);
	stepped_clock_settle();
	CU_ASSERT_EQUAL(held, 2);

	holds_openings = false;
	AWAIT("each thread to have a keeper", held == 3);
	holds_generations = false;
	for (size_t i = 0; i < 3; i++)
		AWAIT_THREAD(threads[i], NULL);
}

static void key_is_generated_on_a_token_that_refuses_an_empty_check_value(void)
{
	use_new_keys(NULL);
	refuses_generation = true;
	generate_one(NULL);
	CU_ASSERT_FALSE(refuses_generation);
}

TESTS_WITH("slow token", start_node, library_close,
           SAY(many_threads_get_right_keys_and_leave_no_objects),
           SAY(requests_do_not_wait_for_destructions_which_take_half_the_sessions_at_most),
           SAY(failures_of_spare_sessions_reach_no_request),
           SAY(key_is_sealed_although_the_token_has_ended_the_prepared_mac),
           SAY(new_keys_survive_a_restart_of_the_token_during_background_work),
           SAY(ended_session_keys_leave_the_token_with_the_next_request),
           SAY(release_evicts_only_idle_session_keys_of_its_slot),
           SAY(both_computations_of_a_result_are_in_the_token_at_once),
           SAY(calls_for_a_key_pair_overlap),
           SAY(keys_are_generated_in_parallel_and_the_loss_of_any_keeper_is_noticed),
           SAY(thread_that_waited_while_a_keeper_opened_opens_the_next_one),
           SAY(key_is_generated_on_a_token_that_refuses_an_empty_check_value))
