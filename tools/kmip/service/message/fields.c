#include "tools/kmip/service/message/fields.h"
#include "common/base/array.h"
#include "tools/kmip/service/message/attribute.h"

/* The number of rows in the longest list below. */
#define PERMITTED_FIELDS_MAX 18

/* The most fields of one structure. It keeps the operations' repeated lookups short, and exceeds
 * the number of attributes that fit into an object. */
#define STRUCTURE_FIELDS_MAX 1024

/* The first byte of the tags that vendors define. */
#define VENDOR_TAG_PREFIX 0x54

enum occurrence {
	OCCURS_ONCE,
	OCCURS_OFTEN,

	/* The field is a managed object. A request has at most one, of whatever type. */
	OCCURS_AS_OBJECT,
};

/* One row in the list of a structure's fields. A list ends with the tag 0. */
struct permitted_field {
	uint32_t tag;
	enum occurrence occurrence;

	/* The list for the field's own fields, or NULL if its content is not examined here. */
	const struct permitted_field *inner;
};

/* ---- the envelope */

static const struct permitted_field version_fields[] = {
	{ TAG_VERSION_MAJOR, OCCURS_ONCE, NULL },
	{ TAG_VERSION_MINOR, OCCURS_ONCE, NULL },
	{ 0 },
};

static const struct permitted_field header_fields[] = {
	{ TAG_VERSION, OCCURS_ONCE, version_fields },
	{ TAG_MAXIMUM_RESPONSE_SIZE, OCCURS_ONCE, NULL },
	{ TAG_BATCH_ERROR_OPTION, OCCURS_ONCE, NULL },
	{ TAG_BATCH_COUNT, OCCURS_ONCE, NULL },

	/* A server may always answer at once and in order. */
	{ TAG_ASYNCHRONOUS_INDICATOR, OCCURS_ONCE, NULL },
	{ TAG_BATCH_ORDER_OPTION, OCCURS_ONCE, NULL },

	/* Only the TLS certificate identifies a client. */
	{ TAG_AUTHENTICATION, OCCURS_OFTEN, NULL },
	{ TAG_ATTESTATION_CAPABLE_INDICATOR, OCCURS_ONCE, NULL },
	{ TAG_ATTESTATION_TYPE, OCCURS_OFTEN, NULL },

	/* These fields only describe the request. */
	{ TAG_TIME_STAMP, OCCURS_ONCE, NULL },
	{ TAG_CLIENT_CORRELATION_VALUE, OCCURS_ONCE, NULL },
	{ TAG_SERVER_CORRELATION_VALUE, OCCURS_ONCE, NULL },
	{ 0 },
};

static const struct permitted_field message_fields[] = {
	{ TAG_REQUEST_HEADER, OCCURS_ONCE, header_fields },
	{ TAG_BATCH_ITEM, OCCURS_OFTEN, NULL },
	{ 0 },
};

static const struct permitted_field extension_fields[] = {
	{ TAG_CRITICALITY_INDICATOR, OCCURS_ONCE, NULL },
	{ TAG_VENDOR_IDENTIFICATION, OCCURS_ONCE, NULL },
	{ TAG_VENDOR_EXTENSION, OCCURS_OFTEN, NULL },
	{ 0 },
};

static const struct permitted_field item_fields[] = {
	{ TAG_OPERATION, OCCURS_ONCE, NULL },
	{ TAG_BATCH_ITEM_ID, OCCURS_ONCE, NULL },
	{ TAG_REQUEST_PAYLOAD, OCCURS_ONCE, NULL },
	{ TAG_MESSAGE_EXTENSION, OCCURS_OFTEN, extension_fields },
	{ 0 },
};

/* ---- structures within payloads */

/* A value is stored or compared as a whole, so none of its fields is skipped. */
static const struct permitted_field attribute_fields[] = {
	{ TAG_ATTRIBUTE_NAME, OCCURS_ONCE, NULL },
	{ TAG_ATTRIBUTE_INDEX, OCCURS_ONCE, NULL },
	{ TAG_ATTRIBUTE_VALUE, OCCURS_ONCE, NULL },
	{ 0 },
};

