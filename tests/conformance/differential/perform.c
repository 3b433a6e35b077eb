/* Sends a call through one route. */
#include "tests/conformance/differential/call.h"
#include <stdarg.h>
#include <unistd.h>

void call_begin(struct call *call, const struct subject *subject, CK_FLAGS use)
{
	memset(call, 0, sizeof *call);
	call->subject = subject;
	call->use = use;
	call->mechanism.mechanism = subject->type;
}

void call_note(struct call *call, const char *format, ...)
{
	size_t size = strlen(call->notes);
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(call->notes + size, sizeof call->notes - size, format, arguments);
	va_end(arguments);
}

void call_draw_iv(struct call *call, size_t size)
{
	draw_bytes(&call->iv, size);
	call->mechanism.pParameter = blob_pointer(&call->iv);
	call->mechanism.ulParameterLen = size;
}

bool call_makes_key(const struct call *call)
{
	return call->use & (CKF_UNWRAP | CKF_DERIVE | CKF_GENERATE | CKF_GENERATE_KEY_PAIR |
	                    CKF_ENCAPSULATE | CKF_DECAPSULATE | USE_IMPORT);
}

/* ---- operations on data */

struct functions {
	CK_C_EncryptInit init;
	CK_C_Encrypt whole;
	CK_C_EncryptUpdate update_with_output;
	CK_C_SignUpdate update;
	CK_C_EncryptFinal final;
};

static struct functions find_functions(const CK_FUNCTION_LIST *p11, CK_FLAGS use)
{
	switch (use) {
	case CKF_ENCRYPT:
		return (struct functions){ p11->C_EncryptInit, p11->C_Encrypt, p11->C_EncryptUpdate,
			                   NULL, p11->C_EncryptFinal };
	case CKF_DECRYPT:
		return (struct functions){ p11->C_DecryptInit, p11->C_Decrypt, p11->C_DecryptUpdate,
			                   NULL, p11->C_DecryptFinal };
	case CKF_SIGN:
		return (struct functions){ p11->C_SignInit, p11->C_Sign, NULL, p11->C_SignUpdate,
			                   p11->C_SignFinal };
	case CKF_VERIFY:
		return (struct functions){ p11->C_VerifyInit, NULL, NULL, p11->C_VerifyUpdate,
			                   NULL };
	case CKF_SIGN_RECOVER:
		return (struct functions){ p11->C_SignRecoverInit, p11->C_SignRecover, NULL, NULL,
			                   NULL };
	case CKF_VERIFY_RECOVER:
		return (struct functions){ p11->C_VerifyRecoverInit, p11->C_VerifyRecover, NULL,
			                   NULL, NULL };
	default:
		return (struct functions){ NULL, p11->C_Digest, NULL, p11->C_DigestUpdate,
			                   p11->C_DigestFinal };
	}
}

static CK_RV send_parts(struct call *call, const struct functions *functions,
                        CK_SESSION_HANDLE session, struct blob *output)
{
	uint8_t *part = call->input.data;
	CK_RV rv = CKR_OK;
	for (size_t i = 0; rv == CKR_OK && i < call->part_count; part += call->part_sizes[i++]) {
		CK_ULONG size = 0;
		if (functions->update_with_output) {
			size = BLOB_SIZE_MAX - output->size;
			rv = functions->update_with_output(session, part, call->part_sizes[i],
			                                   output->data + output->size, &size);
		} else {
			rv = functions->update
			             ? functions->update(session, part, call->part_sizes[i])
			             : CKR_FUNCTION_NOT_SUPPORTED;
		}
		output->size += rv == CKR_OK ? size : 0;
	}
	return rv;
}

static CK_RV perform_operation(struct call *call, size_t route, struct blob *output)
{
	const struct module *module = &routes[route].module;
	struct functions functions = find_functions(module->p11, call->use);
	struct blob *input = &call->input, *signature = &call->signature;
	bool is_public = call->use & (CKF_ENCRYPT | CKF_VERIFY | CKF_VERIFY_RECOVER);
	CK_RV rv = functions.init ? functions.init(module->session, &call->mechanism,
	                                           key_find(call->key, route, is_public))
	                          : module->p11->C_DigestInit(module->session, &call->mechanism);
	if (rv == CKR_OK)
		rv = send_parts(call, &functions, module->session, output);
	if (rv != CKR_OK)
		return rv;
	if (!functions.whole)
		return call->part_count
		               ? module->p11->C_VerifyFinal(module->session, signature->data,
		                                            signature->size)
		               : module->p11->C_Verify(module->session, input->data, input->size,
		                                       signature->data, signature->size);
	CK_ULONG size = BLOB_SIZE_MAX - output->size;
	rv = call->part_count && functions.final
	             ? functions.final(module->session, output->data + output->size, &size)
	             : functions.whole(module->session, input->data, input->size, output->data,
	                               &size);
	output->size += size;
	return rv;
}

