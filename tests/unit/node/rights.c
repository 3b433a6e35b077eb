/* The rights of a client: every request with every right, sequences of calls, and the table in
 * docs/permissions.md. The client has connected and logged in while it had all rights. A stand-in
 * token with ML-KEM, consensus of one. The mechanisms are in rules_rights.c. */
#include "backend/token/answer.h"
#include "common/base/array.h"
#include "node/crypt/crypt.h"
#include "store/audit.h"
#include "common/pki/renewal_request.h"
#include "tests/support/manual.h"
#include "tests/unit/node/key_asks.h"

#define RSA_SIZE 128
#define KEM_CIPHERTEXT_SIZE 1088 /* ML-KEM-768 */
#define AES_BLOCK 16
#define TEXT(text) ((ProtobufCBinaryData){ sizeof(text) - 1, (uint8_t *)(uintptr_t)(text) })

/* All are token objects, except the copy and the session keys. The secret keys can be read and
 * wrapped. */
enum object {
	NO_OBJECT,
	AES,
	AES_COPY,
	AES_SESSION,
	AES_MAC_ONLY,
	HMAC_KEY,
	RSA_PUBLIC,
	RSA_PRIVATE,
	KEM_PUBLIC,
	KEM_PRIVATE,
	KEM_SESSION,
	PRIVATE_DATA,
	OBJECT_COUNT
};

static struct talk root;
static struct key objects[OBJECT_COUNT];
static uint8_t zeros[KEM_CIPHERTEXT_SIZE];

CK_RV __real_mechanism_offered(struct context *context, const Craton__Mechanism *wire,
                               CK_FLAGS use);
CK_RV __wrap_mechanism_offered(struct context *context, const Craton__Mechanism *wire,
                               CK_FLAGS use);

/* SoftHSM 2.6 has no mechanism that names a second key. */
CK_RV __wrap_mechanism_offered(struct context *context, const Craton__Mechanism *wire, CK_FLAGS use)
{
	CK_RV rv = __real_mechanism_offered(context, wire, use);
	return wire && wire->type == CKM_CONCATENATE_BASE_AND_KEY ? CKR_OK : rv;
}

/* ---- the slot */

static void set_list(const char *entry)
{
	Craton__SlotAccess body = CRATON__SLOT_ACCESS__INIT;
	body.slot = root.slot;
	body.allowed = (char *[]){ (char *)(uintptr_t)entry };
	body.n_allowed = 1;
	REQUEST(SLOT_ACCESS, slot_access, body);
	CU_ASSERT_EQUAL_FATAL(talk_rv(&root, &request, NULL), CKR_OK);
}

static void set_rights(enum rights rights)
{
	char entry[32];
	snprintf(entry, sizeof entry, "client:web=%s", rights_name(rights));
	set_list(entry);
}

/* The client's calls with this result that the trail has gained since the last time. */
static uint64_t count_recorded(CK_RV rv)
{
	static uint64_t last;
	Craton__UsageFlush body = CRATON__USAGE_FLUSH__INIT;
	uint64_t calls = 0;
	REQUEST(USAGE_FLUSH, usage_flush, body);
	CU_ASSERT_EQUAL_FATAL(talk_rv(&root, &request, NULL), CKR_OK);
	for (bool more = true; more;) {
		Craton__AuditPage *page;
		struct audit_query query = { .chain = CRATON__AUDIT_CHAIN__AUDIT_USES,
			                     .after = last };
		CU_ASSERT_EQUAL_FATAL(directory_audit_query(house.node->directory, &query, &page),
		                      ERR_OK);
		for (size_t i = 0; i < page->n_records; i++) {
			const Craton__AuditRecord *record = page->records[i];
			calls += strcmp(record->client, "client:web") == 0 &&
			                         strcmp(record->outcome, answer_name(rv).text) == 0
			                 ? record->count
			                 : 0;
			last = record->number;
		}
		more = page->more;
		craton__audit_page__free_unpacked(page, NULL);
	}
	return calls;
}

static void begin_as_client(void)
{
	begin();
	root = talk;
	talk.client = (struct client){ .identity = { IDENTITY_CLIENT, "web" },
		                       .name = "client:web" };
	count_recorded(CKR_OK);
	set_list("client:web");
	CU_ASSERT_EQUAL_FATAL(talk_login(&talk, CRATON__ROLE__ROLE_USER, USER_PIN), CKR_OK);
}