static const struct permitted_field template_fields[] = {
	{ TAG_ATTRIBUTE, OCCURS_OFTEN, attribute_fields },
	{ TAG_NAME, OCCURS_OFTEN, NULL },
	{ 0 },
};

static const struct permitted_field filter_fields[] = {
	{ TAG_ATTRIBUTE, OCCURS_OFTEN, attribute_fields },
	{ 0 },
};

static const struct permitted_field material_fields[] = {
	{ TAG_KEY, OCCURS_ONCE, NULL },
	{ TAG_MODULUS, OCCURS_ONCE, NULL },
	{ TAG_PUBLIC_EXPONENT, OCCURS_ONCE, NULL },
	{ TAG_PRIVATE_EXPONENT, OCCURS_ONCE, NULL },
	{ TAG_P, OCCURS_ONCE, NULL },
	{ TAG_Q, OCCURS_ONCE, NULL },
	{ TAG_PRIME_EXPONENT_P, OCCURS_ONCE, NULL },
	{ TAG_PRIME_EXPONENT_Q, OCCURS_ONCE, NULL },
	{ TAG_CRT_COEFFICIENT, OCCURS_ONCE, NULL },
	{ TAG_RECOMMENDED_CURVE, OCCURS_ONCE, NULL },
	{ TAG_D, OCCURS_ONCE, NULL },
	{ TAG_Q_STRING, OCCURS_ONCE, NULL },
	{ 0 },
};

static const struct permitted_field key_value_fields[] = {
	{ TAG_KEY_MATERIAL, OCCURS_ONCE, material_fields },
	{ TAG_ATTRIBUTE, OCCURS_OFTEN, attribute_fields },
	{ 0 },
};

static const struct permitted_field key_block_fields[] = {
	{ TAG_KEY_FORMAT, OCCURS_ONCE, NULL },
	{ TAG_KEY_VALUE, OCCURS_ONCE, key_value_fields },
	{ TAG_ALGORITHM, OCCURS_ONCE, NULL },
	{ TAG_LENGTH, OCCURS_ONCE, NULL },
	{ TAG_KEY_WRAPPING_DATA, OCCURS_ONCE, NULL },

	/* An EC point shows its own form. pg_tde sends this field with AES keys. */
	{ TAG_KEY_COMPRESSION_TYPE, OCCURS_ONCE, NULL },
	{ 0 },
};

static const struct permitted_field key_fields[] = {
	{ TAG_KEY_BLOCK, OCCURS_ONCE, key_block_fields },
	{ 0 },
};

static const struct permitted_field secret_fields[] = {
	{ TAG_SECRET_DATA_TYPE, OCCURS_ONCE, NULL },
	{ TAG_KEY_BLOCK, OCCURS_ONCE, key_block_fields },
	{ 0 },
};

static const struct permitted_field certificate_fields[] = {
	{ TAG_CERTIFICATE_TYPE, OCCURS_ONCE, NULL },
	{ TAG_CERTIFICATE_VALUE, OCCURS_ONCE, NULL },
	{ 0 },
};

static const struct permitted_field opaque_fields[] = {
	{ TAG_OPAQUE_DATA_TYPE, OCCURS_ONCE, NULL },
	{ TAG_OPAQUE_DATA_VALUE, OCCURS_ONCE, NULL },
	{ 0 },
};

static const struct permitted_field parameter_fields[] = {
	{ TAG_ALGORITHM, OCCURS_ONCE, NULL },
	{ TAG_BLOCK_CIPHER_MODE, OCCURS_ONCE, NULL },
	{ TAG_PADDING_METHOD, OCCURS_ONCE, NULL },
	{ TAG_HASHING_ALGORITHM, OCCURS_ONCE, NULL },
	{ TAG_DIGITAL_SIGNATURE_ALGORITHM, OCCURS_ONCE, NULL },
	{ TAG_RANDOM_IV, OCCURS_ONCE, NULL },
	{ TAG_IV_LENGTH, OCCURS_ONCE, NULL },
	{ TAG_TAG_LENGTH, OCCURS_ONCE, NULL },
	{ TAG_FIXED_FIELD_LENGTH, OCCURS_ONCE, NULL },
	{ TAG_INVOCATION_FIELD_LENGTH, OCCURS_ONCE, NULL },
	{ TAG_COUNTER_LENGTH, OCCURS_ONCE, NULL },
	{ TAG_INITIAL_COUNTER_VALUE, OCCURS_ONCE, NULL },
	{ TAG_SALT_LENGTH, OCCURS_ONCE, NULL },
	{ TAG_MASK_GENERATOR, OCCURS_ONCE, NULL },
	{ TAG_MASK_GENERATOR_HASHING_ALGORITHM, OCCURS_ONCE, NULL },
	{ TAG_P_SOURCE, OCCURS_ONCE, NULL },
	{ TAG_TRAILER_FIELD, OCCURS_ONCE, NULL },

	/* The role only describes the key. */
	{ TAG_KEY_ROLE_TYPE, OCCURS_ONCE, NULL },
	{ 0 },
};

