/* The functions of PKCS#11 3.2, and its requests in a cluster where not every member can serve
 * them. */
#include "ha/inability.h"
#include "tests/unit/pkcs11/module.h"
#include <stdio.h>

#define BODY(name) CRATON__REQUEST__BODY_##name
#define CIPHERTEXT_SIZE 1088 /* ML-KEM-768 */
#define SIGNATURE_SIZE 3309  /* ML-DSA-65 */

static CK_MECHANISM hmac = { CKM_SHA256_HMAC, NULL, 0 }, ml_kem = { CKM_ML_KEM, NULL, 0 },
		    ml_dsa = { CKM_ML_DSA, NULL, 0 };
static CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
static CK_BYTE data[] = "two parts", out[4096];

/* ---- nodes that add the post-quantum mechanisms to the toy */

static struct node {
	atomic_bool offers_less, is_unable;
	atomic_uint requests; /* only those that need a token with these mechanisms */
} nodes[NODES_MAX];
static atomic_size_t ciphertext_size;
static struct {
	size_t size;
	uint8_t last;
	uint8_t aad;
} unwrapped; /* from the last UnwrapKey */

static void add_mechanisms(struct fake_call *call, Craton__MechanismListReply *body)
{
	static const CK_ULONG added[][2] = {
		{ CKM_ML_KEM_KEY_PAIR_GEN, CKF_GENERATE_KEY_PAIR },
		{ CKM_ML_KEM, CKF_ENCAPSULATE | CKF_DECAPSULATE },
		{ CKM_ML_DSA_KEY_PAIR_GEN, CKF_GENERATE_KEY_PAIR },
		{ CKM_ML_DSA, CKF_SIGN | CKF_VERIFY },
	};
	Craton__MechanismInfo **list =
		fake_alloc(call, (body->n_list + COUNT(added)) * sizeof(Craton__MechanismInfo *));
	for (size_t i = 0; i < body->n_list; i++) {
		list[i] = body->list[i];
		list[i]->flags |= list[i]->type == CKM_AES_GCM    ? CKF_UNWRAP
		                  : list[i]->type == CKM_RSA_PKCS ? CKF_ENCAPSULATE
		                                                  : 0;
	}
	for (size_t i = 0; i < COUNT(added); i++) {
		Craton__MechanismInfo *info = list[body->n_list++] = fake_alloc(call, sizeof *info);
		craton__mechanism_info__init(info);
		info->type = added[i][0];
		info->flags = added[i][1];
	}
	body->list = list;
}

static void answer_kem(struct fake_call *call, const Craton__Request *request, Craton__Reply *reply)
{
	bool encapsulates = request->body_case == BODY(ENCAPSULATE_KEY);
	Craton__Request derivation = *request;
	Craton__DeriveKey body = CRATON__DERIVE_KEY__INIT;
	body.base_key = encapsulates ? request->encapsulate_key->public_key
	                             : request->decapsulate_key->private_key;
	body.mechanism = encapsulates ? request->encapsulate_key->mechanism
	                              : request->decapsulate_key->mechanism;
	body.attributes = encapsulates ? request->encapsulate_key->attributes
	                               : request->decapsulate_key->attributes;
	body.n_attributes = encapsulates ? request->encapsulate_key->n_attributes
	                                 : request->decapsulate_key->n_attributes;
	derivation.body_case = BODY(DERIVE_KEY);
	derivation.derive_key = &body;
	toy_answer(&module.toy, call, &derivation, reply);
	if (encapsulates && reply->body_case == CRATON__REPLY__BODY_CREATED)
		reply->created->ciphertext = (ProtobufCBinaryData){
			ciphertext_size,
			memset(fake_alloc(call, ciphertext_size), 'c', ciphertext_size)
		};
}

static bool needs_new_token(const Craton__Request *request)
{
	if (request->body_case == BODY(CRYPT))
		return request->crypt->mechanism && request->crypt->mechanism->type == CKM_ML_DSA;
	return request->body_case == BODY(ENCAPSULATE_KEY) ||
	       request->body_case == BODY(DECAPSULATE_KEY) ||
	       request->body_case == BODY(GENERATE_KEY_PAIR);
}

