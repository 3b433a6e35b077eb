#include "common/wire/requests.h"
#include <limits.h>

/* The offset of a field in a body. It does not compile if the field has another type. */
#define FIELD_AT(body, field, type) \
	_Generic(((Craton__Request *)0)->body->field, \
	        __typeof__(type): offsetof(__typeof__(*((Craton__Request *)0)->body), field))

#define SLOT_IN(body) .slot_at = FIELD_AT(body, slot, uint32_t)
#define MECHANISM_IN(body) .mechanism_at = FIELD_AT(body, mechanism, Craton__Mechanism *)
#define PARENT_IN(body, field) .parent_at = FIELD_AT(body, field, Craton__ObjectRef *)
#define TEMPLATE_AT(body, field) \
	{ FIELD_AT(body, field, Craton__Attribute **), FIELD_AT(body, n_##field, size_t) }
#define TEMPLATE_IN(body) .templates_at = { TEMPLATE_AT(body, attributes) }
#define PAIR_TEMPLATES_IN(body) \
	.templates_at = { TEMPLATE_AT(body, public_attributes), \
		          TEMPLATE_AT(body, private_attributes) }
#define LIBRARY(retry_class, label) \
	.is_from_library = true, .kind = (retry_class), .metric = (label)

#define ROW(name, handler, preconditions, log_request, ...) \
	[BODY(name)] = { .needs = (preconditions), __VA_ARGS__ },
const struct request_type request_types[REQUEST_NUMBERS] = { REQUEST_TABLE(ROW) };

/* Never called: the compiler names a request that has no row. The connection answers Hello itself,
 * and protobuf-c ends each enum with INT_MAX. */
#define CASE(name, ...) case BODY(name):
__attribute__((unused)) static void check_rows(Craton__Request__BodyCase body)
{
	switch (body) {
		REQUEST_TABLE(CASE)
	case BODY(HELLO):
	case BODY(_NOT_SET):
	case INT_MAX:
		break;
	}
}

static enum stats_kind classify_crypt(const Craton__Crypt *crypt)
{
	switch (crypt->kind) {
	case CRATON__CRYPT_KIND__VERIFY:
	case CRATON__CRYPT_KIND__VERIFY_RECOVER:
		return STATS_VERIFY;
	case CRATON__CRYPT_KIND__ENCRYPT:
		return STATS_ENCRYPT;
	case CRATON__CRYPT_KIND__DECRYPT:
		return STATS_DECRYPT;
	default:
		return STATS_SIGN;
	}
}

enum stats_kind request_get_metric(const Craton__Request *request)
{
	const struct request_type *type = request_type(request);
	if (request->body_case == BODY(CRYPT))
		return classify_crypt(request->crypt);
	return type->is_from_library ? type->metric : STATS_ADMIN;
}

/* All bodies share one pointer. */
static const void *find_field(const Craton__Request *request, size_t offset)
{
	return (const char *)request->hello + offset;
}

uint32_t request_get_slot(const Craton__Request *request)
{
	size_t at = request_type(request)->slot_at;
	return at ? *(const uint32_t *)find_field(request, at) : request->slot;
}

const Craton__Mechanism *request_get_mechanism(const Craton__Request *request)
{
	size_t at = request_type(request)->mechanism_at;
	return at ? *(Craton__Mechanism *const *)find_field(request, at) : NULL;
}

const Craton__ObjectRef *request_get_parent(const Craton__Request *request)
{
	size_t at = request_type(request)->parent_at;
	return at ? *(Craton__ObjectRef *const *)find_field(request, at) : NULL;
}

struct attribute_list request_get_template(const Craton__Request *request, size_t index)
{
	const struct request_type *type = request_type(request);
	size_t items_at = type->templates_at[index].items;
	size_t count_at = type->templates_at[index].count;
	if (!items_at)
		return (struct attribute_list){ NULL, 0 };

	Craton__Attribute **const *items = find_field(request, items_at);
	const size_t *count = find_field(request, count_at);
	return (struct attribute_list){ *items, *count };
}