_Static_assert(COUNT(parameter_fields) - 1 == PERMITTED_FIELDS_MAX, "the longest list");

static const struct permitted_field revocation_fields[] = {
	{ TAG_REVOCATION_REASON_CODE, OCCURS_ONCE, NULL },
	{ TAG_REVOCATION_MESSAGE, OCCURS_ONCE, NULL },
	{ 0 },
};

/* ---- payloads */

static const struct permitted_field create_fields[] = {
	{ TAG_OBJECT_TYPE, OCCURS_ONCE, NULL },
	{ TAG_TEMPLATE_ATTRIBUTE, OCCURS_ONCE, template_fields },
	{ 0 },
};

static const struct permitted_field create_pair_fields[] = {
	{ TAG_COMMON_TEMPLATE_ATTRIBUTE, OCCURS_ONCE, template_fields },
	{ TAG_PRIVATE_KEY_TEMPLATE_ATTRIBUTE, OCCURS_ONCE, template_fields },
	{ TAG_PUBLIC_KEY_TEMPLATE_ATTRIBUTE, OCCURS_ONCE, template_fields },
	{ 0 },
};

static const struct permitted_field register_fields[] = {
	{ TAG_OBJECT_TYPE, OCCURS_ONCE, NULL },
	{ TAG_TEMPLATE_ATTRIBUTE, OCCURS_ONCE, template_fields },
	{ TAG_SYMMETRIC_KEY, OCCURS_AS_OBJECT, key_fields },
	{ TAG_PRIVATE_KEY, OCCURS_AS_OBJECT, key_fields },
	{ TAG_PUBLIC_KEY, OCCURS_AS_OBJECT, key_fields },
	{ TAG_SECRET_DATA, OCCURS_AS_OBJECT, secret_fields },
	{ TAG_CERTIFICATE, OCCURS_AS_OBJECT, certificate_fields },
	{ TAG_OPAQUE_OBJECT, OCCURS_AS_OBJECT, opaque_fields },
	{ TAG_TEMPLATE, OCCURS_AS_OBJECT, NULL },
	{ TAG_SPLIT_KEY, OCCURS_AS_OBJECT, NULL },
	{ TAG_PGP_KEY, OCCURS_AS_OBJECT, NULL },
	{ 0 },
};

static const struct permitted_field import_fields[] = {
	{ TAG_UNIQUE_IDENTIFIER, OCCURS_ONCE, NULL },
	{ TAG_OBJECT_TYPE, OCCURS_ONCE, NULL },
	{ TAG_REPLACE_EXISTING, OCCURS_ONCE, NULL },
	{ TAG_KEY_WRAP_TYPE, OCCURS_ONCE, NULL },
	{ TAG_ATTRIBUTE, OCCURS_OFTEN, attribute_fields },
	{ TAG_SYMMETRIC_KEY, OCCURS_AS_OBJECT, key_fields },
	{ TAG_PRIVATE_KEY, OCCURS_AS_OBJECT, key_fields },
	{ TAG_PUBLIC_KEY, OCCURS_AS_OBJECT, key_fields },
	{ TAG_SECRET_DATA, OCCURS_AS_OBJECT, secret_fields },
	{ TAG_CERTIFICATE, OCCURS_AS_OBJECT, certificate_fields },
	{ TAG_OPAQUE_OBJECT, OCCURS_AS_OBJECT, opaque_fields },
	{ TAG_TEMPLATE, OCCURS_AS_OBJECT, NULL },
	{ TAG_SPLIT_KEY, OCCURS_AS_OBJECT, NULL },
	{ TAG_PGP_KEY, OCCURS_AS_OBJECT, NULL },
	{ 0 },
};

