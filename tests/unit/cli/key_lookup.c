/* Names of keys, and `craton key list`, against two fake nodes that serve the inventory of one real
 * directory. */
#include "tools/cli/key/describe.h"
#include "store/object/history.h"
#include "tests/check.h"
#include "tests/support/fake_node.h"
#include "tests/unit/store/world.h"
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <unistd.h>

#define VERSION_ID(number) "ck\0\0\0" number "0123456789", 16

static struct world world;
static char conf[128], text[1 << 14];
static struct fake_node *nodes[2];
static struct complaint complaint;
static unsigned object_count;
static atomic_int pages_left_on_a; /* negative: no limit */
static atomic_uint pages_of_b;

static void *allocate_for_call(void *call, size_t size)
{
	return fake_alloc(call, size);
}

static void leave_to_call(void *call, void *memory)
{
	(void)call, (void)memory;
}

/* Pages of three entries, so that pairs lie across their ends. */
static void answer_request(void *name, struct fake_call *call, const Craton__Request *request,
                           Craton__Reply *reply)
{
	Craton__InventoryPage *page = NULL;
	if (request->body_case != CRATON__REQUEST__BODY_INVENTORY)
		return;
	if (*(const char *)name == 'b')
		pages_of_b++;
	else if (pages_left_on_a == 0)
		fake_connection_cut(call);
	else
		pages_left_on_a--;
	Craton__InventoryRequest body = *request->inventory;
	body.count_max = 3;
	if (directory_inventory(world.directory, &body, &page) != ERR_OK)
		abort();
	uint8_t *packed = fake_alloc(call, craton__inventory_page__get_packed_size(page) + 1);
	reply->body_case = CRATON__REPLY__BODY_INVENTORY;
	reply->inventory = craton__inventory_page__unpack(
		&(ProtobufCAllocator){ allocate_for_call, leave_to_call, call },
		craton__inventory_page__pack(page, packed), packed);
	craton__inventory_page__free_unpacked(page, NULL);
}

struct sample {
	const char *label;
	CK_OBJECT_CLASS class;
	const char *id;
	size_t id_size;
	CK_ATTRIBUTE_TYPE use; /* 0: none */
	const char *modulus;   /* NULL: a secret key is AES, and another is on a curve */
	const char *end_date;
	uint32_t slot;    /* 0: 1 */
	bool is_planted;  /* made without the PIN */
	bool is_imported; /* otherwise a key with a version's id is as from `craton key` */
	bool is_marked;   /* its key renames its versions */
};

static void add_sample(const struct sample *sample)
{
	Craton__Object *object = object_make(sample->slot ? sample->slot : 1, ++object_count,
	                                     sample->label, sample->class, !sample->is_planted);
	uint8_t type[8] = { sample->class == CKO_SECRET_KEY ? CKK_AES
		            : sample->modulus               ? CKK_RSA
		                                            : CKK_EC };
	object_set(object, CKA_ID, sample->id, sample->id_size);
	object_set(object, CKA_KEY_TYPE, type, sizeof type);
	object_set(object, CKA_LOCAL, sample->id_size == 16 && !sample->is_imported ? "\1" : "", 1);
	object_set(object, CKA_SENSITIVE, "\1", 1);
	object_set(object, CKA_EXTRACTABLE, "", 1);
	object_set(object, CKA_COPYABLE, "", 1);
	object_set(object, CKA_ENCRYPT, "", 1);
	object_set(object, CKA_WRAP_WITH_TRUSTED, sample->is_marked ? "\1" : "", 1);
	if (sample->use)
		object_set(object, sample->use, "\1", 1);
	if (sample->modulus)
		object_set(object, CKA_MODULUS, sample->modulus, strlen(sample->modulus));
	if (sample->end_date)
		object_set(object, CKA_END_DATE, sample->end_date, sizeof(CK_DATE));
	CHECK_EQUAL(world_create(&world, object), OUTCOME_DONE);
}

