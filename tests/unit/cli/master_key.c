/* Master keys without a cluster: the protocol of versions in every interleaving, the text of wrapped files, and escrow keys. */
#include "cli/key/escrow.h"
#include "cli/key/wrapped/wrapped_file.h"
#include "tests/check.h"
#include <stdlib.h>
#include <unistd.h>

/* ---- a model of a slot and of the runs that work on it. A run that is never scheduled again has crashed. */

#define OBJECTS_MAX 8
#define RUNS_MAX 3
#define SEEN_SIZE (1u << 18)

enum phase { PHASE_SEARCH, PHASE_READ, PHASE_ACT, PHASE_END };

struct model_object {
	uint8_t number, state, maker, was_on, is_gone; /* maker: 1 + the run's index */
};

struct model_run {
	uint8_t is_rotation, escrow, goal, phase;
	uint8_t unread, found, states[OBJECTS_MAX]; /* the first two are sets of objects */
	uint8_t action, target;
};

struct model {
	struct model_object objects[OBJECTS_MAX];
	struct model_run runs[RUNS_MAX + 1]; /* the last one repairs what crashed runs have left */
	uint8_t object_count, run_count, reads_singly;
};

static uint64_t seen[SEEN_SIZE];
static size_t state_count, end_count;

static size_t count_objects(const struct model *model, enum version_state state)
{
	size_t count = 0;
	for (size_t i = 0; i < model->object_count; i++)
		count += !model->objects[i].is_gone && model->objects[i].state == state;
	return count;
}

/* -1: no version wraps. */
static int find_newest_number(const struct model *model)
{
	int newest = -1;
	for (size_t i = 0; i < model->object_count; i++)
		if (model->objects[i].state == VERSION_ON && model->objects[i].number > newest)
			newest = model->objects[i].number;
	return newest;
}

static void decide_step(struct model *model, size_t index)
{
	static struct key_version list[OBJECTS_MAX];
	struct model_run *run = &model->runs[index];
	struct key_versions versions = { list, 0 };
	for (size_t i = 0; i < model->object_count; i++) {
		const struct model_object *object = &model->objects[i];
		struct key_version *version = &list[versions.count];
		if (!(run->found & 1u << i))
			continue;
		version->handle = i;
		version->number = object->number;
		version->state = run->states[i];
		version->is_escrowed = object->maker && model->runs[object->maker - 1].escrow == ESCROW_WANTED;
		version->is_own = version->has_escrow_file = object->maker == index + 1;
		versions.count++;
	}
	struct version_step step = version_next(&(struct version_run){ run->is_rotation, run->escrow, run->goal }, &versions);
	*run = (struct model_run){ run->is_rotation, run->escrow, (uint8_t)step.goal, step.action >= VERSION_DONE ? PHASE_END : PHASE_ACT,
		                   .action = (uint8_t)step.action, .target = step.version ? (uint8_t)step.version->handle : 0 };
}

static void read_object(struct model *model, struct model_run *run)
{
	int i = __builtin_ctz(run->unread);
	run->unread &= (uint8_t)(run->unread - 1);
	run->states[i] = model->objects[i].state;
	if (model->objects[i].is_gone)
		*run = (struct model_run){ run->is_rotation, run->escrow, run->goal, .phase = PHASE_SEARCH };
}

static void perform_action(struct model *model, size_t index)
{
	struct model_run *run = &model->runs[index];
	struct model_object *target = &model->objects[run->target];
	if (run->action == VERSION_MAKE) {
		CU_ASSERT_FATAL(model->object_count < OBJECTS_MAX);
		model->objects[model->object_count++] = (struct model_object){ .number = run->goal, .state = VERSION_PENDING, .maker = (uint8_t)(index + 1) };
	} else if (run->action == VERSION_DESTROY) {
		target->is_gone = true;
	} else {
		target->state = run->action == VERSION_SWITCH_ON ? VERSION_ON : VERSION_OFF;
		target->was_on = true;
	}
	*run = (struct model_run){ run->is_rotation, run->escrow, run->goal, .phase = PHASE_SEARCH };
}

static void advance_run(struct model *model, size_t index)
{
	struct model_run *run = &model->runs[index];
	if (run->phase == PHASE_ACT) {
		perform_action(model, index);
		return;
	}
	if (run->phase == PHASE_SEARCH) {
		for (size_t i = 0; i < model->object_count; i++)
			run->found |= (uint8_t)(!model->objects[i].is_gone << i);
		run->unread = run->found;
		run->phase = PHASE_READ;
	} else {
		read_object(model, run);
	}
	while (run->unread && !model->reads_singly)
		read_object(model, run);
	if (run->phase == PHASE_READ && !run->unread)
		decide_step(model, index);
}

