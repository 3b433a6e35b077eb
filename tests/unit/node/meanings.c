/* Which meaning a cluster records, and which member then serves a call. Pure: the members' answers
 * are made up. */
#include "node/agreement/meanings.h"
#include "node/agreement/judge.h"
#include "tests/check.h"
#include "common/cryptoki/key/key_state.h"
#include "common/status/call_note.h"

#define A 1
#define B 2
#define C 3
#define RFC5649 0x5649
#define PKCS7 0x77

static struct agreement_view *view;
static struct member_ids configured;
static bool has_token_key;

static uint64_t make_id(CK_MECHANISM_TYPE mechanism, CK_FLAGS use, enum question_case kind)
{
	bool is_ecdh = mechanism == CKM_ECDH1_DERIVE;
	return question_id(&(struct question){ (uint32_t)mechanism, use, is_ecdh ? CKK_EC : CKK_AES,
	                                       is_ecdh ? 7 : 0, is_ecdh, kind });
}

#define TRUNCATED make_id(CKM_ECDH1_DERIVE, CKF_DERIVE, CASE_TRUNCATED_AES)
#define PARTIAL make_id(CKM_AES_CTR, CKF_ENCRYPT, CASE_PARTIAL_BLOCK)
#define WRAP make_id(CKM_AES_KEY_WRAP_PAD, CKF_WRAP, CASE_PLAIN)
#define UNWRAP make_id(CKM_AES_KEY_WRAP_PAD, CKF_UNWRAP, CASE_PLAIN)
#define WRAP_TINY make_id(CKM_AES_KEY_WRAP_PAD, CKF_WRAP, CASE_TINY_SECRET)
#define WRONG_TAG make_id(CKM_AES_GCM, CKF_DECRYPT, CASE_WRONG_TAG)
#define ZERO_IV make_id(CKM_AES_GCM, CKF_ENCRYPT, CASE_ZERO_IV)
#define RSA_PADDING \
	question_id(&(struct question){ CKM_RSA_PKCS, CKF_DECRYPT, CKK_RSA, 0, 0, \
	                                CASE_WRONG_PADDING })
#define RSA_DAMAGED \
	question_id(&(struct question){ CKM_RSA_PKCS, CKF_UNWRAP, CKK_RSA, 0, 0, CASE_DAMAGED_KEY })

/* ---- tokens */

enum habit {
	USUAL = 0,
	KEEPS_LEADING = 1,
	PADS_PKCS7 = 2,     /* has RFC 5649 as CKM_AES_KEY_WRAP_KWP, and wraps tiny secrets */
	HAS_OWN_NUMBER = 4, /* for RFC 5649, and no other */
	TAKES_PARTIAL = 8,
	ACCEPTS_WRONG_TAG = 16,
	REJECTS_IMPLICITLY = 32, /* a wrong RSA padding decrypts to random bytes */
	KEEPS_ZERO_IV = 64,
	REPLACES_ZERO_IV = 128,
	TAKES_ONLY_ZERO_IV = 256,
};

static void add_answer(struct question_answers *answers, uint64_t id, enum question_outcome outcome,
                       uint32_t meaning)
{
	CHECK_EQUAL(question_answers_set(answers,
	                                 &(struct question_answer){ .id = id,
	                                                            .outcome = (uint8_t)outcome,
	                                                            .meaning = meaning }),
	            ERR_OK);
}

static void add_wrapping(struct question_answers *answers, CK_MECHANISM_TYPE mechanism,
                         uint32_t meaning, bool takes_tiny)
{
	enum question_outcome outcome = meaning == RFC5649 ? OUTCOME_STANDARD : OUTCOME_OTHER;
	add_answer(answers, question_with_mechanism(WRAP, mechanism), outcome, meaning);
	add_answer(answers, question_with_mechanism(UNWRAP, mechanism), outcome, meaning);
	add_answer(answers, question_with_mechanism(WRAP_TINY, mechanism),
	           takes_tiny ? outcome : OUTCOME_REFUSED, takes_tiny ? meaning + 1 : 0);
}