static void add_samples(void)
{
	static const struct sample samples[] = {
		{ .label = "db", .class = CKO_SECRET_KEY, .id = "", .use = CKA_DECRYPT },
		{ .label = "db",
		  .class = CKO_SECRET_KEY,
		  .id = VERSION_ID("\1"),
		  .use = CKA_DECRYPT },
		{ .label = "web-public", .class = CKO_PUBLIC_KEY, .id = "\x01", 1, .modulus = "A" },
		{ .label = "web",
		  .class = CKO_PRIVATE_KEY,
		  .id = "\x01",
		  1,
		  .use = CKA_SIGN,
		  .modulus = "A" },
		{ .label = "web", .class = CKO_CERTIFICATE, .id = "\x01", 1 },
		{ .label = "twin", .class = CKO_PUBLIC_KEY, .id = "\x01", 1, .modulus = "B" },
		{ .label = "db",
		  .class = CKO_SECRET_KEY,
		  .id = VERSION_ID("\2"),
		  .use = CKA_ENCRYPT },
		{ .label = "db", .class = CKO_SECRET_KEY, .id = VERSION_ID("\3") },
		{ .label = "twin",
		  .class = CKO_PRIVATE_KEY,
		  .id = "\x01",
		  1,
		  .use = CKA_SIGN,
		  .modulus = "B" },
		{ .label = "peer",
		  .class = CKO_PUBLIC_KEY,
		  .id = "\xca\xfe",
		  2,
		  .use = CKA_VERIFY },
		{ .label = "cafe",
		  .class = CKO_SECRET_KEY,
		  .id = "",
		  .use = CKA_DECRYPT,
		  .end_date = "20200101" },
		{ .label = "twice",
		  .class = CKO_SECRET_KEY,
		  .id = VERSION_ID("\1"),
		  .use = CKA_ENCRYPT },
		{ .label = "twice",
		  .class = CKO_SECRET_KEY,
		  .id = VERSION_ID("\2"),
		  .use = CKA_ENCRYPT },
		{ .label = "twice",
		  .class = CKO_SECRET_KEY,
		  .id = VERSION_ID("\2"),
		  .use = CKA_ENCRYPT },
		{ .label = "note", .class = CKO_DATA, .id = "" },
		{ .label = "a\n\x1b[2J",
		  .class = CKO_SECRET_KEY,
		  .id = "\x02",
		  1,
		  .use = CKA_DERIVE,
		  .slot = 2 },
	};
	for (size_t i = 0; i < sizeof samples / sizeof *samples; i++)
		add_sample(&samples[i]);
}

static void add_destroyed_pair(void)
{
	world_setting(&world, SETTING_LEVEL, "3");
	world_setting(&world, "keep-destroyed", "1h");
	add_sample(&(struct sample){
		.label = "gone", .class = CKO_PUBLIC_KEY, .id = "\x03", .id_size = 1 });
	add_sample(&(struct sample){ .label = "gone",
	                             .class = CKO_PRIVATE_KEY,
	                             .id = "\x03",
	                             .id_size = 1,
	                             .use = CKA_SIGN });
	CHECK_EQUAL(world_destroy(&world, 1, object_count - 1), OUTCOME_DONE);
	CHECK_EQUAL(world_destroy(&world, 1, object_count), OUTCOME_DONE);
}

static void set_up(void)
{
	static char names[][2] = { "a", "b" };
	char path[128];
	world_begin(&world);
	object_count = 0;
	world_slot(&world, "one");
	world_slot(&world, "two");
	world_slot(&world, "three");
	add_samples();
	add_destroyed_pair();
	pages_left_on_a = -1;
	signal(SIGPIPE, SIG_IGN);
	FILE *file = fopen(world_path(&world, "admin.conf", conf), "we");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	fprintf(file, "[members]\nlearn = no\n");
	for (size_t i = 0; i < 2; i++) {
		fprintf(file, "[member %s]\naddress = unix:%s\n", names[i],
		        world_path(&world, names[i], path));
		nodes[i] = fake_node_start(names[i], path, answer_request, names[i]);
	}
	fclose(file);
}

static void tear_down(void)
{
	fake_node_stop(nodes[0]);
	fake_node_stop(nodes[1]);
	world_end(&world);
}

/* ---- names */

static void append_text(const char *first, const char *second)
{
	snprintf(text + strlen(text), sizeof text - strlen(text), "%s%s", first, second);
}

