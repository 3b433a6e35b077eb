#include "ha/request.h"
#include "wire/cryptoki.h"
#include "wire/request_groups.h"
#include <assert.h>
#include <stddef.h>

/* Why a read may be sent twice: a search goes on after an object's place or id, which are the same everywhere; a signature made twice harms
 * nothing; where the token makes the IV each reply has its own, and that of an unused reply is as good as never made. Why a mutation may: the
 * directory does it once under its request id, and a key whose reply was lost is never stored. */
static enum request_kind classify_body(Craton__Request__BodyCase body)
{
	switch (body) {
	case BODY(CRYPT):
	case BODY(RANDOM):
	case BODY(SLOT_INFO):
	case BODY(SLOT_LIST):
	case BODY(MECHANISM_LIST):
	case BODY(GET_ATTRIBUTES):
	case BODY(FIND):
	case BODY(OBJECT_SIZE):
	case BODY(WRAP_KEY):
	case BODY(MEMBER_LIST):
		return REQUEST_READ;
	case BODY(LOGIN): /* a wrong PIN is counted */
	case BODY(DESTROY_OBJECT):
	case BODY(SET_ATTRIBUTES):
		return REQUEST_SHORT_MUTATION;
	case BODY(INIT_TOKEN):
	case BODY(INIT_PIN):
	case BODY(SET_PIN):
	case CREATION_REQUESTS: /* for an encapsulation, the record of the request id has the ciphertext */
		return REQUEST_LONG_MUTATION;
	case SLOT_ADMIN_REQUESTS:
	case CLUSTER_ADMIN_REQUESTS:
	case UNDISPATCHED_REQUESTS:
		break;
	}
	assert(false && "the library does not send this request");
	return REQUEST_ONCE;
}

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
	return classify_body(request->body_case);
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