static void answer_node(void *context, struct fake_call *call, const Craton__Request *request,
                        Craton__Reply *reply)
{
	struct node *node = context;
	node->requests += needs_new_token(request);
	if (needs_new_token(request) && node->is_unable)
		reply->fault = CRATON__FAULT__FAULT_UNABLE;
	else if (request->body_case == BODY(ENCAPSULATE_KEY) ||
	         request->body_case == BODY(DECAPSULATE_KEY))
		answer_kem(call, request, reply);
	else
		toy_answer(&module.toy, call, request, reply);
	if (reply->body_case == CRATON__REPLY__BODY_MECHANISM_LIST && !node->offers_less)
		add_mechanisms(call, reply->mechanism_list);
	if (request->body_case == BODY(UNWRAP_KEY)) {
		unwrapped.size = request->unwrap_key->wrapped.len;
		unwrapped.last = request->unwrap_key->wrapped.data[unwrapped.size - 1];
		unwrapped.aad = request->unwrap_key->mechanism->gcm->aad.data[0];
	}
}

/* `kind`: 'n' for a node with all mechanisms, 'l' for one that offers less, 'u' for one whose token
 * is unable. */
static void restart_node(size_t n, char kind)
{
	static const char *const names[] = { "a", "b", "c" };
	char path[64];
	snprintf(path, sizeof path, "%s/%s.sock", module.folder, names[n]);
	if (module.nodes[n])
		node_stop(n);
	nodes[n].offers_less = kind == 'l';
	nodes[n].is_unable = kind == 'u';
	nodes[n].requests = 0;
	module.nodes[n] = fake_node_start(names[n], path, answer_node, &nodes[n]);
}

static CK_SESSION_HANDLE start_cluster(const char *kinds)
{
	ciphertext_size = CIPHERTEXT_SIZE;
	module_prepare(strlen(kinds), "");
	for (size_t i = 0; kinds[i]; i++)
		restart_node(i, kinds[i]);
	EXPECT(C_Initialize(NULL), CKR_OK);
	CK_SESSION_HANDLE session = open_session(RW);
	EXPECT(login(session, CKU_USER, TOY_PIN), CKR_OK);
	return session;
}

struct pair {
	CK_OBJECT_HANDLE public_key, private_key;
};

static struct pair make_pair(CK_SESSION_HANDLE s, CK_MECHANISM_TYPE generation)
{
	struct pair pair = { 0, 0 };
	CK_ULONG set = CKP_ML_KEM_768; /* CKP_ML_DSA_65 has the same value */
	CK_ATTRIBUTE wanted[] = { { CKA_PARAMETER_SET, &set, sizeof set }, { CKA_TOKEN, &yes, 1 } };
	EXPECT(C_GenerateKeyPair(s, &(CK_MECHANISM){ generation, NULL, 0 }, wanted, 2, wanted, 2,
	                         &pair.public_key, &pair.private_key),
	       CKR_OK);
	return pair;
}

static CK_RV encapsulate_with(CK_SESSION_HANDLE s, CK_OBJECT_HANDLE public_key)
{
	CK_OBJECT_HANDLE key;
	return C_EncapsulateKey(s, &ml_kem, public_key, NULL, 0, out, &(CK_ULONG){ sizeof out },
	                        &key);
}

static CK_RV sign_with(CK_SESSION_HANDLE s, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
	CK_RV rv = C_SignInit(s, mechanism, key);
	return rv == CKR_OK ? C_Sign(s, data, sizeof data, out, &(CK_ULONG){ sizeof out }) : rv;
}

/* The MAC of `data` is in `out` afterwards. */
static CK_OBJECT_HANDLE make_mac(CK_SESSION_HANDLE s)
{
	CK_OBJECT_HANDLE key = CK_INVALID_HANDLE;
	EXPECT(C_GenerateKey(s, &(CK_MECHANISM){ CKM_GENERIC_SECRET_KEY_GEN, NULL, 0 }, NULL, 0,
	                     &key),
	       CKR_OK);
	EXPECT(sign_with(s, &hmac, key), CKR_OK);
	return key;
}