/* The keys as "label+part+(shared part):state ", or the name of the error. */
static const char *look_up_among(const char *word, const char *version, bool is_destroyed)
{
	struct key_name name;
	struct catalog catalog;
	struct found_keys keys = { .count = 0 };
	text[0] = '\0';
	CU_ASSERT_EQUAL_FATAL(key_name_parse(word, &name, &complaint), ERR_OK);
	CHECK_EQUAL(catalog_open(&(struct options){ .conf = conf }, CATALOG_INVENTORY, NULL,
	                         &catalog, &complaint),
	            ERR_OK);
	enum err err = key_lookup(&catalog,
	                          &(struct key_search){ .name = &name,
	                                                .version = version,
	                                                .is_destroyed = is_destroyed },
	                          &keys, &complaint);
	for (size_t i = 0; err == ERR_OK && i < keys.count; i++) {
		for (size_t k = 0; k < keys.list[i].count; k++)
			append_text(k == 0                            ? ""
			            : keys.list[i].parts[k].is_shared ? "~"
			                                              : "+",
			            key_describe_label(&keys.list[i].parts[k].object).text);
		append_text(":", key_describe_state(&keys.list[i]).text);
		append_text(" ", "");
	}
	found_keys_finish(&keys);
	catalog_close(&catalog);
	return err == ERR_OK ? text : err_name(err);
}

static const char *look_up(const char *word, const char *version)
{
	return look_up_among(word, version, false);
}

static void pair_is_found_whole_without_the_parts_of_another_key(void)
{
	char object[ID_TEXT_SIZE];
	struct id id = id_of(9);
	id_text(&id, object);
	CU_ASSERT_STRING_EQUAL(look_up("web", NULL), "web+web-public~web:active ");
	CU_ASSERT_STRING_EQUAL(look_up("web-public", NULL), "web+web-public~web:active ");
	CU_ASSERT_STRING_EQUAL(look_up(object, NULL), "twin+twin~web:active ");
	CU_ASSERT_STRING_EQUAL(look_up("pkcs11:id=%ca%FE", NULL), "peer:active ");
	CU_ASSERT_STRING_EQUAL(look_up("note", NULL), err_name(ERR_NOT_FOUND));
	CU_ASSERT_STRING_EQUAL(look_up("gone", NULL), err_name(ERR_NOT_FOUND));
}

static void name_of_several_keys_is_refused(void)
{
	CU_ASSERT_STRING_EQUAL(look_up("01", "all"), err_name(ERR_CONFIG));
	CU_ASSERT_STRING_EQUAL(complaint.text, "01 is the name of 2 keys; give the id of one");
	/* a label, and a public key's id */
	CU_ASSERT_STRING_EQUAL(look_up("cafe", NULL), "cafe:retired ");
	CU_ASSERT_STRING_EQUAL(look_up("0xcafe", NULL), "peer:active ");
	CU_ASSERT_STRING_EQUAL(look_up("pkcs11:object=cafe", NULL), "cafe:retired ");
}

static void versions_of_a_master_key_must_be_asked_for(void)
{
	CU_ASSERT_STRING_EQUAL(look_up("db", NULL), err_name(ERR_CONFIG));
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "db has 4 versions"));
	CU_ASSERT_STRING_EQUAL(look_up("db", "all"), "db:old db:old db:active db:pending ");
	CU_ASSERT_STRING_EQUAL(look_up("db", "2"), "db:active ");
	CU_ASSERT_STRING_EQUAL(look_up("db", "0"), "db:old ");
	CU_ASSERT_STRING_EQUAL(look_up("db", "4"), err_name(ERR_NOT_FOUND));
	CU_ASSERT_STRING_EQUAL(look_up("db", "-1"), err_name(ERR_CONFIG));
	CU_ASSERT_STRING_EQUAL(look_up("web", "0"), err_name(ERR_NOT_FOUND));
}

static void only_the_newest_of_several_encrypting_versions_is_active(void)
{
	CU_ASSERT_STRING_EQUAL(look_up("twice", "all"), "twice:old twice:active twice:old ");
	CU_ASSERT_STRING_EQUAL(look_up("twice", "1"), "twice:old ");
}

