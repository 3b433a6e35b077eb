/* A client with a certificate but no PIN, which takes as much as it gets. It uses the slot of
 * $CRATON_CONF through $CRATON_MODULE.
 *
 *   store SIZE THREADS   stores objects of SIZE random bytes until each thread is refused; prints
 *                        their number
 *   churn SIZE THREADS   each thread stores such an object and destroys it again, 50 times; prints
 *                        how many were stored
 *   press SECONDS        large requests, generations of RSA keys and small requests from 64
 *                        threads, for so long; prints the number of calls
 *   clear                destroys what was stored; prints the number
 *   memory               prints the total and the free memory of C_GetTokenInfo
 *
 * A refusal other than CKR_DEVICE_MEMORY ends it with status 1; `press` ends so only if one kind of
 * its calls never succeeds. */
#include "scripts/benchmarks/module.h"
#include <openssl/rand.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define THREADS_MAX 256
#define CHURN_ROUNDS 50

static struct module module;
static size_t value_size;
static atomic_uint done_count;
static char label[] = "greedy";

static CK_BYTE *make_value(void)
{
	CK_BYTE *value = malloc(value_size);
	if (!value)
		exit(2);
	return value;
}

/* False: refused. The value is random, so that no snapshot compresses it. */
static bool store_object(CK_SESSION_HANDLE session, CK_BYTE *value, CK_OBJECT_HANDLE *object)
{
	CK_OBJECT_CLASS class = CKO_DATA;
	CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
	CK_ATTRIBUTE attributes[] = { { CKA_CLASS, &class, sizeof class },
		                      { CKA_TOKEN, &yes, 1 },
		                      { CKA_PRIVATE, &no, 1 },
		                      { CKA_LABEL, label, strlen(label) },
		                      { CKA_VALUE, value, value_size } };
	RAND_bytes(value, (int)value_size);
	CK_RV rv = module.p11->C_CreateObject(session, attributes,
	                                      sizeof attributes / sizeof *attributes, object);
	if (rv == CKR_DEVICE_MEMORY)
		return false;
	module_must(rv, "C_CreateObject");
	done_count++;
	return true;
}

static void *store_until_refused(void *unused)
{
	CK_SESSION_HANDLE session = module_session(&module);
	CK_OBJECT_HANDLE object;
	CK_BYTE *value = make_value();
	while (store_object(session, value, &object))
		;
	free(value);
	return unused;
}

static void *store_and_destroy(void *unused)
{
	CK_SESSION_HANDLE session = module_session(&module);
	CK_OBJECT_HANDLE object;
	CK_BYTE *value = make_value();
	for (unsigned i = 0; i < CHURN_ROUNDS; i++)
		if (store_object(session, value, &object))
			module_must(module.p11->C_DestroyObject(session, object),
			            "C_DestroyObject");
	free(value);
	return unused;
}

static void run_threads(void *(*work)(void *), const char *size, const char *count)
{
	pthread_t threads[THREADS_MAX];
	size_t thread_count = strtoul(count, NULL, 10);
	value_size = strtoul(size, NULL, 10);
	if (!value_size || thread_count > THREADS_MAX)
		exit(2);
	for (size_t i = 0; i < thread_count; i++)
		if (pthread_create(&threads[i], NULL, work, NULL) != 0)
			exit(2);
	for (size_t i = 0; i < thread_count; i++)
		pthread_join(threads[i], NULL);
	printf("%u\n", done_count);
}

/* ---- press */

#define PRESS_THREADS 64
#define LARGE_VALUE_SIZE (4u << 20)

static atomic_bool is_ending;

static CK_RV send_large_request(CK_SESSION_HANDLE session)
{
	static CK_BYTE value[LARGE_VALUE_SIZE];
	CK_OBJECT_CLASS class = CKO_DATA;
	CK_BBOOL no = CK_FALSE;
	CK_OBJECT_HANDLE object;
	CK_ATTRIBUTE attributes[] = { { CKA_CLASS, &class, sizeof class },
		                      { CKA_PRIVATE, &no, 1 },
		                      { CKA_VALUE, value, sizeof value },
		                      { CKA_APPLICATION, value, sizeof value } };
	CK_RV rv = module.p11->C_CreateObject(session, attributes,
	                                      sizeof attributes / sizeof *attributes, &object);
	return rv == CKR_OK ? module.p11->C_DestroyObject(session, object) : rv;
}

