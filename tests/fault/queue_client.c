/* Applications that meet in a node's queues, or meet its stop. They use the slot of $CRATON_CONF
 * through $CRATON_MODULE. Each prints a line when it is ready for the fault, and goes on after a
 * line of input. Any failed call ends the program with status 1.
 *
 *   burst THREADS      Each thread makes one signature, all at once.
 *   quiet THREADS N    One process signs in THREADS threads, while a second one makes N
 *                      signatures one by one. It prints the median number of the first one's calls
 *                      that have ended during one of those, their median microseconds, and the
 *                      first one's rate.
 *   stream KIND        An operation over 6 MiB, which pauses in the middle. Its result must equal
 *                      that of a single part. KIND is gcm, gcm-decrypt, hmac, hmac-verify or cmac.
 *
 * Signatures use the EC key with the label $QUEUE_KEY, or else a session key. */
#include "common/base/array.h"
#include "scripts/benchmarks/module.h"
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define THREADS_MAX 512
#define QUIET_CALLS_MAX 1000
#define WARM_UP_CALLS 64
#define PART_SIZE ((CK_ULONG)1 << 19)
#define STREAM_SIZE (12 * PART_SIZE)
#define TAG_SIZE 16

static struct module module;
static CK_OBJECT_HANDLE key;
static CK_BBOOL yes = CK_TRUE;
static CK_BYTE iv[12];
static CK_GCM_PARAMS gcm_parameter = { iv, sizeof iv, 8 * sizeof iv, NULL, 0, 8ul * TAG_SIZE };
static CK_MECHANISM gcm = { CKM_AES_GCM, &gcm_parameter, sizeof gcm_parameter };

static void require(bool is_so, const char *what)
{
	if (is_so)
		return;
	fprintf(stderr, "%s\n", what);
	exit(1);
}

static CK_BYTE *allocate_zeros(size_t size)
{
	CK_BYTE *bytes = calloc(size, 1);
	require(bytes, "no memory");
	return bytes;
}

static void await_fault(void)
{
	char line[16];
	puts("ready");
	fflush(stdout);
	require(fgets(line, sizeof line, stdin), "the input has ended");
}

static CK_OBJECT_HANDLE generate_secret(CK_SESSION_HANDLE session, CK_MECHANISM_TYPE type)
{
	CK_ULONG size = 32;
	CK_OBJECT_HANDLE secret;
	CK_ATTRIBUTE attributes[] = {
		{ CKA_VALUE_LEN, &size, sizeof size },
		{ CKA_SIGN, &yes, 1 },
		{ CKA_VERIFY, &yes, 1 },
		{ CKA_ENCRYPT, &yes, 1 },
		{ CKA_DECRYPT, &yes, 1 },
	};

	CK_ULONG count = type == CKM_AES_KEY_GEN ? COUNT(attributes) : 3;
	module_must(module.p11->C_GenerateKey(session, &(CK_MECHANISM){ type, NULL, 0 }, attributes,
	                                      count, &secret),
	            "C_GenerateKey");
	return secret;
}

/* ---- signatures */

static void sign_digest(CK_SESSION_HANDLE session)
{
	CK_BYTE digest[32] = { 1 }, signature[132];
	CK_ULONG size = sizeof signature;
	module_must(module.p11->C_SignInit(session, &(CK_MECHANISM){ CKM_ECDSA, NULL, 0 }, key),
	            "C_SignInit");
	module_must(module.p11->C_Sign(session, digest, sizeof digest, signature, &size), "C_Sign");
}

static void prepare_signing(void)
{
	const char *label = getenv("QUEUE_KEY");
	module_open(&module);

	if (label)
		key = module_find(&module, module.session, CKO_PRIVATE_KEY, label);
	else
		key = module_make_ec(&module, module.session, CK_FALSE, "queue").private_key;
	sign_digest(module.session);
}