static const struct permitted_field rekey_fields[] = {
	{ TAG_UNIQUE_IDENTIFIER, OCCURS_ONCE, NULL },
	{ TAG_OFFSET, OCCURS_ONCE, NULL },
	{ TAG_TEMPLATE_ATTRIBUTE, OCCURS_ONCE, template_fields },
	{ 0 },
};

static const struct permitted_field locate_fields[] = {
	{ TAG_MAXIMUM_ITEMS, OCCURS_ONCE, NULL },
	{ TAG_OFFSET_ITEMS, OCCURS_ONCE, NULL },
	{ TAG_STORAGE_STATUS_MASK, OCCURS_ONCE, NULL },
	{ TAG_OBJECT_GROUP_MEMBER, OCCURS_ONCE, NULL },
	{ TAG_ATTRIBUTE, OCCURS_OFTEN, attribute_fields },
	{ TAG_TEMPLATE_ATTRIBUTE, OCCURS_ONCE, filter_fields },
	{ 0 },
};

static const struct permitted_field usage_check_fields[] = {
	{ TAG_UNIQUE_IDENTIFIER, OCCURS_ONCE, NULL },
	{ TAG_USAGE_LIMITS_COUNT, OCCURS_ONCE, NULL },
	{ TAG_USAGE_MASK, OCCURS_ONCE, NULL },
	{ TAG_LEASE_TIME, OCCURS_ONCE, NULL },
	{ 0 },
};

/* The standard has no Object Type in Get, or in the other requests for one object. The server
 * accepts it nevertheless, and object_load compares it with the object's. */
static const struct permitted_field get_fields[] = {
	{ TAG_UNIQUE_IDENTIFIER, OCCURS_ONCE, NULL },
	{ TAG_OBJECT_TYPE, OCCURS_ONCE, NULL },
	{ TAG_KEY_FORMAT, OCCURS_ONCE, NULL },
	{ TAG_KEY_WRAP_TYPE, OCCURS_ONCE, NULL },
	{ TAG_KEY_COMPRESSION_TYPE, OCCURS_ONCE, NULL },
	{ TAG_KEY_WRAPPING_SPECIFICATION, OCCURS_ONCE, NULL },
	{ 0 },
};

static const struct permitted_field get_attributes_fields[] = {
	{ TAG_UNIQUE_IDENTIFIER, OCCURS_ONCE, NULL },
	{ TAG_OBJECT_TYPE, OCCURS_ONCE, NULL },
	{ TAG_ATTRIBUTE_NAME, OCCURS_OFTEN, NULL },
	{ 0 },
};

static const struct permitted_field set_attribute_fields[] = {
	{ TAG_UNIQUE_IDENTIFIER, OCCURS_ONCE, NULL },
	{ TAG_OBJECT_TYPE, OCCURS_ONCE, NULL },
	{ TAG_ATTRIBUTE, OCCURS_ONCE, attribute_fields },
	{ 0 },
};

static const struct permitted_field delete_attribute_fields[] = {
	{ TAG_UNIQUE_IDENTIFIER, OCCURS_ONCE, NULL },
	{ TAG_OBJECT_TYPE, OCCURS_ONCE, NULL },
	{ TAG_ATTRIBUTE_NAME, OCCURS_ONCE, NULL },
	{ TAG_ATTRIBUTE_INDEX, OCCURS_ONCE, NULL },
	{ 0 },
};

static const struct permitted_field identifier_fields[] = {
	{ TAG_UNIQUE_IDENTIFIER, OCCURS_ONCE, NULL },
	{ TAG_OBJECT_TYPE, OCCURS_ONCE, NULL },
	{ 0 },
};