static Craton__Reply *generate_pair(CK_MECHANISM_TYPE type, bool is_public_stored,
                                    bool is_private_stored)
{
	Craton__GenerateKeyPair body = CRATON__GENERATE_KEY_PAIR__INIT;
	Craton__Mechanism mechanism = mechanism_of(type);
	struct template public_key = { .count = 0 }, private_key = { .count = 0 };
	if (type == CKM_ML_KEM_KEY_PAIR_GEN)
		template_number(&public_key, CKA_PARAMETER_SET, CKP_ML_KEM_768);
	else
		template_number(&public_key, CKA_MODULUS_BITS, 8 * (uint64_t)RSA_SIZE);
	template_bool(&public_key, CKA_TOKEN, is_public_stored);
	template_bool(&private_key, CKA_TOKEN, is_private_stored);
	template_bool(&private_key, CKA_EXTRACTABLE, type != CKM_ML_KEM_KEY_PAIR_GEN);
	body.mechanism = &mechanism;
	body.public_attributes = public_key.list;
	body.n_public_attributes = public_key.count;
	body.private_attributes = private_key.list;
	body.n_private_attributes = private_key.count;
	REQUEST(GENERATE_KEY_PAIR, generate_key_pair, body);
	return talk_ask(&talk, &request);
}

static void add_pair(enum object public_key, CK_MECHANISM_TYPE type)
{
	Craton__Reply *reply = generate_pair(type, true, true);
	CU_ASSERT_EQUAL_FATAL(reply->body_case, CRATON__REPLY__BODY_CREATED);
	CU_ASSERT_EQUAL_FATAL(reply->created->n_list, 2);
	for (size_t i = 0; i < 2; i++) {
		objects[public_key + i] = (struct key){ i ? NULL : reply,
			                                CRATON__OBJECT_REF__INIT };
		objects[public_key + i].ref.id = reply->created->list[i]->id;
	}
}

static void add_object(enum object object, Craton__Reply *reply)
{
	objects[object] = (struct key){ reply, made_in(reply) };
}

static Craton__Reply *create_data(bool is_stored)
{
	struct template wanted = { .count = 0 };
	Craton__Reply *reply;
	template_number(&wanted, CKA_CLASS, CKO_DATA);
	template_bool(&wanted, CKA_TOKEN, is_stored);
	template_bytes(&wanted, CKA_VALUE, "text", 4);
	create(&wanted, &reply);
	return reply;
}

static void begin_with_objects(void)
{
	struct template hmac = token_key("hmac");
	begin_as_client();
	objects[AES] = loose_key(true);
	objects[AES_SESSION] = loose_key(false);
	objects[AES_MAC_ONLY] = make_key(true, FLAGS({ CKA_ENCRYPT, false }, { CKA_DECRYPT, false },
	                                             { CKA_WRAP, false }, { CKA_UNWRAP, false }));
	add_object(AES_COPY, copy(&objects[AES].ref, FLAGS({ CKA_TOKEN, false })));
	add_object(HMAC_KEY, generate_ok(&hmac));
	add_object(PRIVATE_DATA, create_data(true));
	add_pair(RSA_PUBLIC, CKM_RSA_PKCS_KEY_PAIR_GEN);
	add_pair(KEM_PUBLIC, CKM_ML_KEM_KEY_PAIR_GEN);
	Craton__Reply *pair = generate_pair(CKM_ML_KEM_KEY_PAIR_GEN, false, false);
	objects[KEM_SESSION] = (struct key){ pair, CRATON__OBJECT_REF__INIT };
	objects[KEM_SESSION].ref.id = pair->created->carried[1]->id;
	objects[KEM_SESSION].ref.carried = pair->created->carried[1];
}

static void free_objects(void)
{
	for (size_t i = 0; i < OBJECT_COUNT; i++)
		reply_free(objects[i].reply);
	memset(objects, 0, sizeof objects);
}

/* ---- the requests */

struct request_case {
	Craton__Request__BodyCase request;
	CK_RV use, sign; /* with all rights it succeeds */
	CK_MECHANISM_TYPE mechanism;
	size_t size; /* of the data */
	enum object object, other;
	unsigned number; /* the kind of operation, the attribute, or the role */
	bool is_stored;  /* the new object */
};

#define OK CKR_OK
#define READ_ONLY CKR_SESSION_READ_ONLY
#define FORBIDDEN CKR_KEY_FUNCTION_NOT_PERMITTED
#define BOTH(rv) (rv), (rv)
#define CRYPT(kind, key, type, data_size) \
	.object = (key), .mechanism = (type), .number = CRATON__CRYPT_KIND__##kind, \
	.size = (data_size)

