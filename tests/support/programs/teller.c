/* The scriptable application: a process with one session that runs commands. The module, slot and
 * PIN come from the environment (scripts/benchmarks/module.h).
 *
 * teller [OPTION]              prints "ready", then runs each line of its input and replies with a
 *                              line: RV BEGAN_US ENDED_US RESULT
 * teller [OPTION] COMMAND...   runs each argument and prints only the results; the first failure
 *                              ends it with status 1
 *
 *   --public    takes the only slot that has a token, and does not log in
 *   --patient   waits for a node that does not listen or serve yet
 *
 * The table `commands` lists the commands. RESULT is "-" for a command that has none. The times are
 * CLOCK_MONOTONIC's, the same for every process of this host. */
#include "common/base/array.h"
#include "scripts/benchmarks/module.h"
#include "tools/keys/interface.h"
#include "tests/support/await.h"
#include <dlfcn.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <string.h>

#define LABEL_SIZE 64
#define KEYS_MAX 64
#define THREADS_MAX 64
#define WORDS_MAX 4
#define VALUE_SIZE 128
#define ATTRIBUTE(type, value) { type, &(value), sizeof(value) }
#define TEXT(text) (CK_UTF8CHAR *)(uintptr_t)(text), strlen(text)
#define NO_WORDS char **words __attribute__((unused))

static struct module module;
static char result[2 * VALUE_SIZE + 1];
static CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
static CK_BYTE p256[] = { 0x06, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 7 };

static long long read_clock_us(clockid_t clock)
{
	struct timespec time;
	clock_gettime(clock, &time);
	return (long long)time.tv_sec * 1000000 + time.tv_nsec / 1000;
}

static long parse_number(const char *word)
{
	return strtol(word, NULL, 10);
}

static CK_ULONG parse_hex(const char *text, CK_BYTE out[VALUE_SIZE])
{
	CK_ULONG size = 0;
	for (; text[0] && text[1] && size < VALUE_SIZE; text += 2)
		out[size++] = (CK_BYTE)strtoul((char[]){ text[0], text[1], 0 }, NULL, 16);
	return size;
}

static void set_result(const CK_BYTE *value, CK_ULONG size)
{
	for (CK_ULONG i = 0; i < size; i++)
		snprintf(result + 2 * i, 3, "%02x", value[i]);
}

/* Runs `first` in one thread and `others` in the rest. */
static void run_threads(long count, void *(*first)(void *), void *(*others)(void *))
{
	pthread_t threads[THREADS_MAX];
	module_must(count >= 1 && count <= THREADS_MAX ? CKR_OK : CKR_ARGUMENTS_BAD,
	            "the number of threads");
	for (long i = 0; i < count; i++)
		module_must(pthread_create(&threads[i], NULL, i ? others : first, NULL)
		                    ? CKR_HOST_MEMORY
		                    : CKR_OK,
		            "pthread_create");
	for (long i = 0; i < count; i++)
		pthread_join(threads[i], NULL);
}

static CK_RV find_keys(CK_OBJECT_CLASS class, const char *label, CK_OBJECT_HANDLE *first,
                       CK_ULONG *count)
{
	CK_ATTRIBUTE wanted[] = { ATTRIBUTE(CKA_CLASS, class), { CKA_LABEL, TEXT(label) } };
	CK_OBJECT_HANDLE found[8] = { CK_INVALID_HANDLE };
	*count = 0;
	CK_RV rv = module.p11->C_FindObjectsInit(module.session, wanted, COUNT(wanted));
	if (rv != CKR_OK)
		return rv;
	rv = module.p11->C_FindObjects(module.session, found, COUNT(found), count);
	module.p11->C_FindObjectsFinal(module.session);
	*first = found[0];
	return rv;
}

