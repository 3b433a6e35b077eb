#include "backend/key/convert/seal_conversion.h"
#include "backend/domain/domain_private.h"
#include "backend/key/convert/conversion_private.h"
#include "backend/key/held.h"
#include "backend/token/answer.h"
#include <assert.h>
#include <string.h>

#define TEST_KEY_SIZE 32

#define REASON_SAME_KEY \
	"a new domain key has the value of another domain key; generate each new key at random"

enum seal_route seal_conversion_route(const Craton__Object *object)
{
	if (!object->sealed)
		return SEAL_ROUTE_NONE;
	if (object_is_resident(object))
		return SEAL_ROUTE_RECORD;
	if (object->sealed->format != SEAL_ENCRYPTED)
		return SEAL_ROUTE_TOKEN;
	return object_class(object) == CKO_DATA ? SEAL_ROUTE_HOST_DATA : SEAL_ROUTE_HOST_KEY;
}

/* ---- The session */

static CK_RV conversion_begin(struct seal_conversion *conversion)
{
	struct token *token = domain_token(conversion->old_domain);
	assert(!conversion->new_domain || domain_token(conversion->new_domain) == token);

	conversion->module = token_module(token);
	return token_borrow(token, &conversion->session);
}

static enum err describe_result(const struct seal_conversion *conversion, CK_RV rv,
                                struct complaint *complaint)
{
	if (rv == CKR_OK)
		return ERR_OK;
	if (!conversion->reason || answer_is_transient(rv))
		return complain(complaint, ERR_TOKEN, "the token has failed with %s",
		                answer_describe(rv).text);
	if (rv == CONVERSION_REFUSED)
		return complain(complaint, ERR_REFUSED, "%s", conversion->reason);
	return complain(complaint, ERR_REFUSED, "%s (%s)", conversion->reason,
	                answer_name(rv).text);
}

/* Destroys the conversion's keys, returns its session, and translates its result `rv`. */
static enum err conversion_end(struct seal_conversion *conversion, CK_RV rv,
                               struct complaint *complaint)
{
	CK_FUNCTION_LIST *p11 = conversion->module->p11;
	CK_RV session_rv = rv == CONVERSION_REFUSED ? CKR_OK : rv;

	/* If a key cannot be destroyed, the failure code makes token_return close the session,
	 * which destroys the key too. */
	for (size_t i = 0; i < conversion->key_count; i++)
		if (p11->C_DestroyObject(conversion->session, conversion->keys[i]) != CKR_OK)
			session_rv = CKR_FUNCTION_FAILED;

	token_return(domain_token(conversion->old_domain), conversion->session, session_rv);
	return describe_result(conversion, rv, complaint);
}

/* ---- One object */

static CK_RV convert_encrypted(struct seal_conversion *conversion)
{
	struct secret *secret = NULL;
	CK_RV rv = unseal_data(conversion->old_domain, conversion->session,
	                       conversion->object->sealed, &secret);
	if (rv != CKR_OK)
		return conversion_explain(conversion, rv, "its value cannot be decrypted");

	if (conversion->new_domain) {
		const struct bytes value = { secret->data, secret->size };
		rv = seal_data(conversion->new_domain, conversion->session, &value,
		               &conversion->converted);
		if (rv == CKR_OK)
			rv = evidence_compare_value(conversion, value);
	}

	secret_destroy(secret);
	return rv;
}

static CK_RV follow_route(struct seal_conversion *conversion)
{
	const Craton__Object *object = conversion->object;

	switch (seal_conversion_route(object)) {
	case SEAL_ROUTE_RECORD:
		if (!conversion->new_domain)
			return CKR_OK;
		return seal_set_copy(conversion->new_domain, conversion->session, object->sealed,
		                     &conversion->converted);
	case SEAL_ROUTE_HOST_KEY:
		if (!(held_kind(object) & domain_held_allowed(conversion->old_domain)))
			return conversion_refuse(
				conversion, "it is a node-generated key that would pass through "
					    "this host's memory, and [token] node_generated "
					    "does not list its type");
		return convert_encrypted(conversion);
	case SEAL_ROUTE_HOST_DATA:
		return convert_encrypted(conversion);
	default:
		return rewrap_seal(conversion);
	}
}

/* Converts an object whose old MAC has been verified, and then verifies the new MAC. A key with a
 * wrong MAC would be lost just like one that is wrongly wrapped. */
static CK_RV convert_verified(struct seal_conversion *conversion)
{
	CK_RV rv = follow_route(conversion);
	if (rv != CKR_OK || !conversion->new_domain)
		return rv;

	rv = seal_check_on(conversion->new_domain, conversion->session, &conversion->converted);
	return conversion_explain(conversion, rv, REASON_NEW_SEAL);
}