static void check_safety(const struct model *model)
{
	unsigned used_numbers = 0;
	for (const struct model_object *object = model->objects; object < model->objects + model->object_count; object++) {
		if (object->was_on && (object->is_gone || used_numbers & 1u << object->number))
			CU_FAIL_FATAL("a version that was on is destroyed, or shares its number");
		used_numbers |= (unsigned)object->was_on << object->number;
	}
}

static void check_repair(struct model model)
{
	int before = find_newest_number(&model);
	model.reads_singly = false;
	model.runs[RUNS_MAX] = (struct model_run){ .is_rotation = before >= 0, .escrow = ESCROW_DROPPED };
	while (model.runs[RUNS_MAX].phase != PHASE_END)
		advance_run(&model, RUNS_MAX);
	check_safety(&model);
	CU_ASSERT_EQUAL_FATAL(count_objects(&model, VERSION_PENDING), 0);
	CU_ASSERT_EQUAL_FATAL(count_objects(&model, VERSION_ON), 1);
	CU_ASSERT_EQUAL_FATAL(find_newest_number(&model), before < 0 ? 1 : before + 1);
}

static void check_end(const struct model *model)
{
	size_t creations = 0, successes = 0;
	for (size_t i = 0; i < model->run_count; i++) {
		const struct model_run *run = &model->runs[i];
		const struct model_object *result = &model->objects[run->target];
		creations += !run->is_rotation;
		successes += !run->is_rotation && run->action == VERSION_DONE;
		if (run->is_rotation && run->action == VERSION_DONE)
			CU_ASSERT_FATAL(result->was_on && run->target > 0 && (run->escrow != ESCROW_WANTED || result->maker == i + 1));
		if (run->is_rotation && run->action != VERSION_DONE)
			CU_ASSERT_FATAL(run->action == VERSION_NEEDS_ESCROW && run->escrow == ESCROW_UNSAID);
	}
	CU_ASSERT_EQUAL_FATAL(successes, creations > 0);
	CU_ASSERT_EQUAL_FATAL(count_objects(model, VERSION_PENDING), 0);
	CU_ASSERT_EQUAL_FATAL(count_objects(model, VERSION_ON), 1);
	end_count++;
}

