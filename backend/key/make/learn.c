#include "backend/key/make/learn.h"
#include "backend/key/format/key_info.h"
#include "backend/token/answer.h"
#include "common/cryptoki/attribute/attribute_form.h"
#include "common/messages/bytes.h"
#include "common/cryptoki/key/curve.h"
#include "common/cryptoki/key/key_types.h"
#include "common/cryptoki/key/parameter_set.h"
#include <string.h>

#define VALUE_SIZE_MAX (5u << 20)

/* The key in the token whose attributes are being read. */
struct learning {
	CK_FUNCTION_LIST *p11;
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE key;
};

/* An attribute that is to be read from the token, and whether the key must have it. */
struct fact {
	CK_ATTRIBUTE_TYPE type;
	enum part_need need;
};

/* The buffer size in bytes for each attribute. The largest post-quantum public key sets this size,
 * which is also enough for the modulus of RSA-16384. */
#define FACT_SIZE PARAMETER_SET_PUBLIC_SIZE_MAX

bool has_fixed_length(CK_KEY_TYPE type)
{
	const struct key_type *row = key_type_find(type);
	return row && row->layout == KEY_LAYOUT_FIXED_SECRET &&
	       !key_type_find_part(row, CKO_SECRET_KEY, CKA_VALUE_LEN);
}

/* Stores an attribute that was read from the token in `list`. A CK_ULONG is converted from the
 * host's size to the eight bytes with which the cluster stores every such number. */
static enum err set_learned(struct attribute_list *list, CK_ATTRIBUTE_TYPE type,
                            const struct bytes *value)
{
	if (attribute_shape(type) != SHAPE_ULONG)
		return attribute_list_set(list, type, value->data, value->size);

	CK_ULONG number;
	if (value->size != sizeof number)
		return ERR_MALFORMED;
	memcpy(&number, value->data, sizeof number);

	if (type == CKA_VALUE_LEN && number == 0)
		return ERR_OK; /* SoftHSM 2.6.1 reports 0 if it does not know the length */
	return attribute_list_set_ulong(list, type, number);
}

/* Stores the value that the token gave for one attribute. An empty value means that it gave none,
 * which is the token's fault unless the attribute is optional. */
static CK_RV take_fact(enum part_need need, CK_ATTRIBUTE_TYPE type, const struct bytes *value,
                       struct attribute_list *list)
{
	if (value->size == 0)
		return need == PART_OPTIONAL ? CKR_OK : CKR_DEVICE_ERROR;

	enum err err = set_learned(list, type, value);
	if (err == ERR_OK)
		return CKR_OK;
	return err == ERR_NO_MEMORY ? CKR_HOST_MEMORY : CKR_DEVICE_ERROR;
}

/* Compares the check value from the application's template, `said`, with the token's. PKCS#11
 * demands CKR_ATTRIBUTE_VALUE_INVALID if they differ. It is no error if the token has given none.
 */
static CK_RV compare_check(const Craton__Attribute *said, const struct bytes *value)
{
	bool differs = value->size > 0 && !bytes_equal(*value, attribute_bytes(said));
	return differs ? CKR_ATTRIBUTE_VALUE_INVALID : CKR_OK;
}

static CK_RV take_value(struct fact fact, const struct bytes *value, struct attribute_list *list)
{
	const Craton__Attribute *said = attribute_list_get(list, fact.type);
	if (said && fact.type == CKA_CHECK_VALUE)
		return compare_check(said, value);
	return take_fact(fact.need, fact.type, value, list);
}

/* Reads one attribute. The caller passes an empty `out`, which stays empty if the token gives no
 * value. */
static CK_RV read_attribute(const struct learning *learning, CK_ATTRIBUTE_TYPE type,
                            struct buf *out)
{
	CK_ATTRIBUTE attribute = { type, NULL, 0 };
	CK_RV rv = learning->p11->C_GetAttributeValue(learning->session, learning->key, &attribute,
	                                              1);
	if (rv != CKR_OK)
		return rv;
	if (attribute.ulValueLen > VALUE_SIZE_MAX)
		return CKR_ATTRIBUTE_VALUE_INVALID;
	if (attribute.ulValueLen == 0)
		return CKR_OK;