static void add_zero_iv(struct question_answers *answers, unsigned habits)
{
	if (habits & TAKES_ONLY_ZERO_IV)
		add_answer(answers, way_find_plain(ZERO_IV), OUTCOME_REFUSED, 0);
	else if (habits & (KEEPS_ZERO_IV | REPLACES_ZERO_IV))
		add_answer(answers, way_find_plain(ZERO_IV), OUTCOME_STANDARD, 20);

	if (habits & KEEPS_ZERO_IV)
		add_answer(answers, ZERO_IV, OUTCOME_STANDARD, 21);
	if (habits & REPLACES_ZERO_IV)
		add_answer(answers, ZERO_IV, OUTCOME_OTHER, MEANING_OWN_IV);
}

static void publish_answers(uint64_t id, unsigned habits)
{
	struct member_answers member = { .id = id, .name = { (char)('a' + id - 1) } };
	struct question_answers survey = { 0 };
	CK_MECHANISM_TYPE key_wrap = habits & HAS_OWN_NUMBER ? 0x80000171
	                             : habits & PADS_PKCS7   ? CKM_AES_KEY_WRAP_KWP
	                                                     : CKM_AES_KEY_WRAP_PAD;
	add_wrapping(&survey, key_wrap, RFC5649, habits & PADS_PKCS7);
	if (habits & PADS_PKCS7)
		add_wrapping(&survey, CKM_AES_KEY_WRAP_PAD, PKCS7, true);
	add_answer(&survey, way_find_plain(TRUNCATED), OUTCOME_STANDARD, 10);
	add_answer(&survey, TRUNCATED, habits & KEEPS_LEADING ? OUTCOME_OTHER : OUTCOME_STANDARD,
	           habits & KEEPS_LEADING ? MEANING_LEADING_BYTES : 11);
	add_answer(&survey, way_find_plain(PARTIAL), OUTCOME_STANDARD, 12);
	add_answer(&survey, PARTIAL, habits & TAKES_PARTIAL ? OUTCOME_STANDARD : OUTCOME_REFUSED,
	           0);
	add_answer(&survey, way_find_plain(WRONG_TAG), OUTCOME_STANDARD, 13);
	add_answer(&survey, WRONG_TAG, habits & ACCEPTS_WRONG_TAG ? OUTCOME_OTHER : OUTCOME_REFUSED,
	           0);
	add_answer(&survey, way_find_plain(RSA_PADDING), OUTCOME_STANDARD, MEANING_STANDARD);
	add_answer(&survey, RSA_PADDING,
	           habits & REJECTS_IMPLICITLY ? OUTCOME_OTHER : OUTCOME_REFUSED, 0);
	add_answer(&survey, way_find_plain(RSA_DAMAGED), OUTCOME_STANDARD, MEANING_STANDARD);
	add_answer(&survey, RSA_DAMAGED, OUTCOME_REFUSED, 0);
	add_zero_iv(&survey, habits);
	CHECK_EQUAL(member_answers_init(&member, &survey, key_wrap), ERR_OK);
	question_answers_finish(&survey);
	agreement_view_set(view, &member);
}

/* ---- the cluster */

static void begin_cluster(bool is_upgraded, size_t size)
{
	agreement_view_free(view);
	view = calloc(1, sizeof *view);
	has_token_key = true;
	view->is_kept = true;
	view->is_upgraded = is_upgraded;
	configured = (struct member_ids){ { A, B, C }, size };
}

static struct meanings_step record_meanings(bool is_patient)
{
	struct meanings_step step = { &configured, .is_patient = is_patient };
	CHECK_EQUAL(meanings_update(view, &step), ERR_OK);
	view->meanings.version += step.has_changed;
	return step;
}

static void add_member(uint64_t id, unsigned habits)
{
	member_ids_add(&configured, id);
	publish_answers(id, habits);
	record_meanings(true);
}

static void remove_member(uint64_t id)
{
	size_t index = agreement_view_find(view, id);
	question_answers_finish(&view->members[index].answers);
	memmove(&view->members[index], &view->members[index + 1],
	        (--view->count - index) * sizeof *view->members);
	member_ids_remove(&configured, id);
	record_meanings(true);
}

static struct route find_route(uint64_t member, uint64_t id)
{
	struct rulings rulings;
	struct route_call call = { .mechanism = question_from_id(id).mechanism,
		                   .has_token_key = has_token_key,
		                   .questions = { { way_find_plain(id), id },
		                                  way_is_wrong_input(id) ? 1 : 2 },
		                   .wrong_inputs = { { id }, way_is_wrong_input(id) } };
	CHECK_EQUAL(rulings_judge(view, &rulings), ERR_OK);
	struct route route = route_find(&rulings, view, agreement_view_find(view, member), &call);
	rulings_finish(&rulings);
	return route;
}