/* Those that destroy something come last. Requests of administrators need no case. */
static const struct request_case request_cases[] = {
	{ BODY(MEMBER_LIST), BOTH(OK), .object = NO_OBJECT },
	{ BODY(SLOT_LIST), BOTH(OK), .object = NO_OBJECT },
	{ BODY(SLOT_INFO), BOTH(OK), .object = NO_OBJECT },
	{ BODY(MECHANISM_LIST), BOTH(OK), .object = NO_OBJECT },
	{ BODY(RANDOM), BOTH(OK), .object = NO_OBJECT },
	{ BODY(FIND), BOTH(OK), .object = NO_OBJECT },
	{ BODY(DESTROYED_NAMES), BOTH(OK), .object = NO_OBJECT },
	{ BODY(KMIP_REPORT), BOTH(OK), .object = NO_OBJECT },
	{ BODY(KEY_EXPORT), BOTH(READ_ONLY), .object = AES },
	{ BODY(KEY_EXPORT), BOTH(READ_ONLY), .object = AES_SESSION },
	{ BODY(OBJECT_SIZE), BOTH(OK), .object = AES },
	{ BODY(LOGIN), BOTH(OK), .number = CRATON__ROLE__ROLE_USER },
	{ BODY(LOGIN), BOTH(CKR_SESSION_READ_ONLY_EXISTS), .number = CRATON__ROLE__ROLE_SO },

	{ BODY(GET_ATTRIBUTES), BOTH(CKR_ATTRIBUTE_SENSITIVE), .object = AES, .number = CKA_VALUE },
	{ BODY(GET_ATTRIBUTES), BOTH(CKR_ATTRIBUTE_SENSITIVE), .object = AES_COPY,
	  .number = CKA_VALUE },
	{ BODY(GET_ATTRIBUTES), BOTH(CKR_ATTRIBUTE_SENSITIVE), .object = RSA_PRIVATE,
	  .number = CKA_PRIME_1 },
	{ BODY(GET_ATTRIBUTES), BOTH(OK), .object = RSA_PRIVATE, .number = CKA_MODULUS },
	{ BODY(GET_ATTRIBUTES), BOTH(OK), .object = AES_SESSION, .number = CKA_VALUE },
	{ BODY(GET_ATTRIBUTES), BOTH(OK), .object = PRIVATE_DATA, .number = CKA_VALUE },

	{ BODY(CRYPT), OK, FORBIDDEN, CRYPT(ENCRYPT, AES, CKM_AES_ECB, AES_BLOCK) },
	{ BODY(CRYPT), OK, FORBIDDEN, CRYPT(DECRYPT, AES, CKM_AES_ECB, AES_BLOCK) },
	{ BODY(CRYPT), OK, FORBIDDEN, CRYPT(DECRYPT, AES_COPY, CKM_AES_ECB, AES_BLOCK) },
	{ BODY(CRYPT), BOTH(OK), CRYPT(DECRYPT, AES_SESSION, CKM_AES_ECB, AES_BLOCK) },
	{ BODY(CRYPT), OK, FORBIDDEN, CRYPT(SIGN, AES, CKM_AES_CMAC, AES_BLOCK) },
	{ BODY(CRYPT), BOTH(OK), CRYPT(SIGN, AES_MAC_ONLY, CKM_AES_CMAC, AES_BLOCK) },
	{ BODY(CRYPT), BOTH(OK), CRYPT(SIGN, HMAC_KEY, CKM_SHA256_HMAC, 100) },
	{ BODY(CRYPT), BOTH(OK), CRYPT(SIGN, RSA_PRIVATE, CKM_SHA256_RSA_PKCS, 100) },
	{ BODY(CRYPT), BOTH(OK), CRYPT(SIGN, RSA_PRIVATE, CKM_RSA_PKCS, 36) },
	{ BODY(CRYPT), OK, FORBIDDEN, CRYPT(SIGN, RSA_PRIVATE, CKM_RSA_PKCS, 37) },
	{ BODY(CRYPT), OK, FORBIDDEN, CRYPT(SIGN, RSA_PRIVATE, CKM_RSA_X_509, 20) },
	{ BODY(CRYPT), OK, FORBIDDEN, CRYPT(DECRYPT, RSA_PRIVATE, CKM_RSA_X_509, RSA_SIZE) },
	{ BODY(CRYPT), BOTH(OK), CRYPT(ENCRYPT, RSA_PUBLIC, CKM_RSA_PKCS, 20) },

	{ BODY(WRAP_KEY), BOTH(CKR_KEY_NOT_WRAPPABLE), .object = AES_SESSION, .other = AES,
	  .mechanism = CKM_AES_KEY_WRAP },
	{ BODY(WRAP_KEY), BOTH(CKR_KEY_NOT_WRAPPABLE), .object = RSA_PUBLIC, .other = AES_COPY,
	  .mechanism = CKM_RSA_PKCS },
	{ BODY(WRAP_KEY), OK, FORBIDDEN, .object = AES, .other = AES_SESSION,
	  .mechanism = CKM_AES_KEY_WRAP },
	{ BODY(WRAP_KEY), BOTH(OK), .object = RSA_PUBLIC, .other = AES_SESSION,
	  .mechanism = CKM_RSA_PKCS },

	{ BODY(CREATE_OBJECT), BOTH(OK), .is_stored = false },
	{ BODY(CREATE_OBJECT), BOTH(READ_ONLY), .is_stored = true },
	{ BODY(GENERATE_KEY), BOTH(OK), .is_stored = false },
	{ BODY(GENERATE_KEY), BOTH(READ_ONLY), .is_stored = true },
	{ BODY(GENERATE_KEY_PAIR), BOTH(OK), .is_stored = false },
	{ BODY(GENERATE_KEY_PAIR), BOTH(READ_ONLY), .is_stored = true },
	{ BODY(COPY_OBJECT), BOTH(CKR_ACTION_PROHIBITED), .object = AES },
	{ BODY(COPY_OBJECT), BOTH(CKR_ACTION_PROHIBITED), .object = AES_COPY },
	{ BODY(COPY_OBJECT), BOTH(CKR_ACTION_PROHIBITED), .object = RSA_PRIVATE },
	{ BODY(COPY_OBJECT), BOTH(OK), .object = RSA_PUBLIC },
	{ BODY(COPY_OBJECT), BOTH(OK), .object = AES_SESSION },
	{ BODY(COPY_OBJECT), BOTH(READ_ONLY), .object = AES_SESSION, .is_stored = true },
	{ BODY(UNWRAP_KEY), OK, FORBIDDEN, .object = AES },
	{ BODY(UNWRAP_KEY), BOTH(OK), .object = AES_SESSION },
	{ BODY(UNWRAP_KEY), BOTH(READ_ONLY), .object = AES_SESSION, .is_stored = true },
	{ BODY(DERIVE_KEY), OK, FORBIDDEN, .object = AES, .mechanism = CKM_AES_ECB_ENCRYPT_DATA },
	{ BODY(DERIVE_KEY), BOTH(OK), .object = AES_SESSION,
	  .mechanism = CKM_AES_ECB_ENCRYPT_DATA },
	{ BODY(DERIVE_KEY), BOTH(READ_ONLY), .object = AES_SESSION,
	  .mechanism = CKM_AES_ECB_ENCRYPT_DATA, .is_stored = true },
	{ BODY(ENCAPSULATE_KEY), BOTH(OK), .object = KEM_PUBLIC },
	{ BODY(ENCAPSULATE_KEY), BOTH(READ_ONLY), .object = KEM_PUBLIC, .is_stored = true },
	{ BODY(DECAPSULATE_KEY), OK, FORBIDDEN, .object = KEM_PRIVATE },
	{ BODY(DECAPSULATE_KEY), BOTH(OK), .object = KEM_SESSION },
	{ BODY(DECAPSULATE_KEY), BOTH(READ_ONLY), .object = KEM_PRIVATE, .is_stored = true },

	{ BODY(SET_ATTRIBUTES), BOTH(OK), .object = AES_SESSION },
	{ BODY(SET_ATTRIBUTES), BOTH(CKR_ACTION_PROHIBITED), .object = AES_COPY },
	{ BODY(SET_ATTRIBUTES), BOTH(READ_ONLY), .object = AES },
	{ BODY(SET_ATTRIBUTES), BOTH(READ_ONLY), .object = RSA_PUBLIC },
	{ BODY(DESTROY_OBJECT), BOTH(READ_ONLY), .object = RSA_PUBLIC },
	{ BODY(DESTROY_OBJECT), BOTH(READ_ONLY), .object = AES },
	{ BODY(SET_PIN), BOTH(READ_ONLY), .object = NO_OBJECT },
	{ BODY(INIT_PIN), BOTH(READ_ONLY), .object = NO_OBJECT },
	{ BODY(INIT_TOKEN), BOTH(CKR_TOKEN_WRITE_PROTECTED), .object = NO_OBJECT },
};