/* CKR_OBJECT_HANDLE_INVALID: there is none. */
static CK_RV find_key(CK_OBJECT_CLASS class, const char *label, CK_OBJECT_HANDLE *key)
{
	CK_ULONG count;
	CK_RV rv = find_keys(class, label, key, &count);
	return rv == CKR_OK && !count ? CKR_OBJECT_HANDLE_INVALID : rv;
}

/* CKM_ECDSA and CKM_SHA256_HMAC, of fixed data. `out` has VALUE_SIZE bytes. */
static CK_RV sign_data(CK_SESSION_HANDLE session, CK_MECHANISM_TYPE type, CK_OBJECT_HANDLE key,
                       CK_BYTE *out)
{
	CK_MECHANISM mechanism = { type, NULL, 0 };
	CK_BYTE data[32] = { 42 };
	CK_ULONG size = type == CKM_ECDSA ? 64 : 32;
	CK_RV rv = module.p11->C_SignInit(session, &mechanism, key);
	return rv == CKR_OK ? module.p11->C_Sign(session, data, sizeof data, out, &size) : rv;
}

/* ---- P-256 pairs. A label keeps the handle that it had first. */

static struct pair {
	char label[LABEL_SIZE];
	CK_OBJECT_HANDLE private_key;
} pairs[KEYS_MAX];

static void remember_pair(const char *label, CK_OBJECT_HANDLE private_key)
{
	static size_t count;
	struct pair *pair = &pairs[count++ % KEYS_MAX];
	snprintf(pair->label, sizeof pair->label, "%s", label);
	pair->private_key = private_key;
}

static CK_RV find_pair(const char *label, CK_OBJECT_HANDLE *private_key)
{
	for (size_t i = 0; i < KEYS_MAX; i++)
		if (strcmp(pairs[i].label, label) == 0) {
			*private_key = pairs[i].private_key;
			return CKR_OK;
		}
	CK_RV rv = find_key(CKO_PRIVATE_KEY, label, private_key);
	if (rv == CKR_OK)
		remember_pair(label, *private_key);
	return rv;
}

static CK_RV run_make(char **words)
{
	CK_MECHANISM mechanism = { CKM_EC_KEY_PAIR_GEN, NULL, 0 };
	CK_ATTRIBUTE public_key[] = { ATTRIBUTE(CKA_EC_PARAMS, p256),
		                      ATTRIBUTE(CKA_TOKEN, yes),
		                      { CKA_LABEL, TEXT(words[0]) } };
	CK_ATTRIBUTE private_key[] = { ATTRIBUTE(CKA_TOKEN, yes),
		                       ATTRIBUTE(CKA_SIGN, yes),
		                       { CKA_LABEL, TEXT(words[0]) } };
	CK_OBJECT_HANDLE public_handle, private_handle;
	CK_RV rv = module.p11->C_GenerateKeyPair(module.session, &mechanism, public_key, 3,
	                                         private_key, 3, &public_handle, &private_handle);
	if (rv == CKR_OK)
		remember_pair(words[0], private_handle);
	return rv;
}

static CK_RV run_sign(char **words)
{
	CK_BYTE signature[VALUE_SIZE];
	CK_OBJECT_HANDLE key;
	CK_RV rv = find_pair(words[0], &key);
	return rv == CKR_OK ? sign_data(module.session, CKM_ECDSA, key, signature) : rv;
}

static CK_RV run_destroy(char **words)
{
	CK_OBJECT_HANDLE key;
	CK_RV rv = find_pair(words[0], &key);
	return rv == CKR_OK ? module.p11->C_DestroyObject(module.session, key) : rv;
}

static CK_RV run_count(char **words)
{
	CK_OBJECT_HANDLE first;
	CK_ULONG count;
	CK_RV rv = find_keys(CKO_PRIVATE_KEY, words[0], &first, &count);
	snprintf(result, sizeof result, "%lu", count);
	return rv;
}

