/* Keys that let the user PIN get at the domain keys: how they are found, refused and repaired. The
 * token is the stand-in, which is SoftHSM until a case gives it a habit. */
#include "backend/domain/domain_list.h"
#include "backend/domain/domain_pair.h"
#include "backend/domain/template.h"
#include "backend/key/convert/seal_conversion.h"
#include "tests/unit/backend/house.h"
#include <stdlib.h>

#define PAIR "craton domain pair"
#define CHECK_TEXT(text, part) CU_ASSERT_STRING_EQUAL(strstr(text, part) ? (part) : (text), part)

static struct softhsm softhsm;
static struct token_config config;
static struct complaint complaint;
static struct ceremony ceremony; /* between begin_session and end_session */

static void remove_tokens(void)
{
	if (softhsm.pin)
		softhsm_stop(&softhsm);
	softhsm.pin = NULL;
}

/* Every case begins with two empty tokens, and works on the first. */
static void make_tokens(void)
{
	static const char *const labels[] = { "a", "b" };
	remove_tokens();
	setenv("CRATON_STANDIN", "", 1);
	softhsm_start(&softhsm, labels, COUNT(labels));
	config = softhsm_config(&softhsm, 0);
}

/* ---- keys that a test puts into the token */

static void begin_session(void)
{
	CU_ASSERT_EQUAL_FATAL(
		ceremony_begin_as_user(&config, softhsm.so_pin, &ceremony, &complaint), ERR_OK);
}

static void end_session(void)
{
	ceremony_end(&ceremony);
}

/* Stores a session object of the SO as a private token object. */
static void store_key(CK_OBJECT_HANDLE key, const char *label, bool is_modifiable)
{
	CK_ATTRIBUTE template_[] = { YES(CKA_TOKEN), YES(CKA_PRIVATE), LABELLED(label),
		                     FLAG(CKA_MODIFIABLE, is_modifiable) };
	CK_OBJECT_HANDLE copy;
	CHECK_EQUAL(ceremony_be_user(&ceremony, &complaint), ERR_OK);
	CHECK_EQUAL(ceremony.module.p11->C_CopyObject(ceremony.session, key, template_,
	                                              COUNT(template_), &copy),
	            CKR_OK);
}

/* A sensitive AES key with no use but those among the attributes. */
#define ADD_KEY(label, is_modifiable, ...) \
	add_key(label, is_modifiable, (const CK_ATTRIBUTE[]){ __VA_ARGS__ }, \
	        COUNT(((const CK_ATTRIBUTE[]){ __VA_ARGS__ })))

static void add_key(const char *label, bool is_modifiable, const CK_ATTRIBUTE *attributes,
                    size_t count)
{
	CK_ULONG size = 32;
	struct domain_template template_ = { .count = 0 };
	APPEND(&template_, NO(CKA_TOKEN), NO(CKA_PRIVATE), YES(CKA_SENSITIVE), NO(CKA_ENCRYPT),
	       NO(CKA_DECRYPT), NO(CKA_SIGN), { CKA_VALUE_LEN, &size, sizeof size });
	template_append(&template_, attributes, count);

	CK_OBJECT_HANDLE key = 0;
	CK_MECHANISM generation = { CKM_AES_KEY_GEN, NULL, 0 };
	begin_session();
	CHECK_EQUAL(ceremony_be_so(&ceremony, &complaint), ERR_OK);
	CHECK_EQUAL(ceremony.module.p11->C_GenerateKey(ceremony.session, &generation,
	                                               template_.list, template_.count, &key),
	            CKR_OK);
	store_key(key, label, is_modifiable);
	end_session();
}

/* Releases 0.2.0 to 0.4.0 made the pair with neither limit. */
enum pair_limits { NO_LIMITS, ONLY_WRAP_TEMPLATE, ONLY_MECHANISMS };