static struct talk officer;                  /* the same client, logged in as the SO */
static Craton__Reply *wrapped[OBJECT_COUNT]; /* the session key under a key */

static const ProtobufCFieldDescriptor *find_field(Craton__Request__BodyCase request)
{
	return protobuf_c_message_descriptor_get_field(&craton__request__descriptor, request);
}

/* `body` NULL: one with default values. */
static Craton__Reply *send_body(struct talk *sender, Craton__Request__BodyCase name, void *body)
{
	const ProtobufCFieldDescriptor *field = find_field(name);
	void *empty = message_create(field->descriptor);
	Craton__Request request = CRATON__REQUEST__INIT;
	request.body_case = name;
	memcpy((char *)&request + field->offset, body ? (void *)&body : (void *)&empty,
	       sizeof body);
	Craton__Reply *reply = talk_ask(sender, &request);
	free(empty);
	return reply;
}

#define SEND(sender, type, name, ...) \
	send_body( \
		sender, test->request, \
		&(Craton__##type){ .base = PROTOBUF_C_MESSAGE_INIT(&craton__##name##__descriptor), \
	                           __VA_ARGS__ })

static Craton__Reply *send_derivation(const struct request_case *test, struct template *wanted)
{
	Craton__Mechanism mechanism = mechanism_of(test->mechanism);
	Craton__ObjectRef *other = &objects[test->other].ref;
	mechanism.keys = &other;
	mechanism.n_keys = test->other != NO_OBJECT;
	if (!mechanism.n_keys) {
		mechanism.parameter_case = CRATON__MECHANISM__PARAMETER_RAW;
		mechanism.raw = (ProtobufCBinaryData){ AES_BLOCK, zeros };
	}
	template_number(wanted, CKA_VALUE_LEN, AES_BLOCK);
	return SEND(&talk, DeriveKey, derive_key, .base_key = &objects[test->object].ref,
	            .mechanism = &mechanism, .attributes = wanted->list,
	            .n_attributes = wanted->count);
}

