/* libprime-pool.so, for LD_PRELOAD. Each new token of a cluster generates an RSA-4096 pair, and
 * RSA-2048 pairs for its survey. A move of keys generates RSA-3072. Searching for their primes
 * costs more processor time than most tests do. With this library SoftHSM takes them from files in
 * the build folder instead: each pair is another combination of two primes, so n primes give
 * n(n-1)/2 different keys. Such keys work like any other, and protect nothing. The survey also
 * generates a DH group, and gets a fixed one.
 *
 * A running node still generates RSA-4096 and DH groups itself: tests use them as slow calls.
 * `scripts/soak matrices` and tests/package run without the pool. It takes no lock, because tests
 * stop and kill the processes that share it. */
#define OPENSSL_SUPPRESS_DEPRECATED /* SoftHSM 2.6 calls the old interface */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/dh.h>
#include <openssl/rsa.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PRIME_DIGITS_MAX 512 /* hexadecimal */
#define SURVEY_GROUP_BITS 512

/* From `openssl dhparam 512`, for the generator 2. */
static const char survey_group_prime[] =
	"FDCBE8044CB909142C105B0285626CA3F0452E3F6A25DA2694E3CDC7434FBFB3"
	"1856D9FF3AC01934C940EF6F68B265762EF7EE27C0E0185F72492136079D029F";

static bool pools_slow_calls;

__attribute__((constructor)) static void read_arguments(int count, char **arguments)
{
	pools_slow_calls = strncmp(program_invocation_short_name, "test-", strlen("test-")) == 0;
	for (int i = 1; i < count; i++)
		pools_slow_calls |= strcmp(arguments[i], "domain") == 0 ||
		                    strcmp(arguments[i], "init") == 0 ||
		                    strcmp(arguments[i], "join") == 0 ||
		                    strcmp(arguments[i], "create-spare") == 0 ||
		                    strcmp(arguments[i], "probe") == 0;
}

static void require(bool holds)
{
	if (!holds)
		abort();
}

/* Finds a function in the OpenSSL that this library and SoftHSM use. RTLD_NEXT could find it in
 * another version that the program has loaded. */
static void *find_original(const char *name)
{
	Dl_info about;
	require(dladdr((void *)BN_new, &about));
	void *library = dlopen(about.dli_fname, RTLD_LAZY | RTLD_NOLOAD);
	require(library);

	void *function = dlsym(library, name);
	dlclose(library);
	return function;
}

/* A prime is stored as the target of a symbolic link, which appears whole or not at all. */
static BIGNUM *get_prime(int bits, long place)
{
	char path[sizeof PRIME_POOL + 48], stored[PRIME_DIGITS_MAX + 1] = "";
	BIGNUM *prime = BN_new();
	snprintf(path, sizeof path, "%s-%d.%ld", PRIME_POOL, bits, place);
	if (readlink(path, stored, PRIME_DIGITS_MAX) > 0 && BN_hex2bn(&prime, stored))
		return prime;
	do
		require(prime && BN_generate_prime_ex(prime, bits / 2, 0, NULL, NULL, NULL));
	while (BN_mod_word(prime, RSA_F4) == 1);
	char *digits = BN_bn2hex(prime);
	require(digits && (symlink(digits, path) == 0 || errno == EEXIST));
	OPENSSL_free(digits);
	return prime;
}

/* The counter file grows by one byte for each key. Negative: this process cannot use the pool. */
static long take_key_number(int bits)
{
	char path[sizeof PRIME_POOL + 16];
	snprintf(path, sizeof path, "%s-%d", PRIME_POOL, bits);
	int counter = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
	if (counter < 0)
		return -1;
	long number = write(counter, "", 1) == 1 ? (long)lseek(counter, 0, SEEK_CUR) - 1 : -1;
	close(counter);
	return number;
}

/* RFC 8017, 3.2. Takes p and q. */
static void assemble_key(RSA *rsa, const BIGNUM *e, BIGNUM *p, BIGNUM *q)
{
	BN_CTX *context = BN_CTX_new();
	BIGNUM *n = BN_new(), *order = BN_new(), *p1 = BN_dup(p), *q1 = BN_dup(q);
	require(context && n && order && p1 && q1 && BN_sub_word(p1, 1) && BN_sub_word(q1, 1) &&
	        BN_mul(n, p, q, context) && BN_mul(order, p1, q1, context));
	require(RSA_set0_key(rsa, n, BN_dup(e), BN_mod_inverse(NULL, e, order, context)) &&
	        RSA_set0_factors(rsa, p, q) &&
	        RSA_set0_crt_params(rsa, BN_mod_inverse(NULL, e, p1, context),
	                            BN_mod_inverse(NULL, e, q1, context),
	                            BN_mod_inverse(NULL, q, p, context)));
	BN_free(order);
	BN_free(p1);
	BN_free(q1);
	BN_CTX_free(context);
}

__attribute__((visibility("default"))) int RSA_generate_key_ex(RSA *rsa, int bits, BIGNUM *e,
                                                               BN_GENCB *cb)
{
	bool is_pooled = (bits == 2048 || bits == 3072 || (bits == 4096 && pools_slow_calls)) &&
	                 BN_is_word(e, RSA_F4);
	long low = is_pooled ? take_key_number(bits) : -1, high = 1;
	if (low < 0)
		return ((typeof(RSA_generate_key_ex) *)find_original("RSA_generate_key_ex"))(
			rsa, bits, e, cb);
	while (low >= high) /* keys 0, 1, 2, 3 … have the primes (0, 1), (0, 2), (1, 2), (0, 3) … */
		low -= high++;
	assemble_key(rsa, e, get_prime(bits, low), get_prime(bits, high));
	return 1;
}

__attribute__((visibility("default"))) int DH_generate_parameters_ex(DH *dh, int bits,
                                                                     int generator, BN_GENCB *cb)
{
	if (!pools_slow_calls || bits != SURVEY_GROUP_BITS || generator != DH_GENERATOR_2) {
		typeof(DH_generate_parameters_ex) *generate =
			find_original("DH_generate_parameters_ex");
		return generate(dh, bits, generator, cb);
	}

	BIGNUM *p = NULL, *g = BN_new();
	require(g && BN_set_word(g, DH_GENERATOR_2) && BN_hex2bn(&p, survey_group_prime));
	return DH_set0_pqg(dh, p, NULL, g);
}
