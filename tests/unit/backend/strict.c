/* Tokens with the rules of strict HSMs: the stand-in's, with each rule and with all that fit
 * together. */
#include "backend/domain/ceremony.h"
#include "backend/token/records.h"
#include "backend/token/unwrap.h"
#include "common/base/array.h"
#include "tests/unit/backend/house.h"
#include <stdlib.h>
#include <string.h>

#define LUNA_RULES \
	"only-true=sensitive,secret-only-true=private,unwrap-wants-length=0x12,no-clear-secrets," \
	"exact-length"

static const char *const labels[] = { "a", "b" };
static CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
static struct house house;

static void check_done(enum err err, const struct complaint *complaint)
{
	if (err != ERR_OK)
		fprintf(stderr, "%s: %s\n", getenv("CRATON_STANDIN"), complaint->text);
	CU_ASSERT_EQUAL_FATAL(err, ERR_OK);
}

static void start_tokens(const char *rules, size_t count)
{
	house = (struct house){ .count = count };
	setenv("CRATON_STANDIN", rules, 1);
	softhsm_start(&house.softhsm, labels, count);
}

static struct token *open_token(size_t i)
{
	struct complaint complaint = { "" };
	struct token_config config = softhsm_config(&house.softhsm, i);
	check_done(token_open(&config, &house.tokens[i], &complaint), &complaint);
	return house.tokens[i];
}

/* ---- finding the rules */

static struct traits find_traits(const char *rules)
{
	start_tokens(rules, 1);
	struct traits traits = token_traits(open_token(0));
	house_close(&house);
	return traits;
}

static void token_without_rules_has_no_strict_trait(void)
{
	struct traits traits = find_traits("");
	CHECK_EQUAL(traits.hides_secrets, false);
	CHECK_EQUAL(traits.hides_private_keys, false);
	CHECK_EQUAL(traits.unwrap_needs_length, false);
	CHECK_EQUAL(traits.refuses_recovery, false);
	CHECK_EQUAL(traits.public_keys, PUBLIC_KEYS_EITHER);
}

static void rules_for_public_keys_are_found(void)
{
	CHECK_EQUAL(find_traits("only-true=private").public_keys, PUBLIC_KEYS_PRIVATE);
	CHECK_EQUAL(find_traits("public-only-false=private").public_keys, PUBLIC_KEYS_PUBLIC);
	CHECK_EQUAL(find_traits("only-true=private,refuses=0x109+0x10b").refuses_recovery, true);
}

static void rules_are_found_without_a_readable_or_imported_key(void)
{
	struct traits traits = find_traits(LUNA_RULES);
	CHECK_EQUAL(traits.key_wrap, CKM_AES_KEY_WRAP_PAD);
	CHECK_EQUAL(traits.takes_clear_keys, false);
	CHECK_EQUAL(traits.hides_secrets, true);
	CHECK_EQUAL(traits.hides_private_keys, true);
	CHECK_EQUAL(traits.unwrap_needs_length, true);
	CHECK_EQUAL(traits.extends_secrets, false);
	CHECK_EQUAL(traits.unwraps_sensitive, true);
	CHECK_EQUAL(find_traits("only-true=sensitive,no-clear-secrets").keeps_length, false);
}

/* SoftHSM fills a key up with zeros for RFC 3394, so its results are as long as those of RFC
 * 5649. */
static void rfc3394_is_not_taken_for_rfc5649_without_imported_keys(void)
{
	static const char *const rules[] = { "no-clear-secrets", "no-clear-secrets,no-oaep-wrap" };
	for (size_t i = 0; i < COUNT(rules); i++) {
		struct complaint complaint = { "" };
		start_tokens(rules[i], 1);
		struct token_config config = softhsm_config(&house.softhsm, 0);
		config.wrap_mechanism = CKM_AES_KEY_WRAP;
		CHECK_EQUAL(token_open(&config, &house.tokens[0], &complaint), ERR_CONFIG);
		CHECK_EQUAL(token_traits(open_token(0)).key_wrap, CKM_AES_KEY_WRAP_PAD);
		house_close(&house);
	}
}

static CK_C_UnwrapKey real_unwrap;

/* Takes CKA_SENSITIVE false for true, for private keys only. */
static CK_RV unwrap_hiding(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
                           CK_OBJECT_HANDLE key, CK_BYTE_PTR wrapped, CK_ULONG size,
                           CK_ATTRIBUTE_PTR list, CK_ULONG count, CK_OBJECT_HANDLE_PTR out)
{
	struct adapted template_;
	adapt_template(&template_, &(struct traits){ .hides_private_keys = true }, CKO_SECRET_KEY,
	               list, count);
	return real_unwrap(session, mechanism, key, wrapped, size, template_.list, template_.count,
	                   out);
}

