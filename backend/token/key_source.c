#include "backend/token/key_source.h"
#include "backend/token/answer.h"
#include "common/base/array.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* The number of handles that one C_FindObjects asks for. */
#define FIND_BATCH 256

/* The size in bytes of the buffer for an attribute other than CKA_VALUE. It is just enough for the
 * public key of RSA-16384. The buffers are kept small, because a network HSM may transfer them
 * whole. */
#define USUAL_VALUE_SIZE 2304

static CK_RV collect_handles(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session,
                             CK_OBJECT_HANDLE **out, size_t *count)
{
	for (;;) {
		if (!ARRAY_RESERVE(*out, *count + FIND_BATCH))
			return CKR_HOST_MEMORY;

		CK_ULONG found = 0;
		CK_RV rv = p11->C_FindObjects(session, *out + *count, FIND_BATCH, &found);
		if (rv != CKR_OK || found == 0)
			return rv;
		if (found > FIND_BATCH)
			return CKR_DEVICE_ERROR;

		*count += found;
		if (*count > KEY_SOURCE_FOUND_MAX)
			return CKR_DEVICE_MEMORY;
	}
}

CK_RV session_find_objects(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session,
                           const struct attribute_list *match, CK_OBJECT_HANDLE **out,
                           size_t *count)
{
	CK_ATTRIBUTE *template_;
	CK_ULONG template_count;

	*out = NULL;
	*count = 0;
	CK_RV rv = attributes_to_template(match, &template_, &template_count);
	if (rv != CKR_OK)
		return rv;

	rv = p11->C_FindObjectsInit(session, template_, template_count);
	if (rv == CKR_OK) {
		rv = collect_handles(p11, session, out, count);
		CK_RV final_rv = p11->C_FindObjectsFinal(session);
		if (rv == CKR_OK)
			rv = final_rv;
	}
	free(template_);

	if (rv != CKR_OK) {
		free(*out);
		*out = NULL;
		*count = 0;
	}
	return rv;
}

/* ---- Reading attributes */

/* Returns the size of the buffer for an attribute. Every size is a multiple of eight, so that the
 * buffers stay aligned within their common allocation. */
static size_t choose_buffer_size(CK_ATTRIBUTE_TYPE type)
{
	enum attribute_shape shape = attribute_shape(type);
	if (shape == SHAPE_BOOL || shape == SHAPE_ULONG)
		return sizeof(uint64_t);
	return type == CKA_VALUE ? KEY_SOURCE_VALUE_SIZE_MAX : USUAL_VALUE_SIZE;
}

/* Returns true if `rv` from C_GetAttributeValue concerns only some of the attributes. The standard
 * demands that the token still fills in the others (PKCS#11 3.1, 5.7.5), but not every token does.
 */
static bool is_partial_result(CK_RV rv)
{
	return rv == CKR_ATTRIBUTE_TYPE_INVALID || rv == CKR_ATTRIBUTE_SENSITIVE ||
	       rv == CKR_BUFFER_TOO_SMALL;
}

/* Adds an attribute that the token has returned to `out`. An attribute that is unavailable, or
 * whose value has the wrong form, is left out without an error. */
static CK_RV keep_attribute(const CK_ATTRIBUTE *attribute, struct attribute_list *out)
{
	if (attribute->ulValueLen > choose_buffer_size(attribute->type))
		return CKR_OK;

	struct attribute_list one = { NULL, 0 };
	CK_RV rv = attributes_from_template(attribute, 1, &one);
	if (rv == CKR_OK)
		rv = attribute_list_rv(attribute_list_set_all(out, &one));
	attribute_list_finish(&one);
	return rv == CKR_HOST_MEMORY ? rv : CKR_OK;
}

/* Returns true if the token has not filled in this attribute. A number or a boolean then still has
 * the 0xa5 bytes from prepare_template, and any other attribute still has the length of its whole
 * buffer. */
static bool was_skipped(const CK_ATTRIBUTE *attribute)
{
	static const uint8_t filling[sizeof(uint64_t)] = { 0xa5, 0xa5, 0xa5, 0xa5,
		                                           0xa5, 0xa5, 0xa5, 0xa5 };

	if (attribute->ulValueLen == CK_UNAVAILABLE_INFORMATION)
		return false;

	enum attribute_shape shape = attribute_shape(attribute->type);
	if (shape == SHAPE_BOOL)
		return memcmp(attribute->pValue, filling, sizeof(CK_BBOOL)) == 0;
	if (shape == SHAPE_ULONG)
		return memcmp(attribute->pValue, filling, sizeof(CK_ULONG)) == 0;
	return attribute->ulValueLen == choose_buffer_size(attribute->type);
}

/* Returns the ulValueLen to pass to the token. Some tokens insist on the exact size of a boolean or
 * a number. */
static CK_ULONG choose_stated_size(CK_ATTRIBUTE_TYPE type)
{
	if (attribute_shape(type) == SHAPE_BOOL)
		return sizeof(CK_BBOOL);
	if (attribute_shape(type) == SHAPE_ULONG)
		return sizeof(CK_ULONG);
	return choose_buffer_size(type);
}

/* Fills the template `out` for reading the attributes `types`. Their buffers are parts of one
 * allocation, which is returned, and which the caller frees. It is filled with 0xa5 for
 * was_skipped. */