/* ---- the interface */

static void list_of_3_2_is_complete_and_has_no_asynchronous_calls(void)
{
	CK_INTERFACE *interface = NULL;
	CK_INFO info;
	CK_FLAGS flags = 1;
	CK_SESSION_HANDLE s = module_start(), other;
	EXPECT(C_GetInterface(NULL, &(CK_VERSION){ 3, 2 }, &interface, 0), CKR_OK);
	CK_FUNCTION_LIST_3_2 *list = interface->pFunctionList;
	void *const *functions = (void *const *)&list->C_Initialize;
	for (int i = 0; i < 104; i++)
		CU_ASSERT_PTR_NOT_NULL(functions[i]);
	EXPECT(list->C_GetInfo(&info), CKR_OK);
	CHECK_EQUAL(100 * info.cryptokiVersion.major + info.cryptokiVersion.minor, 302);
	EXPECT(list->C_OpenSession(SLOT, RO | CKF_ASYNC_SESSION, NULL, NULL, &other),
	       CKR_SESSION_ASYNC_NOT_SUPPORTED);
	EXPECT(list->C_OpenSession(SLOT, RO, NULL, NULL, &other), CKR_OK);
	EXPECT(C_OpenSession(SLOT, RO | CKF_ASYNC_SESSION, NULL, NULL, &other), CKR_OK);
	EXPECT(list->C_AsyncComplete(s, BYTES("C_Sign"), NULL), CKR_FUNCTION_NOT_SUPPORTED);
	EXPECT(list->C_AsyncGetID(s, BYTES("C_Sign"), &other), CKR_FUNCTION_NOT_SUPPORTED);
	EXPECT(list->C_AsyncJoin(77777, BYTES("C_Sign"), 1, NULL, 0), CKR_SESSION_HANDLE_INVALID);
	EXPECT(list->C_GetSessionValidationFlags(s, 2, &flags), CKR_ARGUMENTS_BAD);
	EXPECT(list->C_GetSessionValidationFlags(s, CKS_LAST_VALIDATION_OK, NULL),
	       CKR_ARGUMENTS_BAD);
	EXPECT(list->C_GetSessionValidationFlags(s, CKS_LAST_VALIDATION_OK, &flags), CKR_OK);
	CHECK_EQUAL(flags, 0);
	module_stop();
}

static void verification_keeps_a_copy_of_its_signature(void)
{
	CK_SESSION_HANDLE s = module_start(), other = open_session(RO);
	CK_OBJECT_HANDLE key = make_mac(s);
	CK_BYTE state[64];
	CK_ULONG size = sizeof state;
	EXPECT(C_VerifySignatureInit(s, &hmac, key, out, 32), CKR_OK);
	out[0] ^= 1;
	EXPECT(C_VerifySignatureUpdate(s, data, 4), CKR_OK);
	EXPECT(C_GetOperationState(s, state, &size), CKR_OK);
	EXPECT(C_VerifySignatureFinal(s), CKR_SIGNATURE_INVALID);
	EXPECT(C_SetOperationState(other, state, size, CK_INVALID_HANDLE, key), CKR_OK);
	EXPECT(C_VerifySignatureUpdate(other, data + 4, sizeof data - 4), CKR_OK);
	EXPECT(C_VerifySignatureFinal(other), CKR_OK);
	EXPECT(C_VerifySignatureFinal(other), CKR_OPERATION_NOT_INITIALIZED);
	EXPECT(C_VerifySignatureInit(s, &hmac, key, out, 32), CKR_OK);
	EXPECT(C_VerifySignature(s, data, sizeof data), CKR_SIGNATURE_INVALID);
	module_stop();
}