static CK_RV run_copy(char **words)
{
	CK_ATTRIBUTE list[] = { ATTRIBUTE(CKA_TOKEN, no), { CKA_LABEL, TEXT(words[1]) } };
	CK_OBJECT_HANDLE key, copy;
	CK_RV rv = find_pair(words[0], &key);
	if (rv == CKR_OK)
		rv = module.p11->C_CopyObject(module.session, key, list, COUNT(list), &copy);
	if (rv == CKR_OK)
		remember_pair(words[1], copy);
	return rv;
}

/* ---- the vendor interface */

static const struct craton_functions *find_vendor_functions(void)
{
	CK_UTF8CHAR name[] = CRATON_INTERFACE_NAME;
	CK_INTERFACE *interface;
	CK_C_GetInterface get = (CK_C_GetInterface)dlsym(
		dlopen(getenv("CRATON_MODULE"), RTLD_NOW | RTLD_NOLOAD), "C_GetInterface");
	module_must(get(name, NULL, &interface, 0), "C_GetInterface");
	return interface->pFunctionList;
}

static CK_RV run_synchronize(char **words)
{
	return find_vendor_functions()->synchronize(module.session, strcmp(words[0], "wait") == 0);
}

static CK_RV run_in_backup(char **words)
{
	static const char *const names[] = { "unknown", "lacks", "older", "has" };
	CK_OBJECT_HANDLE key;
	CK_ULONG state;
	CK_RV rv = find_pair(words[0], &key);
	if (rv == CKR_OK)
		rv = find_vendor_functions()->get_backup_state(module.session, key, &state);
	if (rv == CKR_OK)
		snprintf(result, sizeof result, "%s", names[state]);
	return rv;
}

/* ---- signing beside a key generation */

static CK_OBJECT_HANDLE signing_key;
static atomic_bool is_generated;
static atomic_ulong signature_count;

static void *generate_rsa(void *nothing)
{
	CK_MECHANISM mechanism = { CKM_RSA_PKCS_KEY_PAIR_GEN, NULL, 0 };
	CK_ULONG bits = 4096;
	CK_ATTRIBUTE public_key[] = { ATTRIBUTE(CKA_MODULUS_BITS, bits), ATTRIBUTE(CKA_TOKEN, no) },
		     private_key[] = { ATTRIBUTE(CKA_TOKEN, no) };
	CK_OBJECT_HANDLE one, two;
	module_must(module.p11->C_GenerateKeyPair(module_session(&module), &mechanism, public_key,
	                                          2, private_key, 1, &one, &two),
	            "C_GenerateKeyPair");
	is_generated = true;
	return nothing;
}

static void *sign_until_generated(void *nothing)
{
	CK_BYTE signature[VALUE_SIZE];
	for (CK_SESSION_HANDLE session = module_session(&module); !is_generated; signature_count++)
		module_must(sign_data(session, CKM_ECDSA, signing_key, signature), "signing");
	return nothing;
}

static CK_RV run_sign_beside(char **words)
{
	CK_RV rv = find_pair(words[0], &signing_key);
	is_generated = false;
	signature_count = 0;
	if (rv == CKR_OK)
		run_threads(parse_number(words[1]) + 1, generate_rsa, sign_until_generated);
	snprintf(result, sizeof result, "%lu", atomic_load(&signature_count));
	return rv;
}

/* ---- logins, and a private session key that shows whether a login still holds */

static CK_OBJECT_HANDLE session_key;

/* A token key with this label, or a private session key for NULL. */
static CK_RV generate_secret(CK_SESSION_HANDLE session, const char *label, CK_OBJECT_HANDLE *key)
{
	CK_MECHANISM mechanism = { CKM_GENERIC_SECRET_KEY_GEN, NULL, 0 };
	CK_ULONG size = 32;
	CK_ATTRIBUTE list[] = { ATTRIBUTE(CKA_VALUE_LEN, size),
		                ATTRIBUTE(CKA_SIGN, yes),
		                ATTRIBUTE(label ? CKA_TOKEN : CKA_PRIVATE, yes),
		                { CKA_LABEL, TEXT(label ? label : "") } };
	return module.p11->C_GenerateKey(session, &mechanism, list, label ? 4 : 3, key);
}

