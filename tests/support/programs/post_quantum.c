/* post-quantum-program STEP [LABEL]: an application of the 3.2 interface. The module, slot and PIN
 * come from the environment (scripts/benchmarks/module.h).
 *
 *   rules                 attribute rules, import and wrapping
 *   make [LABEL]          a token pair of each algorithm; without a label, a session pair
 *   use LABEL             signs, verifies, encapsulates and decapsulates with these pairs
 *   lose-reply LABEL      encapsulates a token key; the first reply is lost
 *   lose-member LABEL     the same; all replies of the first member are lost */
#undef _FORTIFY_SOURCE /* it defines recv */
#include "common/base/array.h"
#include "scripts/benchmarks/module.h"
#include <dlfcn.h>
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#define ATTRIBUTE(type, value) ((CK_ATTRIBUTE){ type, &(value), sizeof(value) })
#define EXPECT(wanted, call) expect_number(__LINE__, #call, call, wanted)
#define SECRET_SIZE 32
#define CIPHERTEXT_SIZE 1088

static const struct algorithm {
	CK_KEY_TYPE type;
	CK_MECHANISM_TYPE generation, mechanism;
	CK_ULONG set, public_size, output_size;
} algorithms[] = {
	{ CKK_ML_KEM, CKM_ML_KEM_KEY_PAIR_GEN, CKM_ML_KEM, CKP_ML_KEM_768, 1184, CIPHERTEXT_SIZE },
	{ CKK_ML_DSA, CKM_ML_DSA_KEY_PAIR_GEN, CKM_ML_DSA, CKP_ML_DSA_65, 1952, 3309 },
	{ CKK_SLH_DSA, CKM_SLH_DSA_KEY_PAIR_GEN, CKM_SLH_DSA, CKP_SLH_DSA_SHA2_128F, 32, 17088 },
}, *const ml_kem = &algorithms[0], *const ml_dsa = &algorithms[1];

struct output {
	CK_BYTE data[17088];
	CK_ULONG size;
};

static struct module module;
static CK_FUNCTION_LIST_3_2 *p11;
static CK_SESSION_HANDLE session;
static CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
static CK_OBJECT_CLASS private_class = CKO_PRIVATE_KEY, secret_class = CKO_SECRET_KEY;
static CK_MECHANISM kem = { CKM_ML_KEM, NULL, 0 };
static CK_BYTE message[] = "a message in two parts";

static void expect_number(int line, const char *call, CK_ULONG got, CK_ULONG wanted)
{
	if (got == wanted)
		return;
	fprintf(stderr, "line %d: %s is 0x%lx, not 0x%lx\n", line, call, got, wanted);
	exit(1);
}

/* ---- keys */

static CK_ULONG read_attribute(CK_OBJECT_HANDLE key, CK_ATTRIBUTE attribute)
{
	EXPECT(CKR_OK, p11->C_GetAttributeValue(session, key, &attribute, 1));
	return attribute.ulValueLen;
}

static CK_ULONG read_number(CK_OBJECT_HANDLE key, CK_ATTRIBUTE_TYPE type)
{
	CK_ULONG number = 0;
	read_attribute(key, ATTRIBUTE(type, number));
	return number;
}

static CK_ATTRIBUTE make_label(char *label)
{
	return (CK_ATTRIBUTE){ CKA_LABEL, label, strlen(label) };
}

/* A token pair if it has a label; otherwise a session pair whose private key is extractable. */
static CK_RV generate_pair(const struct algorithm *algorithm, CK_ULONG set, char *label,
                           struct module_pair *out)
{
	bool is_kem = algorithm == ml_kem;
	CK_BBOOL is_token = *label != '\0', is_extractable = !is_token;
	CK_ATTRIBUTE public[] = { make_label(label), ATTRIBUTE(CKA_TOKEN, is_token),
		                  ATTRIBUTE(is_kem ? CKA_ENCAPSULATE : CKA_VERIFY, yes),
		                  ATTRIBUTE(CKA_PARAMETER_SET, set) };
	CK_ATTRIBUTE private[] = { make_label(label), ATTRIBUTE(CKA_TOKEN, is_token),
		                   ATTRIBUTE(is_kem ? CKA_DECAPSULATE : CKA_SIGN, yes),
		                   ATTRIBUTE(CKA_SENSITIVE, yes),
		                   ATTRIBUTE(CKA_EXTRACTABLE, is_extractable) };
	return p11->C_GenerateKeyPair(session, &(CK_MECHANISM){ algorithm->generation, NULL, 0 },
	                              public, COUNT(public) - (set == 0), private, COUNT(private),
	                              &out->public_key, &out->private_key);
}