/* For each member: S serves, T translates, L leaves it to others, W waits, R refuses. */
static const char *list_routes(uint64_t id)
{
	static char letters[NODES_MAX + 1];
	memset(letters, 0, sizeof letters);
	for (size_t i = 0; i < view->count; i++) {
		struct route route = find_route(view->members[i].id, id);
		bool is_translated = route.action == ROUTE_SERVE &&
		                     route.mechanisms[0] != question_from_id(id).mechanism;
		letters[i] = (is_translated ? "TTTT" : "SLWR")[route.action];
	}
	return letters;
}

static size_t choose_member(uint64_t member, CK_MECHANISM_TYPE mechanism, bool is_forced)
{
	struct meanings_choice choice = { agreement_view_find(view, member), mechanism, is_forced,
		                          0 };
	CHECK_EQUAL(meanings_choose(view, &choice), ERR_OK);
	return choice.changed;
}

/* Lines like those of `craton status`, with the first node of each note. */
static const char *describe_cluster(void)
{
	static char text[4096];
	struct rulings rulings;
	Craton__Status *status = malloc(sizeof *status);
	size_t size = 0;
	craton__status__init(status);
	CHECK_EQUAL(rulings_judge(view, &rulings), ERR_OK);
	CHECK_EQUAL(report_cluster(&rulings, view, status), ERR_OK);
	text[0] = '\0';
	for (size_t i = 0; i < status->n_call_notes; i++) {
		const Craton__CallNote *note = status->call_notes[i];
		size += (size_t)snprintf(text + size, sizeof text - size, "%s: %s\n",
		                         note->n_nodes ? note->nodes[0] : "cluster",
		                         call_note_describe(note).text);
	}
	craton__status__free_unpacked(status, NULL);
	rulings_finish(&rulings);
	return text;
}

/* ---- new clusters */

static void members_of_one_maker_serve_every_call_without_a_route(void)
{
	struct rulings rulings;
	begin_cluster(false, 2);
	add_member(A, PADS_PKCS7 | ACCEPTS_WRONG_TAG);
	add_member(B, PADS_PKCS7 | ACCEPTS_WRONG_TAG);
	CHECK_EQUAL(rulings_judge(view, &rulings), ERR_OK);
	CU_ASSERT_TRUE(rulings_are_direct(&rulings, view, 0) &&
	               rulings_are_direct(&rulings, view, 1));
	rulings_finish(&rulings);
	CU_ASSERT_STRING_EQUAL(list_routes(PARTIAL), "SS");
	CU_ASSERT_STRING_EQUAL(describe_cluster(), "");
	CU_ASSERT_FALSE(record_meanings(true).has_changed);
}

static void no_founder_serves_before_the_meaning_is_recorded(void)
{
	begin_cluster(false, 2);
	publish_answers(B, PADS_PKCS7);
	CU_ASSERT_STRING_EQUAL(list_routes(WRAP), "W");
	CU_ASSERT_TRUE(record_meanings(true).is_deferred);
	CU_ASSERT_STRING_EQUAL(list_routes(WRAP), "W");
	CU_ASSERT_STRING_EQUAL(list_routes(TRUNCATED), "S");
	add_member(A, USUAL);
	CU_ASSERT_STRING_EQUAL(list_routes(WRAP), "ST");
	CHECK_EQUAL(find_route(B, UNWRAP).mechanisms[0], CKM_AES_KEY_WRAP_KWP);
	CHECK_EQUAL(find_route(B, UNWRAP).mechanism_count, 1);
}