static void add_old_pair(enum pair_limits limits)
{
	CK_ULONG bits = 2048;
	CK_BYTE exponent[] = { 1, 0, 1 };
	CK_ATTRIBUTE closed[] = { YES(CKA_PRIVATE), YES(CKA_SENSITIVE), YES(CKA_EXTRACTABLE),
		                  YES(CKA_WRAP_WITH_TRUSTED) };
	struct domain_template public = { .count = 0 }, private = { .count = 0 };
	APPEND(&public, NO(CKA_TOKEN), NO(CKA_PRIVATE), YES(CKA_WRAP), NO(CKA_ENCRYPT),
	       NO(CKA_VERIFY), YES(CKA_TRUSTED), { CKA_MODULUS_BITS, &bits, sizeof bits },
	       { CKA_PUBLIC_EXPONENT, exponent, sizeof exponent });
	APPEND(&private, NO(CKA_TOKEN), NO(CKA_PRIVATE), YES(CKA_SENSITIVE), YES(CKA_UNWRAP),
	       NO(CKA_DECRYPT), NO(CKA_SIGN), YES(CKA_EXTRACTABLE), YES(CKA_WRAP_WITH_TRUSTED),
	       { CKA_UNWRAP_TEMPLATE, closed, sizeof closed });
	if (limits == ONLY_WRAP_TEMPLATE)
		APPEND(&public, WRAPS_NO_DOMAIN_KEY);
	if (limits == ONLY_MECHANISMS)
		APPEND(&private, { CKA_ALLOWED_MECHANISMS, &domain_pair_mechanism.mechanism,
		                   sizeof(CK_MECHANISM_TYPE) });

	struct domain_pair pair = { 0 };
	CK_MECHANISM generation = { CKM_RSA_PKCS_KEY_PAIR_GEN, NULL, 0 };
	begin_session();
	CHECK_EQUAL(ceremony_be_so(&ceremony, &complaint), ERR_OK);
	CHECK_EQUAL(ceremony.module.p11->C_GenerateKeyPair(
			    ceremony.session, &generation, public.list, public.count, private.list,
			    private.count, &pair.public_half, &pair.private_half),
	            CKR_OK);
	store_key(pair.public_half, PAIR, false);
	store_key(pair.private_half, PAIR, false);
	end_session();
}

static void create_domain(void)
{
	CU_ASSERT_EQUAL_FATAL(domain_create(&config, softhsm.so_pin, &complaint), ERR_OK);
}

static struct domain_pair begin_with_pair(void)
{
	struct domain_pair pair = { 0 };
	begin_session();
	CHECK_EQUAL(domain_pair_find(&ceremony.module, ceremony.session, DOMAIN_TRUSTED, 1, &pair),
	            CKR_OK);
	return pair;
}

/* ---- what a test reads from the token */

/* The token is opened as a node does at its start, which must succeed whatever is found. */
static struct exposure start_node(void)
{
	struct token *token = NULL;
	CU_ASSERT_EQUAL_FATAL(token_open(&config, &token, &complaint), ERR_OK);
	struct domain *domain = domain_new(token);
	CU_ASSERT_PTR_NOT_NULL_FATAL(domain);
	token_shut(token);
	CHECK_EQUAL(domain_find(domain, &complaint), ERR_OK);

	struct exposure exposure = domain_exposure(domain);
	domain_close(domain);
	token_close(token);
	return exposure;
}

static void check_safe(void)
{
	struct exposure exposure = start_node();
	CU_ASSERT_STRING_EQUAL(exposure.by_pair.text, "");
	CU_ASSERT_STRING_EQUAL(exposure.by_other.text, "");
}

static size_t count_halves(void)
{
	struct handle_list found;
	begin_session();
	CHECK_EQUAL(template_find_all(&ceremony.module, ceremony.session,
	                              &(CK_ATTRIBUTE)LABELLED(PAIR), 1, &found),
	            CKR_OK);
	free(found.handles);
	end_session();
	return found.count;
}

struct modulus {
	CK_BYTE bytes[512];
};

/* Both halves must have it. */
static struct modulus read_modulus(void)
{
	struct modulus public = { { 0 } }, private = { { 0 } };
	struct domain_pair pair = begin_with_pair();
	CK_C_GetAttributeValue read = ceremony.module.p11->C_GetAttributeValue;
	CHECK_EQUAL(read(ceremony.session, pair.public_half,
	                 &(CK_ATTRIBUTE){ CKA_MODULUS, &public, sizeof public }, 1),
	            CKR_OK);
	CHECK_EQUAL(read(ceremony.session, pair.private_half,
	                 &(CK_ATTRIBUTE){ CKA_MODULUS, &private, sizeof private }, 1),
	            CKR_OK);
	end_session();