/* There must be exactly one. */
static CK_OBJECT_HANDLE find_key(CK_OBJECT_CLASS class, CK_KEY_TYPE type, char *label)
{
	CK_ATTRIBUTE wanted[] = { ATTRIBUTE(CKA_CLASS, class), ATTRIBUTE(CKA_KEY_TYPE, type),
		                  make_label(label) };
	CK_OBJECT_HANDLE found[2] = { 0 };
	CK_ULONG count = 0;
	EXPECT(CKR_OK, p11->C_FindObjectsInit(session, wanted, COUNT(wanted)));
	EXPECT(CKR_OK, p11->C_FindObjects(session, found, COUNT(found), &count));
	EXPECT(CKR_OK, p11->C_FindObjectsFinal(session));
	EXPECT(1, count);
	return found[0];
}

static struct module_pair find_pair(const struct algorithm *algorithm, char *label)
{
	return (struct module_pair){ find_key(CKO_PUBLIC_KEY, algorithm->type, label),
		                     find_key(CKO_PRIVATE_KEY, algorithm->type, label) };
}

/* ---- signatures */

static void sign_message(CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key, struct output *out)
{
	EXPECT(CKR_OK, p11->C_SignInit(session, mechanism, key));
	EXPECT(CKR_OK, p11->C_Sign(session, message, sizeof message, NULL, &out->size));
	EXPECT(true, out->size <= sizeof out->data);
	EXPECT(CKR_OK, p11->C_Sign(session, message, sizeof message, out->data, &out->size));
}

static CK_RV verify_in_parts(CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key,
                             struct output *signature)
{
	EXPECT(CKR_OK, p11->C_VerifySignatureInit(session, mechanism, key, signature->data,
	                                          signature->size));
	EXPECT(CKR_OK, p11->C_VerifySignatureUpdate(session, message, 5));
	EXPECT(CKR_OK, p11->C_VerifySignatureUpdate(session, message + 5, sizeof message - 5));
	return p11->C_VerifySignatureFinal(session);
}

static void check_signatures(const struct algorithm *algorithm, struct module_pair pair)
{
	static struct output first, second;
	CK_BYTE context[] = "context";
	CK_SIGN_ADDITIONAL_CONTEXT parameter = { CKH_DETERMINISTIC_REQUIRED, context,
		                                 sizeof context };
	CK_MECHANISM with_context = { algorithm->mechanism, &parameter, sizeof parameter },
		     plain = { algorithm->mechanism, NULL, 0 };
	sign_message(&with_context, pair.private_key, &first);
	EXPECT(algorithm->output_size, first.size);
	EXPECT(CKR_OK, verify_in_parts(&with_context, pair.public_key, &first));
	EXPECT(CKR_SIGNATURE_INVALID, verify_in_parts(&plain, pair.public_key, &first));

	EXPECT(CKR_OK, p11->C_SignInit(session, &with_context, pair.private_key));
	EXPECT(CKR_OK, p11->C_SignUpdate(session, message, 9));
	EXPECT(CKR_OK, p11->C_SignUpdate(session, message + 9, sizeof message - 9));
	second.size = sizeof second.data;
	EXPECT(CKR_OK, p11->C_SignFinal(session, second.data, &second.size));
	EXPECT(true, memcmp(first.data, second.data, first.size) == 0);

	parameter.hedgeVariant = CKH_HEDGE_REQUIRED;
	sign_message(&with_context, pair.private_key, &second);
	EXPECT(true, memcmp(first.data, second.data, first.size) != 0);
	EXPECT(CKR_OK, p11->C_VerifyInit(session, &with_context, pair.public_key));
	EXPECT(CKR_OK, p11->C_Verify(session, message, sizeof message, second.data, second.size));
}

/* ---- key encapsulation */

/* Makes a readable secret: a token key if it has a label. */
static CK_RV encapsulate_secret(CK_OBJECT_HANDLE public_key, char *label, CK_BYTE *ciphertext,
                                CK_ULONG *size, CK_OBJECT_HANDLE *out)
{
	CK_BBOOL is_token = *label != '\0';
	CK_KEY_TYPE type = CKK_AES;
	CK_ULONG length = SECRET_SIZE;
	CK_ATTRIBUTE list[] = { ATTRIBUTE(CKA_CLASS, secret_class), ATTRIBUTE(CKA_KEY_TYPE, type),
		                ATTRIBUTE(CKA_VALUE_LEN, length),   make_label(label),
		                ATTRIBUTE(CKA_TOKEN, is_token),     ATTRIBUTE(CKA_SENSITIVE, no),
		                ATTRIBUTE(CKA_EXTRACTABLE, yes) };
	return p11->C_EncapsulateKey(session, &kem, public_key, list, COUNT(list), ciphertext, size,
	                             out);
}