static void silently_hidden_private_keys_are_found(void)
{
	start_tokens("", 1);
	CK_FUNCTION_LIST *p11 = token_functions(open_token(0));
	real_unwrap = p11->C_UnwrapKey;
	p11->C_UnwrapKey = unwrap_hiding;
	start_afresh(house.tokens[0]);
	p11->C_UnwrapKey = real_unwrap;
	CHECK_EQUAL(token_traits(house.tokens[0]).hides_private_keys, true);
	CHECK_EQUAL(token_traits(house.tokens[0]).hides_secrets, false);
	house_close(&house);
}

static unsigned calls, failing_call;

static CK_RV unwrap_failing_once(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
                                 CK_OBJECT_HANDLE key, CK_BYTE_PTR wrapped, CK_ULONG size,
                                 CK_ATTRIBUTE_PTR list, CK_ULONG count, CK_OBJECT_HANDLE_PTR out)
{
	return ++calls == failing_call
	               ? CKR_GENERAL_ERROR
	               : real_unwrap(session, mechanism, key, wrapped, size, list, count, out);
}

static void single_failure_is_not_taken_for_a_rule(void)
{
	start_tokens("", 1);
	CK_FUNCTION_LIST *p11 = token_functions(open_token(0));
	real_unwrap = p11->C_UnwrapKey;
	p11->C_UnwrapKey = unwrap_failing_once;
	for (failing_call = calls = 1; failing_call <= calls; failing_call++) {
		calls = 0;
		start_afresh(house.tokens[0]);
		struct traits traits = token_traits(house.tokens[0]);
		CHECK_EQUAL(traits.unwraps_named_open, true);
		CHECK_EQUAL(traits.hides_secrets, false);
		CHECK_EQUAL(traits.hides_private_keys, false);
	}
	p11->C_UnwrapKey = real_unwrap;
	house_close(&house);
}

/* ---- lengths */

static void secret_of_unknown_length_is_unwrapped(void)
{
	CK_OBJECT_CLASS class = CKO_SECRET_KEY;
	CK_MECHANISM generation = { CKM_AES_KEY_GEN, NULL, 0 },
		     key_wrap = { CKM_AES_KEY_WRAP_PAD, NULL, 0 };
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE key, back;
	CK_BYTE wrapped[64];
	CK_ULONG length = 24, size = sizeof wrapped;
	const CK_ATTRIBUTE made[] = { { CKA_TOKEN, &no, 1 },
		                      { CKA_EXTRACTABLE, &yes, 1 },
		                      { CKA_WRAP, &yes, 1 },
		                      { CKA_UNWRAP, &yes, 1 },
		                      { CKA_VALUE_LEN, &length, sizeof length } };
	start_tokens(LUNA_RULES, 1);
	const struct module *module = token_module(open_token(0));
	CU_ASSERT_EQUAL_FATAL(token_borrow(house.tokens[0], &session), CKR_OK);
	CHECK_EQUAL(module_generate_key(module, session, &generation, made, COUNT(made), &key),
	            CKR_OK);
	CHECK_EQUAL(module->p11->C_WrapKey(session, &key_wrap, key, key, wrapped, &size), CKR_OK);
	CK_KEY_TYPE types[] = { CKK_AES, CKK_GENERIC_SECRET };
	for (size_t i = 0; i < COUNT(types); i++) {
		const CK_ATTRIBUTE template_[] = { { CKA_CLASS, &class, sizeof class },
			                           { CKA_KEY_TYPE, &types[i], sizeof *types },
			                           { CKA_TOKEN, &no, 1 } };
		CHECK_EQUAL(unwrap_key_as(
				    module, session,
				    &(struct unwrap_source){ &key_wrap, key, { wrapped, size }, 0 },
				    template_, COUNT(template_), &back),
		            CKR_OK);
	}
	token_return(house.tokens[0], session, CKR_OK);
	house_close(&house);
}

/* ---- the life of a domain */