	CHECK_EQUAL(memcmp(&public, &private, sizeof public), 0);
	return private;
}

static void check_renewal(enum pair_change expected)
{
	enum pair_change change = PAIR_UNCHANGED;
	CHECK_EQUAL(domain_renew(&config, softhsm.so_pin, &change, &complaint), ERR_OK);
	CHECK_EQUAL(change, expected);
	CHECK_EQUAL(count_halves(), 2);
	check_safe();
}

static void check_repair(void)
{
	struct modulus before = read_modulus();
	check_renewal(PAIR_REPAIRED);
	struct modulus after = read_modulus();
	CHECK_EQUAL(memcmp(&before, &after, sizeof before), 0);
}

static void check_refused_renewal(const struct secret *so_pin, const char *reason, size_t halves)
{
	enum pair_change change = PAIR_UNCHANGED;
	CHECK_EQUAL(domain_renew(&config, so_pin, &change, &complaint), ERR_CONFIG);
	CHECK_TEXT(complaint.text, reason);
	CHECK_EQUAL(count_halves(), halves);
}

/* ---- the pair */

static void new_pair_exposes_nothing(void)
{
	make_tokens();
	create_domain();
	CHECK_EQUAL(domain_add_pair(&config, softhsm.so_pin, &complaint), ERR_OK);
	check_safe();
	check_renewal(PAIR_UNCHANGED);
}

static void token_enrolled_from_an_exposed_one_is_safe(void)
{
	make_tokens();
	struct token_config sponsor = config;
	create_domain();
	add_old_pair(NO_LIMITS);

	config = softhsm_config(&softhsm, 1);
	CHECK_EQUAL(house_enrol(&sponsor, &config, softhsm.so_pin, &complaint), ERR_OK);
	CHECK_EQUAL(count_halves(), 2);
	check_safe();
}

static void pair_without_wrap_template_is_reported_and_repaired(void)
{
	make_tokens();
	create_domain();
	add_old_pair(ONLY_MECHANISMS);
	struct exposure exposure = start_node();
	CU_ASSERT_STRING_EQUAL(
		exposure.by_pair.text,
		"its key \"craton domain pair\" wraps the domain key \"craton domain closed\"");
	CU_ASSERT_STRING_EQUAL(exposure.by_other.text, "");
	check_repair();
}

static void pair_that_is_a_padding_oracle_is_reported_and_repaired(void)
{
	make_tokens();
	create_domain();
	add_old_pair(ONLY_WRAP_TEMPLATE);
	CU_ASSERT_STRING_EQUAL(start_node().by_pair.text,
	                       "its key \"craton domain pair\" unwraps by RSA without OAEP");
	check_repair();
}

static void repair_destroys_every_copy_of_the_old_pair(void)
{
	make_tokens();
	create_domain();
	add_old_pair(NO_LIMITS);

	struct domain_pair pair = begin_with_pair();
	CK_ATTRIBUTE no_change[1];
	CK_OBJECT_HANDLE copy;
	for (int i = 0; i < 70; i++) /* more than one call of C_FindObjects returns */
		CHECK_EQUAL(ceremony.module.p11->C_CopyObject(
				    ceremony.session, i ? pair.public_half : pair.private_half,
				    no_change, 0, &copy),
		            CKR_OK);
	end_session();
	check_repair();
}

static void lone_public_half_is_reported_and_replaced(void)
{
	make_tokens();
	create_domain();
	add_old_pair(NO_LIMITS);
	struct domain_pair pair = begin_with_pair();
	ceremony_destroy(&ceremony, pair.private_half);
	end_session();

	CHECK_TEXT(start_node().by_pair.text, "wraps the domain key");
	check_renewal(PAIR_ADDED);
	read_modulus();
}