static void later_member_does_not_change_the_meaning(void)
{
	begin_cluster(false, 2);
	add_member(A, PADS_PKCS7);
	CU_ASSERT_FALSE(record_meanings(false).is_deferred);
	add_member(B, USUAL);
	add_member(C, USUAL);
	CU_ASSERT_STRING_EQUAL(list_routes(WRAP), "SLL");
	CU_ASSERT_STRING_EQUAL(list_routes(question_with_mechanism(WRAP, CKM_AES_KEY_WRAP_KWP)),
	                       "STT");
	remove_member(A);
	CU_ASSERT_STRING_EQUAL(list_routes(WRAP), "RR");
	CHECK_EQUAL(find_route(B, WRAP).rv, CKR_MECHANISM_INVALID);
	CU_ASSERT_PTR_NOT_NULL(strstr(describe_cluster(),
	                              "cluster: refuses 2 kinds of calls (CKM_AES_KEY_WRAP_PAD): "
	                              "the members' tokens give another result"));
	CU_ASSERT(choose_member(B, MEANINGS_ALL_MECHANISMS, false) > 0);
	CU_ASSERT_STRING_EQUAL(list_routes(WRAP), "SS");
	CU_ASSERT_STRING_EQUAL(list_routes(UNWRAP), "SS");
	CU_ASSERT_PTR_NULL(strstr(describe_cluster(), "refuses"));
}

static void restored_cluster_reports_no_refusal_before_its_first_results(void)
{
	begin_cluster(false, 1);
	add_member(A, USUAL);
	remove_member(A);
	CU_ASSERT_STRING_EQUAL(describe_cluster(), "");
}

static void replaced_token_does_not_change_the_meaning(void)
{
	begin_cluster(false, 2);
	add_member(A, USUAL);
	add_member(B, USUAL);
	add_member(B, KEEPS_LEADING | HAS_OWN_NUMBER);
	CU_ASSERT_STRING_EQUAL(list_routes(TRUNCATED), "SL");
	CU_ASSERT_STRING_EQUAL(list_routes(way_find_plain(TRUNCATED)), "SS");
	CHECK_EQUAL(find_route(B, WRAP).mechanisms[0], 0x80000171);
}

static void refused_call_goes_to_the_member_that_answers(void)
{
	begin_cluster(false, 1);
	add_member(A, USUAL);
	add_member(B, TAKES_PARTIAL);
	CU_ASSERT_STRING_EQUAL(list_routes(PARTIAL), "LS");
	CU_ASSERT_STRING_EQUAL(describe_cluster(),
	                       "b: is the only member that serves 1 kind of call (CKM_AES_CTR): "
	                       "they fail while it is down; add a member with such a token\n"
	                       "a: leaves 1 kind of call to other members (CKM_AES_CTR): the token "
	                       "refuses them\n");
}

static void pkcs7_wrap_is_served_by_its_own_number_only(void)
{
	const struct member_answers member = { .key_wrap = 0x80000171 };
	uint64_t id = make_id(CKM_AES_KEY_WRAP_PKCS7, CKF_DECRYPT, CASE_PLAIN);
	for (size_t way = 0; way < WAY_COUNT; way++)
		CHECK_EQUAL(way_find_mechanism(&member, id, way),
		            way == WAY_DIRECT ? CKM_AES_KEY_WRAP_PKCS7 : 0);
}

/* Recorded as PKCS #7, which is the only direct answer, such a key could not be unwrapped. */
static void new_case_is_recorded_in_the_format_of_its_mechanism(void)
{
	begin_cluster(false, 1);
	add_member(A, USUAL);
	add_member(B, PADS_PKCS7);
	CU_ASSERT_STRING_EQUAL(list_routes(WRAP_TINY), "LT");
}

static void member_that_accepts_a_wrong_input_serves_only_if_it_is_the_last(void)
{
	begin_cluster(false, 1);
	add_member(A, USUAL);
	add_member(B, ACCEPTS_WRONG_TAG);
	CU_ASSERT_STRING_EQUAL(list_routes(WRONG_TAG), "SL");
	remove_member(A);
	CU_ASSERT_STRING_EQUAL(list_routes(WRONG_TAG), "S");
}

static void implicit_rejection_of_most_members_decides_decryption_and_unwrapping(void)
{
	begin_cluster(true, 3);
	add_member(A, USUAL);
	add_member(B, REJECTS_IMPLICITLY);
	add_member(C, REJECTS_IMPLICITLY);
	CU_ASSERT_STRING_EQUAL(list_routes(RSA_PADDING), "LSS");
	CU_ASSERT_STRING_EQUAL(list_routes(RSA_DAMAGED), "LSS");
}