static Craton__Reply *send_creation(const struct request_case *test)
{
	Craton__ObjectRef *key = &objects[test->object].ref;
	Craton__Mechanism kem = mechanism_of(CKM_ML_KEM);
	struct template wanted = { .count = 0 };
	template_bool(&wanted, CKA_TOKEN, test->is_stored);
	switch (test->request) {
	case BODY(CREATE_OBJECT):
		return create_data(test->is_stored);
	case BODY(GENERATE_KEY):
		template_number(&wanted, CKA_VALUE_LEN, AES_BLOCK);
		return generate_by(CKM_AES_KEY_GEN, &wanted);
	case BODY(GENERATE_KEY_PAIR):
		return generate_pair(CKM_ML_KEM_KEY_PAIR_GEN, test->is_stored, false);
	case BODY(COPY_OBJECT):
		return copy(key, FLAGS({ CKA_TOKEN, test->is_stored }));
	case BODY(UNWRAP_KEY):
		return unwrap(key, &wrapped[test->object]->crypt->data,
		              FLAGS({ CKA_TOKEN, test->is_stored }));
	case BODY(ENCAPSULATE_KEY):
		return SEND(&talk, EncapsulateKey, encapsulate_key, .public_key = key,
		            .mechanism = &kem, .attributes = wanted.list,
		            .n_attributes = wanted.count);
	case BODY(DECAPSULATE_KEY):
		return SEND(&talk, DecapsulateKey, decapsulate_key, .private_key = key,
		            .mechanism = &kem, .ciphertext = { KEM_CIPHERTEXT_SIZE, zeros },
		            .attributes = wanted.list, .n_attributes = wanted.count);
	default:
		return send_derivation(test, &wanted);
	}
}

static Craton__Reply *send_case(const struct request_case *test)
{
	Craton__ObjectRef *object = &objects[test->object].ref;
	Craton__Mechanism mechanism = mechanism_of(test->mechanism);
	struct template label = { .count = 0 };
	template_bytes(&label, CKA_LABEL, "new", 3);
	switch (test->request) {
	case BODY(LOGIN):
		return SEND(&talk, Login, login, .role = (Craton__Role)test->number,
		            .pin = test->number == CRATON__ROLE__ROLE_SO ? TEXT(SO_PIN)
		                                                         : TEXT(USER_PIN));
	case BODY(SET_PIN):
		return SEND(&talk, SetPin, set_pin, .role = CRATON__ROLE__ROLE_USER,
		            .old_pin = TEXT(USER_PIN), .new_pin = TEXT("another-pin"));
	case BODY(INIT_PIN):
		return SEND(&officer, InitPin, init_pin, .pin = TEXT("another-pin"));
	case BODY(INIT_TOKEN):
		return SEND(&talk, InitToken, init_token, .so_pin = TEXT(SO_PIN), .label = "anew");
	case BODY(DESTROYED_NAMES):
		return SEND(&talk, DestroyedNamesRequest, destroyed_names, .reads_trail = true);
	case BODY(KMIP_REPORT):
		return SEND(&talk, KmipReport, kmip_report, .operation = "get", .refusal = "",
		            .detail = "");
	case BODY(KEY_EXPORT):
		return SEND(&talk, KeyExport, key_export, .key = object, .recipient = "cloud");
	case BODY(OBJECT_SIZE):
		return SEND(&talk, ObjectSize, object_size, .object = object);
	case BODY(GET_ATTRIBUTES):
		return read_one(object, test->number);
	case BODY(SET_ATTRIBUTES):
		return SEND(&talk, SetAttributes, set_attributes, .object = object,
		            .attributes = label.list, .n_attributes = label.count);
	case BODY(DESTROY_OBJECT):
		return SEND(&talk, DestroyObject, destroy_object, .id = object->id);
	case BODY(CRYPT):
		return SEND(&talk, Crypt, crypt, .kind = (Craton__CryptKind)test->number,
		            .key = object, .mechanism = &mechanism, .data = { test->size, zeros });
	case BODY(WRAP_KEY):
		return wrap_by(test->mechanism, object, &objects[test->other].ref);
	default:
		return request_types[test->request].creation
		               ? send_creation(test)
		               : send_body(&talk, test->request, NULL);
	}
}

