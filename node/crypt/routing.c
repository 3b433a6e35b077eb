#include "node/crypt/routing.h"
#include "backend/key/physical.h"
#include "backend/key/wrap.h"
#include "backend/selftest/raw_unwrap.h"
#include "backend/survey/option.h"
#include "backend/token/answer.h"
#include "node/agreement/agreement.h"
#include "node/crypt/key_call.h"
#include "node/crypt/option_check.h"
#include "node/crypt/public_half.h"
#include "node/holders.h"

/* Lists the members that hold the request's resident key. A member that keeps such keys in a second
 * token is left out: the survey does not test that token, so it is unknown which calls the token
 * can serve. */
static void list_holders(const struct context *context, struct member_ids *out)
{
	const ProtobufCBinaryData *key = &context->resident_key->object->id;
	const struct holder_view *view = holders_borrow(context->node->holders);
	struct id id;

	id_from_bytes(&id, key->data, key->len);
	out->count = 0;
	for (size_t i = 0; i < view->count; i++) {
		const struct holder *member = &view->members[i];
		if (holder_has_key(member, &id) && !member->holdings->has_second_token)
			member_ids_add(out, member->id);
	}
	holders_return(context->node->holders, view);
}

static CK_RV find_route(struct context *context, const struct key_call *call, struct route *out)
{
	const Craton__Request *request = context->request;
	bool is_trial = request->body_case == CRATON__REQUEST__BODY_CRYPT &&
	                request->crypt->stage == CRATON__CRYPT_STAGE__TRY;
	const struct question_call asked = {
		call->row,
		call->wire,
		call->use,
		&call->key,
		call->other.count ? &call->other : NULL,
		call->is_unfinished ? QUESTION_SIZE_UNKNOWN : call->data.size,
	};
	struct route_call classified;
	route_classify(&asked, is_trial, &classified);

	struct member_ids holders;
	if (context->resident_key) {
		list_holders(context, &holders);
		classified.holders = &holders;
	}

	enum err err = agreement_route(context->node->agreement, &classified, out);
	return context_fail_err(context, err, "reading the members' answers");
}

/* Returns true if the call uses a resident key, and the tokens' test results (surveys) cannot or
 * need not decide which member serves it. Surveys cover neither a second token, nor a type of key
 * that the token cannot wrap for storage. They are not needed for a private key's signature,
 * because the node verifies that signature before it replies. */
static bool is_beyond_survey(const struct context *context, const struct key_call *call)
{
	const struct loaded_key *key = context->resident_key;
	if (!key)
		return false;

	bool is_verified = call->use == CKF_SIGN && object_class(key->object) == CKO_PRIVATE_KEY;
	return is_verified || key->is_in_second_token || !key_call_is_surveyed(context, call);
}

static CK_RV follow_route(struct context *context, const struct key_call *call,
                          CK_MECHANISM *mechanism, struct route *out)
{
	struct route route;
	CK_RV rv = find_route(context, call, &route);
	if (rv != CKR_OK)
		return rv;

	switch (route.action) {
	case ROUTE_LEAVE:
		return context_fail(context, CRATON__FAULT__FAULT_UNABLE,
		                    "this node leaves %s to other members; see craton status",
		                    question_name(route.question).text);
	case ROUTE_WAIT:
		return context_fail(context, CRATON__FAULT__FAULT_BUSY,
		                    "the members have not yet compared their answers to %s",
		                    question_name(route.question).text);
	case ROUTE_REFUSE:
		/* Let the library try other members: a holder with a second token, for example, may
		 * still serve the call. */
		if (context->resident_key || route.may_differ)
			context->failure.is_refused = true;
		return route.rv;
	case ROUTE_SERVE:
		break;
	}

	mechanism->mechanism = route.mechanisms[0];
	if (out)
		*out = route;
	return CKR_OK;
}

