/* Several domains in one token: creation, enrolment, choice and removal, also with kills. */
#include "backend/domain/domain_list.h"
#include "backend/domain/own_objects.h"
#include "backend/domain/successor.h"
#include "backend/domain/template.h"
#include "backend/key/convert/seal_conversion.h"
#include "common/base/path.h"
#include "common/base/text/format.h"
#include "tests/unit/backend/house.h"
#include <ctype.h>
#include <dlfcn.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#define KILLED 42
#define CHECK_COMPLAINT(part) \
	CU_ASSERT_STRING_EQUAL(strstr(complaint.text, part) ? (part) : complaint.text, part)

static struct softhsm softhsm;
static struct token_config config;
static struct complaint complaint;
static struct domain_list list;

/* The module's own function table, in which the cases replace functions, and its first state. */
static CK_FUNCTION_LIST *table, real;

static enum { PAIR_IS_MADE, PAIR_FAILS, PAIR_KILLS } pair_outcome;

/* The domain's pair, which alone is extractable, is shortened to save time. */
static CK_RV generate_pair(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_ATTRIBUTE *public,
                           CK_ULONG public_count, CK_ATTRIBUTE *private, CK_ULONG private_count,
                           CK_OBJECT_HANDLE *public_key, CK_OBJECT_HANDLE *private_key)
{
	bool is_domain_pair = false;
	for (CK_ULONG i = 0; i < private_count; i++)
		is_domain_pair |= private[i].type == CKA_EXTRACTABLE &&
		                  *(CK_BBOOL *)private[i].pValue;

	for (CK_ULONG i = 0; is_domain_pair && i < public_count; i++) {
		if (public[i].type != CKA_MODULUS_BITS || *(CK_ULONG *)public[i].pValue != 4096)
			continue;
		if (pair_outcome == PAIR_KILLS)
			_exit(KILLED);
		if (pair_outcome == PAIR_FAILS)
			return CKR_DEVICE_MEMORY;
		*(CK_ULONG *)public[i].pValue = 1024;
	}
	return real.C_GenerateKeyPair(session, mechanism, public, public_count, private,
	                              private_count, public_key, private_key);
}

static void remove_tokens(void)
{
	if (softhsm.pin)
		softhsm_stop(&softhsm);
	softhsm.pin = NULL;
}

static void make_tokens(void)
{
	remove_tokens();
	softhsm_start(&softhsm, (const char *const[]){ "a", "b" }, 2);
	config = softhsm_config(&softhsm, 0);
	pair_outcome = PAIR_IS_MADE;
	if (table)
		return;

	CK_C_GetFunctionList get_table;
	*(void **)&get_table = dlsym(dlopen(config.module, RTLD_NOW), "C_GetFunctionList");
	if (!get_table || get_table(&table) != CKR_OK)
		abort();
	real = *table;
	table->C_GenerateKeyPair = generate_pair;
}

/* Loads `list`, and returns its numbers. A ? follows each incomplete domain. */
static const char *list_numbers(void)
{
	static struct path text;
	text = (struct path){ "" };
	CHECK_EQUAL(domain_list_load(&config, &list, &complaint), ERR_OK);
	for (size_t i = 0; i < list.count; i++)
		text = path_format("%s%u%s", text.text, list.entries[i].number,
		                   list.entries[i].is_complete ? "" : "?");
	return text.text;
}

static void create_domains(const struct secret *so_pin, unsigned count)
{
	CHECK_EQUAL(domain_create(&config, so_pin, &complaint), ERR_OK);
	CHECK_EQUAL(domain_add_pair(&config, so_pin, &complaint), ERR_OK);
	for (unsigned number = 2; number <= count; number++)
		CHECK_EQUAL(domain_create_beside(&config, so_pin, NULL, number, &complaint),
		            ERR_OK);
	list_numbers();
}

static struct token *open_token(void)
{
	struct token *token = NULL;
	CU_ASSERT_EQUAL_FATAL(token_open(&config, &token, &complaint), ERR_OK);
	return token;
}