static void new_cluster_refuses_to_keep_the_leading_bytes(void)
{
	begin_cluster(false, 1);
	add_member(A, KEEPS_LEADING);
	CU_ASSERT_STRING_EQUAL(list_routes(TRUNCATED), "R");
	CHECK_EQUAL(find_route(A, TRUNCATED).rv, CKR_TEMPLATE_INCONSISTENT);
	CHECK_EQUAL(choose_member(A, CKM_ECDH1_DERIVE, false), 1);
	CU_ASSERT_STRING_EQUAL(list_routes(TRUNCATED), "S");
}

/* ---- upgraded clusters */

static void upgraded_cluster_keeps_the_leading_bytes(void)
{
	begin_cluster(true, 1);
	publish_answers(A, KEEPS_LEADING);
	CU_ASSERT_STRING_EQUAL(list_routes(TRUNCATED), "S");
	record_meanings(true);
	add_member(B, USUAL);
	CU_ASSERT_STRING_EQUAL(list_routes(TRUNCATED), "SL");
	CHECK_EQUAL(choose_member(B, MEANINGS_ALL_MECHANISMS, false), 0);
	CHECK_EQUAL(choose_member(B, CKM_ECDH1_DERIVE, true), 1);
	CU_ASSERT_STRING_EQUAL(list_routes(TRUNCATED), "LS");
}

static void new_member_waits_for_the_answers_of_the_upgraded_ones(void)
{
	begin_cluster(true, 1);
	record_meanings(true);
	add_member(B, USUAL);
	record_meanings(false);
	CU_ASSERT_STRING_EQUAL(list_routes(TRUNCATED), "W");
	add_member(A, KEEPS_LEADING);
	CU_ASSERT_STRING_EQUAL(list_routes(TRUNCATED), "SL");
}

static void derivation_with_two_meanings_goes_on_until_the_choice(void)
{
	begin_cluster(true, 3);
	add_member(A, USUAL);
	add_member(B, USUAL);
	add_member(C, KEEPS_LEADING);
	CU_ASSERT_STRING_EQUAL(list_routes(TRUNCATED), "SSS");
	CU_ASSERT_STRING_EQUAL(describe_cluster(),
	                       "cluster: gives two results for 1 kind of call (CKM_ECDH1_DERIVE): "
	                       "the standard's result (a, b) and another result (c); "
	                       "decide with `craton cluster choose MECHANISM NODE`\n");
	CHECK_EQUAL(choose_member(C, CKM_AES_CTR, false), 0);
	CHECK_EQUAL(choose_member(C, CKM_ECDH1_DERIVE, false), 1);
	CU_ASSERT_FALSE(record_meanings(true).has_changed);
	CU_ASSERT_STRING_EQUAL(list_routes(TRUNCATED), "LLS");
}

static void unwrapping_tries_both_formats_and_wrapping_takes_one(void)
{
	begin_cluster(true, 2);
	add_member(B, PADS_PKCS7);
	add_member(A, USUAL);
	CU_ASSERT_STRING_EQUAL(list_routes(WRAP), "ST");
	CU_ASSERT_STRING_EQUAL(list_routes(WRAP_TINY), "LT");
	CU_ASSERT_TRUE(find_route(A, UNWRAP).others_unwrap_more);
	CU_ASSERT_FALSE(find_route(B, UNWRAP).others_unwrap_more);
	CHECK_EQUAL(find_route(B, UNWRAP).mechanism_count, 2);
	CU_ASSERT_PTR_NULL(strstr(describe_cluster(), "two results"));
	remove_member(B);
	CU_ASSERT_FALSE(find_route(A, UNWRAP).others_unwrap_more);
	add_member(C, PADS_PKCS7);
	CHECK_EQUAL(find_route(C, UNWRAP).mechanism_count, 2);
}

/* ---- sizes */

static void answers_beyond_the_size_of_a_setting_are_left_out(void)
{
	struct question_answers survey = { 0 };
	struct member_answers member = { .id = A };
	struct buf packed;
	for (uint32_t i = 0; i < QUESTION_ANSWERS_MAX; i++)
		add_answer(&survey, question_with_mechanism(WRAP, CKM_VENDOR_DEFINED + i),
		           OUTCOME_NOT_JUDGED, 2 + i);
	buf_init(&packed, AGREEMENT_RECORD_SIZE_MAX);
	CHECK_EQUAL(member_answers_init(&member, &survey, CKM_AES_KEY_WRAP_PAD), ERR_OK);
	CHECK_EQUAL(member_answers_pack(&member, &packed), ERR_OK);
	CU_ASSERT(member.answers.count > 5000 && member.answers.count < survey.count);
	buf_finish(&packed);
	question_answers_finish(&member.answers);
	question_answers_finish(&survey);
}