static void run_threads(void *(*work)(void *), size_t count)
{
	static pthread_t threads[THREADS_MAX];
	require(count <= THREADS_MAX, "too many threads");

	for (size_t i = 0; i < count; i++)
		require(pthread_create(&threads[i], NULL, work, NULL) == 0, "no thread");
	for (size_t i = 0; i < count; i++)
		pthread_join(threads[i], NULL);
}

/* ---- burst */

static void *sign_once(void *unused)
{
	sign_digest(module_session(&module));
	return unused;
}

static void run_burst(size_t threads)
{
	prepare_signing();
	await_fault();
	run_threads(sign_once, threads);
}

/* ---- quiet */

/* The memory that the busy and the quiet process share. */
static struct scoreboard {
	atomic_long busy_calls;
	atomic_bool is_quiet_ready, is_ending;
} *board;

static void *sign_until_end(void *unused)
{
	CK_SESSION_HANDLE session = module_session(&module);
	while (!board->is_ending) {
		sign_digest(session);
		board->busy_calls++;
	}
	return unused;
}

static long read_clock_us(void)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return (now.tv_sec * 1000000) + (now.tv_nsec / 1000);
}

static int compare_numbers(const void *a, const void *b)
{
	long first = *(const long *)a, second = *(const long *)b;
	return (first > second) - (first < second);
}

static long find_median(long *numbers, size_t count)
{
	qsort(numbers, count, sizeof *numbers, compare_numbers);
	return numbers[count / 2];
}

static void end_busy_process(void)
{
	board->is_quiet_ready = board->is_ending = true;
}

static void sign_quietly(size_t count)
{
	static long passed[QUIET_CALLS_MAX], times_us[QUIET_CALLS_MAX];
	require(count && count <= QUIET_CALLS_MAX, "too many calls");

	prepare_signing();
	board->is_quiet_ready = true;
	while (board->busy_calls < WARM_UP_CALLS && !board->is_ending)
		usleep(1000);

	long first_calls = board->busy_calls, first_us = read_clock_us();
	for (size_t i = 0; i < count; i++) {
		long calls = board->busy_calls, begun_us = read_clock_us();
		sign_digest(module.session);
		times_us[i] = read_clock_us() - begun_us;
		passed[i] = board->busy_calls - calls;
	}

	long all_us = read_clock_us() - first_us + 1;
	long rate = (board->busy_calls - first_calls) * 1000000 / all_us;
	printf("%ld %ld %ld\n", find_median(passed, count), find_median(times_us, count), rate);
}

static void run_quiet(size_t threads, size_t count)
{
	board = mmap(NULL, sizeof *board, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1,
	             0);
	require(board != MAP_FAILED, "no shared memory");
	atexit(end_busy_process);

	pid_t child = fork();
	require(child >= 0, "no process");
	if (child == 0) {
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		sign_quietly(count);
		exit(0);
	}

	prepare_signing();
	while (!board->is_quiet_ready)
		usleep(1000);
	await_fault();
	run_threads(sign_until_end, threads);

	int status;
	require(wait(&status) == child && status == 0, "the quiet process has failed");
}

/* ---- stream */

static struct {
	CK_MECHANISM *mechanism;
	bool decrypts, verifies;

	/* The input, and the output or MAC that a single part gives for it. */
	CK_BYTE *input, *expected;
	CK_ULONG input_size, expected_size;
} stream;

static void begin_stream(bool is_forward)
{
	CK_C_SignInit begin = is_forward ? module.p11->C_SignInit : module.p11->C_VerifyInit;
	if (stream.mechanism == &gcm)
		begin = is_forward ? module.p11->C_EncryptInit : module.p11->C_DecryptInit;
	module_must(begin(module.session, stream.mechanism, key), "the operation's Init");
}

