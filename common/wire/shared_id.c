#include "common/wire/shared_id.h"
#include "common/base/array.h"
#include "common/base/crypto/digest.h"
#include <string.h>

#define PURPOSE "slot create"

struct id shared_id_derive(const char *label, uint8_t number)
{
	uint8_t hash[SHA256_SIZE];
	struct id id;
	const struct bytes parts[] = { { PURPOSE, strlen(PURPOSE) },
		                       { &number, 1 },
		                       { label, strlen(label) } };

	sha256(parts, COUNT(parts), hash);
	memcpy(id.bytes, hash, ID_SIZE);
	return id;
}

bool shared_id_is_used(const Craton__Request *request)
{
	struct id given;
	if (request->body_case != CRATON__REQUEST__BODY_SLOT_CREATE ||
	    !id_from_bytes(&given, request->request_id.data, request->request_id.len))
		return false;

	for (uint8_t number = 0; number < SHARED_IDS_MAX; number++) {
		struct id shared = shared_id_derive(request->slot_create->label, number);
		if (id_equal(&given, &shared))
			return true;
	}
	return false;
}