/* ---- ignored options */

#define LABEL_ID(use) \
	question_id(&(struct question){ CKM_RSA_PKCS_OAEP, use, CKK_RSA, 0, 1, CASE_LABEL })
#define ENCRYPT_LABEL LABEL_ID(CKF_ENCRYPT)
#define DECRYPT_LABEL LABEL_ID(CKF_DECRYPT)

static const struct question_answer obeys = { .outcome = OUTCOME_STANDARD };
static const struct question_answer ignores = { .outcome = OUTCOME_OTHER, .meaning = 0x100 };
static const struct question_answer refuses = { .outcome = OUTCOME_REFUSED };
static const struct question_answer takes_only_unlabelled = { .meaning = MEANING_OPTION_IGNORED };
static const struct question_answer takes_any_label = { .outcome = OUTCOME_OTHER,
	                                                .meaning = MEANING_STANDARD };

static void add_label_answers(struct question_answers *answers, struct question_answer encryption,
                              struct question_answer decryption)
{
	add_answer(answers, way_find_plain(ENCRYPT_LABEL), OUTCOME_STANDARD, 0);
	add_answer(answers, way_find_plain(DECRYPT_LABEL), OUTCOME_STANDARD, 0);
	add_answer(answers, ENCRYPT_LABEL, encryption.outcome, encryption.meaning);
	add_answer(answers, DECRYPT_LABEL, decryption.outcome, decryption.meaning);
}

static void publish_label(uint64_t id, struct question_answer encryption,
                          struct question_answer decryption)
{
	struct member_answers member = { .id = id, .name = { (char)('a' + id - 1) } };
	add_label_answers(&member.answers, encryption, decryption);
	agreement_view_set(view, &member);
	if (view->is_kept)
		record_meanings(false);
}

static void begin_released_cluster(struct question_answer recorded)
{
	begin_cluster(false, 1);
	add_label_answers(&view->meanings.lists[0], recorded, recorded);
	view->meanings.version = 1;
}

#define CHECK_LABEL_ROUTES(encryption, decryption) \
	do { \
		CU_ASSERT_STRING_EQUAL(list_routes(ENCRYPT_LABEL), encryption); \
		CU_ASSERT_STRING_EQUAL(list_routes(DECRYPT_LABEL), decryption); \
	} while (0)

static void ignored_label_is_refused_until_a_member_obeys(void)
{
	const struct question_answer tokens[][2] = { { refuses, takes_only_unlabelled },
		                                     { ignores, ignores } };
	for (size_t i = 0; i < 2; i++) {
		begin_cluster(false, 1);
		publish_label(A, tokens[i][0], tokens[i][1]);
		CHECK_EQUAL(choose_member(A, CKM_RSA_PKCS_OAEP, true), 0);
		CHECK_LABEL_ROUTES("R", "R");
		CHECK_EQUAL(find_route(A, DECRYPT_LABEL).rv, CKR_MECHANISM_PARAM_INVALID);
		CU_ASSERT_STRING_EQUAL(describe_cluster(), "");

		struct rulings rulings;
		CHECK_EQUAL(rulings_judge(view, &rulings), ERR_OK);
		CU_ASSERT_TRUE(rulings_are_direct(&rulings, view, 0));
		rulings_finish(&rulings);

		publish_label(B, obeys, obeys);
		CHECK_LABEL_ROUTES("LS", "LS");

		remove_member(B);
		CHECK_LABEL_ROUTES("R", "R");
		CU_ASSERT_PTR_NOT_NULL(strstr(describe_cluster(), "cluster: refuses"));
		CHECK_EQUAL(choose_member(A, CKM_RSA_PKCS_OAEP, false), 2);
		CU_ASSERT_STRING_EQUAL(describe_cluster(), "");
	}
}

static void slot_does_not_encrypt_what_no_member_decrypts(void)
{
	const struct question_answer decryptions[] = { refuses, takes_only_unlabelled,
		                                       takes_any_label };
	for (size_t i = 0; i < 3; i++) {
		begin_cluster(false, 1);
		publish_label(A, obeys, decryptions[i]);
		CU_ASSERT_STRING_EQUAL(list_routes(ENCRYPT_LABEL), "R");
		publish_label(B, obeys, obeys);
		CHECK_LABEL_ROUTES("SS", "LS");
	}
}