static const struct permitted_field revoke_fields[] = {
	{ TAG_UNIQUE_IDENTIFIER, OCCURS_ONCE, NULL },
	{ TAG_OBJECT_TYPE, OCCURS_ONCE, NULL },
	{ TAG_REVOCATION_REASON, OCCURS_ONCE, revocation_fields },
	{ TAG_COMPROMISE_OCCURRENCE_DATE, OCCURS_ONCE, NULL },
	{ 0 },
};

static const struct permitted_field cipher_fields[] = {
	{ TAG_UNIQUE_IDENTIFIER, OCCURS_ONCE, NULL },
	{ TAG_OBJECT_TYPE, OCCURS_ONCE, NULL },
	{ TAG_PARAMETERS, OCCURS_ONCE, parameter_fields },
	{ TAG_DATA, OCCURS_ONCE, NULL },
	{ TAG_CORRELATION_VALUE, OCCURS_ONCE, NULL },
	{ TAG_INIT_INDICATOR, OCCURS_ONCE, NULL },
	{ TAG_FINAL_INDICATOR, OCCURS_ONCE, NULL },
	{ TAG_IV, OCCURS_ONCE, NULL },
	{ TAG_ADDITIONAL_DATA, OCCURS_ONCE, NULL },
	{ TAG_AUTHENTICATION_TAG, OCCURS_ONCE, NULL },
	{ 0 },
};

static const struct permitted_field sign_fields[] = {
	{ TAG_UNIQUE_IDENTIFIER, OCCURS_ONCE, NULL },
	{ TAG_PARAMETERS, OCCURS_ONCE, parameter_fields },
	{ TAG_DATA, OCCURS_ONCE, NULL },
	{ TAG_CORRELATION_VALUE, OCCURS_ONCE, NULL },
	{ TAG_INIT_INDICATOR, OCCURS_ONCE, NULL },
	{ TAG_FINAL_INDICATOR, OCCURS_ONCE, NULL },
	{ TAG_DIGESTED_DATA, OCCURS_ONCE, NULL },
	{ 0 },
};

static const struct permitted_field verify_fields[] = {
	{ TAG_UNIQUE_IDENTIFIER, OCCURS_ONCE, NULL },
	{ TAG_PARAMETERS, OCCURS_ONCE, parameter_fields },
	{ TAG_DATA, OCCURS_ONCE, NULL },
	{ TAG_CORRELATION_VALUE, OCCURS_ONCE, NULL },
	{ TAG_INIT_INDICATOR, OCCURS_ONCE, NULL },
	{ TAG_FINAL_INDICATOR, OCCURS_ONCE, NULL },
	{ TAG_DIGESTED_DATA, OCCURS_ONCE, NULL },
	{ TAG_SIGNATURE_DATA, OCCURS_ONCE, NULL },
	{ 0 },
};

/* Returns NULL for an operation that touches no object, or that the service lacks. The switch has
 * no default, so that the compiler reports an operation without a list. */
static const struct permitted_field *find_payload_fields(enum operation_number operation)
{
	switch (operation) {
	case OPERATION_CREATE:
		return create_fields;
	case OPERATION_CREATE_KEY_PAIR:
		return create_pair_fields;
	case OPERATION_REGISTER:
		return register_fields;
	case OPERATION_IMPORT:
		return import_fields;
	case OPERATION_REKEY:
		return rekey_fields;
	case OPERATION_LOCATE:
		return locate_fields;
	case OPERATION_CHECK:
		return usage_check_fields;
	case OPERATION_GET:
		return get_fields;
	case OPERATION_GET_ATTRIBUTES:
		return get_attributes_fields;
	case OPERATION_ADD_ATTRIBUTE:
	case OPERATION_MODIFY_ATTRIBUTE:
		return set_attribute_fields;
	case OPERATION_DELETE_ATTRIBUTE:
		return delete_attribute_fields;
	case OPERATION_GET_ATTRIBUTE_LIST:
	case OPERATION_ACTIVATE:
	case OPERATION_DESTROY:
		return identifier_fields;
	case OPERATION_REVOKE:
		return revoke_fields;
	case OPERATION_ENCRYPT:
	case OPERATION_DECRYPT:
		return cipher_fields;
	case OPERATION_SIGN:
		return sign_fields;
	case OPERATION_SIGNATURE_VERIFY:
		return verify_fields;
	case OPERATION_QUERY:
	case OPERATION_DISCOVER_VERSIONS:
		break;
	}

	return NULL;
}

