/* Reads an object's attributes in few calls, from modules that depart from the standard too. */
#include "common/base/array.h"
#include "common/cryptoki/attribute/portable.h"
#include <stdlib.h>
#include <string.h>

/* Some modules stop at the first attribute that they lack. The others then keep this length. */
#define LENGTH_UNTOUCHED (CK_UNAVAILABLE_INFORMATION - 1)

/* The most buffers for one call: those of the attributes, and those within their templates. */
#define BUFFERS_MAX 1024

/* The buffers are recorded here because the module overwrites the lengths in a template. */
struct value_buffers {
	struct {
		void *data;
		size_t size;
	} list[BUFFERS_MAX];
	size_t count;
};

static CK_RV get_values(const struct portable_source *source, CK_ATTRIBUTE *template, size_t count)
{
	return source->p11->C_GetAttributeValue(source->session, source->object, template, count);
}

static bool is_absence(CK_RV rv)
{
	return rv == CKR_ATTRIBUTE_TYPE_INVALID || rv == CKR_ATTRIBUTE_SENSITIVE;
}

static CK_RV add_buffer(struct value_buffers *buffers, CK_ATTRIBUTE *attribute)
{
	if (attribute->ulValueLen > ATTRIBUTE_SIZE_MAX || buffers->count == BUFFERS_MAX)
		return CKR_DATA_LEN_RANGE;

	attribute->pValue = calloc(1, attribute->ulValueLen + 1);
	if (!attribute->pValue)
		return CKR_HOST_MEMORY;

	buffers->list[buffers->count].data = attribute->pValue;
	buffers->list[buffers->count++].size = attribute->ulValueLen;
	return CKR_OK;
}

/* Gives a buffer to each attribute that has none, also in the templates that are read already. */
static CK_RV add_buffers(struct value_buffers *buffers, CK_ATTRIBUTE *template, size_t count)
{
	CK_RV rv = CKR_OK;

	for (size_t i = 0; rv == CKR_OK && i < count; i++) {
		if (!template[i].pValue)
			rv = add_buffer(buffers, &template[i]);
		else if (template[i].ulValueLen > ATTRIBUTE_SIZE_MAX)
			rv = CKR_DATA_LEN_RANGE;
		else if (attribute_shape(template[i].type) == SHAPE_TEMPLATE)
			rv = add_buffers(buffers, template[i].pValue,
			                 template[i].ulValueLen / sizeof(CK_ATTRIBUTE));
	}
	return rv;
}

/* `template` has the lengths. Each level of nested templates takes one more call. */
static CK_RV read_values(const struct portable_source *source, CK_ATTRIBUTE *template, size_t count,
                         struct attribute_list *out)
{
	struct value_buffers buffers = { .count = 0 };
	struct attribute_list values = { 0 };
	size_t filled = 0;

	CK_RV rv = add_buffers(&buffers, template, count);
	while (rv == CKR_OK && filled < buffers.count) {
		filled = buffers.count;
		rv = get_values(source, template, count);
		if (rv == CKR_OK)
			rv = add_buffers(&buffers, template, count);
	}

	if (rv == CKR_OK)
		rv = attributes_from_template(template, count, &values);
	if (rv == CKR_OK)
		rv = attribute_list_rv(attribute_list_set_all(out, &values));

	attribute_list_finish(&values);
	for (size_t i = 0; i < buffers.count; i++) {
		explicit_bzero(buffers.list[i].data, buffers.list[i].size);
		free(buffers.list[i].data);
	}
	return rv;
}

/* NSS returns an empty value for some flags and numbers that an object does not have. */
static bool has_value(const CK_ATTRIBUTE *attribute)
{
	enum attribute_shape shape = attribute_shape(attribute->type);

	if (!attribute->ulValueLen)
		return shape != SHAPE_BOOL && shape != SHAPE_ULONG;
	return attribute->ulValueLen < LENGTH_UNTOUCHED;
}

static CK_RV read_together(const struct portable_source *source, const CK_ATTRIBUTE_TYPE *types,
                           size_t count, struct attribute_list *out)
{
	CK_ATTRIBUTE template[PORTABLE_TYPES_MAX];
	size_t kept = 0;

	for (size_t i = 0; i < count; i++)
		template[i] = (CK_ATTRIBUTE){ types[i], NULL, LENGTH_UNTOUCHED };
	CK_RV rv = get_values(source, template, count);
	if (rv != CKR_OK && !is_absence(rv))
		return rv;

	for (size_t i = 0; i < count; i++) {
		if (template[i].ulValueLen == LENGTH_UNTOUCHED)
			return CKR_ATTRIBUTE_TYPE_INVALID;
		if (has_value(&template[i]))
			template[kept++] = template[i];
	}
	return kept ? read_values(source, template, kept, out) : rv;
}

static CK_RV read_types(const struct portable_source *source, const CK_ATTRIBUTE_TYPE *types,
                        size_t count, struct attribute_list *out, bool *has_unreadable_date)
{
	CK_RV rv = read_together(source, types, count, out);
	if (rv == CKR_OK || rv == CKR_DEVICE_ERROR || rv == CKR_DEVICE_REMOVED)
		return rv;

	for (size_t i = 0; i < count; i++) {
		rv = read_together(source, &types[i], 1, out);
		bool is_damaged = rv == CKR_GENERAL_ERROR || rv == CKR_ATTRIBUTE_VALUE_INVALID;

		if (is_damaged && attribute_shape(types[i]) == SHAPE_DATE)
			*has_unreadable_date = true;
		else if (is_damaged && types[i] == CKA_CHECK_VALUE)
			continue;
		else if (rv != CKR_OK && !is_absence(rv))
			return rv;
	}
	return CKR_OK;
}

CK_RV portable_read(const struct portable_source *source, struct attribute_list *out,
                    bool *has_unreadable_date)
{
	static const CK_ATTRIBUTE_TYPE kind[] = { CKA_CLASS, CKA_KEY_TYPE, CKA_CERTIFICATE_TYPE };
	CK_ATTRIBUTE_TYPE types[PORTABLE_TYPES_MAX];
	bool is_unreadable = false;

	*out = (struct attribute_list){ 0 };
	CK_RV rv = read_types(source, kind, COUNT(kind), out, &is_unreadable);
	if (rv == CKR_OK)
		rv = read_types(source, types, portable_list_types(out, types), out,
		                &is_unreadable);

	if (has_unreadable_date)
		*has_unreadable_date = is_unreadable;
	return rv;
}

CK_RV portable_read_types(const struct portable_source *source, const CK_ATTRIBUTE_TYPE *types,
                          size_t count, struct attribute_list *out)
{
	bool has_unreadable_date = false;
	*out = (struct attribute_list){ 0 };
	return read_types(source, types, count, out, &has_unreadable_date);
}
