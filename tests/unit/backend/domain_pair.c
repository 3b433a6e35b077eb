/* The domain's RSA pair: made in one token, given to the next with the other keys, and good for
 * nothing but sealing. */
#include "backend/domain/domain_pair.h"
#include "tests/unit/backend/house.h"
#include <string.h>

#define SIZE 139

static CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
static CK_OBJECT_CLASS secret_class = CKO_SECRET_KEY;
static CK_KEY_TYPE key_generic = CKK_GENERIC_SECRET;

/* One of two tokens, in a user's session. */
struct side {
	struct token *token;
	CK_FUNCTION_LIST *p11;
	CK_SESSION_HANDLE session;
	struct domain_pair pair;
};

static void open_side(struct side *side, const struct token_config *config)
{
	struct complaint complaint = { "" };
	CU_ASSERT_EQUAL_FATAL(token_open(config, &side->token, &complaint), ERR_OK);
	side->p11 = token_functions(side->token);
	CU_ASSERT_EQUAL_FATAL(token_borrow(side->token, &side->session), CKR_OK);
	CHECK_EQUAL(domain_pair_find(token_module(side->token), side->session, DOMAIN_TRUSTED, 1,
	                             &side->pair),
	            CKR_OK);
}

static void close_side(struct side *side)
{
	token_return(side->token, side->session, CKR_OK);
	token_close(side->token);
}

static CK_OBJECT_HANDLE create_closed(const struct side *side, CK_BYTE value[SIZE])
{
	CK_OBJECT_HANDLE key = 0;
	CK_ATTRIBUTE template_[] = {
		{ CKA_CLASS, &secret_class, sizeof secret_class },
		{ CKA_KEY_TYPE, &key_generic, sizeof key_generic },
		{ CKA_TOKEN, &no, 1 },
		{ CKA_PRIVATE, &yes, 1 },
		{ CKA_SENSITIVE, &yes, 1 },
		{ CKA_EXTRACTABLE, &yes, 1 },
		{ CKA_WRAP_WITH_TRUSTED, &yes, 1 },
		{ CKA_SIGN, &yes, 1 },
		{ CKA_VALUE, value, SIZE },
	};
	CHECK_EQUAL(side->p11->C_CreateObject(side->session, template_, 9, &key), CKR_OK);
	return key;
}

static CK_RV open_sealed(const struct side *side, const struct bytes *sealed, CK_BBOOL sensitive,
                         CK_OBJECT_HANDLE *out)
{
	CK_ATTRIBUTE template_[] = {
		{ CKA_CLASS, &secret_class, sizeof secret_class },
		{ CKA_KEY_TYPE, &key_generic, sizeof key_generic },
		{ CKA_TOKEN, &no, 1 },
		{ CKA_PRIVATE, &yes, 1 },
		{ CKA_SENSITIVE, &sensitive, 1 },
		{ CKA_EXTRACTABLE, &yes, 1 },
		{ CKA_WRAP_WITH_TRUSTED, &yes, 1 },
		{ CKA_SIGN, &yes, 1 },
	};
	return side->p11->C_UnwrapKey(side->session, &domain_pair_mechanism,
	                              side->pair.private_half, (CK_BYTE *)(uintptr_t)sealed->data,
	                              sealed->size, template_, 8, out);
}

static void sign(const struct side *side, CK_OBJECT_HANDLE key, CK_BYTE mac[SHA256_SIZE])
{
	CK_MECHANISM hmac = { CKM_SHA256_HMAC, NULL, 0 };
	CK_ULONG size = SHA256_SIZE;
	CHECK_EQUAL(side->p11->C_SignInit(side->session, &hmac, key), CKR_OK);
	CHECK_EQUAL(side->p11->C_Sign(side->session, (CK_BYTE[]){ "text" }, 4, mac, &size), CKR_OK);
}

static void secret_of_one_token_opens_in_another(const struct side *a, const struct side *b)
{
	CK_BYTE value[SIZE], wrapped[512], expected[SHA256_SIZE], mac[SHA256_SIZE];
	CK_ULONG size = sizeof wrapped;
	CK_OBJECT_HANDLE key, back;
	memset(value, 0x5b, sizeof value);
	key = create_closed(a, value);
	CHECK_EQUAL(a->p11->C_WrapKey(a->session, &domain_pair_mechanism, a->pair.public_half, key,
	                              wrapped, &size),
	            CKR_OK);
	struct bytes sealed = { wrapped, size };
	CHECK_EQUAL(open_sealed(b, &sealed, CK_FALSE, &back), CKR_TEMPLATE_INCONSISTENT);
	CHECK_EQUAL(open_sealed(b, &sealed, CK_TRUE, &back), CKR_OK);
	sign(a, key, expected);
	sign(b, back, mac);
	CU_ASSERT(memcmp(mac, expected, sizeof mac) == 0);
}

