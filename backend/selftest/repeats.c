#include "backend/selftest/repeats.h"
#include "backend/key/check/generator.h"
#include "backend/key/physical.h"
#include "backend/key/use/operate.h"
#include "backend/token/answer.h"
#include "common/messages/bytes.h"
#include <stdatomic.h>
#include <string.h>

#define FINGERPRINT_SIZE sizeof(uint64_t)
#define SHORT_DRAW_SIZE_MAX 64
#define PUBLIC_SIZE_MIN 32

static bool is_constant(const uint8_t bytes[FINGERPRINT_SIZE])
{
	uint64_t word;
	memcpy(&word, bytes, sizeof word);
	return word == bytes[0] * (UINT64_MAX / UINT8_MAX);
}

/* Remembers a fingerprint. Returns CKR_WRONG_RESULT if the same one is remembered already. */
static CK_RV add_fingerprint(struct repeats *repeats, const uint8_t bytes[FINGERPRINT_SIZE])
{
	uint64_t fingerprint;
	memcpy(&fingerprint, bytes, sizeof fingerprint);

	_Atomic uint64_t *entry = &repeats->fingerprints[fingerprint % REPEATS_REMEMBERED];
	return atomic_exchange(entry, fingerprint) == fingerprint ? CKR_WRONG_RESULT : CKR_OK;
}

/* Gets `size` random bytes from the token, and checks that the token does not repeat its output. It
 * draws eight extra bytes, which the caller never sees, and remembers them as the fingerprint of
 * this output. That is cheaper than a digest, and also works if the caller wants only one byte. */
static CK_RV draw_short(struct repeats *repeats, struct token *token, uint8_t *out, size_t size)
{
	uint8_t drawn[FINGERPRINT_SIZE + SHORT_DRAW_SIZE_MAX] = { 0 };
	CK_RV rv = operate_random(token, drawn, FINGERPRINT_SIZE + size);
	if (rv == CKR_OK && (is_constant(drawn) || is_constant(drawn + size)))
		rv = CKR_WRONG_RESULT;
	if (rv == CKR_OK)
		rv = add_fingerprint(repeats, drawn);

	memcpy(out, drawn + FINGERPRINT_SIZE, size);
	secret_wipe(drawn, sizeof drawn);
	return rv;
}

static CK_RV draw_long(struct repeats *repeats, struct token *token, uint8_t *out, size_t size)
{
	memset(out, 0, size);
	CK_RV rv = operate_random(token, out, size);
	if (rv != CKR_OK)
		return rv;
	if (is_constant(out) || is_constant(out + size - FINGERPRINT_SIZE))
		return CKR_WRONG_RESULT;

	uint8_t digest[SHA256_SIZE];
	sha256(&(struct bytes){ out, SHORT_DRAW_SIZE_MAX }, 1, digest);
	return add_fingerprint(repeats, digest);
}

CK_RV repeats_draw_random(struct repeats *repeats, struct token *token, uint8_t *out, size_t size)
{
	if (size > SHORT_DRAW_SIZE_MAX)
		return draw_long(repeats, token, out, size);
	return size ? draw_short(repeats, token, out, size) : CKR_OK;
}

CK_RV repeats_confirm_random(struct repeats *repeats, struct token *token, size_t size)
{
	uint8_t control[SHORT_DRAW_SIZE_MAX + 1];
	CK_RV rv = repeats_draw_random(repeats, token, control,
	                               size < sizeof control ? size : sizeof control);
	secret_wipe(control, sizeof control);
	return rv;
}

/* Returns CKR_WRONG_RESULT if the token has generated `key` before, which is found by remembering a
 * fingerprint of each key. A secret key's fingerprint is the start of its seal. That works because
 * AES key wrap gives equal seals for equal keys, and each byte of a seal depends on the whole
 * key. */
CK_RV repeats_check_key(struct repeats *repeats, const CK_MECHANISM *mechanism,
                        const Craton__Object *key)
{
	if (generator_may_repeat(mechanism, key))
		return CKR_OK;

	if (key->sealed && key->sealed->wrapped.len >= FINGERPRINT_SIZE)
		return add_fingerprint(repeats, key->sealed->wrapped.data);

	struct bytes value = generator_find_public_value(key);
	if (value.size < PUBLIC_SIZE_MIN)
		return CKR_OK;
	return add_fingerprint(repeats,
	                       (const uint8_t *)value.data + value.size - FINGERPRINT_SIZE);
}