static void both_kinds_of_verification_share_one_operation(void)
{
	CK_SESSION_HANDLE s = module_start();
	CK_OBJECT_HANDLE key = make_mac(s);
	EXPECT(C_VerifySignatureInit(s, &hmac, key, out, 32), CKR_OK);
	EXPECT(C_VerifyInit(s, &hmac, key), CKR_OPERATION_ACTIVE);
	EXPECT(C_VerifyUpdate(s, data, 1), CKR_OPERATION_NOT_INITIALIZED);
	EXPECT(C_Verify(s, data, sizeof data, out, 32), CKR_OPERATION_NOT_INITIALIZED);
	EXPECT(C_VerifySignature(s, data, sizeof data), CKR_OK);
	EXPECT(C_VerifyInit(s, &hmac, key), CKR_OK);
	EXPECT(C_VerifySignatureInit(s, &hmac, key, out, 32), CKR_OPERATION_ACTIVE);
	EXPECT(C_VerifySignatureUpdate(s, data, 1), CKR_OPERATION_NOT_INITIALIZED);
	EXPECT(C_VerifySignatureFinal(s), CKR_OPERATION_NOT_INITIALIZED);
	EXPECT(C_Verify(s, data, sizeof data, out, 32), CKR_OK);
	EXPECT(C_VerifySignatureInit(s, &hmac, key, out, 32), CKR_OK);
	EXPECT(C_VerifySignatureInit(s, NULL, 0, NULL, 0), CKR_OK);
	EXPECT(C_VerifySignatureInit(s, &hmac, key, out, 32), CKR_OK);
	EXPECT(C_SessionCancel(s, CKF_VERIFY), CKR_OK);
	EXPECT(C_VerifySignature(s, data, sizeof data), CKR_OPERATION_NOT_INITIALIZED);
	module_stop();
}

static void wrong_arguments_end_a_verification(void)
{
	CK_SESSION_HANDLE s = module_start();
	CK_OBJECT_HANDLE key = make_mac(s);
	EXPECT(C_VerifySignatureInit(s, &hmac, key, NULL, 32), CKR_ARGUMENTS_BAD);
	EXPECT(C_VerifySignatureInit(s, &hmac, key, out, 1u << 30), CKR_SIGNATURE_LEN_RANGE);
	EXPECT(C_VerifySignatureInit(s, &hmac, key, NULL, 0), CKR_OK);
	EXPECT(C_VerifySignature(s, data, sizeof data), CKR_SIGNATURE_LEN_RANGE);
	EXPECT(C_VerifySignatureInit(s, &hmac, key, out, 32), CKR_OK);
	EXPECT(C_VerifySignatureUpdate(s, NULL, 1), CKR_ARGUMENTS_BAD);
	EXPECT(C_VerifySignatureInit(s, &hmac, key, out, 32), CKR_OK);
	EXPECT(C_VerifySignatureUpdate(s, data, 1), CKR_OK);
	EXPECT(C_VerifySignature(s, data, sizeof data), CKR_OPERATION_NOT_INITIALIZED);
	EXPECT(C_VerifySignatureFinal(s), CKR_OPERATION_NOT_INITIALIZED);
	module_stop();
}

