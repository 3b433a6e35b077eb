/* The checks of an attribute that a client gives to an object. */
#include "tools/kmip/service/service_private.h"
#include <string.h>

enum reason admission_check(struct batch_item *call, struct attribute attribute,
                            const struct kmip_attribute_rule **rule)
{
	*rule = attribute_find_rule(attribute.name);
	if (!*rule)
		return call_fail(
			call, REASON_INVALID_FIELD,
			"an attribute is unknown; the name of a custom attribute begins with x-");
	if (!attribute.value.type || ((*rule)->type && attribute.value.type != (*rule)->type))
		return call_fail(call, REASON_INVALID_FIELD,
		                 "an attribute has no value, or one of the wrong type");
	if (attribute_get_kind(*rule) != ATTRIBUTE_NAME)
		return REASON_NONE;
	struct bytes text = ttlv_find(attribute.value, TAG_NAME_VALUE).value;
	if (!text.size || text.size > NAME_SIZE_MAX || memchr(text.data, '\0', text.size))
		return call_fail(call, REASON_INVALID_FIELD,
		                 "a name has 1 to 1024 bytes, and no NUL");
	return REASON_NONE;
}

/* Only the label is unique in the slot, so an object has one name. */
enum reason admission_add(struct batch_item *call, struct buf *list, struct attribute *attribute,
                          enum reason exists)
{
	const struct kmip_attribute_rule *rule = attribute_find_rule(attribute->name);
	bool is_unique_name = attribute_is_unique_name(ttlv_view_buffer(list), *attribute);
	if (is_unique_name && attribute_find_unique_name(ttlv_view_buffer(list)).size)
		return call_fail(call, REASON_INDEX_OUT_OF_BOUNDS,
		                 "an object has only one name; use an Alternative Name");
	if (!(rule->flags & RULE_MULTIPLE) &&
	    attribute_find(list, attribute->name, ATTRIBUTE_ANY_INDEX).item.type)
		return call_fail(call, exists,
		                 "the object has this attribute already, and cannot have a second");
	if (attribute->index == ATTRIBUTE_ANY_INDEX)
		attribute->index = attribute_find_free_index(list, attribute->name);
	attribute_add(list, attribute->name, attribute->index, attribute->value);
	return list->failed ? call_fail(call, REASON_INVALID_FIELD, ATTRIBUTES_TOO_LARGE)
	                    : REASON_NONE;
}