static void check_opens(const uint8_t *id, unsigned number)
{
	struct token *token = open_token();
	struct domain *domain = NULL;
	CU_ASSERT_EQUAL_FATAL(domain_open_id(token, id, &domain, &complaint), ERR_OK);
	CHECK_EQUAL(domain_number(domain), number);
	CU_ASSERT_TRUE(domain_has_pair(domain));

	CHECK_EQUAL(domain_search_exposure(domain, &complaint), ERR_OK);
	struct exposure exposure = domain_exposure(domain);
	CU_ASSERT_PTR_NULL(exposure_describe(&exposure));
	domain_close(domain);
	token_close(token);
}

static void run_until_killed(void (*action)(void))
{
	int status = 0;
	if (fork() == 0) {
		action();
		_exit(0);
	}
	wait(&status);
	CHECK_EQUAL(WEXITSTATUS(status), KILLED);
}

/* ---- Creation and choice */

static void only_exact_labels_are_parsed(void)
{
	static const char *const others[] = { "",
		                              "craton domain 1 mac",
		                              "craton domain 02 mac",
		                              "craton domain 2-mac",
		                              "craton-user-4294967298-mac",
		                              "craton-user-2-macs" };
	struct parsed_domain_label parsed;
	for (size_t i = 0; i < COUNT(others); i++)
		CU_ASSERT_FALSE(domain_label_parse((struct bytes){ others[i], strlen(others[i]) },
		                                   &parsed));

	CU_ASSERT_TRUE(domain_label_parse((struct bytes){ "craton domain 12 pair", 21 }, &parsed));
	CHECK_EQUAL(parsed.number, 12);
}

static void each_domain_opens_by_its_id(void)
{
	make_tokens();
	create_domains(softhsm.so_pin, 3);
	check_opens(NULL, 3);
	for (unsigned i = 0; i < 3; i++)
		check_opens(list.entries[i].id, i + 1);

	const struct domain_entry *entry = NULL;
	CHECK_EQUAL(domain_list_match(&list, hex_format(list.entries[1].id, 8).text, &entry,
	                              &complaint),
	            ERR_OK);
	CU_ASSERT_PTR_EQUAL(entry, &list.entries[1]);
	CHECK_EQUAL(domain_list_match(&list, "", &entry, &complaint), ERR_CONFIG);

	struct token *token = open_token();
	struct domain *domain = NULL;
	CHECK_EQUAL(domain_open_id(token, (uint8_t[DOMAIN_ID_SIZE]){ 1 }, &domain, &complaint),
	            ERR_NOT_FOUND);
	token_close(token);
}

static void prefix_of_two_ids_chooses_neither(void)
{
	const struct domain_entry *entry = NULL;
	list.count = 2;
	list.entries[0] = (struct domain_entry){ .has_id = true, .id = { 0xab } };
	list.entries[1] = (struct domain_entry){ .has_id = true, .id = { 0xac } };

	CHECK_EQUAL(domain_list_match(&list, "a", &entry, &complaint), ERR_CONFIG);
	CHECK_COMPLAINT("give more digits");
	CHECK_EQUAL(domain_list_match(&list, "ac", &entry, &complaint), ERR_OK);
	CU_ASSERT_PTR_EQUAL(entry, &list.entries[1]);
}

static void create_until_pair(void)
{
	pair_outcome = PAIR_KILLS;
	(void)domain_create_beside(&config, softhsm.so_pin, NULL, 2, &complaint);
}

static void domain_without_its_pair_is_never_complete(void)
{
	for (int is_trusted = 0; is_trusted < 2; is_trusted++) {
		make_tokens();
		create_domains(is_trusted ? softhsm.so_pin : NULL, 1);
		run_until_killed(create_until_pair);
		CU_ASSERT_STRING_EQUAL(list_numbers(), "12?");
		check_opens(NULL, 1);

		pair_outcome = PAIR_FAILS;
		CHECK_EQUAL(domain_create_beside(&config, softhsm.so_pin, NULL, 2, &complaint),
		            ERR_TOKEN);
		CU_ASSERT_STRING_EQUAL(list_numbers(), "1");
	}
}

