#include "ha/request.h"
#include "wire/cryptoki.h"
#include <assert.h>
#include <stddef.h>

#define BODY(name) CRATON__REQUEST__BODY_##name

/* Why a read may be sent twice: a search goes on after an object's place or id, which are the same everywhere; a signature made twice harms
 * nothing; where the token makes the IV each reply has its own, and that of an unused reply is as good as never made. Why a mutation may: the
 * directory does it once under its request id, and a key whose reply was lost is never stored. */
static const struct {
	Craton__Request__BodyCase body;
	enum request_kind kind;
} kinds[] = {
	{ BODY(CRYPT), REQUEST_READ },
	{ BODY(RANDOM), REQUEST_READ },
	{ BODY(SLOT_INFO), REQUEST_READ },
	{ BODY(SLOT_LIST), REQUEST_READ },
	{ BODY(MECHANISM_LIST), REQUEST_READ },
	{ BODY(GET_ATTRIBUTES), REQUEST_READ },
	{ BODY(FIND), REQUEST_READ },
	{ BODY(OBJECT_SIZE), REQUEST_READ },
	{ BODY(WRAP_KEY), REQUEST_READ },
	{ BODY(MEMBER_LIST), REQUEST_READ },
	{ BODY(LOGIN), REQUEST_SHORT_MUTATION }, /* a wrong PIN is counted */
	{ BODY(DESTROY_OBJECT), REQUEST_SHORT_MUTATION },
	{ BODY(SET_ATTRIBUTES), REQUEST_SHORT_MUTATION },
	{ BODY(INIT_TOKEN), REQUEST_LONG_MUTATION },
	{ BODY(INIT_PIN), REQUEST_LONG_MUTATION },
	{ BODY(SET_PIN), REQUEST_LONG_MUTATION },
	{ BODY(CREATE_OBJECT), REQUEST_LONG_MUTATION },
	{ BODY(GENERATE_KEY), REQUEST_LONG_MUTATION },
	{ BODY(GENERATE_KEY_PAIR), REQUEST_LONG_MUTATION },
	{ BODY(UNWRAP_KEY), REQUEST_LONG_MUTATION },
	{ BODY(DERIVE_KEY), REQUEST_LONG_MUTATION },
	{ BODY(ENCAPSULATE_KEY), REQUEST_LONG_MUTATION }, /* the record of the request id has the ciphertext */
	{ BODY(DECAPSULATE_KEY), REQUEST_LONG_MUTATION },
	{ BODY(COPY_OBJECT), REQUEST_LONG_MUTATION },
};

bool request_is_mutation(enum request_kind kind)
{
	return kind == REQUEST_SHORT_MUTATION || kind == REQUEST_LONG_MUTATION;
}

bool request_is_search(const Craton__Request *request)
{
	return request->body_case == BODY(FIND) || request->body_case == BODY(SLOT_LIST);
}

/* Each signature with a stateful hash-based key takes one of its leaves for good, and two signatures with one leaf give the key away
 * (NIST SP 800-208, 7). */
bool crypt_is_once(Craton__CryptKind kind, uint64_t mechanism)
{
	bool is_stateful = mechanism == CKM_HSS || mechanism == CKM_XMSS || mechanism == CKM_XMSSMT;
	return is_stateful && kind != CRATON__CRYPT_KIND__VERIFY;
}

enum request_kind request_kind(const Craton__Request *request)
{
	const Craton__Crypt *crypt = request->body_case == BODY(CRYPT) ? request->crypt : NULL;
	if (crypt && crypt->mechanism && crypt_is_once(crypt->kind, crypt->mechanism->type))
		return REQUEST_ONCE;
	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		if (kinds[i].body == request->body_case)
			return kinds[i].kind;
	assert(false && "the table of request kinds lacks this request");
	return REQUEST_ONCE;
}

static const struct fault_rule rules[] = {
	[CRATON__FAULT__FAULT_NONE] = { "none", FAULT_IS_REPLY, 0, false },
	[CRATON__FAULT__FAULT_BEHIND] = { "behind", FAULT_RETRY, 50, true },
	[CRATON__FAULT__FAULT_NOT_SERVING] = { "not-serving", FAULT_RETRY, 200, false }, /* its token may have failed in the middle */
	[CRATON__FAULT__FAULT_NO_MAJORITY] = { "no-majority", FAULT_RETRY, 0, false },   /* for cryptography it is as good as before */
	[CRATON__FAULT__FAULT_UNKNOWN_OBJECT] = { "unknown-object", FAULT_SHOW, 0, true },
	[CRATON__FAULT__FAULT_MALFORMED] = { "malformed", FAULT_IS_REPLY, 0, false },
	[CRATON__FAULT__FAULT_REFUSED] = { "refused", FAULT_IS_REPLY, 0, false },
	[CRATON__FAULT__FAULT_BUSY] = { "busy", FAULT_RETRY, 50, true },
	[CRATON__FAULT__FAULT_TICKET] = { "ticket", FAULT_IS_REPLY, 0, false },          /* judged against an index that the request names */
	[CRATON__FAULT__FAULT_UNABLE] = { "unable", FAULT_RETRY, 0, true },
};
static const struct fault_rule unknown = { "unknown", FAULT_RETRY, 200, false };

const struct fault_rule *fault_rule(Craton__Fault fault)
{
	return (size_t)fault < sizeof rules / sizeof *rules ? &rules[fault] : &unknown;
}