static void prepare_stream(const char *kind)
{
	static CK_MECHANISM hmac = { CKM_SHA256_HMAC, NULL, 0 }, cmac = { CKM_AES_CMAC, NULL, 0 };
	bool is_hmac = strncmp(kind, "hmac", 4) == 0;
	stream.mechanism = strncmp(kind, "gcm", 3) == 0 ? &gcm : &cmac;
	if (is_hmac)
		stream.mechanism = &hmac;
	stream.decrypts = strcmp(kind, "gcm-decrypt") == 0;
	stream.verifies = strcmp(kind, "hmac-verify") == 0;

	module_open(&module);
	key = generate_secret(module.session,
	                      is_hmac ? CKM_GENERIC_SECRET_KEY_GEN : CKM_AES_KEY_GEN);

	CK_ULONG size = STREAM_SIZE + TAG_SIZE;
	CK_BYTE *plain = allocate_zeros(size), *result = allocate_zeros(size);
	CK_C_Sign run = stream.mechanism == &gcm ? module.p11->C_Encrypt : module.p11->C_Sign;
	begin_stream(true);
	module_must(run(module.session, plain, STREAM_SIZE, result, &size), "the single part");

	stream.input = stream.decrypts ? result : plain;
	stream.input_size = stream.decrypts ? size : STREAM_SIZE;
	stream.expected = stream.decrypts ? plain : result;
	stream.expected_size = stream.decrypts ? STREAM_SIZE : size;
}

static void check_result(const CK_BYTE *result, CK_ULONG size)
{
	if (stream.verifies)
		return;
	require(size == stream.expected_size && memcmp(result, stream.expected, size) == 0,
	        "the result differs from that of a single part");
}

/* `*size` is the size of the buffer at `out`, and becomes the size of the output. */
static CK_RV add_part(CK_BYTE *part, CK_ULONG part_size, CK_BYTE *out, CK_ULONG *size)
{
	if (stream.decrypts)
		return module.p11->C_DecryptUpdate(module.session, part, part_size, out, size);
	if (stream.mechanism == &gcm)
		return module.p11->C_EncryptUpdate(module.session, part, part_size, out, size);

	*size = 0;
	if (stream.verifies)
		return module.p11->C_VerifyUpdate(module.session, part, part_size);
	return module.p11->C_SignUpdate(module.session, part, part_size);
}

static CK_RV finish_stream(CK_BYTE *out, CK_ULONG *size)
{
	if (stream.decrypts)
		return module.p11->C_DecryptFinal(module.session, out, size);
	if (stream.mechanism == &gcm)
		return module.p11->C_EncryptFinal(module.session, out, size);
	if (stream.verifies)
		return module.p11->C_VerifyFinal(module.session, stream.expected,
		                                 stream.expected_size);
	return module.p11->C_SignFinal(module.session, out, size);
}

static void run_stream(const char *kind)
{
	CK_ULONG capacity = STREAM_SIZE + PART_SIZE, filled = 0, size;
	CK_BYTE *result = allocate_zeros(capacity);
	prepare_stream(kind);
	begin_stream(!stream.decrypts && !stream.verifies);

	for (CK_ULONG sent = 0; sent < stream.input_size; sent += PART_SIZE) {
		if (sent == STREAM_SIZE / 2)
			await_fault();

		CK_ULONG left = stream.input_size - sent;
		size = capacity - filled;
		module_must(add_part(stream.input + sent, left < PART_SIZE ? left : PART_SIZE,
		                     result + filled, &size),
		            "a part");
		filled += size;
	}

	size = capacity - filled;
	module_must(finish_stream(result + filled, &size), "the final part");
	check_result(result, filled + size);
	free(result);
}

int main(int argc, char **argv)
{
	if (argc == 3 && strcmp(argv[1], "burst") == 0)
		run_burst(strtoul(argv[2], NULL, 10));
	else if (argc == 4 && strcmp(argv[1], "quiet") == 0)
		run_quiet(strtoul(argv[2], NULL, 10), strtoul(argv[3], NULL, 10));
	else if (argc == 3 && strcmp(argv[1], "stream") == 0)
		run_stream(argv[2]);
	else
		return 2;

	module_close(&module);
	return 0;
}