/* ---- the checks */

static bool refuse_field(struct ttlv field, const char *fault, struct complaint *refusal)
{
	complaint_set(refusal, "the field with the tag 0x%06X %s", (unsigned)field.tag, fault);

	return false;
}

/* Returns true if the service never interprets the content of `field`. */
static bool is_uninterpreted(struct ttlv field, bool is_in_custom_attribute)
{
	if (field.tag == TAG_ATTRIBUTE_VALUE)
		return is_in_custom_attribute;

	return field.tag == TAG_AUTHENTICATION || field.tag == TAG_VENDOR_EXTENSION;
}

#define FIELD_TYPE(name, number, type) [number] = TTLV_##type,

/* The recursion ends at TTLV_DEPTH_MAX. */
static bool check_types(struct ttlv item, struct complaint *refusal)
{
	static const uint8_t types[] = { KMIP_FIELDS(FIELD_TYPE) };
	uint32_t number = item.tag - TAG_BASE;
	if (number < COUNT(types) && types[number] && types[number] != item.type)
		return refuse_field(item, "has the wrong type", refusal);

	bool is_custom = item.tag == TAG_ATTRIBUTE &&
	                 attribute_is_custom(ttlv_find(item, TAG_ATTRIBUTE_NAME));
	TTLV_FOR_EACH (child, item)
		if (!is_uninterpreted(child, is_custom) && !check_types(child, refusal))
			return false;

	return true;
}

/* Returns true if an unlisted field may be skipped. A vendor's field may, except in a search, where
 * it could be a filter. So may an empty Template-Attribute.
 *
 * An object's record uses vendor tags too. A skipped field never gets into it, because the
 * operations take only the names and values of attributes into a record. */
static bool is_harmless(struct ttlv parent, struct ttlv field, bool is_search)
{
	if (field.tag >> 16 == VENDOR_TAG_PREFIX)
		return !is_search || parent.tag == TAG_MESSAGE_EXTENSION;

	return field.tag == TAG_TEMPLATE_ATTRIBUTE && !field.value.size;
}

static bool check_structure(struct ttlv parent, const struct permitted_field *list, bool is_search,
                            struct complaint *refusal)
{
	struct ttlv seen[PERMITTED_FIELDS_MAX] = { { 0 } };
	struct ttlv object = { 0 };
	size_t count = 0;

	TTLV_FOR_EACH (field, parent) {
		if (++count > STRUCTURE_FIELDS_MAX)
			return refuse_field(parent, "has more than 1024 fields", refusal);

		const struct permitted_field *row = list;
		while (row->tag && row->tag != field.tag)
			row++;

		if (!row->tag && is_harmless(parent, field, is_search))
			continue;
		if (!row->tag)
			return refuse_field(field, "is not supported in this place", refusal);

		struct ttlv *earlier = row->occurrence == OCCURS_AS_OBJECT ? &object
		                                                           : &seen[row - list];
		bool is_repeated = earlier->type && row->occurrence != OCCURS_OFTEN;
		if (is_repeated && (earlier->tag != field.tag || !ttlv_is_equal(*earlier, field)))
			return refuse_field(field, "contradicts an earlier field", refusal);
		*earlier = field;

		if (row->inner && !check_structure(field, row->inner, is_search, refusal))
			return false;
	}

	return true;
}

bool fields_check_message(struct ttlv message, struct complaint *refusal)
{
	return check_types(ttlv_find(message, TAG_REQUEST_HEADER), refusal) &&
	       check_structure(message, message_fields, false, refusal);
}

bool fields_check_item(struct ttlv item, struct complaint *refusal)
{
	if (!check_types(item, refusal))
		return false;

	int64_t operation = ttlv_find_number(item, TAG_OPERATION, 0);
	bool is_search = operation == OPERATION_LOCATE;
	if (!check_structure(item, item_fields, is_search, refusal))
		return false;

	struct ttlv payload = ttlv_find(item, TAG_REQUEST_PAYLOAD);
	const struct permitted_field *list = find_payload_fields((enum operation_number)operation);

	return !list || check_structure(payload, list, is_search, refusal);
}