static CK_RV perform_wrap(struct call *call, size_t route, struct blob *output)
{
	const struct module *module = &routes[route].module;
	CK_ULONG size = BLOB_SIZE_MAX;
	CK_RV rv = module->p11->C_WrapKey(
		module->session, &call->mechanism, key_find(call->key, route, true),
		key_find(call->second_key, route, false), output->data, &size);
	output->size = size;
	return rv;
}

/* ---- calls that make keys */

static void describe_attribute(const struct module *module, CK_OBJECT_HANDLE handle,
                               CK_ATTRIBUTE_TYPE type, bool is_random, struct result *result)
{
	static uint8_t value[BLOB_SIZE_MAX];
	uint8_t digest[EVP_MAX_MD_SIZE];
	CK_ATTRIBUTE attribute = { type, value, sizeof value };
	size_t used = strlen(result->attributes);
	if (module->p11->C_GetAttributeValue(module->session, handle, &attribute, 1) != CKR_OK)
		return;
	CK_ULONG number = 0;
	if (is_random)
		number = attribute.ulValueLen;
	else if (attribute.ulValueLen <= sizeof number)
		memcpy(&number, value, attribute.ulValueLen);
	else if (reference_digest("SHA256", value, attribute.ulValueLen, digest))
		memcpy(&number, digest, 4);
	snprintf(result->attributes + used, sizeof result->attributes - used, " %s%s%lx",
	         attribute_text(type) + strlen("CKA_"), is_random ? "#" : "=", number);
}

/* Of an attribute that depends on a generated value, only the size is compared. */
static void describe_key(const struct call *call, const struct module *module,
                         CK_OBJECT_HANDLE handle, struct result *result)
{
	static const CK_ATTRIBUTE_TYPE fixed[] = {
		CKA_KEY_TYPE,         CKA_VALUE_LEN, CKA_LOCAL,          CKA_SENSITIVE,
		CKA_ALWAYS_SENSITIVE, CKA_EC_PARAMS, CKA_PUBLIC_EXPONENT
	};
	static const CK_ATTRIBUTE_TYPE of_value[] = { CKA_CHECK_VALUE, CKA_MODULUS,
		                                      CKA_PUBLIC_KEY_INFO, CKA_PRIME };
	bool is_random = call->use & (CKF_GENERATE | CKF_GENERATE_KEY_PAIR | CKF_ENCAPSULATE);
	bool has_varying_size = is_random && call->made.kind && !call->made.kind->oid;
	for (size_t i = 0; i < COUNT(fixed); i++)
		describe_attribute(module, handle, fixed[i], false, result);
	for (size_t i = 0; i < COUNT(of_value); i++)
		if (!has_varying_size || of_value[i] != CKA_PUBLIC_KEY_INFO)
			describe_attribute(module, handle, of_value[i], is_random, result);
	if (call->made.kind && !is_random)
		describe_attribute(module, handle,
		                   call->made.type == CKK_RSA ? CKA_PRIVATE_EXPONENT : CKA_VALUE,
		                   false, result);
}

static CK_RV read_value(const struct module *module, CK_OBJECT_HANDLE handle, struct blob *output)
{
	CK_ATTRIBUTE attribute = { CKA_VALUE, output->data, BLOB_SIZE_MAX };
	CK_RV rv = module->p11->C_GetAttributeValue(module->session, handle, &attribute, 1);
	output->size = attribute.ulValueLen;
	return rv;
}

static CK_RV generate_pair(struct call *call, const struct module *module,
                           struct template *private_template, CK_OBJECT_HANDLE *handle)
{
	struct template template;
	CK_OBJECT_HANDLE public_handle;
	template_begin(&template, &call->made, true, true);
	template_add_domain(&template, &call->made);
	if (call->made.type == CKK_RSA)
		template_add_number(&template, CKA_MODULUS_BITS, call->made.kind->bits);
	if (call->extra.size)
		template_add(&template, CKA_PUBLIC_EXPONENT, call->extra.data, call->extra.size);
	return module->p11->C_GenerateKeyPair(module->session, &call->mechanism, template.list,
	                                      template.count, private_template->list,
	                                      private_template->count, &public_handle, handle);
}