static void authenticated_wrapping_keeps_the_tag_apart(void)
{
	CK_SESSION_HANDLE s = start_cluster("n");
	CK_OBJECT_HANDLE with = make_aes(s, true, "with"), key = make_aes(s, true, "key"), back;
	CK_BYTE iv[12] = { 7 }, tag[16] = { 0 }, before[12] = { 7 };
	CK_GCM_MESSAGE_PARAMS gcm = { .pIv = iv,
		                      .ulIvLen = 12,
		                      .ulIvFixedBits = 8,
		                      .ivGenerator = CKG_GENERATE,
		                      .pTag = tag,
		                      .ulTagBits = 128 };
	CK_MECHANISM mechanism = { CKM_AES_GCM, &gcm, sizeof gcm },
		     plain = { CKM_AES_KEY_WRAP, NULL, 0 };
	CK_ULONG size = 0;
	EXPECT(C_WrapKeyAuthenticated(s, &mechanism, with, key, data, 3, NULL, &size), CKR_OK);
	CHECK_EQUAL(size, TOY_WRAPPED_SIZE - sizeof tag);
	EXPECT(C_WrapKeyAuthenticated(s, &mechanism, with, key, data, 3, out, &size), CKR_OK);
	CU_ASSERT(iv[0] == 7 && memcmp(iv, before, sizeof iv) != 0);
	CHECK_EQUAL(tag[0], 2); /* the toy ends a wrapped key with the key's id */
	tag[15] = 99;
	EXPECT(C_UnwrapKeyAuthenticated(s, &mechanism, with, out, size, NULL, 0, data, 3, &back),
	       CKR_OK);
	CHECK_EQUAL(unwrapped.size, TOY_WRAPPED_SIZE);
	CHECK_EQUAL(unwrapped.last, 99);
	CHECK_EQUAL(unwrapped.aad, data[0]);
	EXPECT(C_WrapKeyAuthenticated(s, &plain, with, key, NULL, 0, out, &size),
	       CKR_MECHANISM_INVALID);
	EXPECT(C_WrapKeyAuthenticated(s, &mechanism, with, key, NULL, 3, out, &size),
	       CKR_ARGUMENTS_BAD);
	gcm.ivGenerator = CKG_GENERATE_COUNTER;
	EXPECT(C_WrapKeyAuthenticated(s, &mechanism, with, key, NULL, 0, out, &size),
	       CKR_MECHANISM_PARAM_INVALID);
	gcm.ulTagBits = 0;
	EXPECT(C_UnwrapKeyAuthenticated(s, &mechanism, with, out, size, NULL, 0, data, 3, &back),
	       CKR_MECHANISM_PARAM_INVALID);
	module_stop();
}

/* ---- post-quantum keys */

static void length_of_a_ciphertext_costs_no_request_and_no_key(void)
{
	CK_SESSION_HANDLE s = start_cluster("n");
	struct pair pair = make_pair(s, CKM_ML_KEM_KEY_PAIR_GEN);
	CK_OBJECT_HANDLE key = CK_INVALID_HANDLE, again = CK_INVALID_HANDLE;
	CK_ULONG size = 0;
	unsigned before = module_requests();
	EXPECT(C_EncapsulateKey(s, &ml_kem, pair.public_key, NULL, 0, NULL, &size, &key), CKR_OK);
	CHECK_EQUAL(size, CIPHERTEXT_SIZE);
	size--;
	EXPECT(C_EncapsulateKey(s, &ml_kem, pair.public_key, NULL, 0, out, &size, &key),
	       CKR_BUFFER_TOO_SMALL);
	CHECK_EQUAL(module_requests(), before);
	CHECK_EQUAL(key, CK_INVALID_HANDLE);
	EXPECT(C_EncapsulateKey(s, &ml_kem, pair.public_key, NULL, 0, out, &size, &key), CKR_OK);
	CHECK_EQUAL(out[CIPHERTEXT_SIZE - 1], 'c');
	EXPECT(C_DecapsulateKey(s, &ml_kem, pair.private_key, NULL, 0, out, size, &again), CKR_OK);
	CU_ASSERT(key != CK_INVALID_HANDLE && again != CK_INVALID_HANDLE && key != again);
	module_stop();
}

static void encapsulation_refuses_a_ciphertext_of_another_length(void)
{
	CK_SESSION_HANDLE s = start_cluster("n");
	struct pair pair = make_pair(s, CKM_ML_KEM_KEY_PAIR_GEN);
	ciphertext_size = CIPHERTEXT_SIZE - 1;
	EXPECT(encapsulate_with(s, pair.public_key), CKR_DEVICE_ERROR);
	ciphertext_size = CIPHERTEXT_SIZE + 1;
	EXPECT(encapsulate_with(s, pair.public_key), CKR_DEVICE_ERROR);
	module_stop();
}