static void lone_private_half_gets_its_public_half_back(void)
{
	make_tokens();
	create_domain();
	add_old_pair(ONLY_MECHANISMS);
	struct modulus before = read_modulus();
	struct domain_pair pair = begin_with_pair();
	ceremony_destroy(&ceremony, pair.public_half);
	end_session();

	check_renewal(PAIR_REPAIRED);
	struct modulus after = read_modulus();
	CHECK_EQUAL(memcmp(&before, &after, sizeof before), 0);
}

static void repair_refuses_two_different_pairs(void)
{
	make_tokens();
	create_domain();
	add_old_pair(NO_LIMITS);
	add_old_pair(NO_LIMITS);
	check_refused_renewal(softhsm.so_pin, "different private keys", 4);
}

static void repair_needs_the_so_pin(void)
{
	make_tokens();
	create_domain();
	add_old_pair(NO_LIMITS);
	check_refused_renewal(NULL, "needs its SO PIN", 2);
	check_refused_renewal(softhsm.pin, "SO PIN", 2);
}

static void old_pair_stays_if_the_token_does_not_enforce_the_limits(void)
{
	make_tokens();
	create_domain();
	add_old_pair(NO_LIMITS);

	setenv("CRATON_STANDIN", "ignores=wrap-template", 1);
	check_refused_renewal(softhsm.so_pin, "wraps the domain key", 2);
	setenv("CRATON_STANDIN", "refuses=allowed-mechanisms", 1);
	check_refused_renewal(softhsm.so_pin, "unwraps by RSA without OAEP", 2);
}

static void token_without_allowed_mechanisms_gets_the_pair_if_it_has_only_oaep(void)
{
	make_tokens();
	setenv("CRATON_STANDIN", "refuses=allowed-mechanisms,lacks=0x1+0x3", 1);
	create_domain();
	check_renewal(PAIR_ADDED);
}

