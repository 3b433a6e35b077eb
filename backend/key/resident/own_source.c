#include "backend/key/resident/own_source.h"
#include "backend/key/use/operate_private.h"
#include "common/base/array.h"
#include "common/cryptoki/attribute/portable.h"
#include "common/cryptoki/proof/proof_call.h"

static struct token *get_token(struct key_source *source)
{
	return ((struct own_source *)source)->token;
}

static uint64_t get_generation(struct key_source *source)
{
	struct token *token = get_token(source);
	return token_is_shut(token) ? 0 : token_generation(token);
}

static CK_RV describe_token(struct key_source *source, uint64_t generation,
                            struct source_description *out)
{
	struct token *token = get_token(source);
	struct token_need need = { .work = TOKEN_WORK_LONG, .generation = generation };
	CK_SESSION_HANDLE session;

	/* The calls below need no session. One is borrowed only to keep the token from being
	 * restarted during them. */
	CK_RV rv = token_borrow_for(token, &need, &session);
	if (rv != CKR_OK)
		return rv;

	out->info = token_info(token);
	out->is_hardware = token_is_hardware(token);
	slot_describe_place(token_functions(token), token_slot(token), &out->place);
	rv = slot_list_mechanisms(token_functions(token), token_slot(token), out);
	token_return(token, session, CKR_OK);
	return rv;
}

static CK_RV find_objects(struct key_source *source, uint64_t generation,
                          const struct attribute_list *match, CK_OBJECT_HANDLE **out, size_t *count)
{
	struct token *token = get_token(source);
	struct token_need need = { .work = TOKEN_WORK_LONG, .generation = generation };
	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow_for(token, &need, &session);
	if (rv != CKR_OK)
		return rv;

	rv = session_find_objects(token_functions(token), session, match, out, count);
	token_return(token, session, rv);
	return rv;
}

static CK_RV read_attributes(struct key_source *source, struct source_object object,
                             const CK_ATTRIBUTE_TYPE *types, size_t count,
                             struct attribute_list *out)
{
	struct token *token = get_token(source);
	struct token_need need = { .generation = object.generation };
	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow_for(token, &need, &session);
	if (rv != CKR_OK)
		return rv;

	rv = session_read_attributes(token_functions(token), session, object.handle, types, count,
	                             out);
	token_return(token, session, rv);
	return rv;
}

static CK_RV use_key(struct key_source *source, struct source_object key,
                     const struct source_operation *operation, struct buf *out)
{
	struct token *token = get_token(source);
	struct token_need need = { .generation = key.generation };
	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow_for(token, &need, &session);
	if (rv != CKR_OK)
		return rv;

	rv = operate_on(token_functions(token), session, operation->kind, operation->mechanism,
	                key.handle, &operation->data, &operation->signature, out);
	token_return(token, session, rv);
	return rv;
}

static CK_RV prove_key(struct key_source *source, struct source_object key, struct proof_call *call,
                       struct buf *out)
{
	struct token *token = get_token(source);
	struct token_need need = { .generation = key.generation };
	struct proof_key tested = { .handle = key.handle };
	CK_RV rv = token_borrow_for(token, &need, &tested.session);
	if (rv != CKR_OK)
		return rv;

	tested.p11 = token_functions(token);
	rv = proof_call_run(call, &tested, out);
	token_return(token, tested.session, rv);
	return rv;
}

static CK_RV read_templates(struct key_source *source, struct source_object object,
                            struct attribute_list *out)
{
	struct token *token = get_token(source);
	struct token_need need = { .generation = object.generation };
	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow_for(token, &need, &session);
	if (rv != CKR_OK)
		return rv;

	static const CK_ATTRIBUTE_TYPE types[] = { CKA_WRAP_TEMPLATE, CKA_UNWRAP_TEMPLATE,
		                                   CKA_DERIVE_TEMPLATE };
	const struct portable_source place = { token_functions(token), session, object.handle };
	rv = portable_read_types(&place, types, COUNT(types), out);
	token_return(token, session, rv);
	return rv;
}

void own_source_init(struct own_source *out, struct token *token)
{
	static const struct key_source_ops ops = {
		.get_generation = get_generation,
		.describe = describe_token,
		.find = find_objects,
		.read = read_attributes,
		.operate = use_key,
		.prove = prove_key,
		.read_templates = read_templates,
	};

	*out = (struct own_source){ .source = { .ops = &ops }, .token = token };
}