static void repeated_creation_keeps_the_domain(void)
{
	make_tokens();
	create_domains(NULL, 2);
	CHECK_EQUAL(domain_create_beside(&config, NULL, list.entries[0].id, 2, &complaint), ERR_OK);
	CHECK_EQUAL(domain_discard_incomplete(&config, true, &complaint), ERR_OK);
	check_opens(list.entries[0].id, 1);
	check_opens(list.entries[1].id, 2);
}

static void node_keeps_its_domain_while_others_go(void)
{
	make_tokens();
	create_domains(NULL, 3);
	struct token *token = open_token();
	struct domain *domain = domain_new(token);
	token_shut(token);
	CHECK_EQUAL(domain_find(domain, &complaint), ERR_NOT_YET);
	domain_prefer(domain, list.entries[1].id);
	CHECK_EQUAL(domain_find(domain, &complaint), ERR_OK);
	token_admit(token);

	for (size_t i = 0; i < 2; i++) {
		CHECK_EQUAL(domain_remove(token, &list.entries[2 * i], &complaint), ERR_OK);
		domain_recount_others(domain);
		CHECK_EQUAL(domain_count_others(domain), 1 - i);
		CHECK_EQUAL(domain_probe(domain), CKR_OK);
	}
	domain_close(domain);
	token_close(token);
	CHECK_EQUAL(domain_create(&config, NULL, &complaint), ERR_BUSY);
}

static void refused_domain_does_not_replace_the_nodes_keys(void)
{
	make_tokens();
	create_domains(NULL, 2);
	struct token *token = open_token();
	struct domain *domain = NULL;
	CU_ASSERT_EQUAL_FATAL(domain_open_id(token, list.entries[1].id, &domain, &complaint),
	                      ERR_OK);
	int64_t pair_id = domain_pair_id(domain);
	CHECK_EQUAL(domain_remove(token, &list.entries[1], &complaint), ERR_OK);

	token_shut(token);
	CHECK_EQUAL(domain_find(domain, &complaint), ERR_REFUSED);
	token_admit(token);
	CHECK_COMPLAINT("in another domain now");
	CHECK_EQUAL(domain_number(domain), 2);
	CHECK_EQUAL(domain_pair_id(domain), pair_id);

	uint8_t mac[SHA256_SIZE];
	CU_ASSERT_NOT_EQUAL(domain_mac(domain, "pin", &(struct bytes){ "1", 1 }, 1, mac), CKR_OK);
	domain_close(domain);
	token_close(token);
}

static void enrolment_fails_if_its_message_has_no_room_for_the_pair(void)
{
	make_tokens();
	create_domains(NULL, 1);
	struct token_config other = softhsm_config(&softhsm, 1);
	struct enrolment *enrolment = NULL;
	struct buf transport, whole, cut;
	buf_init(&transport, ENROLMENT_SIZE_MAX);
	buf_init(&whole, ENROLMENT_SIZE_MAX);
	CHECK_EQUAL(enrolment_begin(&other, NULL, &enrolment, &transport, &complaint), ERR_OK);
	enrolment_destroy(enrolment);

	CHECK_EQUAL(domain_admit(&config, NULL, transport.data, transport.size, false, &whole,
	                         &complaint),
	            ERR_OK);
	buf_init(&cut, whole.size);
	CHECK_EQUAL(
		domain_admit(&config, NULL, transport.data, transport.size, true, &cut, &complaint),
		ERR_NO_MEMORY);
	CHECK_EQUAL(cut.size, whole.size);

	buf_finish(&transport);
	buf_finish(&whole);
	buf_finish(&cut);
}

static CK_RV make_decrypting_key(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE *out)
{
	CK_ULONG size = 32;
	CK_ATTRIBUTE key[] = { YES(CKA_DECRYPT), { CKA_VALUE_LEN, &size, sizeof size } };
	return real.C_GenerateKey(session, &(CK_MECHANISM){ CKM_AES_KEY_GEN, NULL, 0 }, key,
	                          COUNT(key), out);
}