/* The pool of primes has none for this size. */
static CK_RV generate_slowly(CK_SESSION_HANDLE session)
{
	CK_MECHANISM mechanism = { CKM_RSA_PKCS_KEY_PAIR_GEN, NULL, 0 };
	CK_ULONG bits = 3584;
	CK_BBOOL no = CK_FALSE;
	CK_OBJECT_HANDLE keys[2];
	CK_ATTRIBUTE attributes[] = { { CKA_PRIVATE, &no, 1 },
		                      { CKA_MODULUS_BITS, &bits, sizeof bits } };
	return module.p11->C_GenerateKeyPair(session, &mechanism, attributes, 2, attributes, 1,
	                                     &keys[0], &keys[1]);
}

static CK_RV send_small_request(CK_SESSION_HANDLE session)
{
	CK_BYTE bytes[4096];
	return module.p11->C_GenerateRandom(session, bytes, sizeof bytes);
}

static struct pressure {
	CK_RV (*call)(CK_SESSION_HANDLE session);
	const char *name;
	_Atomic CK_RV rv; /* CKR_OK once a call has succeeded; until then the last refusal */
} pressures[] = {
	{ send_large_request, "large requests", CKR_CANCEL },
	{ generate_slowly, "generations", CKR_CANCEL },
	{ send_small_request, "small requests", CKR_CANCEL },
};

static void *repeat_call(void *argument)
{
	struct pressure *pressure = argument;
	CK_SESSION_HANDLE session = module_session(&module);
	do {
		CK_RV rv = pressure->call(session), before = pressure->rv;
		while (before != CKR_OK &&
		       !atomic_compare_exchange_weak(&pressure->rv, &before, rv))
			;
		done_count++;
	} while (!is_ending);
	return NULL;
}

/* Four threads for each of the first two kinds. */
static void press_nodes(const char *seconds)
{
	pthread_t threads[PRESS_THREADS];
	for (size_t i = 0; i < PRESS_THREADS; i++)
		if (pthread_create(&threads[i], NULL, repeat_call, &pressures[i < 8 ? i % 2 : 2]) !=
		    0)
			exit(2);
	sleep((unsigned)strtoul(seconds, NULL, 10));
	is_ending = true;
	for (size_t i = 0; i < PRESS_THREADS; i++)
		pthread_join(threads[i], NULL);
	for (size_t i = 0; i < sizeof pressures / sizeof *pressures; i++)
		module_must(pressures[i].rv, pressures[i].name);
	printf("%u\n", done_count);
}

/* ---- */

static void clear_objects(void)
{
	CK_SESSION_HANDLE session = module_session(&module);
	for (CK_OBJECT_HANDLE object;
	     (object = module_find(&module, session, CKO_DATA, label)) != CK_INVALID_HANDLE;
	     done_count++)
		module_must(module.p11->C_DestroyObject(session, object), "C_DestroyObject");
	printf("%u\n", done_count);
}

static void print_memory(void)
{
	CK_TOKEN_INFO info;
	module_must(module.p11->C_GetTokenInfo(module.slot, &info), "C_GetTokenInfo");
	printf("%ld %ld %ld %ld\n", (long)info.ulTotalPublicMemory, (long)info.ulFreePublicMemory,
	       (long)info.ulTotalPrivateMemory, (long)info.ulFreePrivateMemory);
}

int main(int argc, char **argv)
{
	CK_ULONG slot_count = 1;
	module_load(&module);
	module_must(module.p11->C_GetSlotList(CK_TRUE, &module.slot, &slot_count), "C_GetSlotList");
	if (argc == 4 && strcmp(argv[1], "store") == 0)
		run_threads(store_until_refused, argv[2], argv[3]);
	else if (argc == 4 && strcmp(argv[1], "churn") == 0)
		run_threads(store_and_destroy, argv[2], argv[3]);
	else if (argc == 3 && strcmp(argv[1], "press") == 0)
		press_nodes(argv[2]);
	else if (argc == 2 && strcmp(argv[1], "clear") == 0)
		clear_objects();
	else if (argc == 2 && strcmp(argv[1], "memory") == 0)
		print_memory();
	else
		return 2;
	module_close(&module);
	return 0;
}