#define OLD_FORMAT_NOTE \
	"a: departs from the standard in 1 kind of call (CKM_RSA_PKCS_OAEP): the token ignores a " \
	"part of the parameter, and serves such calls only so that data of an older release " \
	"opens; see \"Data with an ignored option\" in CHANGELOG.md\n"

static void ciphertext_of_a_release_opens_although_its_label_was_ignored(void)
{
	begin_released_cluster(ignores);
	publish_label(A, ignores, ignores);
	CHECK_LABEL_ROUTES("R", "S");
	CU_ASSERT_STRING_EQUAL(describe_cluster(), OLD_FORMAT_NOTE);

	publish_label(B, obeys, obeys);
	CHECK_LABEL_ROUTES("LS", "SS");
	CU_ASSERT_TRUE(find_route(A, DECRYPT_LABEL).others_unwrap_more);
	CU_ASSERT_TRUE(find_route(B, DECRYPT_LABEL).others_unwrap_more);

	choose_member(B, CKM_RSA_PKCS_OAEP, true);
	CHECK_LABEL_ROUTES("LS", "LS");
}

static void unchecked_label_of_a_release_opens_until_a_member_obeys(void)
{
	begin_released_cluster(obeys);
	publish_label(A, obeys, takes_any_label);
	CHECK_LABEL_ROUTES("R", "S");
	publish_label(B, obeys, obeys);
	CHECK_LABEL_ROUTES("SS", "LS");
}

static void choice_keeps_the_format_that_a_release_left_unjudged(void)
{
	const struct question_answer with_own_key = { .outcome = OUTCOME_OTHER };
	begin_released_cluster((struct question_answer){ .outcome = OUTCOME_OWN_KEY });
	publish_label(A, with_own_key, with_own_key);
	choose_member(A, MEANINGS_ALL_MECHANISMS, false);
	CHECK_LABEL_ROUTES("R", "S");
	CU_ASSERT_STRING_EQUAL(describe_cluster(), OLD_FORMAT_NOTE);
}

static void ignored_label_is_refused_in_a_cluster_without_meanings(void)
{
	begin_cluster(true, 1);
	view->is_kept = false;
	publish_label(A, refuses, takes_only_unlabelled);
	CHECK_LABEL_ROUTES("R", "R");
	CU_ASSERT_TRUE(find_route(A, DECRYPT_LABEL).may_differ);

	publish_label(A, ignores, ignores);
	CHECK_LABEL_ROUTES("R", "S");
	record_meanings(false);
	CHECK_LABEL_ROUTES("R", "S");
}

static void free_view(void)
{
	agreement_view_free(view);
}

/* ---- an IV of zeros */

static bool is_direct(uint64_t member)
{
	struct rulings rulings;
	CHECK_EQUAL(rulings_judge(view, &rulings), ERR_OK);
	bool result = rulings_are_direct(&rulings, view, agreement_view_find(view, member));
	rulings_finish(&rulings);
	return result;
}

static void founders_record_the_replacing_of_zeros_in_any_order(void)
{
	for (unsigned variant = 0; variant < 6; variant++) {
		uint64_t replacer = A + (variant % 3);
		unsigned habits = REPLACES_ZERO_IV | (variant < 3 ? 0 : TAKES_ONLY_ZERO_IV);
		char expected[] = "LLL";
		expected[replacer - A] = 'S';

		begin_cluster(false, 3);
		for (uint64_t id = A; id <= C; id++) {
			add_member(id, id == replacer ? habits : KEEPS_ZERO_IV);
			CU_ASSERT(id >= replacer || !strchr(list_routes(ZERO_IV), 'S'));
		}
		CU_ASSERT_STRING_EQUAL(list_routes(ZERO_IV), expected);
	}
}