static void private_half_gets_no_other_use(const struct side *side)
{
	CK_ATTRIBUTE decrypts = { CKA_DECRYPT, &yes, 1 };
	CK_OBJECT_HANDLE copy;
	CU_ASSERT_NOT_EQUAL(side->p11->C_CopyObject(side->session, side->pair.private_half,
	                                            &decrypts, 1, &copy),
	                    CKR_OK);
	CU_ASSERT_NOT_EQUAL(side->p11->C_SetAttributeValue(side->session, side->pair.private_half,
	                                                   &decrypts, 1),
	                    CKR_OK);
}

static void pair_is_given_on_with_the_domain_keys(void)
{
	static const char *const labels[] = { "a", "b" };
	struct softhsm softhsm;
	struct complaint complaint = { "" };
	struct side sides[2];
	softhsm_start(&softhsm, labels, 2);
	struct token_config a = softhsm_config(&softhsm, 0), b = softhsm_config(&softhsm, 1);
	CU_ASSERT_EQUAL_FATAL(domain_create(&a, softhsm.so_pin, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(domain_add_pair(&a, softhsm.so_pin, &complaint), ERR_OK);
	/* it has one now */
	CU_ASSERT_EQUAL_FATAL(domain_add_pair(&a, softhsm.so_pin, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(house_enrol(&a, &b, softhsm.so_pin, &complaint), ERR_OK);
	open_side(&sides[0], &a);
	open_side(&sides[1], &b);
	CU_ASSERT_FATAL(sides[0].pair.private_half && sides[1].pair.private_half);
	secret_of_one_token_opens_in_another(&sides[0], &sides[1]);
	secret_of_one_token_opens_in_another(&sides[1], &sides[0]);
	private_half_gets_no_other_use(&sides[1]);
	close_side(&sides[0]);
	close_side(&sides[1]);
	softhsm_stop(&softhsm);
}

static void remove_objects(const struct token_config *config, CK_OBJECT_CLASS class)
{
	struct side side;
	CK_OBJECT_HANDLE found[8];
	CK_ULONG count = 0;
	open_side(&side, config);
	CHECK_EQUAL(side.p11->C_FindObjectsInit(
			    side.session, &(CK_ATTRIBUTE){ CKA_CLASS, &class, sizeof class }, 1),
	            CKR_OK);
	CHECK_EQUAL(side.p11->C_FindObjects(side.session, found, 8, &count), CKR_OK);
	CHECK_EQUAL(side.p11->C_FindObjectsFinal(side.session), CKR_OK);
	CU_ASSERT(count > 0);
	while (count > 0)
		CHECK_EQUAL(side.p11->C_DestroyObject(side.session, found[--count]), CKR_OK);
	close_side(&side);
}

/* Another domain's keys sealed by it would open on no other token. */
static void pair_of_an_earlier_domain_is_not_taken_over(void)
{
	static const char *const labels[] = { "a" };
	struct softhsm softhsm;
	struct complaint complaint = { "" };
	softhsm_start(&softhsm, labels, 1);
	struct token_config a = softhsm_config(&softhsm, 0);
	CU_ASSERT_EQUAL_FATAL(domain_create(&a, softhsm.so_pin, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(domain_add_pair(&a, softhsm.so_pin, &complaint), ERR_OK);
	remove_objects(&a, CKO_SECRET_KEY);
	CHECK_EQUAL(domain_create(&a, softhsm.so_pin, &complaint), ERR_BUSY);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "RSA pair of an earlier domain"));
	remove_objects(&a, CKO_PUBLIC_KEY);
	CHECK_EQUAL(domain_create(&a, softhsm.so_pin, &complaint), ERR_BUSY);
	remove_objects(&a, CKO_PRIVATE_KEY);
	CHECK_EQUAL(domain_create(&a, softhsm.so_pin, &complaint), ERR_OK);
	softhsm_stop(&softhsm);
}

TESTS("backend: domain_pair", SAY(pair_is_given_on_with_the_domain_keys),
      SAY(pair_of_an_earlier_domain_is_not_taken_over))