static enum err conversion_run(struct seal_conversion *conversion, struct complaint *complaint)
{
	conversion->converted = *conversion->object;
	conversion->converted.sealed = NULL;
	if (!conversion->object->sealed)
		return ERR_OK;

	CK_RV rv = conversion_begin(conversion);
	if (rv != CKR_OK)
		return describe_result(conversion, rv, complaint);

	rv = seal_check_on(conversion->old_domain, conversion->session, conversion->object);
	if (rv == CKR_ENCRYPTED_DATA_INVALID) {
		/* The damage is the error to report. */
		(void)conversion_end(conversion, CKR_OK, NULL);
		return complain(complaint, ERR_DAMAGED,
		                "its MAC is wrong: it is damaged, forged or of another domain");
	}

	if (rv == CKR_FUNCTION_NOT_SUPPORTED)
		rv = conversion_refuse(conversion, "a later release of cratond has sealed it");
	else if (rv == CKR_OK)
		rv = convert_verified(conversion);
	return conversion_end(conversion, rv, complaint);
}

enum err seal_conversion_check(struct domain *old_domain, const Craton__Object *object,
                               enum seal_change *out, struct complaint *complaint)
{
	struct seal_conversion conversion = { .old_domain = old_domain, .object = object };
	enum err err = conversion_run(&conversion, complaint);

	*out = conversion.change;
	return err;
}

enum err seal_convert(struct domain *old_domain, struct domain *new_domain, Craton__Object *object,
                      struct complaint *complaint)
{
	struct seal_conversion conversion = {
		.old_domain = old_domain,
		.new_domain = new_domain,
		.object = object,
	};
	enum err err = conversion_run(&conversion, complaint);
	if (err != ERR_OK) {
		craton__sealed__free_unpacked(conversion.converted.sealed, NULL);
		return err;
	}

	craton__sealed__free_unpacked(object->sealed, NULL);
	object->sealed = conversion.converted.sealed;
	return ERR_OK;
}

/* ---- The two domains */

/* Refuses a new wrapping key that equals an old one, or the other new one. That can happen if the
 * operator supplies the new keys, and has just copied an old key to a new label. Equal keys are
 * recognised because they wrap a test key to the same bytes. */
static CK_RV compare_wrapping_keys(struct seal_conversion *conversion)
{
	enum { OLD_CLOSED, OLD_OPEN, NEW_CLOSED, NEW_OPEN, KEY_COUNT };
	uint8_t hashes[KEY_COUNT][SHA256_SIZE];
	CK_OBJECT_HANDLE key = 0;

	CK_RV rv = evidence_generate_key(conversion, CKK_AES, TEST_KEY_SIZE, &key);
	for (int i = 0; rv == CKR_OK && i < KEY_COUNT; i++) {
		struct domain *domain = conversion->new_domain;
		if (i < NEW_CLOSED)
			domain = conversion->old_domain;

		enum seal_kind kind = i == OLD_OPEN || i == NEW_OPEN ? SEAL_OPEN : SEAL_CLOSED;
		rv = evidence_hash_wrapping(conversion, domain, kind, key, hashes[i]);
	}
	if (rv != CKR_OK)
		return conversion_explain(conversion, rv, "the domain keys do not wrap a test key");

	for (int i = NEW_CLOSED; i < KEY_COUNT; i++)
		for (int j = 0; j < i; j++)
			if (memcmp(hashes[i], hashes[j], SHA256_SIZE) == 0)
				return conversion_refuse(conversion, REASON_SAME_KEY);
	return CKR_OK;
}

enum err seal_conversion_check_domains(struct domain *old_domain, struct domain *new_domain,
                                       struct complaint *complaint)
{
	if (domain_level(new_domain) < domain_level(old_domain))
		return complain(complaint, ERR_REFUSED,
		                "the protection level would fall from %s to %s",
		                domain_level_name(domain_level(old_domain)),
		                domain_level_name(domain_level(new_domain)));
	if (domain_is_trusted(old_domain) && !domain_is_trusted(new_domain))
		return complain(complaint, ERR_REFUSED,
		                "the old closed domain key has CKA_TRUSTED, but the new one does "
		                "not; have the token's security officer set it");

	bool is_same_pair = domain_pair_id(old_domain) > 0 &&
	                    domain_pair_id(old_domain) == domain_pair_id(new_domain);
	if (is_same_pair ||
	    memcmp(domain_id(old_domain), domain_id(new_domain), DOMAIN_ID_SIZE) == 0)
		return complain(complaint, ERR_REFUSED, REASON_SAME_KEY);

	struct seal_conversion conversion = { .old_domain = old_domain, .new_domain = new_domain };
	CK_RV rv = conversion_begin(&conversion);
	if (rv != CKR_OK)
		return describe_result(&conversion, rv, complaint);

	return conversion_end(&conversion, compare_wrapping_keys(&conversion), complaint);
}