/* False if these bytes were added before. */
static bool add_seen(const void *data, size_t size)
{
	uint64_t hash = 0xcbf29ce484222325; /* FNV-1a */
	for (size_t i = 0; i < size; i++)
		hash = (hash ^ ((const uint8_t *)data)[i]) * 0x100000001b3;
	size_t at = (hash >> 32) % SEEN_SIZE;
	while (seen[at] && seen[at] != hash)
		at = (at + 1) % SEEN_SIZE;
	if (seen[at])
		return false;
	if (++state_count > SEEN_SIZE / 2)
		CU_FAIL_FATAL("too many states");
	seen[at] = hash;
	return true;
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the runs have steps */
static void explore_from(const struct model *model)
{
	bool has_ended = true;
	if (!add_seen(model, sizeof *model))
		return;
	check_safety(model);
	if (add_seen(model->objects, sizeof model->objects))
		check_repair(*model);
	for (size_t i = 0; i < model->run_count; i++) {
		struct model next = *model;
		if (model->runs[i].phase == PHASE_END)
			continue;
		has_ended = false;
		advance_run(&next, i);
		if (find_newest_number(&next) < find_newest_number(model))
			CU_FAIL_FATAL("the newest version went back, or none wraps");
		explore_from(&next);
	}
	if (has_ended)
		check_end(model);
}

static void explore_model(struct model model)
{
	memset(seen, 0, sizeof seen);
	state_count = end_count = 0;
	explore_from(&model);
	CU_ASSERT(end_count > 1);
}

#define ROTATION(escrow_) { .is_rotation = true, .escrow = (escrow_) }
#define IN_USE(number_) .objects = { { .number = (number_), .state = VERSION_ON, .was_on = true } }, .object_count = 1

static void three_rotations_leave_one_newest_version(void)
{
	explore_model((struct model){ IN_USE(1), .runs = { ROTATION(ESCROW_UNSAID), ROTATION(ESCROW_UNSAID), ROTATION(ESCROW_UNSAID) }, .run_count = 3 });
}

static void rotations_are_safe_when_versions_change_during_a_search(void)
{
	explore_model((struct model){ IN_USE(0), .runs = { ROTATION(ESCROW_UNSAID), ROTATION(ESCROW_UNSAID) }, .run_count = 2, .reads_singly = true });
}

static void rotation_with_escrow_ends_with_its_own_file(void)
{
	explore_model((struct model){ IN_USE(1), .runs = { ROTATION(ESCROW_WANTED), ROTATION(ESCROW_WANTED) }, .run_count = 2, .reads_singly = true });
	explore_model((struct model){ IN_USE(1), .runs = { ROTATION(ESCROW_WANTED), ROTATION(ESCROW_UNSAID) }, .run_count = 2, .reads_singly = true });
}

static void one_of_several_creations_succeeds(void)
{
	explore_model((struct model){ .run_count = 3 });
	explore_model((struct model){ .run_count = 2, .reads_singly = true });
}

static enum version_action plan_rotation(enum escrow_choice escrow, uint32_t goal, struct key_version *list, size_t count)
{
	return version_next(&(struct version_run){ true, escrow, goal }, &(struct key_versions){ list, count }).action;
}

static void rotation_keeps_the_escrow_unless_told(void)
{
	struct key_version escrowed = { .state = VERSION_ON, .number = 1, .is_escrowed = true };
	CHECK_EQUAL(plan_rotation(ESCROW_UNSAID, 0, &escrowed, 1), VERSION_NEEDS_ESCROW);
	CHECK_EQUAL(plan_rotation(ESCROW_DROPPED, 0, &escrowed, 1), VERSION_MAKE);
}

/* An undeleted version may share its number with a later one. */
static void rotation_destroys_no_version_that_had_a_use(void)
{
	struct key_version list[] = { { .state = VERSION_ON, .number = 0, .is_fixed = true }, { .state = VERSION_OFF, .number = 2 },
		                      { .state = VERSION_OFF, .number = 2 }, { .state = VERSION_ON, .number = 3 } };
	CHECK_EQUAL(plan_rotation(ESCROW_UNSAID, 3, list, 4), VERSION_DONE);
	list[3].number = UINT32_MAX;
	CHECK_EQUAL(plan_rotation(ESCROW_UNSAID, 0, list, 4), VERSION_EXHAUSTED);
}

/* ---- wrapped files */

#define HEAD "craton-wrapped-1 636b00000002a0a1a2a3a4a5a6a7a8a9 000102030405060708090a0b "
#define LINE HEAD "AAECAwQFBgcICQoLDA0ODxA="
#define SLOT_SECRET_LINE "01 000102030405060708090a0b0c0d0e0f AAECAwQFBgcICQoLDA0ODw=="

/* The line as it is written again, or the complaint. */
static const char *reformat_text(const char *text)
{
	static struct complaint result;
	struct wrapped_file file;
	struct buf line;
	wrapped_file_init(&file);
	buf_init(&line, 256);
	if (wrapped_file_parse((struct bytes){ text, strlen(text) }, &file, &result) == ERR_OK) {
		wrapped_file_format(&file, &line);
		snprintf(result.text, sizeof result.text, "%.*s", (int)line.size, file.is_slot_secret ? "slot-secret" : (const char *)line.data);
	}
	buf_finish(&line);
	wrapped_file_finish(&file);
	return result.text;
}

static void wrapped_file_survives_an_editor(void)
{
	CU_ASSERT_STRING_EQUAL(reformat_text(LINE), LINE "\n");
	CU_ASSERT_STRING_EQUAL(reformat_text("\xef\xbb\xbf\r\n " LINE " \r\n\r\n\t\n"), LINE "\n");
	CU_ASSERT_STRING_EQUAL(reformat_text("\xef\xbb\xbf" SLOT_SECRET_LINE "\r\na remark\n"), "slot-secret");
}

static void damaged_file_is_refused_with_its_reason(void)
{
	static const char *const cases[][2] = {
		{ " \n", "empty" }, { "\xff\xfe" "c", "UTF-16" }, { "a password\n", "not written by" }, { "craton-wrapped-2 01", "upgrade" },
		{ LINE "\n" LINE, "second line" }, { LINE " x", "damaged" }, { HEAD, "damaged" }, { HEAD "AAECAwQFBgcICQoLDA0O", "damaged" },
		{ HEAD "AAECAwQFBgcICQoLDA0ODxB=", "damaged" }, { HEAD "AAE=AwQFBgcICQoLDA0ODxAR", "damaged" },
		{ "01 000102030405060708090a0b0c0d0e0f AAECAwQFBgcICQoLDA0ODxA=", "damaged" },
	};
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		if (!strstr(reformat_text(cases[i][0]), cases[i][1]))
			CU_ASSERT_STRING_EQUAL(reformat_text(cases[i][0]), cases[i][1]);
}

/* ---- escrow keys */

/* RSAPublicKey (RFC 8017, A.1.1) with a modulus of `bits` ones; `bits` is 2040 or more, and a multiple of 8. */
static enum err parse_rsa(size_t bits, uint8_t exponent_low, struct escrow_recipient *out)
{
	static uint8_t der[4096];
	size_t size = bits / 8 + 1, all = size + 9;
	memcpy(der, (uint8_t[]){ 0x30, 0x82, (uint8_t)(all >> 8), (uint8_t)all, 0x02, 0x82, (uint8_t)(size >> 8), (uint8_t)size, 0 }, 9);
	memset(der + 9, 0xff, size - 1);
	memcpy(der + 8 + size, (uint8_t[]){ 0x02, 3, 1, 0, exponent_low }, 5);
	return escrow_parse_recipient((struct bytes){ der, all + 4 }, "key", out, NULL);
}

static void weak_escrow_key_is_refused(void)
{
	struct escrow_recipient recipient = { .modulus_size = 0 };
	CHECK_EQUAL(parse_rsa(2048, 1, &recipient), ERR_OK);
	CHECK_EQUAL(recipient.modulus_size, 256);
	CHECK_EQUAL(parse_rsa(2040, 1, &recipient), ERR_CONFIG);
	CHECK_EQUAL(parse_rsa(2048, 0, &recipient), ERR_CONFIG);
	CHECK_EQUAL(parse_rsa(2048, 2, &recipient), ERR_CONFIG);
	CHECK_EQUAL(parse_rsa(ESCROW_BITS_MAX + 8, 1, &recipient), ERR_CONFIG);
}

static CK_RV accept_object(CK_SESSION_HANDLE session, CK_ATTRIBUTE *template, CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	(void)template;
	*out = session + count;
	return CKR_OK;
}

static CK_RV accept_destruction(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object)
{
	(void)session;
	(void)object;
	return CKR_OK;
}

static CK_RV wrap_only_with_sha256(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE recipient, CK_OBJECT_HANDLE key, CK_BYTE *out,
                                   CK_ULONG *size)
{
	const CK_RSA_PKCS_OAEP_PARAMS *oaep = mechanism->pParameter;
	(void)session;
	(void)recipient;
	(void)key;
	memset(out, 1, *size = 256);
	return oaep->hashAlg == CKM_SHA256 && oaep->mgf == CKG_MGF1_SHA256 ? CKR_OK : CKR_MECHANISM_PARAM_INVALID;
}

static void escrow_file_names_sha256_if_the_token_refuses_sha1(void)
{
	static CK_FUNCTION_LIST token = { .C_CreateObject = accept_object, .C_DestroyObject = accept_destruction, .C_WrapKey = wrap_only_with_sha256 };
	static struct escrow escrow = { .folder = "/tmp/craton-escrow-XXXXXX" };
	static const struct key_session session = { .p11 = &token };
	struct escrow_file file = { .hash = "" };
	struct key_id id = version_id_create(1);
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(escrow.folder));
	CHECK_EQUAL(parse_rsa(2048, 1, &escrow.recipient), ERR_OK);
	CHECK_EQUAL(escrow_write_file(&escrow, &session, 1, "../master", &id, NULL), ERR_OK);
	CU_ASSERT_TRUE(escrow_find_file(&escrow, "../master", &id, &file));
	CU_ASSERT_STRING_EQUAL(file.hash, "sha256");
	CU_ASSERT_PTR_NOT_NULL(strstr(file.path, "/___master-636b00000001"));
	CU_ASSERT_PTR_NOT_NULL(strstr(file.path, ".sha256.escrow"));
	escrow_remove_file(&escrow, "../master", &id);
	CHECK_EQUAL(rmdir(escrow.folder), 0);
}

TESTS("cli master key", SAY(three_rotations_leave_one_newest_version), SAY(rotations_are_safe_when_versions_change_during_a_search),
      SAY(rotation_with_escrow_ends_with_its_own_file), SAY(one_of_several_creations_succeeds), SAY(rotation_keeps_the_escrow_unless_told),
      SAY(rotation_destroys_no_version_that_had_a_use), SAY(wrapped_file_survives_an_editor), SAY(damaged_file_is_refused_with_its_reason),
      SAY(weak_escrow_key_is_refused), SAY(escrow_file_names_sha256_if_the_token_refuses_sha1))