static void encapsulation_checks_key_mechanism_and_session(void)
{
	CK_SESSION_HANDLE s = start_cluster("n");
	struct pair pair = make_pair(s, CKM_ML_KEM_KEY_PAIR_GEN);
	CK_ATTRIBUTE stored = { CKA_TOKEN, &yes, 1 }, forbidden = { CKA_ENCAPSULATE, &no, 1 };
	CK_OBJECT_HANDLE key;
	CK_ULONG size = sizeof out;
	EXPECT(encapsulate_with(s, make_aes(s, false, "aes")), CKR_KEY_TYPE_INCONSISTENT);
	EXPECT(encapsulate_with(s, 77777), CKR_KEY_HANDLE_INVALID);
	EXPECT(C_EncapsulateKey(s, &(CK_MECHANISM){ CKM_RSA_PKCS, NULL, 0 }, pair.public_key, NULL,
	                        0, out, &size, &key),
	       CKR_MECHANISM_INVALID);
	EXPECT(C_EncapsulateKey(s, &ml_kem, pair.public_key, NULL, 0, out, NULL, &key),
	       CKR_ARGUMENTS_BAD);
	EXPECT(C_EncapsulateKey(s, &ml_kem, pair.public_key, NULL, 0, out, &size, NULL),
	       CKR_ARGUMENTS_BAD);
	EXPECT(C_EncapsulateKey(open_session(RO), &ml_kem, pair.public_key, &stored, 1, out, &size,
	                        &key),
	       CKR_SESSION_READ_ONLY);
	EXPECT(C_DecapsulateKey(s, &ml_kem, 77777, NULL, 0, out, CIPHERTEXT_SIZE, &key),
	       CKR_UNWRAPPING_KEY_HANDLE_INVALID);
	EXPECT(C_DecapsulateKey(s, &ml_kem, pair.private_key, NULL, 0, out, sizeof out, &key),
	       CKR_WRAPPED_KEY_LEN_RANGE);
	EXPECT(C_SetAttributeValue(s, pair.public_key, &forbidden, 1), CKR_OK);
	EXPECT(encapsulate_with(s, pair.public_key), CKR_KEY_FUNCTION_NOT_PERMITTED);
	module_stop();
}

static void ml_dsa_tells_its_length_at_once_and_takes_long_messages(void)
{
	static CK_BYTE part[600000];
	CK_SESSION_HANDLE s = start_cluster("n");
	CK_ULONG size = 0;
	EXPECT(C_SignInit(s, &ml_dsa, make_pair(s, CKM_ML_DSA_KEY_PAIR_GEN).private_key), CKR_OK);
	unsigned before = module_requests();
	EXPECT(C_Sign(s, NULL, 0, NULL, &size), CKR_OK);
	CHECK_EQUAL(size, SIGNATURE_SIZE);
	CHECK_EQUAL(module_requests(), before);
	EXPECT(C_SignUpdate(s, part, sizeof part), CKR_OK);
	EXPECT(C_SignUpdate(s, part, sizeof part), CKR_OK);
	EXPECT(C_SignFinal(s, out, &size), CKR_OK);
	module_stop();
}

static void search_compares_a_seed_with_its_leading_zeros(void)
{
	CK_SESSION_HANDLE s = module_start();
	CK_ULONG class = CKO_PRIVATE_KEY, type = CKK_ML_DSA, count = 1;
	CK_BYTE seed[32] = { 0, 1 };
	CK_ATTRIBUTE wanted[] = { { CKA_CLASS, &class, sizeof class },
		                  { CKA_KEY_TYPE, &type, sizeof type },
		                  { CKA_SEED, seed, sizeof seed },
		                  { CKA_EXTRACTABLE, &yes, 1 },
		                  { CKA_SENSITIVE, &no, 1 } };
	CK_OBJECT_HANDLE key;
	EXPECT(C_CreateObject(s, wanted, COUNT(wanted), &key), CKR_OK);
	EXPECT(C_FindObjectsInit(s, &(CK_ATTRIBUTE){ CKA_SEED, seed + 1, sizeof seed - 1 }, 1),
	       CKR_OK);
	EXPECT(C_FindObjects(s, &key, 1, &count), CKR_OK);
	CHECK_EQUAL(module.toy.reads, 1);
	CHECK_EQUAL(count, 0);
	module_stop();
}