static CK_RV unwrap_also_by_ecb(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                                CK_OBJECT_HANDLE key, CK_BYTE *wrapped, CK_ULONG size,
                                CK_ATTRIBUTE *template_, CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	if (mechanism->mechanism == CKM_AES_ECB)
		return make_decrypting_key(session, out);
	return real.C_UnwrapKey(session, mechanism, key, wrapped, size, template_, count, out);
}

static CK_RV copy_with_new_use(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                               CK_ATTRIBUTE *template_, CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	if (count && template_[0].type == CKA_DECRYPT)
		return make_decrypting_key(session, out);
	return real.C_CopyObject(session, key, template_, count, out);
}

static void token_that_would_decrypt_seals_gets_no_trusted_domain(void)
{
	make_tokens();
	table->C_UnwrapKey = unwrap_also_by_ecb;
	CHECK_EQUAL(domain_create(&config, softhsm.so_pin, &complaint), ERR_CONFIG);
	CHECK_COMPLAINT("unwraps by AES-ECB or AES-CBC");
	table->C_UnwrapKey = real.C_UnwrapKey;

	table->C_CopyObject = copy_with_new_use;
	CHECK_EQUAL(domain_create(&config, softhsm.so_pin, &complaint), ERR_CONFIG);
	CHECK_COMPLAINT("C_CopyObject gives its domain keys uses");
	table->C_CopyObject = real.C_CopyObject;

	CU_ASSERT_STRING_EQUAL(list_numbers(), "");
	CHECK_EQUAL(domain_create(&config, softhsm.so_pin, &complaint), ERR_OK);
}

/* ---- Removal */

static CK_RV destroy_and_exit(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object)
{
	CK_BBOOL is_stored = CK_FALSE;
	real.C_GetAttributeValue(session, object, &(CK_ATTRIBUTE){ CKA_TOKEN, &is_stored, 1 }, 1);
	CK_RV rv = real.C_DestroyObject(session, object);
	if (is_stored)
		_exit(KILLED);
	return rv;
}

static void remove_one_object(void)
{
	table->C_DestroyObject = destroy_and_exit;
	(void)domain_remove(open_token(), &list.entries[0], &complaint);
}

static void killed_removal_keeps_the_id(void)
{
	make_tokens();
	create_domains(softhsm.so_pin, 2);
	const struct domain_entry old = list.entries[0];
	for (int left = 4; left > 0; left--) {
		run_until_killed(remove_one_object);
		CU_ASSERT_STRING_EQUAL(list_numbers(), "1?2");
		CHECK_EQUAL(memcmp(list.entries[0].id, old.id, DOMAIN_ID_SIZE), 0);
		check_opens(NULL, 2);
	}

	run_until_killed(remove_one_object);
	CU_ASSERT_STRING_EQUAL(list_numbers(), "2");
}

static void clearing_removes_every_domain(void)
{
	struct ceremony ceremony;
	make_tokens();
	create_domains(NULL, 3);
	CHECK_EQUAL(ceremony_begin_as_user(&config, NULL, &ceremony, &complaint), ERR_OK);
	CHECK_EQUAL(own_objects_remove(&ceremony.module, ceremony.session, &complaint), ERR_OK);
	ceremony_end(&ceremony);
	CU_ASSERT_STRING_EQUAL(list_numbers(), "");
}

/* ---- Enrolment */

static enum err enrol_beside(const struct token_config *sponsor, const uint8_t *id,
                             const struct secret *so_pin)
{
	struct enrolment *enrolment = NULL;
	struct buf der, wrapped;
	buf_init(&der, 8192);
	buf_init(&wrapped, 8192);

	enum err err = enrolment_begin_beside(&config, so_pin, &enrolment, &der, &complaint);
	if (err == ERR_OK)
		err = domain_admit_id(sponsor, so_pin, id, der.data, der.size, true, &wrapped,
		                      &complaint);
	if (err == ERR_OK)
		err = enrolment_finish(enrolment, wrapped.data, wrapped.size, &complaint);

	enrolment_destroy(enrolment);
	buf_finish(&der);
	buf_finish(&wrapped);
	return err;
}