static CK_RV run_login(char **words)
{
	return module.p11->C_Login(module.session, strcmp(words[0], "so") == 0 ? CKU_SO : CKU_USER,
	                           TEXT(words[1]));
}
static CK_RV run_logout(NO_WORDS)
{
	return module.p11->C_Logout(module.session);
}
static CK_RV run_set_pin(char **words)
{
	return module.p11->C_SetPIN(module.session, TEXT(words[0]), TEXT(words[1]));
}
static CK_RV run_init_pin(char **words)
{
	return module.p11->C_InitPIN(module.session, TEXT(words[0]));
}
static CK_RV run_key(NO_WORDS)
{
	return generate_secret(module.session, NULL, &session_key);
}
static CK_RV run_public_secret(char **words)
{
	CK_MECHANISM mechanism = { CKM_GENERIC_SECRET_KEY_GEN, NULL, 0 };
	CK_ULONG size = 32;
	CK_BBOOL is_token = strcmp(words[0], "token") == 0;
	CK_ATTRIBUTE list[] = { ATTRIBUTE(CKA_VALUE_LEN, size), ATTRIBUTE(CKA_SIGN, yes),
		                ATTRIBUTE(CKA_PRIVATE, no), ATTRIBUTE(CKA_TOKEN, is_token) };
	return module.p11->C_GenerateKey(module.session, &mechanism, list, COUNT(list),
	                                 &session_key);
}
static CK_RV run_use(NO_WORDS)
{
	return sign_data(module.session, CKM_SHA256_HMAC, session_key, (CK_BYTE[VALUE_SIZE]){ 0 });
}

/* ---- numbered secret keys */

static atomic_long next_secret;
static long secrets_end;

static const char *label_secret(char label[LABEL_SIZE], long number)
{
	snprintf(label, LABEL_SIZE, "secret-%07ld", number);
	return label;
}

static void *generate_secrets(void *nothing)
{
	char label[LABEL_SIZE];
	CK_SESSION_HANDLE session = module_session(&module);
	CK_OBJECT_HANDLE key;
	for (long number; (number = next_secret++) < secrets_end;)
		module_must(generate_secret(session, label_secret(label, number), &key),
		            "C_GenerateKey");
	return nothing;
}

static CK_RV run_make_secrets(char **words)
{
	next_secret = parse_number(words[0]);
	secrets_end = next_secret + parse_number(words[1]);
	run_threads(parse_number(words[2]), generate_secrets, generate_secrets);
	return CKR_OK;
}

static CK_RV use_secret(long number, CK_BYTE mac[VALUE_SIZE])
{
	char label[LABEL_SIZE];
	CK_OBJECT_HANDLE key;
	CK_RV rv = find_key(CKO_SECRET_KEY, label_secret(label, number), &key);
	return rv == CKR_OK ? sign_data(module.session, CKM_SHA256_HMAC, key, mac) : rv;
}

static CK_RV run_mac(char **words)
{
	CK_BYTE mac[VALUE_SIZE];
	CK_RV rv = use_secret(parse_number(words[0]), mac);
	if (rv == CKR_OK)
		set_result(mac, 32);
	return rv;
}

/* False while the node does not listen or serve yet. Any other error ends the process. */
static bool check_served(CK_RV rv, const char *what)
{
	if (rv == CKR_TOKEN_NOT_PRESENT || rv == CKR_DEVICE_REMOVED)
		return false;
	module_must(rv, what);
	return true;
}