static void check_signature(const Craton__Object *signing, const Craton__Object *verifying,
                            CK_MECHANISM_TYPE mechanism)
{
	static const uint8_t data[32] = { 1 };
	struct buf signature;
	buf_init(&signature, 1024);
	CHECK_EQUAL(sign_with(house.domains[1], signing, mechanism,
	                      (struct bytes){ data, sizeof data }, &signature),
	            CKR_OK);
	CHECK_EQUAL(verify_with(house.domains[0], verifying, mechanism,
	                        (struct bytes){ data, sizeof data },
	                        (struct bytes){ signature.data, signature.size }),
	            CKR_OK);
	buf_finish(&signature);
}

static void check_keys(void)
{
	struct pair ec, rsa;
	Craton__Object *closed, *open;
	CU_ASSERT_EQUAL_FATAL(pair_ec(house.domains[0], curve_p256, &ec), CKR_OK);
	CU_ASSERT_EQUAL_FATAL(pair_rsa(house.domains[0], 2048, &rsa), CKR_OK);
	CU_ASSERT_EQUAL_FATAL(
		secret_key(house.domains[0], CKM_GENERIC_SECRET_KEY_GEN,
	                   (struct kind){ CKO_SECRET_KEY, CKK_GENERIC_SECRET, CLOSED_KEY }, 70,
	                   &closed),
		CKR_OK);
	CU_ASSERT_EQUAL_FATAL(secret_key(house.domains[0], CKM_AES_KEY_GEN,
	                                 (struct kind){ CKO_SECRET_KEY, CKK_AES, OPEN_KEY }, 16,
	                                 &open),
	                      CKR_OK);
	check_signature(ec.private, ec.public, CKM_ECDSA);
	check_signature(rsa.private, rsa.public, CKM_RSA_PKCS);
	check_signature(closed, closed, CKM_SHA256_HMAC);
	check_signature(open, open, CKM_AES_CMAC);
	pair_free(&ec);
	pair_free(&rsa);
	object_free(closed);
	object_free(open);
}

static void check_record(struct token *token)
{
	struct complaint complaint = { "" };
	uint64_t era = 0;
	const struct id cluster = { { 1 } }, copy = { { 2 } };
	check_done(era_record_raise(token, &cluster, 7, &complaint), &complaint);
	check_done(era_record_read(token, &era, &complaint), &complaint);
	CHECK_EQUAL(era, 7);

	check_done(era_record_read_own(token, &cluster, &era, &complaint), &complaint);
	CHECK_EQUAL(era, 7);
	check_done(era_record_read_own(token, &copy, &era, &complaint), &complaint);
	CHECK_EQUAL(era, 0);

	check_done(era_record_disown(token, &complaint), &complaint);
	check_done(era_record_read_own(token, &cluster, &era, &complaint), &complaint);
	CHECK_EQUAL(era, 0);
	check_done(era_record_read(token, &era, &complaint), &complaint);
	CHECK_EQUAL(era, 7);
}

static void check_domain(const char *rules, enum domain_level level)
{
	struct complaint complaint = { "" };
	start_tokens(rules, 2);
	const struct secret *so_pin = level == DOMAIN_TRUSTED ? house.softhsm.so_pin : NULL;
	struct token_config first = softhsm_config(&house.softhsm, 0),
			    second = softhsm_config(&house.softhsm, 1);
	check_done(domain_create(&first, so_pin, &complaint), &complaint);
	check_done(domain_add_pair(&first, so_pin, &complaint), &complaint);
	check_done(house_enrol(&first, &second, so_pin, &complaint), &complaint);
	for (size_t i = 0; i < house.count; i++) {
		check_done(domain_open(open_token(i), &house.domains[i], &complaint), &complaint);
		CHECK_EQUAL(domain_level(house.domains[i]), level);
		CHECK_EQUAL(domain_has_pair(house.domains[i]), true);
	}
	check_keys();
	check_record(house.tokens[1]);
	house_close(&house);
}

static void domain_works_with_only_private_objects(void)
{
	check_domain("only-true=private+modifiable,no-data,no-copy,no-set,strict-uses",
	             DOMAIN_USER);
}

static void domain_works_with_only_sensitive_keys_that_need_their_length(void)
{
	check_domain(LUNA_RULES ",public-only-false=private", DOMAIN_USER);
}

static void level_trusted_works_on_a_strict_token(void)
{
	check_domain("only-true=sensitive,public-only-false=private", DOMAIN_TRUSTED);
}

/* The token needs a length that the checks must give, or it would refuse their forbidden calls for
 * the wrong reason. */
static void level_trusted_is_refused_if_a_strict_token_ignores_templates(void)
{
	struct complaint complaint = { "" };
	start_tokens("unwrap-wants-length,ignores=unwrap-template", 1);
	struct token_config config = softhsm_config(&house.softhsm, 0);
	CHECK_EQUAL(domain_create(&config, house.softhsm.so_pin, &complaint), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "unwraps keys that can be read"));
	house_close(&house);
}