static CK_RV make_key(struct call *call, size_t route, struct template *template,
                      CK_OBJECT_HANDLE *handle)
{
	const struct module *module = &routes[route].module;
	switch (call->use) {
	case CKF_UNWRAP:
		return module->p11->C_UnwrapKey(module->session, &call->mechanism,
		                                key_find(call->key, route, false), call->input.data,
		                                call->input.size, template->list, template->count,
		                                handle);
	case CKF_DERIVE:
		return module->p11->C_DeriveKey(module->session, &call->mechanism,
		                                key_find(call->key, route, false), template->list,
		                                template->count, handle);
	case CKF_GENERATE:
		return module->p11->C_GenerateKey(module->session, &call->mechanism, template->list,
		                                  template->count, handle);
	case CKF_GENERATE_KEY_PAIR:
		return generate_pair(call, module, template, handle);
	case CKF_ENCAPSULATE:
	case CKF_DECAPSULATE:
		return kem_make_key(call, route, template, handle);
	default:
		template_add_value(template, &call->made, false);
		return module->p11->C_CreateObject(module->session, template->list, template->count,
		                                   handle);
	}
}

static CK_RV perform_making(struct call *call, size_t route, struct result *result)
{
	static unsigned serial;
	const struct module *module = &routes[route].module;
	bool stays = call->made.is_closed || call->made.kind;
	CK_OBJECT_HANDLE handle;
	struct template template;
	snprintf(call->made.label, sizeof call->made.label, "%d made %u by %s", (int)getpid(),
	         ++serial, routes[route].name);
	template_begin(&template, &call->made, false, stays);
	if (call->stated_size)
		template_add_number(&template, CKA_VALUE_LEN, call->stated_size);
	CK_RV rv = make_key(call, route, &template, &handle);
	if (rv != CKR_OK)
		return rv;
	describe_key(call, module, handle, result);
	if (stays) {
		memcpy(result->label, call->made.label, sizeof result->label);
		return CKR_OK;
	}
	rv = read_value(module, handle, &result->output);
	if (rv == CKR_OK && call->use == CKF_ENCAPSULATE)
		blob_add(&result->output, call->input.data, call->input.size);
	module->p11->C_DestroyObject(module->session, handle);
	return rv;
}

/* The result is the prime. */
static CK_RV perform_domain_generation(struct call *call, const struct module *module,
                                       struct blob *output)
{
	CK_OBJECT_HANDLE handle;
	TEMPLATE(template, ATTR_ULONG(CKA_PRIME_BITS, 8 * call->stated_size));
	CK_ATTRIBUTE prime = { CKA_PRIME, output->data, BLOB_SIZE_MAX };
	CK_RV rv = module->p11->C_GenerateKey(module->session, &call->mechanism, template,
	                                      COUNT(template), &handle);
	if (rv != CKR_OK)
		return rv;
	rv = module->p11->C_GetAttributeValue(module->session, handle, &prime, 1);
	output->size = prime.ulValueLen;
	module->p11->C_DestroyObject(module->session, handle);
	return rv;
}

void call_perform(struct call *call, size_t route, struct result *result)
{
	const struct relay *relay = &routes[route].relay;
	unsigned unable_replies = relay->unable_replies, refusals = relay->refusals;
	result->output.size = 0;
	result->attributes[0] = result->label[0] = '\0';
	if (call->second_handle)
		*call->second_handle = key_find(call->second_key, route, false);
	if (call->subject->family == &domain_generation_family)
		result->rv = perform_domain_generation(call, &routes[route].module,
		                                       &result->output);
	else if (call_makes_key(call))
		result->rv = perform_making(call, route, result);
	else if (call->use == CKF_WRAP)
		result->rv = perform_wrap(call, route, &result->output);
	else
		result->rv = perform_operation(call, route, &result->output);
	result->is_left = result->rv != CKR_OK && relay->unable_replies != unable_replies;
	result->may_differ = result->rv != CKR_OK && relay->refusals != refusals;
	if (result->rv != CKR_OK)
		result->output.size = 0;
	/* the operation is still active, and would fail all later calls */
	if (result->rv == CKR_BUFFER_TOO_SMALL)
		routes[route].module.session = module_session(&routes[route].module);
}