/* The template has no length, which one of the tokens needs. */
static bool is_ciphertext_of(CK_OBJECT_HANDLE secret, CK_BYTE ciphertext[CIPHERTEXT_SIZE],
                             CK_OBJECT_HANDLE private_key)
{
	CK_BYTE sent[SECRET_SIZE] = { 0 }, received[SECRET_SIZE] = { 0 };
	CK_KEY_TYPE type = CKK_GENERIC_SECRET;
	CK_ATTRIBUTE list[] = { ATTRIBUTE(CKA_CLASS, secret_class), ATTRIBUTE(CKA_KEY_TYPE, type),
		                ATTRIBUTE(CKA_SENSITIVE, no), ATTRIBUTE(CKA_EXTRACTABLE, yes) };
	CK_OBJECT_HANDLE decapsulated = 0;
	EXPECT(CKR_OK, p11->C_DecapsulateKey(session, &kem, private_key, list, COUNT(list),
	                                     ciphertext, CIPHERTEXT_SIZE, &decapsulated));
	EXPECT(SECRET_SIZE, read_attribute(secret, ATTRIBUTE(CKA_VALUE, sent)));
	EXPECT(SECRET_SIZE, read_attribute(decapsulated, ATTRIBUTE(CKA_VALUE, received)));
	return memcmp(sent, received, SECRET_SIZE) == 0;
}

static void check_encapsulation(struct module_pair pair)
{
	CK_BYTE ciphertext[CIPHERTEXT_SIZE] = { 0 };
	CK_ULONG size = sizeof ciphertext;
	CK_OBJECT_HANDLE secret = 0;
	EXPECT(CKR_OK, encapsulate_secret(pair.public_key, "", ciphertext, &size, &secret));
	EXPECT(true, is_ciphertext_of(secret, ciphertext, pair.private_key));
	ciphertext[0] ^= 1;
	EXPECT(false, is_ciphertext_of(secret, ciphertext, pair.private_key));
}

static void use_pair(const struct algorithm *algorithm, struct module_pair pair)
{
	EXPECT(algorithm->set, read_number(pair.private_key, CKA_PARAMETER_SET));
	if (algorithm == ml_kem)
		check_encapsulation(pair);
	else
		check_signatures(algorithm, pair);
}

/* ---- lost replies */

static struct {
	enum { LOSE_NOTHING, LOSE_REPLY, LOSE_MEMBER } plan;
	pid_t node; /* sender of the first lost reply; 0: none was lost */
	CK_BYTE ciphertext[CIPHERTEXT_SIZE];
} loss;

/* Replaces the C library's function for the PKCS#11 library. A reply with a ciphertext is sent
 * after the commit; its connection breaks here. */
/* Those of glibc are reserved. */
/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
__attribute__((visibility("default"))) ssize_t recv(int fd, void *data, size_t size, int flags)
{
	/* the tag of Created.ciphertext, and CIPHERTEXT_SIZE */
	static const CK_BYTE field[] = { 0xaa, 0x0a, 0xc0, 0x08 };
	struct ucred peer = { .pid = 0 };
	ssize_t got = recvfrom(fd, data, size, flags, NULL, NULL);
	const CK_BYTE *found = got > CIPHERTEXT_SIZE ? memmem(data, (size_t)got - CIPHERTEXT_SIZE,
	                                                      field, sizeof field)
	                                             : NULL;
	if (!found || loss.plan == LOSE_NOTHING ||
	    getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){ sizeof peer }) != 0)
		return got;
	if (!loss.node) {
		loss.node = peer.pid;
		memcpy(loss.ciphertext, found + sizeof field, CIPHERTEXT_SIZE);
	} else if (loss.plan == LOSE_REPLY || loss.node != peer.pid) {
		return got;
	}
	shutdown(fd, SHUT_RDWR);
	errno = ECONNRESET;
	return -1;
}