/* No refusal may send the library to another member. */
static CK_RV run_case(const struct request_case *test)
{
	Craton__Reply *reply = send_case(test);
	CK_RV rv = reply->body_case == CRATON__REPLY__BODY_ATTRIBUTES
	                   ? reply->attributes->list[0]->rv
	                   : reply->rv;
	CHECK_EQUAL(reply->fault, CRATON__FAULT__FAULT_NONE);
	CHECK_EQUAL(reply->may_differ, false);
	reply_free(reply);
	return rv;
}

static CK_RV get_expected(const struct request_case *test, enum rights rights)
{
	return rights == RIGHTS_ALL ? CKR_OK : rights == RIGHTS_USE ? test->use : test->sign;
}

static void check_case(const struct request_case *test, enum rights rights)
{
	unsigned proposals = fake_proposals();
	CK_RV expected = get_expected(test, rights), rv = run_case(test);
	if (rights != RIGHTS_ALL)
		CHECK_EQUAL(fake_proposals(), proposals);
	bool is_recorded = expected == CKR_OK || count_recorded(expected) > 0;
	if (rv != expected || !is_recorded)
		fprintf(stderr, "case %td, %s, with the rights %s\n", test - request_cases,
		        find_field(test->request)->name, rights_name(rights));
	CHECK_EQUAL(rv, expected);
	CU_ASSERT_TRUE(is_recorded);
}

static bool is_request(const ProtobufCFieldDescriptor *field)
{
	return (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) && field->id != BODY(HELLO);
}

static void check_administration_is_refused(void)
{
	for (unsigned i = 0; i < craton__request__descriptor.n_fields; i++) {
		const ProtobufCFieldDescriptor *field = &craton__request__descriptor.fields[i];
		if (!is_request(field) || !(request_types[field->id].needs & NEEDS_ADMIN))
			continue;
		Craton__Reply *reply = send_body(&talk, (Craton__Request__BodyCase)field->id, NULL);
		CHECK_EQUAL(reply->fault, CRATON__FAULT__FAULT_REFUSED);
		reply_free(reply);
	}
}

static void each_request_has_the_result_of_its_case_with_each_right(void)
{
	begin_with_objects();
	officer = talk;
	CU_ASSERT_EQUAL_FATAL(talk_login(&officer, CRATON__ROLE__ROLE_SO, SO_PIN), CKR_OK);
	wrapped[AES] = wrap(&objects[AES].ref, &objects[AES_SESSION].ref);
	wrapped[AES_SESSION] = wrap(&objects[AES_SESSION].ref, &objects[AES_SESSION].ref);
	for (enum rights rights = RIGHTS_SIGN; rights <= RIGHTS_ALL; rights++) {
		set_rights(rights);
		check_administration_is_refused();
		for (size_t i = 0; i < COUNT(request_cases); i++)
			check_case(&request_cases[i], rights);
	}
	reply_free(wrapped[AES]);
	reply_free(wrapped[AES_SESSION]);
	free_objects();
}

/* ---- the manual's table */

static const char *describe_right(unsigned request, enum rights rights)
{
	/* Poly1305, which SoftHSM lacks */
	bool is_permitted = false, is_refused = request == BODY(CRYPT) && rights == RIGHTS_USE;
	for (size_t i = 0; i < COUNT(request_cases); i++) {
		is_permitted |= request_cases[i].request == request &&
		                get_expected(&request_cases[i], rights) == CKR_OK;
		is_refused |= request_cases[i].request == request &&
		              get_expected(&request_cases[i], rights) != CKR_OK;
	}
	if (!is_permitted && !is_refused)
		return request_types[request].needs & NEEDS_ADMIN
		               ? "no"
		               : "without a case in tests/unit/node/rights.c";
	return !is_refused ? "yes" : is_permitted ? "limited" : "no";
}

/* permissions.c checks that the node enforces these needs. The three requests for root check for
 * root themselves. */