	attribute.pValue = buf_extend(out, attribute.ulValueLen);
	if (!attribute.pValue)
		return CKR_HOST_MEMORY;

	rv = learning->p11->C_GetAttributeValue(learning->session, learning->key, &attribute, 1);
	size_t read = 0;
	if (rv == CKR_OK && attribute.ulValueLen <= out->size)
		read = attribute.ulValueLen;

	secret_wipe(out->data + read, out->size - read);
	out->size = read;
	return rv;
}

/* Reads one attribute with calls of its own. This is the fallback if the single call for all
 * attributes has failed, because a value is too long or the token lacks an attribute. */
static CK_RV read_fact(const struct learning *learning, struct fact fact,
                       struct attribute_list *list)
{
	struct buf value;
	buf_init(&value, VALUE_SIZE_MAX);

	CK_RV rv = read_attribute(learning, fact.type, &value);
	if (rv == CKR_OK || (fact.need == PART_OPTIONAL && rv != CKR_HOST_MEMORY))
		rv = take_value(fact, &(struct bytes){ value.data, value.size }, list);

	buf_finish(&value);
	return rv;
}

/* Returns true if the application's template already gives this attribute, so that it need not be
 * read. There are two exceptions. A check value that is not empty is read for comparison. A public
 * key's exponent is read because the token may have chosen another. */
static bool is_known(struct fact fact, CK_OBJECT_CLASS class, const struct attribute_list *list)
{
	const Craton__Attribute *said = attribute_list_get(list, fact.type);
	if (!said || (fact.type == CKA_PUBLIC_EXPONENT && class == CKO_PUBLIC_KEY))
		return false;

	return fact.type != CKA_CHECK_VALUE || said->value.len == 0;
}

static size_t choose_facts(const Craton__Object *object, struct fact out[KEY_PARTS_MAX])
{
	struct attribute_list list = object_list(object);
	CK_OBJECT_CLASS class = object_class(object);
	const struct key_part *parts = key_type_of(&list)->parts;

	size_t count = 0;
	for (size_t i = 0; i < KEY_PARTS_MAX; i++) {
		struct fact fact = { parts[i].type, key_part_need(&parts[i], class) };
		bool is_deferred = fact.type == CKA_CHECK_VALUE && object->defers_check_value;
		if (fact.need != PART_ABSENT && !is_deferred && !is_known(fact, class, &list))
			out[count++] = fact;
	}
	return count;
}

/* Reads all wanted attributes in one token call, or one by one if that call fails. */
static CK_RV learn_facts(const struct learning *learning, const struct fact *wanted, size_t count,
                         struct attribute_list *list)
{
	CK_BYTE values[KEY_PARTS_MAX][FACT_SIZE];
	CK_ATTRIBUTE attributes[KEY_PARTS_MAX];
	for (size_t i = 0; i < count; i++)
		attributes[i] = (CK_ATTRIBUTE){ wanted[i].type, values[i], sizeof values[i] };

	CK_RV rv = CKR_OK;
	if (count)
		rv = learning->p11->C_GetAttributeValue(learning->session, learning->key,
		                                        attributes, count);
	bool has_all = rv == CKR_OK;

	rv = CKR_OK;
	for (size_t i = 0; rv == CKR_OK && i < count; i++) {
		if (has_all && attributes[i].ulValueLen <= FACT_SIZE) {
			struct bytes value = { values[i], attributes[i].ulValueLen };
			rv = take_value(wanted[i], &value, list);
		} else {
			rv = read_fact(learning, wanted[i], list);
		}
	}
	return rv;
}

/* Converts the attributes that the token has reported to their canonical form. For example, tokens
 * of PKCS#11 3.1 give an Edwards point without its DER header, and some give numbers with leading
 * zeros. Explicit curve parameters are kept as they are, because the token has taken them from the
 * key that it unwrapped. */