/* Cases add their own objects to the third slot, and remove them with this. */
static void reset_directory(void)
{
	tear_down();
	set_up();
}

static void add_to_third_slot(struct sample sample)
{
	sample.slot = 3;
	add_sample(&sample);
}

static void add_renamed_versions(void)
{
	add_to_third_slot((struct sample){ .label = "m (version 0)",
	                                   .class = CKO_SECRET_KEY,
	                                   .id = "\x10",
	                                   .id_size = 1,
	                                   .use = CKA_DECRYPT });
	add_to_third_slot((struct sample){ .label = "m (version 1)",
	                                   .class = CKO_SECRET_KEY,
	                                   .id = VERSION_ID("\1"),
	                                   .use = CKA_DECRYPT,
	                                   .is_marked = true });
	add_to_third_slot((struct sample){ .label = "n (version 1)",
	                                   .class = CKO_SECRET_KEY,
	                                   .id = VERSION_ID("\1"),
	                                   .use = CKA_DECRYPT,
	                                   .is_marked = true });
	add_to_third_slot((struct sample){ .label = "m",
	                                   .class = CKO_SECRET_KEY,
	                                   .id = VERSION_ID("\2"),
	                                   .use = CKA_ENCRYPT,
	                                   .is_marked = true });
}

static void renamed_versions_have_the_plain_name_alive_and_destroyed(void)
{
	add_renamed_versions();
	CU_ASSERT_STRING_EQUAL(look_up("m", "all"), "m:old m:old m:active ");
	CU_ASSERT_STRING_EQUAL(look_up("m (version 1)", NULL), "m:old ");
	CU_ASSERT_STRING_EQUAL(look_up("pkcs11:object=m;id=%10", NULL), "m:old ");
	CU_ASSERT_STRING_EQUAL(
		look_up("pkcs11:object=m;id=ck%00%00%00%010123456789;type=secret-key", NULL),
		"m:old ");
	CU_ASSERT_STRING_EQUAL(look_up("pkcs11:object=m;type=private", NULL),
	                       err_name(ERR_NOT_FOUND));
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "After a restore"));
	CHECK_EQUAL(world_destroy(&world, 3, object_count), OUTCOME_DONE);
	CU_ASSERT_STRING_EQUAL(look_up("m", "all"), "m:old m:old ");
	CHECK_EQUAL(world_destroy(&world, 3, object_count - 2), OUTCOME_DONE);
	CU_ASSERT_STRING_EQUAL(look_up_among("m", "1", true), "m:destroyed ");
	CU_ASSERT_STRING_EQUAL(look_up_among("m", "all", true), "m:destroyed m:destroyed ");
	reset_directory();
}

static void object_without_the_pin_never_takes_the_name_of_a_key(void)
{
	static const CK_OBJECT_CLASS classes[] = { CKO_SECRET_KEY, CKO_PRIVATE_KEY,
		                                   CKO_PUBLIC_KEY };
	char object[ID_TEXT_SIZE];
	add_to_third_slot((struct sample){ .label = "mine",
	                                   .class = CKO_SECRET_KEY,
	                                   .id = "\x20",
	                                   .id_size = 1,
	                                   .use = CKA_DECRYPT });
	struct id id = id_of(object_count);
	id_text(&id, object);
	for (size_t i = 0; i < sizeof classes / sizeof *classes; i++) {
		add_to_third_slot((struct sample){ .label = "mine",
		                                   .class = classes[i],
		                                   .id = "\x20",
		                                   .id_size = 1,
		                                   .is_planted = true });
		add_to_third_slot((struct sample){ .label = object,
		                                   .class = classes[i],
		                                   .id = (const char *)id.bytes,
		                                   .id_size = ID_SIZE,
		                                   .is_planted = true });
	}
	CU_ASSERT_STRING_EQUAL(look_up("mine", NULL), "mine:active ");
	CU_ASSERT_STRING_EQUAL(look_up("20", NULL), "mine:active ");
	CU_ASSERT_STRING_EQUAL(look_up(object, NULL), "mine:active ");
	id = id_of(object_count - 5);
	id_text(&id, object);
	add_to_third_slot((struct sample){
		.label = object, .class = CKO_SECRET_KEY, .id = "", .is_planted = true });
	CU_ASSERT_STRING_EQUAL(look_up(object, NULL), "mine:active "); /* the planted one */
	reset_directory();
}

