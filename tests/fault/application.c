/* Applications that start in a burst, are paused, or cancel their threads. The program opens the
 * slot as scripts/benchmarks/module.h says, and makes only session keys.
 *
 *   burst PROCESSES   starts that many processes at one moment; each logs in and signs once
 *   sign              signs from several threads until the end of its standard input; prints a line
 *                     when all have signed, and again after each line of input
 *   cancel ROUNDS     cancels threads that are inside the library, and signs after each round
 *   generate KEYS     generates that many AES keys, one after another; prints how many of them took
 *                     a second or more
 *
 * The first call that fails ends the program with status 1. */
#include "common/base/clock.h"
#include "scripts/benchmarks/module.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define THREADS 8
#define LOOK_US 1000

static struct module module;
static CK_OBJECT_HANDLE key;

static void open_with_key(void)
{
	module_open(&module);
	key = module_make_ec(&module, module.session, CK_FALSE, "application").private_key;
}

static void sign_once(CK_SESSION_HANDLE session)
{
	CK_MECHANISM mechanism = { CKM_ECDSA, NULL, 0 };
	CK_BYTE digest[32] = { 1 }, signature[64];
	CK_ULONG size = sizeof signature;
	module_must(module.p11->C_SignInit(session, &mechanism, key), "C_SignInit");
	module_must(module.p11->C_Sign(session, digest, sizeof digest, signature, &size), "C_Sign");
}

static void generate_once(CK_SESSION_HANDLE session)
{
	CK_MECHANISM mechanism = { CKM_AES_KEY_GEN, NULL, 0 };
	CK_ULONG size = 32;
	CK_ATTRIBUTE length = { CKA_VALUE_LEN, &size, sizeof size };
	CK_OBJECT_HANDLE generated;
	module_must(module.p11->C_GenerateKey(session, &mechanism, &length, 1, &generated),
	            "C_GenerateKey");
	module_must(module.p11->C_DestroyObject(session, generated), "C_DestroyObject");
}

static void generate_keys(unsigned long count)
{
	unsigned long slow_count = 0;
	for (unsigned long i = 0; i < count; i++) {
		int64_t begun_ms = clock_ms();
		generate_once(module.session);
		slow_count += clock_ms() - begun_ms >= 1000;
	}
	printf("%lu\n", slow_count);
}

/* ---- burst */

/* The processes start when the pipe is closed. */
static void run_worker(const int start_pipe[2])
{
	char byte;
	close(start_pipe[1]);
	if (read(start_pipe[0], &byte, 1) != 0)
		exit(2);

	open_with_key();
	sign_once(module.session);
	module_close(&module);
	exit(0);
}

static int start_burst(unsigned long count)
{
	int start_pipe[2];
	if (pipe(start_pipe) != 0)
		return 2;

	for (unsigned long i = 0; i < count; i++) {
		pid_t child = fork();
		if (child < 0)
			return 2;
		if (child == 0)
			run_worker(start_pipe);
	}
	close(start_pipe[1]);

	unsigned long failed = 0;
	for (int status; wait(&status) > 0;)
		failed += status != 0;
	if (failed)
		fprintf(stderr, "%lu of %lu processes failed\n", failed, count);
	return failed != 0;
}

/* ---- threads */

static struct worker {
	pthread_t thread;
	CK_SESSION_HANDLE session;
	atomic_ulong rounds;
} workers[THREADS];

static atomic_bool is_ending;

static void *sign_until_end(void *argument)
{
	struct worker *worker = argument;
	while (!is_ending) {
		sign_once(worker->session);
		worker->rounds++;
	}
	return NULL;
}

static void *call_until_cancelled(void *argument)
{
	struct worker *worker = argument;
	for (;;) {
		CK_TOKEN_INFO info;
		CK_SLOT_ID slot;
		module_must(module.p11->C_GetTokenInfo(module.slot, &info), "C_GetTokenInfo");
		module_find(&module, worker->session, CKO_PRIVATE_KEY, "application");
		generate_once(worker->session);
		sign_once(worker->session);
		worker->rounds++;

		pthread_testcancel();
		if (worker == workers)
			module.p11->C_WaitForSlotEvent(0, &slot, NULL);
	}
	return NULL;
}

static void await_next_rounds(void)
{
	for (struct worker *worker = workers; worker < workers + THREADS; worker++)
		for (unsigned long before = worker->rounds; worker->rounds == before;)
			usleep(LOOK_US);
}

/* Returns when each thread has finished its first round. */
static void start_workers(void *(*work)(void *))
{
	for (struct worker *worker = workers; worker < workers + THREADS; worker++) {
		worker->session = module_session(&module);
		worker->rounds = 0;
		if (pthread_create(&worker->thread, NULL, work, worker) != 0)
			exit(2);
	}

	for (struct worker *worker = workers; worker < workers + THREADS; worker++)
		while (!worker->rounds)
			usleep(LOOK_US);
}

static void join_workers(void)
{
	for (struct worker *worker = workers; worker < workers + THREADS; worker++) {
		pthread_join(worker->thread, NULL);
		module_must(module.p11->C_CloseSession(worker->session), "C_CloseSession");
	}
}

static void sign_until_end_of_input(void)
{
	char line[16];
	start_workers(sign_until_end);
	do {
		await_next_rounds();
		puts("signing");
		fflush(stdout);
	} while (fgets(line, sizeof line, stdin));

	is_ending = true;
	join_workers();
}

static void cancel_workers(void)
{
	start_workers(call_until_cancelled);
	for (struct worker *worker = workers; worker < workers + THREADS; worker++)
		pthread_cancel(worker->thread);
	join_workers();
	sign_once(module.session);
}

int main(int argc, char **argv)
{
	if (argc < 2)
		return 2;
	unsigned long count = argc > 2 ? strtoul(argv[2], NULL, 10) : 0;
	if (strcmp(argv[1], "burst") == 0)
		return start_burst(count);

	open_with_key();
	if (strcmp(argv[1], "sign") == 0)
		sign_until_end_of_input();
	else if (strcmp(argv[1], "cancel") == 0)
		for (unsigned long i = 0; i < count; i++)
			cancel_workers();
	else if (strcmp(argv[1], "generate") == 0)
		generate_keys(count);
	else
		return 2;

	module_close(&module);
	return 0;
}