static CK_RV run_use_secrets(char **words)
{
	char label[LABEL_SIZE];
	CK_BYTE mac[VALUE_SIZE];
	CK_OBJECT_HANDLE key;
	long count = parse_number(words[0]);
	unsigned seed = 1;
	if (count < 1)
		return CKR_ARGUMENTS_BAD;
	AWAIT("a search",
	      check_served(find_key(CKO_SECRET_KEY, label_secret(label, count - 1), &key),
	                   "the first search for the newest key"));
	CK_RV rv = use_secret(count - 1, mac);
	if (rv == CKR_OK)
		fprintf(stderr, "%lld\n", read_clock_us(CLOCK_REALTIME) / 1000);
	while (rv == CKR_OK && access(words[1], F_OK) != 0)
		rv = use_secret(rand_r(&seed) % count, mac);
	return rv;
}

/* ---- calls with fixed keys, whose results can be compared between members */

static CK_OBJECT_CLASS secret_class = CKO_SECRET_KEY;
static CK_KEY_TYPE aes_type = CKK_AES;
static CK_ULONG aes_size = 16;
static CK_MECHANISM padded_wrap = { CKM_AES_KEY_WRAP_PAD, NULL, 0 };
/* The length comes last: only a derivation states it. */
static CK_ATTRIBUTE readable[] = { ATTRIBUTE(CKA_CLASS, secret_class),
	                           ATTRIBUTE(CKA_KEY_TYPE, aes_type), ATTRIBUTE(CKA_SENSITIVE, no),
	                           ATTRIBUTE(CKA_EXTRACTABLE, yes),
	                           ATTRIBUTE(CKA_VALUE_LEN, aes_size) };

/* Both keys are imported once in a process. */
static CK_OBJECT_HANDLE import_aes_key(void)
{
	static CK_OBJECT_HANDLE key;
	CK_BYTE value[16] = { 0x2a };
	CK_ATTRIBUTE list[] = { readable[0],
		                readable[1],
		                readable[2],
		                readable[3],
		                ATTRIBUTE(CKA_VALUE, value),
		                ATTRIBUTE(CKA_WRAP, yes),
		                ATTRIBUTE(CKA_UNWRAP, yes),
		                ATTRIBUTE(CKA_ENCRYPT, yes) };
	if (!key)
		module_must(module.p11->C_CreateObject(module.session, list, COUNT(list), &key),
		            "importing the AES key");
	return key;
}

static CK_OBJECT_HANDLE import_ec_key(void)
{
	static CK_OBJECT_HANDLE key;
	CK_OBJECT_CLASS class = CKO_PRIVATE_KEY;
	CK_KEY_TYPE type = CKK_EC;
	CK_BYTE value[32] = { 0x2a };
	CK_ATTRIBUTE list[] = { ATTRIBUTE(CKA_CLASS, class), ATTRIBUTE(CKA_KEY_TYPE, type),
		                ATTRIBUTE(CKA_EC_PARAMS, p256), ATTRIBUTE(CKA_VALUE, value),
		                ATTRIBUTE(CKA_DERIVE, yes) };
	if (!key)
		module_must(module.p11->C_CreateObject(module.session, list, COUNT(list), &key),
		            "importing the EC key");
	return key;
}

static CK_RV read_key_value(CK_OBJECT_HANDLE key)
{
	CK_BYTE value[VALUE_SIZE];
	CK_ATTRIBUTE attribute = ATTRIBUTE(CKA_VALUE, value);
	CK_RV rv = module.p11->C_GetAttributeValue(module.session, key, &attribute, 1);
	if (rv == CKR_OK)
		set_result(value, attribute.ulValueLen);
	return rv;
}

static CK_RV run_wrap(NO_WORDS)
{
	CK_BYTE wrapped[VALUE_SIZE];
	CK_ULONG size = sizeof wrapped;
	CK_OBJECT_HANDLE key = import_aes_key();
	CK_RV rv = module.p11->C_WrapKey(module.session, &padded_wrap, key, key, wrapped, &size);
	if (rv == CKR_OK)
		set_result(wrapped, size);
	return rv;
}