static void enrolment_adds_the_chosen_domain_once(void)
{
	make_tokens();
	create_domains(softhsm.so_pin, 2);
	const struct token_config sponsor = config;
	const struct domain_entry chosen = list.entries[0];

	config = softhsm_config(&softhsm, 1);
	create_domains(softhsm.so_pin, 1);
	run_until_killed(create_until_pair);
	CHECK_EQUAL(enrol_beside(&sponsor, chosen.id, NULL), ERR_CONFIG);
	CHECK_COMPLAINT("lower level");
	CHECK_EQUAL(enrol_beside(&sponsor, (uint8_t[DOMAIN_ID_SIZE]){ 1 }, softhsm.so_pin),
	            ERR_NOT_FOUND);
	CHECK_COMPLAINT("does not hold all keys");

	for (int run = 0; run < 2; run++) {
		CHECK_EQUAL(enrol_beside(&sponsor, chosen.id, softhsm.so_pin), ERR_OK);
		CU_ASSERT_STRING_EQUAL(list_numbers(), "12");
		check_opens(chosen.id, 2);
	}
}

/* ---- Adopted keys */

/* Each letter of `values` stands for the value of one key. A capital has only 128 bits. */
static void put_adopted_keys(unsigned number, const char *values, bool is_sensitive)
{
	struct ceremony ceremony;
	CHECK_EQUAL(ceremony_begin_as_user(&config, NULL, &ceremony, &complaint), ERR_OK);

	for (enum domain_key i = 0; i < DOMAIN_KEY_COUNT; i++) {
		struct domain_label label = domain_key_label(DOMAIN_ADOPTED, number, i);
		CK_OBJECT_CLASS class = CKO_SECRET_KEY;
		CK_KEY_TYPE type = i == DOMAIN_MAC ? CKK_GENERIC_SECRET : CKK_AES;
		char value[32] = { values[i] };
		CK_ULONG size = isupper(values[i]) ? 16 : sizeof value;
		CK_ATTRIBUTE template_[] = { { CKA_CLASS, &class, sizeof class },
			                     { CKA_KEY_TYPE, &type, sizeof type },
			                     { CKA_VALUE, value, size },
			                     YES(CKA_TOKEN),
			                     LABELLED(label.text),
			                     FLAG(CKA_SENSITIVE, is_sensitive) };
		CK_OBJECT_HANDLE key;
		CHECK_EQUAL(ceremony_destroy_labelled(&ceremony, label.text), CKR_OK);
		CHECK_EQUAL(
			real.C_CreateObject(ceremony.session, template_, COUNT(template_), &key),
			CKR_OK);
	}
	ceremony_end(&ceremony);
}

static void check_refused_successor(const char *reason)
{
	CHECK_EQUAL(domain_check_beside(&config, list.entries[0].id, 2, &complaint), ERR_CONFIG);
	CHECK_COMPLAINT(reason);
}

static void adopted_keys_must_be_new_and_no_weaker(void)
{
	make_tokens();
	put_adopted_keys(1, "abc", true);
	CHECK_EQUAL(domain_add_pair(&config, NULL, &complaint), ERR_OK);
	list_numbers();
	check_refused_successor("craton-adopted-2-mac");

	static const char *const reused[] = { "ayz", "xbz", "xyc", "byz", "xxz" };
	for (size_t i = 0; i < COUNT(reused); i++) {
		put_adopted_keys(2, reused[i], true);
		check_refused_successor("same value");
	}
	put_adopted_keys(2, "xYz", true);
	check_refused_successor("fewer than 256 bits");
	put_adopted_keys(2, "xyz", false);
	check_refused_successor("CKA_SENSITIVE");

	struct complaint lack;
	CHECK_EQUAL(domain_adopt(&config, &lack, &complaint), ERR_CONFIG);
	put_adopted_keys(2, "xyz", true);
	CHECK_EQUAL(domain_adopt(&config, &lack, &complaint), ERR_OK);
	CHECK_EQUAL(domain_create_beside(&config, NULL, list.entries[0].id, 2, &complaint), ERR_OK);
	check_opens(NULL, 2);
}