/* Checks that the token obeys the optional fields of the call's parameter, such as an OAEP label,
 * with a resident key. The check is skipped if the input may come from a release up to 0.5.0. In
 * those releases, a token may have ignored the field when it encrypted with the public key. Such
 * ciphertexts must still decrypt. */
static CK_RV check_resident_options(struct context *context, const struct key_call *call,
                                    CK_MECHANISM *mechanism, struct route *out)
{
	struct route route;
	CK_RV rv = find_route(context, call, &route);
	if (rv != CKR_OK || route.has_old_format)
		return rv;

	bool opens_only_old_format;
	rv = option_check_resident_key(context, call, mechanism, &opens_only_old_format);
	if (out)
		out->others_unwrap_more = opens_only_old_format;
	return rv;
}

CK_RV routing_check(struct context *context, const struct key_call *call, CK_MECHANISM *mechanism,
                    struct route *out)
{
	if (out)
		*out = route_direct(mechanism->mechanism);

	bool has_option = call->wire->parameter_case &&
	                  option_list_for_use(call->wire, call->use) != 0;
	if (!has_option && agreement_is_direct(context->node->agreement))
		return CKR_OK;
	if (is_beyond_survey(context, call))
		return has_option ? check_resident_options(context, call, mechanism, out) : CKR_OK;

	CK_RV rv = follow_route(context, call, mechanism, out);
	if (rv == CKR_OK && has_option)
		rv = option_check_public_key(context, call);
	if (rv == CKR_OK && has_option)
		rv = public_half_check(context, call);
	return rv;
}

/* Unwraps the request's key into `object`. Tries each mechanism of `route`, one for each wrapping
 * format, until one succeeds. That is safe because the formats are authenticated, so at most one
 * opens the key. If all fail, the first error is returned, unless a later one is
 * CKR_TEMPLATE_INCONSISTENT or a transient failure. */
CK_RV routing_unwrap(struct context *context, const struct route *route, CK_MECHANISM *mechanism,
                     const struct loaded_key *key, Craton__Object *object)
{
	const ProtobufCBinaryData *wrapped = &context->request->unwrap_key->wrapped;
	if (mechanism->mechanism == CKM_RSA_X_509)
		return raw_unwrap_key(context->node->domain, context->node->key_cache, key,
		                      bytes_of_field(*wrapped), object);

	/* unwrap_key removes CKA_VALUE_LEN from the object. Save the value, so that it can be set
	 * again before each further mechanism is tried. */
	uint64_t length = object_number(object, CKA_VALUE_LEN, 0);
	CK_RV rv = unwrap_key(context->node->domain, mechanism, key, wrapped->data, wrapped->len,
	                      object);

	for (size_t i = 1; rv != CKR_OK && rv != CKR_WRONG_RESULT && i < route->mechanism_count;
	     i++) {
		mechanism->mechanism = route->mechanisms[i];
		CK_RV next = length ? object_set_number(object, CKA_VALUE_LEN, length) : CKR_OK;
		if (next == CKR_OK)
			next = unwrap_key(context->node->domain, mechanism, key, wrapped->data,
			                  wrapped->len, object);
		if (next == CKR_OK || next == CKR_TEMPLATE_INCONSISTENT ||
		    answer_is_transient(next))
			rv = next;
	}
	return rv;
}

/* Returns `rv`. If an unwrap or a decryption has failed, and another member's token knows a further
 * format, this also sets a fault that sends the client library to the other members. The
 * application gets `rv` if none of them can open the input. */
CK_RV routing_pass_on(struct context *context, const struct route *route, CK_RV rv)
{
	if (rv == CKR_OK || !route->others_unwrap_more ||
	    context->reply->fault != CRATON__FAULT__FAULT_NONE)
		return rv;

	context_fail(context, CRATON__FAULT__FAULT_UNABLE,
	             "the input may have a format that only other members open");
	context->reply->may_differ = true;
	return rv;
}