/* ---- members that cannot serve */

static void idle_application_finds_the_mechanisms_that_members_gain(void)
{
	start_cluster("lll");
	EXPECT(C_GetMechanismInfo(SLOT, CKM_ML_DSA, &(CK_MECHANISM_INFO){ 0 }),
	       CKR_MECHANISM_INVALID);
	restart_node(0, 'n');
	restart_node(1, 'n');
	stepped_clock_advance(10000); /* the library's mechanism list expires */
	EXPECT(C_GetMechanismInfo(SLOT, CKM_ML_DSA, &(CK_MECHANISM_INFO){ 0 }), CKR_OK);
	module_stop();
}

/* At first the node offers AES-GCM, but not for unwrapping. */
static void running_application_finds_a_new_use_of_a_known_mechanism(void)
{
	CK_SESSION_HANDLE s = start_cluster("l");
	CK_OBJECT_HANDLE with = make_aes(s, true, "with"), key = make_aes(s, true, "key"), back;
	CK_BYTE iv[12] = { 7 };
	CK_GCM_PARAMS gcm = { iv, sizeof iv, 8 * sizeof iv, data, 3, 128 };
	CK_MECHANISM mechanism = { CKM_AES_GCM, &gcm, sizeof gcm };
	CK_ULONG size = sizeof out;
	EXPECT(C_WrapKey(s, &mechanism, with, key, out, &size), CKR_OK);

	unsigned before = module_requests();
	EXPECT(C_UnwrapKey(s, &mechanism, with, out, size, NULL, 0, &back), CKR_MECHANISM_INVALID);
	CHECK_EQUAL(module_requests(), before);

	restart_node(0, 'n');
	stepped_clock_advance(10000); /* the library's mechanism list expires */
	EXPECT(C_UnwrapKey(s, &mechanism, with, out, size, NULL, 0, &back), CKR_OK);
	module_stop();
}

static void unable_member_is_tried_last_for_a_while(void)
{
	CK_SESSION_HANDLE s = start_cluster("un");
	CK_OBJECT_HANDLE key = make_pair(s, CKM_ML_DSA_KEY_PAIR_GEN).private_key;
	nodes[1].is_unable = true;
	EXPECT(sign_with(s, &ml_dsa, key), CKR_KEY_FUNCTION_NOT_PERMITTED);
	nodes[1].is_unable = false;
	EXPECT(sign_with(s, &ml_dsa, key), CKR_OK);
	nodes[0].requests = 0;
	for (int i = 0; i < 10; i++)
		EXPECT(sign_with(s, &ml_dsa, key), CKR_OK);
	CHECK_EQUAL(nodes[0].requests, 0);
	nodes[0].is_unable = false;
	stepped_clock_advance(INABILITY_MS);
	for (int i = 0; i < 10; i++)
		EXPECT(sign_with(s, &ml_dsa, key), CKR_OK);
	CU_ASSERT(nodes[0].requests > 0);
	module_stop();
}

TESTS("pkcs11 version_3_2", SAY(list_of_3_2_is_complete_and_has_no_asynchronous_calls),
      SAY(verification_keeps_a_copy_of_its_signature),
      SAY(both_kinds_of_verification_share_one_operation), SAY(wrong_arguments_end_a_verification),
      SAY(authenticated_wrapping_keeps_the_tag_apart),
      SAY(length_of_a_ciphertext_costs_no_request_and_no_key),
      SAY(encapsulation_checks_key_mechanism_and_session),
      SAY(ml_dsa_tells_its_length_at_once_and_takes_long_messages),
      SAY(search_compares_a_seed_with_its_leading_zeros),
      SAY(idle_application_finds_the_mechanisms_that_members_gain),
      SAY(running_application_finds_a_new_use_of_a_known_mechanism),
      SAY(unable_member_is_tried_last_for_a_while),
      SAY(encapsulation_refuses_a_ciphertext_of_another_length))