static void successor_needs_its_predecessor_and_a_free_higher_number(void)
{
	make_tokens();
	create_domains(NULL, 1);
	put_adopted_keys(2, "abc", true);
	const uint8_t *id = list.entries[0].id, unknown[DOMAIN_ID_SIZE] = { 1 };

	CHECK_EQUAL(domain_create_beside(&config, NULL, unknown, 3, &complaint), ERR_NOT_FOUND);
	CHECK_EQUAL(domain_create_beside(&config, NULL, id, 1, &complaint), ERR_BUSY);
	CHECK_EQUAL(domain_create_beside(&config, NULL, id, 2, &complaint), ERR_BUSY);
	CHECK_EQUAL(domain_create_beside(&config, NULL, id, DOMAIN_NUMBER_MAX + 1, &complaint),
	            ERR_CONFIG);
	CHECK_COMPLAINT("with numbers up to");

	CU_ASSERT_STRING_EQUAL(list_numbers(), "12");
	CHECK_EQUAL(domain_check_beside(&config, id, DOMAIN_NUMBER_MAX, &complaint), ERR_OK);
}

static void keys_are_not_converted_to_a_lower_level(void)
{
	make_tokens();
	create_domains(NULL, 1);
	put_adopted_keys(2, "abc", true);

	struct token *token = open_token();
	struct domain *user = NULL, *adopted = NULL;
	CHECK_EQUAL(domain_open_number(token, 3, &user, &complaint), ERR_NOT_FOUND);
	CU_ASSERT_EQUAL_FATAL(domain_open_number(token, 1, &user, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(domain_open_number(token, 2, &adopted, &complaint), ERR_OK);

	CHECK_EQUAL(seal_conversion_check_domains(adopted, user, &complaint), ERR_REFUSED);
	CHECK_COMPLAINT("level would fall");
	CHECK_EQUAL(seal_conversion_check_domains(user, adopted, &complaint), ERR_OK);
	domain_close(adopted);
	domain_close(user);
	token_close(token);
}

static void renumber_mac_key(struct token *token, unsigned from, unsigned to)
{
	struct domain_label old = domain_key_label(DOMAIN_ADOPTED, from, DOMAIN_MAC);
	struct domain_label new = domain_key_label(DOMAIN_ADOPTED, to, DOMAIN_MAC);
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE key;
	CK_ULONG count;

	CU_ASSERT_EQUAL_FATAL(token_borrow(token, &session), CKR_OK);
	CHECK_EQUAL(template_find_labelled(token_module(token), session, CKO_SECRET_KEY, old.text,
	                                   &key, &count),
	            CKR_OK);
	CHECK_EQUAL(real.C_SetAttributeValue(session, key, &(CK_ATTRIBUTE)LABELLED(new.text), 1),
	            CKR_OK);
	token_return(token, session, CKR_OK);
}

static void health_check_notices_another_key_under_the_domains_label(void)
{
	make_tokens();
	put_adopted_keys(1, "abc", true);
	put_adopted_keys(2, "xyz", true);
	struct token *token = open_token();
	struct domain *domain = NULL;
	CU_ASSERT_EQUAL_FATAL(domain_open_number(token, 1, &domain, &complaint), ERR_OK);
	CHECK_EQUAL(domain_probe(domain), CKR_OK);

	renumber_mac_key(token, 1, 3);
	renumber_mac_key(token, 2, 1);
	CHECK_EQUAL(domain_probe(domain), CKR_TOKEN_NOT_RECOGNIZED);
	domain_close(domain);
	token_close(token);
}

/* ---- Keys of the token's owner */

static unsigned read_count;

static CK_RV count_read(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *template_,
                        CK_ULONG count)
{
	read_count++;
	return real.C_GetAttributeValue(session, object, template_, count);
}

/* Their labels are `prefix`, a number from 2, and "-mac". They cannot compute an HMAC. */
static void add_owners_keys(const char *prefix, unsigned count)
{
	struct ceremony ceremony;
	CHECK_EQUAL(ceremony_begin_as_user(&config, NULL, &ceremony, &complaint), ERR_OK);

	for (unsigned i = 0; i < count; i++) {
		struct path label = path_format("%s%u-mac", prefix, i + 2);
		CK_MECHANISM generation = { CKM_AES_KEY_GEN, NULL, 0 };
		CK_ULONG size = 16;
		CK_ATTRIBUTE template_[] = { { CKA_VALUE_LEN, &size, sizeof size },
			                     YES(CKA_TOKEN),
			                     LABELLED(label.text) };
		CK_OBJECT_HANDLE key;
		CHECK_EQUAL(real.C_GenerateKey(ceremony.session, &generation, template_,
		                               COUNT(template_), &key),
		            CKR_OK);
	}
	ceremony_end(&ceremony);
}

/* Starts like a node of the domain `own`, and returns how often that has read attributes. */
static unsigned check_start(const struct domain_entry *own, unsigned other_count)
{
	table->C_GetAttributeValue = count_read;
	struct token *token = open_token();
	struct domain *domain = domain_new(token);
	read_count = 0;

	token_shut(token);
	CHECK_EQUAL(domain_find(domain, &complaint), ERR_NOT_YET);
	domain_prefer(domain, own->id);
	CHECK_EQUAL(domain_find(domain, &complaint), ERR_OK);
	token_admit(token);
	CHECK_EQUAL(domain_number(domain), own->number);

	unsigned at_start = read_count;
	domain_recount_others(domain);
	CHECK_EQUAL(read_count, at_start);
	CHECK_EQUAL(domain_count_others(domain), other_count);

	table->C_GetAttributeValue = real.C_GetAttributeValue;
	domain_close(domain);
	token_close(token);
	return at_start;
}

static void start_does_not_read_the_owners_keys(void)
{
	make_tokens();
	create_domains(NULL, 2);
	add_owners_keys("first-", 32);
	unsigned before = check_start(&list.entries[1], 1);
	CU_ASSERT_TRUE(before > 0);

	add_owners_keys("second-", 8);
	CHECK_EQUAL(check_start(&list.entries[1], 1), before);

	put_adopted_keys(2030, "abc", true);
	list_numbers();
	check_start(&list.entries[2], 2);
}

static void stray_labels_neither_stop_nor_slow_a_node(void)
{
	make_tokens();
	create_domains(NULL, 2);
	struct ceremony ceremony;
	CHECK_EQUAL(ceremony_begin_as_user(&config, NULL, &ceremony, &complaint), ERR_OK);
	CHECK_EQUAL(ceremony_destroy_labelled(&ceremony, "craton-user-2-mac"), CKR_OK);
	ceremony_end(&ceremony);
	check_start(&list.entries[0], 1);

	add_owners_keys("craton-user-", DOMAIN_LIST_MAX);
	check_start(&list.entries[0], 31);
}

/* clang-format off */
TESTS_WITH("backend: domain_list", NULL, remove_tokens,
           SAY(only_exact_labels_are_parsed),
           SAY(each_domain_opens_by_its_id),
           SAY(domain_without_its_pair_is_never_complete),
           SAY(repeated_creation_keeps_the_domain),
           SAY(node_keeps_its_domain_while_others_go),
           SAY(refused_domain_does_not_replace_the_nodes_keys),
           SAY(start_does_not_read_the_owners_keys),
           SAY(stray_labels_neither_stop_nor_slow_a_node),
           SAY(token_that_would_decrypt_seals_gets_no_trusted_domain),
           SAY(killed_removal_keeps_the_id),
           SAY(clearing_removes_every_domain),
           SAY(enrolment_adds_the_chosen_domain_once),
           SAY(enrolment_fails_if_its_message_has_no_room_for_the_pair),
           SAY(adopted_keys_must_be_new_and_no_weaker),
           SAY(prefix_of_two_ids_chooses_neither),
           SAY(successor_needs_its_predecessor_and_a_free_higher_number),
           SAY(keys_are_not_converted_to_a_lower_level),
           SAY(health_check_notices_another_key_under_the_domains_label))