static void later_member_that_replaces_zeros_ends_them_for_token_keys(void)
{
	begin_cluster(false, 1);
	add_member(A, KEEPS_ZERO_IV);
	CU_ASSERT_STRING_EQUAL(list_routes(ZERO_IV), "S");
	CU_ASSERT_TRUE(is_direct(A));

	add_member(B, REPLACES_ZERO_IV);
	CU_ASSERT_STRING_EQUAL(list_routes(ZERO_IV), "RR");
	CHECK_EQUAL(find_route(A, ZERO_IV).rv, CKR_MECHANISM_PARAM_INVALID);
	CU_ASSERT_FALSE(is_direct(A));
	CU_ASSERT_STRING_EQUAL(list_routes(way_find_plain(ZERO_IV)), "SS");

	has_token_key = false;
	CU_ASSERT_STRING_EQUAL(list_routes(ZERO_IV), "SL");

	has_token_key = true;
	CHECK_EQUAL(choose_member(B, CKM_AES_GCM, true), 1);
	CU_ASSERT_STRING_EQUAL(list_routes(ZERO_IV), "LS");
}

static void upgraded_cluster_of_both_kinds_refuses_zeros_for_token_keys(void)
{
	begin_cluster(true, 2);
	publish_answers(A, KEEPS_ZERO_IV);
	publish_answers(B, REPLACES_ZERO_IV);
	CU_ASSERT_STRING_EQUAL(list_routes(ZERO_IV), "RS");
	CU_ASSERT_FALSE(is_direct(A));

	record_meanings(true);
	CU_ASSERT_STRING_EQUAL(list_routes(ZERO_IV), "RR");
}

static bool is_taken_for_token_key(CK_ATTRIBUTE_TYPE type, bool value)
{
	struct attribute_list key = { 0 };
	Craton__Mechanism mechanism = { .type = CKM_AES_ECB };
	struct route_call call;
	CHECK_EQUAL(attribute_list_set_bool(&key, type, value), ERR_OK);
	route_classify(&(struct question_call){ mechanism_find(CKM_AES_ECB), &mechanism,
	                                        CKF_ENCRYPT, &key, NULL, 16 },
	               false, &call);
	attribute_list_finish(&key);
	return call.has_token_key;
}

static void session_copy_counts_as_its_token_key(void)
{
	CU_ASSERT_TRUE(is_taken_for_token_key(CKA_TOKEN, true));
	CU_ASSERT_TRUE(is_taken_for_token_key(CKA_CRATON_COPY_SOURCE, true));
	CU_ASSERT_FALSE(is_taken_for_token_key(CKA_TOKEN, false));
}

TESTS_WITH("node: meanings", NULL, free_view, SAY(session_copy_counts_as_its_token_key),
           SAY(founders_record_the_replacing_of_zeros_in_any_order),
           SAY(later_member_that_replaces_zeros_ends_them_for_token_keys),
           SAY(upgraded_cluster_of_both_kinds_refuses_zeros_for_token_keys),
           SAY(members_of_one_maker_serve_every_call_without_a_route),
           SAY(no_founder_serves_before_the_meaning_is_recorded),
           SAY(later_member_does_not_change_the_meaning),
           SAY(restored_cluster_reports_no_refusal_before_its_first_results),
           SAY(replaced_token_does_not_change_the_meaning),
           SAY(refused_call_goes_to_the_member_that_answers),
           SAY(pkcs7_wrap_is_served_by_its_own_number_only),
           SAY(new_case_is_recorded_in_the_format_of_its_mechanism),
           SAY(member_that_accepts_a_wrong_input_serves_only_if_it_is_the_last),
           SAY(implicit_rejection_of_most_members_decides_decryption_and_unwrapping),
           SAY(new_cluster_refuses_to_keep_the_leading_bytes),
           SAY(upgraded_cluster_keeps_the_leading_bytes),
           SAY(new_member_waits_for_the_answers_of_the_upgraded_ones),
           SAY(derivation_with_two_meanings_goes_on_until_the_choice),
           SAY(unwrapping_tries_both_formats_and_wrapping_takes_one),
           SAY(ignored_label_is_refused_until_a_member_obeys),
           SAY(slot_does_not_encrypt_what_no_member_decrypts),
           SAY(ciphertext_of_a_release_opens_although_its_label_was_ignored),
           SAY(unchecked_label_of_a_release_opens_until_a_member_obeys),
           SAY(choice_keeps_the_format_that_a_release_left_unjudged),
           SAY(ignored_label_is_refused_in_a_cluster_without_meanings),
           SAY(answers_beyond_the_size_of_a_setting_are_left_out))