static void public_key_that_encrypts_does_not_make_a_retired_key_active(void)
{
	add_to_third_slot((struct sample){ .label = "ended",
	                                   .class = CKO_PRIVATE_KEY,
	                                   .id = "\x30",
	                                   .id_size = 1,
	                                   .end_date = "20200101" });
	add_to_third_slot((struct sample){ .label = "junk",
	                                   .class = CKO_PUBLIC_KEY,
	                                   .id = "\x30",
	                                   .id_size = 1,
	                                   .use = CKA_ENCRYPT,
	                                   .is_planted = true });
	CU_ASSERT_STRING_EQUAL(look_up("ended", NULL), "ended+junk:retired ");
	reset_directory();
}

static void invalid_uri_is_refused_without_repeating_it(void)
{
	static const char *const uris[] = {
		"pkcs11:object=a?pin-value=hush", "pkcs11:object=a;PIN-VALUE=hush",
		"pkcs11:object=a&pin-value=hush", "pkcs11:token=hush",
		"pkcs11:object=hush%4",           "pkcs11:object=a;hush",
		"pkcs11:object=a;object=hush",    "pkcs11:object=a;type=hush",
		"pkcs11:object=a;slot-id=-1",     "pkcs11:object=a;color=hush",
		"pkcs11:id=%01?pin-source=|hush", "",
	};
	struct key_name name;
	for (size_t i = 0; i < sizeof uris / sizeof *uris; i++) {
		CHECK_EQUAL(key_name_parse(uris[i], &name, &complaint), ERR_CONFIG);
		CU_ASSERT_PTR_NULL(strstr(complaint.text, "hush"));
	}
	CHECK_EQUAL(key_name_parse("pkcs11:model=x;token=a%20b;object=c&d?pin-source=file:///"
	                           "pin&module-name=m",
	                           &name, &complaint),
	            ERR_OK);
	CU_ASSERT_STRING_EQUAL(name.filters[0].label.data, "c&d");
	CU_ASSERT_STRING_EQUAL(name.uri.values[URI_PIN_SOURCE].data, "/pin");
	CU_ASSERT_TRUE(key_name_fits_slot(&name, 1, "a b", ""));
	CU_ASSERT_FALSE(key_name_fits_slot(&name, 1, "a", ""));
}

/* ---- lists */

plain_command key_list_run_plain;

/* Closes `fd`. */
static int list_into(int fd, const char *slot, bool is_json)
{
	int saved = dup(STDOUT_FILENO);
	dup2(fd, STDOUT_FILENO);
	close(fd);
	int status =
		command_run_plain(&(struct options){ .conf = conf, .slot = slot, .json = is_json },
	                          key_list_run_plain);
	dup2(saved, STDOUT_FILENO);
	close(saved);
	clearerr(stdout);
	return status;
}

static const char *read_list(const char *slot, bool is_json)
{
	char path[128];
	int fd = open(world_path(&world, "list", path), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC,
	              0600);
	CHECK_EQUAL(list_into(dup(fd), slot, is_json), COMMAND_OK);
	ssize_t size = pread(fd, text, sizeof text - 1, 0);
	text[size > 0 ? size : 0] = '\0';
	close(fd);
	return text;
}

/* The keys as "label:state ". */
static const char *list_states(const char *slot)
{
	json_t *key = NULL, *document = json_loads(read_list(slot, true), 0, NULL);
	size_t index = 0;
	text[0] = '\0';
	json_array_foreach(json_object_get(document, "keys"), index, key)
	{
		append_text(json_string_value(json_object_get(key, "label")), ":");
		append_text(json_string_value(json_object_get(key, "state")), " ");
	}
	json_decref(document);
	return text;
}