static CK_RV set_forms(struct attribute_list *list)
{
	const Craton__Attribute *params = attribute_list_get(list, CKA_EC_PARAMS);
	struct buf explicit;
	buf_init(&explicit, CURVE_PARAMS_SIZE_MAX);
	if (params && curve_explicit_order_size(attribute_bytes(params)))
		buf_add(&explicit, params->value.data, params->value.len);

	CK_RV rv = CKR_HOST_MEMORY;
	if (!explicit.failed)
		rv = attributes_set_forms(list, list);

	if (rv == CKR_OK && explicit.size) {
		enum err err = attribute_list_set(list, CKA_EC_PARAMS, explicit.data,
		                                  explicit.size);
		if (err != ERR_OK)
			rv = CKR_HOST_MEMORY;
	}

	buf_finish(&explicit);
	return rv == CKR_OK || rv == CKR_HOST_MEMORY ? rv : CKR_DEVICE_ERROR;
}

bool learn_calls_token(const Craton__Object *object)
{
	struct fact wanted[KEY_PARTS_MAX];
	return choose_facts(object, wanted) > 0;
}

CK_RV learn(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
            Craton__Object *object)
{
	CK_OBJECT_CLASS class = object_class(object);
	struct attribute_list list = object_list(object);
	struct fact wanted[KEY_PARTS_MAX];
	size_t count = choose_facts(object, wanted);

	CK_RV rv = learn_facts(&(struct learning){ p11, session, key }, wanted, count, &list);
	if (rv == CKR_OK && count)
		rv = set_forms(&list);
	if (rv == CKR_OK && (class == CKO_PUBLIC_KEY || class == CKO_PRIVATE_KEY))
		rv = key_info_set_learned(&list);

	object_take_list(object, &list);
	return rv;
}

static bool has_same_attributes(const Craton__Object *first, const Craton__Object *second)
{
	bool is_same = first->n_attributes == second->n_attributes;
	for (size_t i = 0; is_same && i < first->n_attributes; i++)
		is_same = first->attributes[i]->type == second->attributes[i]->type &&
		          bytes_equal(attribute_bytes(first->attributes[i]),
		                      attribute_bytes(second->attributes[i]));
	return is_same;
}

CK_RV learn_twice(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                  Craton__Object *object)
{
	Craton__Object *first = object_copy(object), *second = object_copy(object);
	CK_RV rv = first && second ? learn(p11, session, key, first) : CKR_HOST_MEMORY;
	if (rv == CKR_OK)
		rv = learn(p11, session, key, second);
	if (rv == CKR_OK && !has_same_attributes(first, second))
		rv = CKR_WRONG_RESULT;

	if (rv == CKR_OK) {
		struct attribute_list before = object_list(object), after = object_list(first);
		object_take_list(object, &after);
		object_take_list(first, &before);
	}

	craton__object__free_unpacked(first, NULL);
	craton__object__free_unpacked(second, NULL);
	return rv;
}

static CK_RV copy_public_parts(const Craton__Object *public_object, Craton__Object *private_object,
                               bool with_key_info)
{
	struct attribute_list from = object_list(public_object);
	const struct key_type *key_type = key_type_of(&from);

	CK_RV rv = CKR_OK;
	for (size_t i = 0; rv == CKR_OK && i < from.count; i++) {
		const Craton__Attribute *attribute = from.items[i];
		CK_ATTRIBUTE_TYPE type = (CK_ATTRIBUTE_TYPE)attribute->type;

		bool is_copied;
		if (type == CKA_PUBLIC_KEY_INFO)
			is_copied = with_key_info && !object_get(private_object, type);
		else
			is_copied = key_type_find_part(key_type, CKO_PRIVATE_KEY, type) != NULL;

		if (is_copied)
			rv = object_set_value(private_object, type, attribute_bytes(attribute));
	}
	return rv;
}

CK_RV learn_parts_from_public(const Craton__Object *public_object, Craton__Object *private_object)
{
	return copy_public_parts(public_object, private_object, false);
}

CK_RV learn_from_public(const Craton__Object *public_object, Craton__Object *private_object)
{
	return copy_public_parts(public_object, private_object, true);
}