static uint8_t *prepare_template(const CK_ATTRIBUTE_TYPE *types, size_t count, CK_ATTRIBUTE *out)
{
	size_t total = 1;
	for (size_t i = 0; i < count; i++)
		total += choose_buffer_size(types[i]);

	uint8_t *memory = malloc(total);
	if (!memory)
		return NULL;
	memset(memory, 0xa5, total);

	uint8_t *next = memory;
	for (size_t i = 0; i < count; i++) {
		out[i] = (CK_ATTRIBUTE){ types[i], next, choose_stated_size(types[i]) };
		next += choose_buffer_size(types[i]);

		/* The buffer for a nested template must be zeroed, because the token would take the
		 * 0xa5 bytes for pointers. */
		if (attribute_shape(types[i]) == SHAPE_TEMPLATE)
			memset(out[i].pValue, 0, out[i].ulValueLen);
	}
	return memory;
}

/* Returns true if `rv`, from reading one attribute, means that the object lacks or hides it. Some
 * tokens give a vague code for an attribute that they do not know, so any error that is not
 * transient counts. For CKA_LABEL and CKA_CLASS a vague code does not count. The node recognises
 * its own keys by these two, so it must not take them for absent by mistake. */
static bool means_absent(CK_ATTRIBUTE_TYPE type, CK_RV rv)
{
	if (is_partial_result(rv))
		return true;
	return answer_is_refusal(rv) && type != CKA_LABEL && type != CKA_CLASS;
}

static CK_RV read_alone(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object,
                        CK_ATTRIBUTE *attribute, struct attribute_list *out)
{
	attribute->ulValueLen = choose_stated_size(attribute->type);
	CK_RV rv = p11->C_GetAttributeValue(session, object, attribute, 1);
	if (means_absent(attribute->type, rv) || (rv == CKR_OK && was_skipped(attribute)))
		return CKR_OK;
	return rv == CKR_OK ? keep_attribute(attribute, out) : rv;
}

/* Reads again one attribute that was read successfully before (`read`), and returns the token's
 * code. Success confirms that the attributes which the token refused are really absent. They might
 * also have been refused by a rate limit, which can give the same vague code. But a rate limit
 * would make this read fail too. */
static CK_RV confirm_reading(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session,
                             CK_OBJECT_HANDLE object, CK_ATTRIBUTE *template_,
                             const struct attribute_list *read)
{
	CK_ATTRIBUTE *attribute = template_;
	while (!attribute_list_get(read, attribute->type))
		attribute++;

	attribute->ulValueLen = choose_stated_size(attribute->type);
	return p11->C_GetAttributeValue(session, object, attribute, 1);
}

CK_RV session_read_attributes(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session,
                              CK_OBJECT_HANDLE object, const CK_ATTRIBUTE_TYPE *types, size_t count,
                              struct attribute_list *out)
{
	CK_ATTRIBUTE template_[KEY_SOURCE_TYPES_MAX];

	assert(count <= KEY_SOURCE_TYPES_MAX);
	uint8_t *memory = prepare_template(types, count, template_);
	if (!memory)
		return CKR_HOST_MEMORY;

	CK_RV first_rv = p11->C_GetAttributeValue(session, object, template_, count);
	bool is_refused = answer_is_refusal(first_rv) && !is_partial_result(first_rv);
	CK_RV rv = answer_ignore_refusal(first_rv);

	for (size_t i = 0; rv == CKR_OK && i < count; i++) {
		if (is_refused || was_skipped(&template_[i]))
			rv = read_alone(p11, session, object, &template_[i], out);
		else
			rv = keep_attribute(&template_[i], out);
	}

	/* If the token has refused the whole template and then each single attribute, the fault
	 * lies with the object or the token. Return the code of the first call. */
	if (rv == CKR_OK && is_refused && out->count == 0)
		rv = first_rv;
	if (rv == CKR_OK && is_refused)
		rv = confirm_reading(p11, session, object, template_, out);

	free(memory);
	if (rv != CKR_OK)
		attribute_list_finish(out);
	return rv;
}

/* ---- Mechanisms */

static int compare_mechanisms(const void *first, const void *second)
{
	CK_MECHANISM_TYPE left = ((const struct mechanism *)first)->type;
	CK_MECHANISM_TYPE right = ((const struct mechanism *)second)->type;
	return (left > right) - (left < right);
}

CK_RV slot_list_mechanisms(CK_FUNCTION_LIST *p11, CK_SLOT_ID slot, struct source_description *out)
{
	CK_MECHANISM_TYPE types[MECHANISMS_MAX];
	CK_ULONG listed = MECHANISMS_MAX;

	out->mechanisms = NULL;
	out->mechanism_count = 0;
	CK_RV rv = p11->C_GetMechanismList(slot, types, &listed);
	if (answer_is_transient(rv))
		return rv;
	if (rv != CKR_OK || listed > MECHANISMS_MAX)
		listed = 0;

	out->mechanisms = calloc(listed + 1, sizeof *out->mechanisms);
	if (!out->mechanisms)
		return CKR_HOST_MEMORY;

	for (CK_ULONG i = 0; i < listed; i++) {
		struct mechanism mechanism = { .type = types[i] };
		rv = p11->C_GetMechanismInfo(slot, types[i], &mechanism.info);
		if (answer_is_transient(rv)) {
			free(out->mechanisms);
			out->mechanisms = NULL;
			out->mechanism_count = 0;
			return rv;
		}

		if (rv == CKR_OK)
			out->mechanisms[out->mechanism_count++] = mechanism;
	}

	qsort(out->mechanisms, out->mechanism_count, sizeof *out->mechanisms, compare_mechanisms);
	return CKR_OK;
}

void slot_describe_place(CK_FUNCTION_LIST *p11, CK_SLOT_ID slot, struct source_place *out)
{
	out->slot_id = slot;
	if (p11->C_GetInfo(&out->library) != CKR_OK)
		out->library = (CK_INFO){ .flags = 0 };
	if (p11->C_GetSlotInfo(slot, &out->slot) != CKR_OK)
		out->slot = (CK_SLOT_INFO){ .flags = 0 };
}