static void list_has_each_key_once_although_a_member_fails(void)
{
	pages_left_on_a = 4;
	pages_of_b = 0;
	CU_ASSERT_STRING_EQUAL(
		list_states(NULL),
		"db:old db:old web:active db:active db:pending twin:active peer:active "
		"cafe:retired "
		"twice:old twice:active twice:old a\n\x1b[2J:active gone:destroyed ");
	pages_left_on_a = -1;
	CU_ASSERT_NOT_EQUAL(pages_of_b, 0);
}

static void imported_key_is_not_active_beside_a_generated_version(void)
{
	add_renamed_versions();
	add_to_third_slot((struct sample){ .label = "m",
	                                   .class = CKO_SECRET_KEY,
	                                   .id = VERSION_ID("\7"),
	                                   .use = CKA_ENCRYPT,
	                                   .is_imported = true });
	add_to_third_slot((struct sample){ .label = "o",
	                                   .class = CKO_SECRET_KEY,
	                                   .id = VERSION_ID("\7"),
	                                   .use = CKA_ENCRYPT,
	                                   .is_imported = true });
	CU_ASSERT_STRING_EQUAL(list_states("three"), "m:old m:old n:old m:active m:old o:active ");
	CU_ASSERT_STRING_EQUAL(look_up("m", "all"), "m:old m:old m:active m:old ");
	CU_ASSERT_PTR_NOT_NULL(strstr(read_list("three", true),
	                              "\"label\":\"m\",\"stored_label\":\"m (version 1)\""));
	reset_directory();
}

static void hmac_key_is_never_named_after_a_hash_that_does_not_exist(void)
{
	struct key_member part = { .is_shared = false };
	CK_ULONG size = 0;
	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_SECRET_KEY),
		KEY_ATTRIBUTE_NUMBER(CKA_KEY_TYPE, CKK_GENERIC_SECRET),
		KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, true),
		{ CKA_ID, VERSION_ID("\1") },
		KEY_ATTRIBUTE(CKA_VALUE_LEN, size),
	};
	for (size = 20; size <= 32; size += 12) {
		CHECK_EQUAL(
			attributes_from_template(KEY_TEMPLATE(template), &part.object.attributes),
			CKR_OK);
		struct key_text type =
			key_describe_type(&(struct found_key){ .parts = &part, .count = 1 });
		CU_ASSERT_STRING_EQUAL(type.text, size == 20 ? "generic-160" : "hmac-sha256");
		key_object_finish(&part.object);
	}
}

static void label_stays_text_in_the_table(void)
{
	CU_ASSERT_STRING_EQUAL(read_list("two", false),
	                       "SLOT  LABEL         ID  TYPE  VERSION  STATE   CREATED  BY       "
	                       "LAST-USE  BACKUP\n"
	                       "two   a\\x0a\\x1b[2J  02  aes   -        active  unknown  unknown  "
	                       "unknown   none\n");
}

static void closed_pipe_ends_the_list_but_a_full_disk_fails_it(void)
{
	int ends[2];
	CU_ASSERT_EQUAL_FATAL(pipe(ends), 0);
	close(ends[0]);
	CHECK_EQUAL(list_into(ends[1], NULL, false), COMMAND_OK);
	CHECK_EQUAL(list_into(open("/dev/full", O_WRONLY | O_CLOEXEC), NULL, true), COMMAND_FAILED);
}

TESTS_WITH("key lookup", set_up, tear_down,
           SAY(pair_is_found_whole_without_the_parts_of_another_key),
           SAY(name_of_several_keys_is_refused), SAY(versions_of_a_master_key_must_be_asked_for),
           SAY(only_the_newest_of_several_encrypting_versions_is_active),
           SAY(renamed_versions_have_the_plain_name_alive_and_destroyed),
           SAY(object_without_the_pin_never_takes_the_name_of_a_key),
           SAY(public_key_that_encrypts_does_not_make_a_retired_key_active),
           SAY(imported_key_is_not_active_beside_a_generated_version),
           SAY(invalid_uri_is_refused_without_repeating_it),
           SAY(hmac_key_is_never_named_after_a_hash_that_does_not_exist),
           SAY(list_has_each_key_once_although_a_member_fails), SAY(label_stays_text_in_the_table),
           SAY(closed_pipe_ends_the_list_but_a_full_disk_fails_it))