static CK_RV run_unwrap(char **words)
{
	CK_BYTE wrapped[VALUE_SIZE];
	CK_ULONG size = parse_hex(words[0], wrapped);
	CK_OBJECT_HANDLE made;
	CK_RV rv = module.p11->C_UnwrapKey(module.session, &padded_wrap, import_aes_key(), wrapped,
	                                   size, readable, COUNT(readable) - 1, &made);
	return rv == CKR_OK ? read_key_value(made) : rv;
}

/* The peer's point is the curve's generator. */
static CK_RV run_derive(NO_WORDS)
{
	CK_BYTE point[VALUE_SIZE];
	CK_ULONG size =
		parse_hex("046b17d1f2e12c4247f8bce6e563a440f277037d812deb33a0f4a13945d898c296"
	                  "4fe342e2fe1a7f9b8ee7eb4a7c0f9e162bce33576b315ececbb6406837bf51f5",
	                  point);
	CK_ECDH1_DERIVE_PARAMS parameter = { CKD_NULL, 0, NULL, size, point };
	CK_MECHANISM mechanism = { CKM_ECDH1_DERIVE, &parameter, sizeof parameter };
	CK_OBJECT_HANDLE made;
	CK_RV rv = module.p11->C_DeriveKey(module.session, &mechanism, import_ec_key(), readable,
	                                   COUNT(readable), &made);
	return rv == CKR_OK ? read_key_value(made) : rv;
}

static CK_RV run_ctr(char **words)
{
	CK_AES_CTR_PARAMS counter = { 32, { 1, 2, 3, 4, [15] = 5 } };
	CK_BYTE zeros[96] = { 0 }, out[VALUE_SIZE];
	CK_ULONG step = (CK_ULONG)parse_number(words[0]), made = 0, size;
	CK_RV rv = module.p11->C_EncryptInit(
		module.session, &(CK_MECHANISM){ CKM_AES_CTR, &counter, sizeof counter },
		import_aes_key());
	for (CK_ULONG at = 0; rv == CKR_OK && at < sizeof zeros; at += step, made += size) {
		size = sizeof out - made;
		rv = module.p11->C_EncryptUpdate(
			module.session, zeros, step < sizeof zeros - at ? step : sizeof zeros - at,
			out + made, &size);
	}
	size = sizeof out - made;
	if (rv == CKR_OK)
		rv = module.p11->C_EncryptFinal(module.session, out + made, &size);
	if (rv == CKR_OK)
		set_result(out, made + size);
	return rv;
}

/* ---- the interpreter */

static const struct command {
	const char *name;
	size_t word_count;
	CK_RV (*run)(char **words);
} commands[] = {
	{ "make", 1, run_make },       /* LABEL: generates a P-256 pair */
	{ "sign", 1, run_sign },       /* LABEL */
	{ "destroy", 1, run_destroy }, /* LABEL: the private key */
	{ "count", 1, run_count },     /* LABEL: gives the number of private keys with it */
	{ "copy", 2, run_copy },       /* LABEL NEW-LABEL: a session copy of the private key */
	{ "synchronize", 1, run_synchronize }, /* wait|once */
	{ "in-backup", 1, run_in_backup },     /* LABEL: gives unknown, lacks, older or has */
	/* LABEL THREADS: they sign while an RSA-4096 session pair is generated; gives the number of
	 * signatures */
	{ "sign-beside", 2, run_sign_beside },
	{ "login", 2, run_login }, /* user|so PIN */
	{ "logout", 0, run_logout },
	{ "set-pin", 2, run_set_pin },   /* OLD NEW */
	{ "init-pin", 1, run_init_pin }, /* PIN */
	{ "key", 0, run_key },           /* generates a private session key */
	{ "use", 0, run_use },           /* signs with that key */
	/* token|session: generates a key without CKA_PRIVATE for `use` */
	{ "public-secret", 1, run_public_secret },
	/* FIRST COUNT THREADS: generates numbered secret keys */
	{ "make-secrets", 3, run_make_secrets },
	{ "mac", 1, run_mac }, /* NUMBER: gives an HMAC by that key */
	/* COUNT STOP: the first search that is served must find the newest key. Prints the Unix
	 * time in ms on stderr when that key has worked, and uses random ones until the file STOP
	 * exists. */
	{ "use-secrets", 2, run_use_secrets },
	{ "wrap", 0, run_wrap },     /* gives a fixed AES key, wrapped with itself */
	{ "unwrap", 1, run_unwrap }, /* HEX: gives the key's value */
	{ "derive", 0, run_derive }, /* gives an AES key from ECDH with fixed keys */
	/* SIZE: gives 96 bytes of the fixed key's AES-CTR key stream, made in parts of this size */
	{ "ctr", 1, run_ctr },
};