static void check_retry(char *pair_label, char *label, bool loses_member)
{
	struct module_pair pair = find_pair(ml_kem, pair_label);
	CK_BYTE ciphertext[CIPHERTEXT_SIZE] = { 0 };
	CK_OBJECT_HANDLE secret = 0;
	CK_ULONG size = 0;
	EXPECT(CKR_OK, encapsulate_secret(pair.public_key, label, NULL, &size, &secret));
	size--;
	EXPECT(CKR_BUFFER_TOO_SMALL,
	       encapsulate_secret(pair.public_key, label, ciphertext, &size, &secret));
	EXPECT(CIPHERTEXT_SIZE, size);
	loss.plan = loses_member ? LOSE_MEMBER : LOSE_REPLY;
	EXPECT(CKR_OK, encapsulate_secret(pair.public_key, label, ciphertext, &size, &secret));
	loss.plan = LOSE_NOTHING;
	EXPECT(true, loss.node != 0);
	EXPECT(true, memcmp(loss.ciphertext, ciphertext, sizeof ciphertext) == 0);
	EXPECT(secret, find_key(CKO_SECRET_KEY, CKK_AES, label));
	EXPECT(true, is_ciphertext_of(secret, ciphertext, pair.private_key));
}

/* ---- rules */

static CK_OBJECT_HANDLE wrap_and_unwrap(CK_OBJECT_HANDLE key, CK_KEY_TYPE type)
{
	static struct output wrapped;
	CK_MECHANISM padded_wrap = { CKM_AES_KEY_WRAP_PAD, NULL, 0 };
	CK_ULONG length = 32;
	CK_OBJECT_HANDLE wrapping_key = 0, unwrapped = 0;
	CK_ATTRIBUTE wrapping[] = { ATTRIBUTE(CKA_VALUE_LEN, length), ATTRIBUTE(CKA_WRAP, yes),
		                    ATTRIBUTE(CKA_UNWRAP, yes) };
	CK_ATTRIBUTE list[] = { ATTRIBUTE(CKA_CLASS, private_class), ATTRIBUTE(CKA_KEY_TYPE, type),
		                ATTRIBUTE(type == CKK_ML_KEM ? CKA_DECAPSULATE : CKA_SIGN, yes) };
	wrapped.size = sizeof wrapped.data;
	EXPECT(CKR_OK, p11->C_GenerateKey(session, &(CK_MECHANISM){ CKM_AES_KEY_GEN, NULL, 0 },
	                                  wrapping, COUNT(wrapping), &wrapping_key));
	EXPECT(CKR_OK, p11->C_WrapKey(session, &padded_wrap, wrapping_key, key, wrapped.data,
	                              &wrapped.size));
	EXPECT(CKR_OK, p11->C_UnwrapKey(session, &padded_wrap, wrapping_key, wrapped.data,
	                                wrapped.size, list, COUNT(list), &unwrapped));
	return unwrapped;
}

static void check_pair_rules(const struct algorithm *algorithm)
{
	static struct output value, info;
	struct module_pair pair = { 0 };
	CK_ULONG other_set = algorithm->set - 1;
	EXPECT(CKR_TEMPLATE_INCOMPLETE, generate_pair(algorithm, 0, "", &pair));
	EXPECT(CKR_PARAMETER_SET_NOT_SUPPORTED, generate_pair(algorithm, 99, "", &pair));
	EXPECT(CKR_OK, generate_pair(algorithm, algorithm->set, "", &pair));
	EXPECT(CKR_ATTRIBUTE_SENSITIVE,
	       p11->C_GetAttributeValue(session, pair.private_key,
	                                &ATTRIBUTE(CKA_VALUE, value.data), 1));
	if (algorithm->type != CKK_SLH_DSA)
		EXPECT(CKR_ATTRIBUTE_SENSITIVE,
		       p11->C_GetAttributeValue(session, pair.private_key,
		                                &ATTRIBUTE(CKA_SEED, value.data), 1));
	EXPECT(CKR_ATTRIBUTE_READ_ONLY,
	       p11->C_SetAttributeValue(session, pair.public_key,
	                                &ATTRIBUTE(CKA_PARAMETER_SET, other_set), 1));

	value.size = read_attribute(pair.public_key, ATTRIBUTE(CKA_VALUE, value.data));
	info.size = read_attribute(pair.private_key, ATTRIBUTE(CKA_PUBLIC_KEY_INFO, info.data));
	EXPECT(algorithm->public_size, value.size);
	EXPECT(true, info.size > value.size && memcmp(info.data + info.size - value.size,
	                                              value.data, value.size) == 0);

	pair.private_key = wrap_and_unwrap(pair.private_key, algorithm->type);
	use_pair(algorithm, pair);
}