static void describe_row(unsigned request, char *out, size_t size)
{
	unsigned needs = request_types[request].needs;
	/* it goes by the certificate's role alone, and root has none */
	if (request == BODY(RENEWAL_REQUEST)) {
		const char *client = renewal_has_role(IDENTITY_CLIENT) ? "yes" : "no";
		snprintf(out, size, "| %s | %s | %s | %s | %s | %s | no |", client, client, client,
		         renewal_has_role(IDENTITY_ADMIN) ? "yes" : "no",
		         renewal_has_role(IDENTITY_AUDITOR) ? "yes" : "no",
		         renewal_has_role(IDENTITY_BACKUP) ? "yes" : "no");
		return;
	}
	snprintf(out, size, "| %s | %s | %s | %s | %s | %s | yes |",
	         describe_right(request, RIGHTS_ALL), describe_right(request, RIGHTS_USE),
	         describe_right(request, RIGHTS_SIGN),
	         (needs & NEEDS_SLOT) || request == BODY(PURGE) || request == BODY(SO_PIN_RESET) ||
	                         request == BODY(CERTIFICATE_FORGET)
	                 ? "no"
	                 : "yes",
	         needs & SERVES_AUDITOR ? "yes" : "no", needs & SERVES_BACKUP ? "yes" : "no");
}

static void check_row(const char *table, const ProtobufCFieldDescriptor *field)
{
	char name[64], cells[256], expected[320], actual[320];
	snprintf(name, sizeof name, "`%s`", field->name);
	const char *at = strstr(table, name);
	const char *row = at && !strstr(at + 1, name) ? at + strcspn(at, "|")
	                                              : "not in exactly one row";
	describe_row(field->id, cells, sizeof cells);
	snprintf(expected, sizeof expected, "%s %s", name, cells);
	snprintf(actual, sizeof actual, "%s %.*s", name, (int)strcspn(row, "\n"), row);
	CU_ASSERT_STRING_EQUAL(actual, expected);
}

static void manual_has_each_request_with_the_roles_and_rights_that_may_send_it(void)
{
	const char *head =
		"| | requests | `all` | `use` | `sign` | `admin` | `auditor` | `backup` | root |";
	size_t requests = 0, quotes = 0;
	char *page = manual_load("docs/permissions.md"), *table = strstr(page, head);
	CU_ASSERT_PTR_NOT_NULL_FATAL(table);
	table += strlen(head);
	*strstr(table, "\n\n") = '\0';
	for (unsigned i = 0; i < craton__request__descriptor.n_fields; i++)
		if (is_request(&craton__request__descriptor.fields[i])) {
			check_row(table, &craton__request__descriptor.fields[i]);
			requests++;
		}
	for (const char *at = table; *at; at++)
		quotes += *at == '`';
	CHECK_EQUAL(quotes, 2 * requests);
	free(page);
}

/* ---- sequences */

static void stored_key_in_a_parameter_is_not_joined_to_a_session_key(void)
{
	struct request_case test = { .request = BODY(DERIVE_KEY),
		                     .object = AES_SESSION,
		                     .other = AES,
		                     .mechanism = CKM_CONCATENATE_BASE_AND_KEY };
	begin_with_objects();
	set_rights(RIGHTS_USE);
	CHECK_EQUAL(run_case(&test), FORBIDDEN);
	test.other = AES_SESSION;
	Craton__Reply *reply = send_case(&test);
	CU_ASSERT_NOT_EQUAL(reply->rv, FORBIDDEN);
	reply_free(reply);
	free_objects();
}

static void destroyed_names_need_the_users_login(void)
{
	const struct request_case test = { .request = BODY(DESTROYED_NAMES) };
	begin_with_objects();
	CHECK_EQUAL(run_case(&test), CKR_OK);

	CU_ASSERT_EQUAL_FATAL(talk_login(&talk, CRATON__ROLE__ROLE_SO, SO_PIN), CKR_OK);
	CHECK_EQUAL(run_case(&test), CKR_USER_NOT_LOGGED_IN);
	free_objects();
}

static void derive_template_of_a_session_key_stores_nothing(void)
{
	/* a packed list of attributes */
	static const uint8_t stores[] = { 0x0a, 0x05, 0x08, CKA_TOKEN, 0x12, 0x01, 0x01 };
	struct request_case test = { .request = BODY(DERIVE_KEY),
		                     .object = AES_SESSION,
		                     .mechanism = CKM_AES_ECB_ENCRYPT_DATA };
	struct template base;
	begin_as_client();
	set_rights(RIGHTS_USE);
	aes_key(&base, false, FLAGS({ CKA_DERIVE, true }));
	template_bytes(&base, CKA_DERIVE_TEMPLATE, stores, sizeof stores);
	add_object(AES_SESSION, generate_by(CKM_AES_KEY_GEN, &base));
	CHECK_EQUAL(rv_of(send_derivation(&test, &(struct template){ .count = 0 })), READ_ONLY);
	free_objects();
}

static Craton__Reply *decrypt_part(Craton__CryptStage stage, size_t size)
{
	const struct request_case *test = &(struct request_case){ .request = BODY(CRYPT) };
	Craton__Mechanism mechanism = mechanism_of(CKM_AES_ECB);
	uint8_t *data = calloc(1, size + 1);
	Craton__Reply *reply = SEND(&talk, Crypt, crypt, .kind = CRATON__CRYPT_KIND__DECRYPT,
	                            .stage = stage, .key = &objects[AES].ref,
	                            .mechanism = &mechanism, .data = { size, data });
	free(data);
	return reply;
}