static void pair_that_no_other_member_has_seals_nothing(void)
{
	make_tokens();
	create_domain();
	add_old_pair(NO_LIMITS);

	struct token *token = NULL;
	struct domain *domain = NULL;
	CU_ASSERT_EQUAL_FATAL(token_open(&config, &token, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(domain_open(token, &domain, &complaint), ERR_OK);
	int64_t own = domain_pair_id(domain), other = own + 1;
	const struct {
		int64_t ids[2];
		bool is_reported, seals;
	} steps[] = {
		{ { -1, 0 }, false, true },         { { other, 0 }, true, false },
		{ { other, other }, false, false }, { { 0, -1 }, false, false },
		{ { other, own }, false, true },
	};

	for (size_t i = 0; i < COUNT(steps); i++) {
		CHECK_EQUAL(domain_compare_pairs(domain, steps[i].ids, 2), steps[i].is_reported);
		CHECK_EQUAL(domain_seals_by_pair(domain), steps[i].seals);
	}
	domain_close(domain);
	token_close(token);
}

/* ---- the token's other keys */

static void check_other_exposure(const char *expected)
{
	struct exposure exposure = start_node();
	CU_ASSERT_STRING_EQUAL(exposure.by_other.text, expected);
	CU_ASSERT_STRING_EQUAL(exposure.by_pair.text, "");
}

static void owners_untrusted_keys_expose_nothing(void)
{
	make_tokens();
	ADD_KEY("wrapper", true, YES(CKA_WRAP), YES(CKA_EXTRACTABLE));
	ADD_KEY("fixed", false, NO(CKA_WRAP), YES(CKA_TRUSTED));
	create_domain();
	check_safe();
}

static void owners_trusted_key_is_reported_and_survives_renewal(void)
{
	make_tokens();
	create_domain();
	add_old_pair(NO_LIMITS);
	ADD_KEY("back\nup", false, YES(CKA_WRAP), YES(CKA_TRUSTED));

	enum pair_change change = PAIR_UNCHANGED;
	CHECK_EQUAL(domain_renew(&config, softhsm.so_pin, &change, &complaint), ERR_OK);
	check_other_exposure(
		"its key \"back\\x0aup\" wraps the domain key \"craton domain closed\"");
}

static void owners_trusted_key_that_wraps_only_closed_keys_is_reported(void)
{
	make_tokens();
	create_domain();
	ADD_KEY("backup", false, YES(CKA_WRAP), YES(CKA_TRUSTED), WRAPS_NO_DOMAIN_KEY);
	check_other_exposure("its key \"backup\" wraps closed keys");
}

static void owners_trusted_key_that_could_be_made_to_wrap_is_reported(void)
{
	make_tokens();
	create_domain();
	ADD_KEY("backup", true, NO(CKA_WRAP), YES(CKA_TRUSTED));
	check_other_exposure(
		"its key \"backup\" is trusted and modifiable, so it can be made to wrap");
}

static void owners_trusted_key_with_an_untested_mechanism_is_reported(void)
{
	make_tokens();
	CK_MECHANISM_TYPE gcm = CKM_AES_GCM;
	create_domain();
	ADD_KEY("backup", false, YES(CKA_WRAP), YES(CKA_TRUSTED),
	        { CKA_ALLOWED_MECHANISMS, &gcm, sizeof gcm });
	check_other_exposure(
		"its key \"backup\" is trusted, and wraps by a mechanism that cannot be tested");
}

static void further_domain_key_is_tried_against_the_wrapping_keys(void)
{
	make_tokens();
	create_domain();
	ADD_KEY("craton domain later", false, NO(CKA_WRAP), YES(CKA_EXTRACTABLE));
	CHECK_TEXT(start_node().by_other.text, "wraps the domain key \"craton domain later\"");
}

static void domain_key_that_derives_is_reported(void)
{
	make_tokens();
	create_domain();
	ADD_KEY("craton domain later", false, NO(CKA_WRAP), YES(CKA_EXTRACTABLE),
	        YES(CKA_WRAP_WITH_TRUSTED), YES(CKA_DERIVE));
	check_other_exposure("its key \"craton domain later\" has or can get CKA_DERIVE");
}

static void domain_key_that_can_be_given_a_use_is_reported(void)
{
	make_tokens();
	create_domain();
	ADD_KEY("craton domain later", true, NO(CKA_WRAP), YES(CKA_EXTRACTABLE),
	        YES(CKA_WRAP_WITH_TRUSTED));
	check_other_exposure("its key \"craton domain later\" has or can get CKA_DECRYPT");
}

static void token_whose_copies_lose_their_protection_is_refused(void)
{
	make_tokens();
	setenv("CRATON_STANDIN", "lax-copy", 1);
	CHECK_EQUAL(domain_create(&config, softhsm.so_pin, &complaint), ERR_CONFIG);
	CHECK_TEXT(complaint.text, "its C_CopyObject takes the protection off a closed key");
}

static void new_domain_is_refused_beside_a_trusted_key(void)
{
	make_tokens();
	enum domain_level level;
	ADD_KEY("backup", false, YES(CKA_WRAP), YES(CKA_TRUSTED));
	CHECK_EQUAL(domain_create(&config, softhsm.so_pin, &complaint), ERR_CONFIG);
	CHECK_TEXT(complaint.text, "its key \"backup\" wraps the domain key");
	CHECK_EQUAL(domain_look(&config, &level, &complaint), ERR_NOT_FOUND);
}

static void enrolment_is_refused_beside_a_trusted_key(void)
{
	make_tokens();
	struct token_config sponsor = config;
	create_domain();

	config = softhsm_config(&softhsm, 1);
	ADD_KEY("backup", false, YES(CKA_WRAP), YES(CKA_TRUSTED));
	CHECK_EQUAL(house_enrol(&sponsor, &config, softhsm.so_pin, &complaint), ERR_CONFIG);
	CHECK_TEXT(complaint.text, "its key \"backup\" wraps the domain key");
}

static void add_adopted_keys(unsigned number)
{
	struct domain_keys keys = { .level = DOMAIN_TRUSTED };
	begin_session();
	CHECK_EQUAL(ceremony_be_so(&ceremony, &complaint), ERR_OK);
	CHECK_EQUAL(domain_keys_generate(&ceremony.module, ceremony.session, &keys, &complaint),
	            ERR_OK);
	for (int i = 0; i < DOMAIN_KEY_COUNT; i++)
		store_key(keys.key[i],
		          domain_key_label(DOMAIN_ADOPTED, number, (enum domain_key)i).text, false);
	end_session();
}

static void adoption_reports_a_trusted_key(void)
{
	make_tokens();
	struct complaint lack = { "" };
	add_adopted_keys(1);
	CHECK_EQUAL(domain_adopt(&config, &lack, &complaint), ERR_OK);
	CU_ASSERT_STRING_EQUAL(lack.text, "");

	ADD_KEY("backup", false, YES(CKA_WRAP), YES(CKA_TRUSTED));
	CHECK_EQUAL(domain_adopt(&config, &lack, &complaint), ERR_OK);
	CU_ASSERT_STRING_EQUAL(lack.text,
	                       "its key \"backup\" wraps the domain key \"craton-adopted-closed\"");
}

/* ---- a second domain */

static void unrepaired_pair_prevents_a_second_domain(void)
{
	make_tokens();
	create_domain();
	add_old_pair(NO_LIMITS);
	CHECK_EQUAL(domain_check_beside(&config, NULL, 2, &complaint), ERR_CONFIG);
	CHECK_TEXT(complaint.text, "domain renew");

	check_repair();
	CHECK_EQUAL(domain_check_beside(&config, NULL, 2, &complaint), ERR_OK);
}

static void remove_key(const char *label)
{
	begin_session();
	CHECK_EQUAL(ceremony_destroy_labelled(&ceremony, label), CKR_OK);
	end_session();
}

static void replace_key(const char *label, bool is_trusted)
{
	remove_key(label);
	ADD_KEY(label, false, YES(CKA_WRAP), YES(CKA_UNWRAP), FLAG(CKA_TRUSTED, is_trusted),
	        YES(CKA_EXTRACTABLE), YES(CKA_WRAP_WITH_TRUSTED));
}

static void adopted_successor_must_stay_trusted(void)
{
	struct complaint lack = { "" };
	make_tokens();
	add_adopted_keys(1);
	add_adopted_keys(2);
	CHECK_EQUAL(domain_adopt(&config, &lack, &complaint), ERR_OK);
	CU_ASSERT_STRING_EQUAL(lack.text, "");

	for (int is_trusted = 0; is_trusted < 2; is_trusted++) {
		replace_key("craton-adopted-2-closed", is_trusted);
		const char *reason = is_trusted ? "unwraps keys that can be read" : "CKA_TRUSTED";
		CHECK_EQUAL(domain_adopt(&config, &lack, &complaint), ERR_CONFIG);
		CHECK_TEXT(complaint.text, reason);
	}
}

static void fault_of_old_adopted_keys_excuses_no_other(void)
{
	struct complaint lack = { "" };
	make_tokens();
	add_adopted_keys(1);
	replace_key("craton-adopted-open", true);
	CHECK_EQUAL(domain_adopt(&config, &lack, &complaint), ERR_OK);
	CU_ASSERT_STRING_NOT_EQUAL(lack.text, "");

	add_adopted_keys(2);
	replace_key("craton-adopted-2-closed", true);
	CHECK_EQUAL(domain_adopt(&config, &lack, &complaint), ERR_CONFIG);
	CHECK_TEXT(complaint.text, "unwraps keys that can be read");
}

static void check_refused_adoption(const char *reason)
{
	struct complaint lack;
	CHECK_EQUAL(domain_adopt(&config, &lack, &complaint), ERR_CONFIG);
	CHECK_TEXT(complaint.text, reason);
}

static void adopted_successor_must_not_be_exposed(void)
{
	struct complaint lack;
	make_tokens();
	add_adopted_keys(1);
	add_adopted_keys(2);

	replace_key("craton-adopted-2-open", true);
	check_refused_adoption("than the old ones: its key \"craton-adopted-2-open\" is trusted");
	replace_key("craton-adopted-2-open", false);
	CHECK_EQUAL(domain_adopt(&config, &lack, &complaint), ERR_OK);

	CK_ATTRIBUTE sensitive = YES(CKA_SENSITIVE);
	remove_key("craton-adopted-2-closed");
	ADD_KEY("craton-adopted-2-closed", false, YES(CKA_WRAP), YES(CKA_UNWRAP), YES(CKA_TRUSTED),
	        { CKA_UNWRAP_TEMPLATE, &sensitive, sizeof sensitive });
	check_refused_adoption("wraps a domain key, unlike the old one");

	replace_key("craton-adopted-closed", true);
	check_refused_adoption("the old closed key can export it");
}

static void conversion_may_gain_trust_but_not_lose_it(void)
{
	make_tokens();
	add_adopted_keys(1);
	add_adopted_keys(2);
	replace_key("craton-adopted-2-closed", false);

	struct token *token = NULL;
	struct domain *trusted = NULL, *plain = NULL;
	CU_ASSERT_EQUAL_FATAL(token_open(&config, &token, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(domain_open_number(token, 1, &trusted, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(domain_open_number(token, 2, &plain, &complaint), ERR_OK);
	CHECK_EQUAL(seal_conversion_check_domains(trusted, plain, &complaint), ERR_REFUSED);
	CHECK_TEXT(complaint.text, "has CKA_TRUSTED, but the new one does not");
	CHECK_EQUAL(seal_conversion_check_domains(plain, trusted, &complaint), ERR_OK);

	const struct kind closed = { CKO_SECRET_KEY, CKK_AES, CLOSED_KEY };
	Craton__Object *key = NULL;
	CU_ASSERT_EQUAL_FATAL(secret_key(plain, CKM_AES_KEY_GEN, closed, 32, &key), CKR_OK);
	CHECK_EQUAL(seal_convert(plain, trusted, key, &complaint), ERR_OK);
	CHECK_EQUAL(seal_check(trusted, key), CKR_OK);

	object_free(key);
	domain_close(plain);
	domain_close(trusted);
	token_close(token);
}

static void renamed_old_key_is_reported(void)
{
	struct complaint lack = { "" };
	make_tokens();
	add_adopted_keys(2);
	ADD_KEY("craton-adopted-closed-old", false, YES(CKA_WRAP), YES(CKA_TRUSTED),
	        WRAPS_NO_DOMAIN_KEY);
	CHECK_EQUAL(domain_adopt(&config, &lack, &complaint), ERR_OK);
	CHECK_TEXT(lack.text, "\"craton-adopted-closed-old\" wraps closed keys");
}

/* clang-format off */
TESTS_WITH("backend: exposure", NULL, remove_tokens,
           SAY(new_pair_exposes_nothing),
           SAY(unrepaired_pair_prevents_a_second_domain),
           SAY(adopted_successor_must_stay_trusted),
           SAY(fault_of_old_adopted_keys_excuses_no_other),
           SAY(adopted_successor_must_not_be_exposed),
           SAY(conversion_may_gain_trust_but_not_lose_it),
           SAY(renamed_old_key_is_reported),
           SAY(token_enrolled_from_an_exposed_one_is_safe),
           SAY(pair_without_wrap_template_is_reported_and_repaired),
           SAY(pair_that_is_a_padding_oracle_is_reported_and_repaired),
           SAY(repair_destroys_every_copy_of_the_old_pair),
           SAY(lone_public_half_is_reported_and_replaced),
           SAY(lone_private_half_gets_its_public_half_back),
           SAY(repair_refuses_two_different_pairs),
           SAY(repair_needs_the_so_pin),
           SAY(old_pair_stays_if_the_token_does_not_enforce_the_limits),
           SAY(token_without_allowed_mechanisms_gets_the_pair_if_it_has_only_oaep),
           SAY(pair_that_no_other_member_has_seals_nothing),
           SAY(owners_untrusted_keys_expose_nothing),
           SAY(owners_trusted_key_is_reported_and_survives_renewal),
           SAY(owners_trusted_key_that_wraps_only_closed_keys_is_reported),
           SAY(owners_trusted_key_that_could_be_made_to_wrap_is_reported),
           SAY(owners_trusted_key_with_an_untested_mechanism_is_reported),
           SAY(further_domain_key_is_tried_against_the_wrapping_keys),
           SAY(domain_key_that_derives_is_reported),
           SAY(domain_key_that_can_be_given_a_use_is_reported),
           SAY(token_whose_copies_lose_their_protection_is_refused),
           SAY(new_domain_is_refused_beside_a_trusted_key),
           SAY(enrolment_is_refused_beside_a_trusted_key),
           SAY(adoption_reports_a_trusted_key))
