/* Which members make new keys of a kind, from what they have told of their tokens. */
#include "node/proof/proof_view.h"
#include "tests/check.h"
#include <string.h>

#define KIND 5
#define MEMBERS 4
#define REFUSALS 8

static struct proof_view view;
static Craton__TokenRecord records[MEMBERS];
static Craton__KeySample samples[MEMBERS][SAMPLE_WAY_COUNT];
static Craton__Object objects[MEMBERS][SAMPLE_WAY_COUNT];
static Craton__Sealed seals[MEMBERS][SAMPLE_WAY_COUNT];
static uint8_t macs[MEMBERS][SAMPLE_WAY_COUNT][SHA256_SIZE];
static Craton__KeyRefusal refusals[MEMBERS][REFUSALS];
static Craton__KeyRefusal *refusal_lists[MEMBERS][REFUSALS];

/* So many members with a record, and no sample yet. */
static void begin(size_t count)
{
	memset(&view, 0, sizeof view);
	view.count = count;
	for (size_t i = 0; i < count; i++) {
		craton__token_record__init(&records[i]);
		records[i].refusals = refusal_lists[i];
		view.members[i].id = i + 1;
		view.members[i].record = &records[i];
	}
}

static void makes(size_t member, enum sample_way way)
{
	memset(macs[member][way], (int)(1 + member * SAMPLE_WAY_COUNT + way), SHA256_SIZE);
	craton__key_sample__init(&samples[member][way]);
	craton__object__init(&objects[member][way]);
	craton__sealed__init(&seals[member][way]);
	seals[member][way].mac = (ProtobufCBinaryData){ SHA256_SIZE, macs[member][way] };
	objects[member][way].sealed = &seals[member][way];
	samples[member][way].object = &objects[member][way];
	view.members[member].samples[KIND][way] = &samples[member][way];
}

static void refuses(size_t member, size_t maker, enum sample_way way)
{
	Craton__KeyRefusal *refusal = &refusals[member][records[member].n_refusals];
	craton__key_refusal__init(refusal);
	refusal->sample = (ProtobufCBinaryData){ SHA256_SIZE, macs[maker][way] };
	refusal->rv = CKR_WRAPPED_KEY_INVALID;
	refusal_lists[member][records[member].n_refusals++] = refusal;
}

static void all_make_what_all_open(void)
{
	begin(3);
	for (size_t i = 0; i < 3; i++)
		makes(i, SAMPLE_CLOSED);
	struct proof_kind kind = proof_judge(&view, KIND);
	CU_ASSERT(kind.is_made && kind.way == SAMPLE_CLOSED);
	CU_ASSERT_EQUAL(kind.makers, 7);
	CU_ASSERT_EQUAL(kind.lacking | kind.others, 0);
	CU_ASSERT_FALSE(proof_judge(&view, KIND + 1).is_made);
}

static void the_larger_group_goes_on_where_tokens_disagree(void)
{
	begin(3);
	for (size_t i = 0; i < 3; i++)
		makes(i, SAMPLE_CLOSED);
	refuses(1, 0, SAMPLE_CLOSED);
	refuses(0, 2, SAMPLE_CLOSED);
	struct proof_kind kind = proof_judge(&view, KIND);
	CU_ASSERT(kind.is_made);
	CU_ASSERT_EQUAL(kind.makers, 6);
	CU_ASSERT_EQUAL(kind.others, 1);
}

static void a_key_that_one_member_alone_could_open_is_not_made(void)
{
	begin(2);
	makes(0, SAMPLE_CLOSED);
	makes(1, SAMPLE_CLOSED);
	refuses(1, 0, SAMPLE_CLOSED);
	struct proof_kind kind = proof_judge(&view, KIND);
	CU_ASSERT(!kind.is_made);
	CU_ASSERT_EQUAL(kind.makers, 1); /* the older member's */
	begin(2);
	makes(1, SAMPLE_CLOSED);
	kind = proof_judge(&view, KIND);
	CU_ASSERT(!kind.is_made);
	CU_ASSERT_EQUAL(kind.lacking, 1);
}

static void a_member_alone_or_with_silent_ones_makes_its_keys(void)
{
	begin(1);
	makes(0, SAMPLE_CLOSED);
	CU_ASSERT(proof_judge(&view, KIND).is_made);
	begin(2);
	makes(0, SAMPLE_CLOSED);
	view.members[1].record = NULL;
	struct proof_kind kind = proof_judge(&view, KIND);
	CU_ASSERT(kind.is_made);
	CU_ASSERT_EQUAL(kind.lacking, 0);
}

/* SoftHSM 2.7.0 wraps Ed25519 itself, 2.6.1 can't: there the node makes them. */
static void new_keys_are_sealed_in_the_way_that_most_open(void)
{
	begin(3);
	for (size_t i = 0; i < 3; i++)
		makes(i, SAMPLE_HELD);
	makes(0, SAMPLE_CLOSED);
	makes(1, SAMPLE_CLOSED);
	struct proof_kind kind = proof_judge(&view, KIND);
	CU_ASSERT(kind.is_made && kind.way == SAMPLE_HELD);
	CU_ASSERT_EQUAL(kind.makers, 7);
	makes(2, SAMPLE_CLOSED);
	CU_ASSERT_EQUAL(proof_judge(&view, KIND).way, SAMPLE_CLOSED);
}

static void tokens_that_differ_in_a_domain_key_make_no_keys_together(void)
{
	begin(3);
	for (size_t i = 0; i < 3; i++) {
		makes(i, SAMPLE_CLOSED);
		makes(i, SAMPLE_OPEN);
		view.members[i].samples[KIND + 1][SAMPLE_CLOSED] = view.members[i].samples[KIND][SAMPLE_CLOSED];
		view.members[i].open_kind = KIND;
	}
	refuses(0, 2, SAMPLE_OPEN);
	CU_ASSERT_EQUAL(proof_judge(&view, KIND + 1).makers, 3);
}

TESTS("node: proof",
      SAY(all_make_what_all_open),
      SAY(the_larger_group_goes_on_where_tokens_disagree),
      SAY(a_key_that_one_member_alone_could_open_is_not_made),
      SAY(a_member_alone_or_with_silent_ones_makes_its_keys),
      SAY(new_keys_are_sealed_in_the_way_that_most_open),
      SAY(tokens_that_differ_in_a_domain_key_make_no_keys_together))