/* As the maker's tool would. */
static void make_adopted_keys(const struct ceremony *ceremony)
{
	CK_ULONG size = 32;
	CK_OBJECT_HANDLE key;
	for (int i = 0; i < DOMAIN_KEY_COUNT; i++) {
		struct domain_label label = domain_key_label(DOMAIN_ADOPTED, 1, (enum domain_key)i);
		bool is_mac = i == DOMAIN_MAC;
		CK_MECHANISM generation = { is_mac ? CKM_GENERIC_SECRET_KEY_GEN : CKM_AES_KEY_GEN,
			                    NULL, 0 };
		const CK_ATTRIBUTE template_[] = {
			{ CKA_TOKEN, &yes, 1 },
			{ CKA_LABEL, label.text, strlen(label.text) },
			{ CKA_VALUE_LEN, &size, sizeof size },
			{ is_mac ? CKA_SIGN : CKA_WRAP, &yes, 1 },
			{ is_mac ? CKA_VERIFY : CKA_UNWRAP, &yes, 1 },
		};
		CHECK_EQUAL(module_generate_key(&ceremony->module, ceremony->session, &generation,
		                                template_, COUNT(template_), &key),
		            CKR_OK);
	}
}

static void keys_are_adopted_on_a_strict_token(void)
{
	struct ceremony ceremony;
	struct complaint complaint = { "" }, lack = { "" };
	start_tokens(LUNA_RULES ",only-true=sensitive+private", 1);
	struct token_config config = softhsm_config(&house.softhsm, 0);
	check_done(ceremony_begin(&config, NULL, &ceremony, &complaint), &complaint);
	check_done(ceremony_be_user(&ceremony, &complaint), &complaint);
	make_adopted_keys(&ceremony);
	ceremony_end(&ceremony);
	check_done(domain_adopt(&config, &lack, &complaint), &complaint);
	check_done(domain_open(open_token(0), &house.domains[0], &complaint), &complaint);
	CHECK_EQUAL(domain_level(house.domains[0]), DOMAIN_ADOPTED);
	house_close(&house);
}

/* The token generates the transport key, but imports no public key as the other side of an
 * enrolment must. */
static void trial_of_enrolment_imports_the_transport_key(void)
{
	struct ceremony ceremony;
	struct complaint complaint = { "" };
	start_tokens("refuses=0x120", 1);
	struct token_config config = softhsm_config(&house.softhsm, 0);
	check_done(ceremony_begin(&config, NULL, &ceremony, &complaint), &complaint);
	check_done(ceremony_be_user(&ceremony, &complaint), &complaint);
	CHECK_EQUAL(ceremony_try_transport(&ceremony, &complaint), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "can't import the transport key"));
	ceremony_end(&ceremony);
	house_close(&house);
}

/* ---- entry points */

static void entry_point_is_called_if_the_module_has_it(void)
{
	struct complaint complaint = { "" };
	start_tokens("", 1);
	struct token_config config = softhsm_config(&house.softhsm, 0);
	config.entry_point = "FC_GetFunctionList";
	CHECK_EQUAL(token_open(&config, &house.tokens[0], &complaint), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "check entry_point"));
	config.entry_point = "C_GetFunctionList";
	check_done(token_open(&config, &house.tokens[0], &complaint), &complaint);
	token_shut(house.tokens[0]);
	check_done(token_reopen(house.tokens[0], true, &complaint), &complaint);
	house_close(&house);
}

TESTS("backend: strict", SAY(token_without_rules_has_no_strict_trait),
      SAY(rules_for_public_keys_are_found), SAY(rules_are_found_without_a_readable_or_imported_key),
      SAY(rfc3394_is_not_taken_for_rfc5649_without_imported_keys),
      SAY(silently_hidden_private_keys_are_found), SAY(single_failure_is_not_taken_for_a_rule),
      SAY(secret_of_unknown_length_is_unwrapped), SAY(domain_works_with_only_private_objects),
      SAY(domain_works_with_only_sensitive_keys_that_need_their_length),
      SAY(level_trusted_works_on_a_strict_token),
      SAY(level_trusted_is_refused_if_a_strict_token_ignores_templates),
      SAY(keys_are_adopted_on_a_strict_token), SAY(trial_of_enrolment_imports_the_transport_key),
      SAY(entry_point_is_called_if_the_module_has_it))