static void check_encapsulation_rules(void)
{
	CK_BYTE ciphertext[CIPHERTEXT_SIZE] = { 0 };
	CK_ULONG size = sizeof ciphertext;
	CK_OBJECT_HANDLE secret = 0;
	struct module_pair pair = { 0 };
	EXPECT(CKR_OK, generate_pair(ml_kem, ml_kem->set, "", &pair));
	EXPECT(CKR_WRAPPED_KEY_LEN_RANGE,
	       p11->C_DecapsulateKey(session, &kem, pair.private_key, NULL, 0, ciphertext, size - 1,
	                             &secret));
	EXPECT(CKR_OK, p11->C_SetAttributeValue(session, pair.public_key,
	                                        &ATTRIBUTE(CKA_ENCAPSULATE, no), 1));
	EXPECT(CKR_OK, p11->C_SetAttributeValue(session, pair.private_key,
	                                        &ATTRIBUTE(CKA_DECAPSULATE, no), 1));
	EXPECT(CKR_KEY_FUNCTION_NOT_PERMITTED,
	       encapsulate_secret(pair.public_key, "", ciphertext, &size, &secret));
	EXPECT(CKR_KEY_FUNCTION_NOT_PERMITTED,
	       p11->C_DecapsulateKey(session, &kem, pair.private_key, NULL, 0, ciphertext, size,
	                             &secret));
}

/* A token key that is imported from a seed, and a session key with the value that this gives, make
 * the same deterministic signature. The script searches the nodes' files for the seed. */
static void check_import(void)
{
	static struct output value, first, second;
	CK_BYTE seed[32];
	CK_KEY_TYPE type = ml_dsa->type;
	CK_ULONG set = ml_dsa->set;
	CK_OBJECT_HANDLE from_seed = 0, from_value = 0;
	CK_SIGN_ADDITIONAL_CONTEXT parameter = { CKH_DETERMINISTIC_REQUIRED, NULL, 0 };
	CK_MECHANISM mechanism = { CKM_ML_DSA, &parameter, sizeof parameter };
	CK_ATTRIBUTE list[] = {
		ATTRIBUTE(CKA_SEED, seed),       ATTRIBUTE(CKA_CLASS, private_class),
		ATTRIBUTE(CKA_KEY_TYPE, type),   ATTRIBUTE(CKA_PARAMETER_SET, set),
		ATTRIBUTE(CKA_SIGN, yes),        ATTRIBUTE(CKA_SENSITIVE, no),
		ATTRIBUTE(CKA_EXTRACTABLE, yes), ATTRIBUTE(CKA_TOKEN, yes)
	};
	memset(seed, 'S', sizeof seed);
	EXPECT(CKR_OK, p11->C_CreateObject(session, list, COUNT(list), &from_seed));
	list[0] = (CK_ATTRIBUTE){ CKA_VALUE, value.data,
		                  read_attribute(from_seed, ATTRIBUTE(CKA_VALUE, value.data)) };
	EXPECT(CKR_OK, p11->C_CreateObject(session, list, COUNT(list) - 1, &from_value));
	sign_message(&mechanism, from_seed, &first);
	sign_message(&mechanism, from_value, &second);
	EXPECT(true, memcmp(first.data, second.data, first.size) == 0);
}

/* ---- steps */

static void open_interface(void)
{
	CK_INTERFACE *interface = NULL;
	module_open(&module);
	CK_C_GetInterface get = (CK_C_GetInterface)dlsym(
		dlopen(getenv("CRATON_MODULE"), RTLD_NOW | RTLD_NOLOAD), "C_GetInterface");
	if (!get || get(NULL, &(CK_VERSION){ 3, 2 }, &interface, 0) != CKR_OK) {
		fprintf(stderr, "the module has no 3.2 interface\n");
		exit(1);
	}
	p11 = interface->pFunctionList;
	session = module.session;
}

static void run_step(const char *step, char *label, const struct algorithm *algorithm)
{
	struct module_pair pair;
	if (strcmp(step, "make") == 0)
		EXPECT(CKR_OK, generate_pair(algorithm, algorithm->set, label, &pair));
	else if (strcmp(step, "use") == 0)
		use_pair(algorithm, find_pair(algorithm, label));
	else
		check_pair_rules(algorithm);
}

int main(int count, char **words)
{
	if (count < 2)
		return 2;
	char *step = words[1], *label = count > 2 ? words[2] : "";
	open_interface();
	if (strncmp(step, "lose-", 5) == 0)
		check_retry(label, step, strcmp(step, "lose-member") == 0);
	else
		for (size_t i = 0; i < COUNT(algorithms); i++)
			run_step(step, label, &algorithms[i]);
	if (strcmp(step, "rules") == 0) {
		check_encapsulation_rules();
		check_import();
	}
	module_close(&module);
	return 0;
}