/* A line that is no command ends the process, so that a mistake in a test never counts as an
 * expected error. */
static CK_RV run_line(char *line)
{
	char *words[WORDS_MAX + 1];
	size_t count = 0;
	for (char *word = strtok(line, " \n"); word && count < COUNT(words);
	     word = strtok(NULL, " \n"))
		words[count++] = word;
	result[0] = '\0';
	for (size_t i = 0; i < COUNT(commands); i++)
		if (count && count - 1 == commands[i].word_count &&
		    strcmp(words[0], commands[i].name) == 0)
			return commands[i].run(words + 1);
	fprintf(stderr, "teller: unknown command, or wrong number of words: %s\n", line);
	exit(2);
}

static void run_input(void)
{
	char line[512];
	printf("ready\n");
	while (fgets(line, sizeof line, stdin)) {
		long long began_us = read_clock_us(CLOCK_MONOTONIC);
		CK_RV rv = run_line(line);
		printf("0x%lx %lld %lld %s\n", rv, began_us, read_clock_us(CLOCK_MONOTONIC),
		       result[0] ? result : "-");
	}
}

static void load_only_slot(CK_BBOOL needs_token)
{
	CK_ULONG count = 1;
	module_load(&module);
	module_must(module.p11->C_GetSlotList(needs_token, &module.slot, &count), "C_GetSlotList");
	module_must(count == 1 ? CKR_OK : CKR_TOKEN_NOT_PRESENT, "the only slot");
}

static void open_slot(const char *option)
{
	const char *pin = getenv("CRATON_PIN");
	CK_FLAGS flags = CKF_SERIAL_SESSION | CKF_RW_SESSION;
	if (!option) {
		module_open(&module);
	} else if (strcmp(option, "--public") == 0) {
		load_only_slot(CK_TRUE);
		module.session = module_session(&module);
	} else if (strcmp(option, "--patient") == 0 && pin) {
		load_only_slot(CK_FALSE);
		AWAIT("a session", check_served(module.p11->C_OpenSession(module.slot, flags, NULL,
		                                                          NULL, &module.session),
		                                "C_OpenSession"));
		AWAIT("a login",
		      check_served(module.p11->C_Login(module.session, CKU_USER, TEXT(pin)),
		                   "C_Login"));
	} else {
		fprintf(stderr,
		        "usage: CRATON_PIN=PIN teller [--public | --patient] [COMMAND...]\n");
		exit(2);
	}
}

int main(int argc, char **argv)
{
	bool has_option = argc > 1 && argv[1][0] == '-';
	char **lines = argv + 1 + has_option;
	setvbuf(stdout, NULL, _IOLBF, 0);
	open_slot(has_option ? argv[1] : NULL);
	if (!*lines)
		run_input();
	for (; *lines; lines++) {
		module_must(run_line(*lines), *lines);
		if (result[0])
			printf("%s\n", result);
	}
	module_must(module.p11->C_Finalize(NULL), "C_Finalize");
	return 0;
}
