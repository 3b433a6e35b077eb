#include "backend/key/check/generator.h"
#include "backend/domain/domain_private.h"
#include "backend/key/make/learn.h"
#include "backend/key/seal_private.h"
#include "backend/key/use/operate.h"
#include "backend/token/adapt.h"
#include "backend/token/answer.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include "common/messages/bytes.h"

#define SECRET_SIZE_MIN 16

struct bytes generator_find_public_value(const Craton__Object *key)
{
	struct attribute_list list = object_list(key);
	if (object_get(key, CKA_EC_POINT))
		return attribute_list_bytes(&list, CKA_EC_POINT);
	if (object_get(key, CKA_PARAMETER_SET))
		return attribute_list_bytes(&list, CKA_VALUE);
	return attribute_list_bytes(&list, CKA_MODULUS);
}

bool generator_may_repeat(const CK_MECHANISM *mechanism, const Craton__Object *key)
{
	return mechanism->ulParameterLen ||
	       object_number(key, CKA_VALUE_LEN, SECRET_SIZE_MIN) < SECRET_SIZE_MIN;
}

static struct key_print hash_value(struct bytes value)
{
	struct key_print print = { .is_known = value.size > 0 };
	if (print.is_known)
		sha256(&value, 1, print.hash);
	return print;
}

/* ---- The controls */

static CK_RV generate_secret(struct generator_check *check, CK_SESSION_HANDLE session,
                             CK_OBJECT_HANDLE made[2])
{
	struct plan_token plan = seal_token(check->domain);
	struct physical physical = { .count = 0 };
	plan_new_key(&physical, &plan, check->object);
	plan_generation(&physical, check->object);

	CK_OBJECT_HANDLE key;
	CK_RV rv = module_generate_key(token_module(domain_token(check->domain)), session,
	                               &check->mechanism, physical.list, physical.count, &key);
	if (rv != CKR_OK)
		return rv;
	made[0] = key;

	struct buf wrapped;
	buf_init(&wrapped, SEALED_SIZE_MAX);
	const struct seal_way way = { seal_kind_for(check->object), SEAL_KEY_WRAP };
	rv = seal_wrap(check->domain, session, way, key, &wrapped);
	if (rv == CKR_OK)
		check->print = hash_value(bytes_of_buf(&wrapped));

	buf_finish(&wrapped);
	return rv;
}

static CK_RV generate_pair(struct generator_check *check, CK_SESSION_HANDLE session,
                           CK_OBJECT_HANDLE made[2])
{
	struct token *token = domain_token(check->domain);
	struct plan_token plan = seal_token(check->domain);
	struct physical public_half = { .count = 0 }, private_half = { .count = 0 };
	plan_generated_public_key(&public_half, &plan, check->public_object);
	plan_new_key(&private_half, &plan, check->object);

	CK_OBJECT_HANDLE public_key, private_key;
	CK_RV rv = module_generate_pair(token_module(token), session, &check->mechanism,
	                                public_half.list, public_half.count, private_half.list,
	                                private_half.count, &public_key, &private_key);
	if (rv != CKR_OK)
		return rv;
	made[0] = public_key;
	made[1] = private_key;

	Craton__Object *learned = object_copy(check->public_object);
	rv = learned ? learn(token_functions(token), session, public_key, learned)
	             : CKR_HOST_MEMORY;
	if (rv == CKR_OK)
		check->print = hash_value(generator_find_public_value(learned));

	craton__object__free_unpacked(learned, NULL);
	return rv;
}

static CK_RV generate_control(void *context, CK_SESSION_HANDLE unused, CK_OBJECT_HANDLE *temporary)
{
	struct generator_check *check = context;
	(void)unused;
	*temporary = 0;

	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow(domain_token(check->domain), &session);
	if (rv != CKR_OK)
		return rv;

	CK_OBJECT_HANDLE made[2] = { 0, 0 };
	if (check->public_object)
		rv = generate_pair(check, session, made);
	else
		rv = generate_secret(check, session, made);

	seal_session_return(check->domain, session, rv, made, 2);
	return rv;
}

static CK_RV compare_random_numbers(struct token *token)
{
	uint8_t first[SECRET_SIZE_MIN] = { 0 }, second[SECRET_SIZE_MIN] = { 0 };
	CK_RV rv = operate_random(token, first, sizeof first);
	if (rv == CKR_OK)
		rv = operate_random(token, second, sizeof second);

	if (rv == CKR_OK && secret_equal(first, sizeof first, second, sizeof second))
		return CKR_WRONG_RESULT;
	return rv;
}

static CK_RV compare_keys(struct generator_check *check, const Craton__Object *made)
{
	CK_RV rv = overlap_end(&check->overlap, CK_INVALID_HANDLE);
	if (rv != CKR_OK)
		return rv;

	struct key_print print = check->public_object
	                                 ? hash_value(generator_find_public_value(made))
	                                 : key_print_of_seal(made);

	/* Some seals do not show whether two keys are equal. Two controls are compared then. */
	if (!print.is_known) {
		CK_OBJECT_HANDLE none;
		print = check->print;
		rv = generate_control(check, CK_INVALID_HANDLE, &none);
	}

	if (rv == CKR_OK && print.is_known && !key_prints_differ(&print, &check->print))
		return CKR_WRONG_RESULT;
	return rv;
}

/* ---- The steps of a check */

CK_RV generator_check_init(struct generator_check *check, struct domain *domain,
                           const CK_MECHANISM *mechanism, const Craton__Object *object,
                           const Craton__Object *public_object, bool is_slow)
{
	static struct job_timer timers[2];
	*check = (struct generator_check){
		.domain = domain,
		.mechanism = *mechanism,
		.is_slow = is_slow,
		.overlap = { .run = generate_control,
		             .context = check,
		             .timer = &timers[public_object != NULL],
		             .borrows_itself = true },
	};
	if (!domain_checks_results(domain) || !mechanism_facts(mechanism->mechanism) ||
	    generator_may_repeat(mechanism, object))
		return CKR_OK;

	check->object = object_copy(object);
	if (public_object)
		check->public_object = object_copy(public_object);
	return check->object && (!public_object || check->public_object) ? CKR_OK : CKR_HOST_MEMORY;
}

void generator_check_begin(struct generator_check *check)
{
	if (check->object && !check->is_slow)
		overlap_begin(domain_background(check->domain), &check->overlap);
}

CK_RV generator_check_end(struct generator_check *check, const Craton__Object *made, CK_RV rv)
{
	if (rv == CKR_OK && check->object && check->is_slow)
		rv = answer_ignore_refusal(compare_random_numbers(domain_token(check->domain)));
	else if (rv == CKR_OK && check->object)
		rv = answer_ignore_refusal(compare_keys(check, made));

	overlap_cancel(&check->overlap);
	craton__object__free_unpacked(check->object, NULL);
	craton__object__free_unpacked(check->public_object, NULL);
	return rv;
}