static void lowered_rights_end_a_running_decryption(void)
{
	begin_as_client();
	objects[AES] = loose_key(true);
	for (int has_ended = 0; has_ended < 2; has_ended++) {
		set_rights(RIGHTS_USE);
		CHECK_EQUAL(rv_of(decrypt_part(CRATON__CRYPT_STAGE__FIRST, AES_BLOCK)), CKR_OK);
		if (has_ended) /* with more output than one reply holds */
			CHECK_EQUAL(rv_of(decrypt_part(CRATON__CRYPT_STAGE__LAST,
			                               (1U << 20) + AES_BLOCK)),
			            CKR_OK);
		set_rights(RIGHTS_SIGN);
		CHECK_EQUAL(
			rv_of(decrypt_part(CRATON__CRYPT_STAGE__LAST, has_ended ? 0 : AES_BLOCK)),
			FORBIDDEN);
		crypt_give_up(house.node, &talk.client);
		CHECK_EQUAL(count_recorded(FORBIDDEN), 1);
	}
	CHECK_EQUAL(rv_of(decrypt_part(CRATON__CRYPT_STAGE__TRY, 0)), FORBIDDEN);
	CHECK_EQUAL(count_recorded(FORBIDDEN), 1);
	free_objects();
}

static void preinitialised_session_does_not_outlast_the_rights(void)
{
	const struct request_case test = { BODY(CRYPT), OK, FORBIDDEN,
		                           CRYPT(SIGN, AES, CKM_AES_CMAC, AES_BLOCK) };
	begin_as_client();
	objects[AES] = loose_key(true);
	for (int i = 0; i < 8; i++)
		CHECK_EQUAL(run_case(&test), CKR_OK);
	set_rights(RIGHTS_SIGN);
	CHECK_EQUAL(run_case(&test), FORBIDDEN);
	CHECK_EQUAL(count_recorded(FORBIDDEN), 1);
	free_objects();
}

static void change_list(void *entry)
{
	set_list(entry);
}

static void change_through_a_member_that_is_behind_is_not_applied(void)
{
	char *entries[] = { "client:web=use", "client:other" };
	Craton__Fault fault;
	for (size_t i = 0; i < COUNT(entries); i++) {
		begin_as_client();
		struct id id = generate_token_key("kept");
		fake_before_next(change_list, entries[i]);
		CHECK_EQUAL(destroy(&id, &fault), READ_ONLY);
		CHECK_EQUAL(count_recorded(READ_ONLY), 1);
		talk = root;
		CU_ASSERT_EQUAL_FATAL(talk_login(&talk, CRATON__ROLE__ROLE_USER, USER_PIN), CKR_OK);
		CHECK_EQUAL(count_of("kept"), 1);
	}
}

static void check_listed(struct talk *sender, enum rights own, const char *name)
{
	Craton__Reply *reply = send_body(sender, BODY(SLOT_LIST), NULL);
	const Craton__SlotInfo *slot = reply->slot_list->list[reply->slot_list->n_list - 1];
	CHECK_EQUAL(slot->own_rights, own);
	CU_ASSERT_EQUAL_FATAL(slot->n_rights, name != NULL);
	if (name) {
		CU_ASSERT_STRING_EQUAL(slot->allowed[0], name);
		CHECK_EQUAL(slot->rights[0], RIGHTS_SIGN);
	}
	reply_free(reply);
}

static void list_of_slots_has_bare_names_and_root_has_all_rights_unless_it_is_named(void)
{
	begin_as_client();
	set_rights(RIGHTS_SIGN);
	check_listed(&talk, RIGHTS_SIGN, NULL);
	check_listed(&root, RIGHTS_ALL, "client:web");
	set_list("user:root=sign");
	check_listed(&root, RIGHTS_SIGN, "user:root");
}

static void start_node(void)
{
	manual_begin(getenv("SOURCE_FOLDER"));
	begin();
}

static void stop_node(void)
{
	house_close(&house);
}

TESTS_WITH("node: rights", start_node, stop_node,
           SAY(each_request_has_the_result_of_its_case_with_each_right),
           SAY(manual_has_each_request_with_the_roles_and_rights_that_may_send_it),
           SAY(stored_key_in_a_parameter_is_not_joined_to_a_session_key),
           SAY(destroyed_names_need_the_users_login),
           SAY(derive_template_of_a_session_key_stores_nothing),
           SAY(lowered_rights_end_a_running_decryption),
           SAY(preinitialised_session_does_not_outlast_the_rights),
           SAY(change_through_a_member_that_is_behind_is_not_applied),
           SAY(list_of_slots_has_bare_names_and_root_has_all_rights_unless_it_is_named))
