/* Which members make new keys of a kind, from what they have told of their tokens. */
#include "backend/key/held.h"
#include "node/admin/admin_private.h"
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
		view.members[i].name[0] = (char)('a' + i);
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
		view.members[i].samples[KIND + 1][SAMPLE_CLOSED] =
			view.members[i].samples[KIND][SAMPLE_CLOSED];
		view.members[i].open_kind = KIND;
	}
	refuses(0, 2, SAMPLE_OPEN);
	CU_ASSERT_EQUAL(proof_judge(&view, KIND + 1).makers, 3);
}

/* ---- the words for an operator */

static void uses(size_t member, enum sample_way way)
{
	samples[member][way].result = (ProtobufCBinaryData){ 1, macs[member][way] };
}

static void forbids(size_t member, size_t maker)
{
	refuses(member, maker, SAMPLE_HELD);
	refusals[member][records[member].n_refusals - 1].rv = CKR_KEY_FUNCTION_NOT_PERMITTED;
}

/* The first words of the member's reason to make no such keys, if they are Ed448 keys. A reason
 * that fails `craton status` begins with "!". */
static const char *explain_ed448(size_t member)
{
	static char text[30];
	struct proof_view moved = view;
	size_t kind = 0;
	while (sample_kind_held(kind) != HELD_ED448)
		kind++;
	for (size_t i = 0; i < view.count; i++) {
		memset(moved.members[i].samples, 0, sizeof moved.members[i].samples);
		for (size_t way = 0; way < SAMPLE_WAY_COUNT; way++)
			moved.members[i].samples[kind][way] = view.members[i].samples[KIND][way];
	}
	Craton__Status *status = message_create(&craton__status__descriptor);
	CU_ASSERT_FATAL(status && tokens_describe_view(&moved, status));
	const Craton__KeyTrouble *trouble = status->tokens[member]->n_troubles
	                                            ? status->tokens[member]->troubles[0]
	                                            : NULL;
	snprintf(text, sizeof text, "%s%.26s", trouble && trouble->needs_attention ? "!" : "",
	         trouble ? trouble->why : "");
	craton__status__free_unpacked(status, NULL);
	return text;
}

/* The first `count` - 1 members hold and use the keys, as with SoftHSM. */
static void begin_with_holders(size_t count)
{
	begin(count);
	for (size_t i = 0; i + 1 < count; i++) {
		makes(i, SAMPLE_HELD);
		uses(i, SAMPLE_HELD);
	}
}

static void node_generated_is_advised_only_while_a_node_lacks_it(void)
{
	begin_with_holders(3);
	refuses(2, 0, SAMPLE_HELD);
	CU_ASSERT_STRING_EQUAL(explain_ed448(2), "its token has no such keys");
	begin_with_holders(3);
	forbids(2, 0);
	CU_ASSERT_STRING_EQUAL(explain_ed448(2), "its token does not seal th");
	begin(3);
	makes(0, SAMPLE_CLOSED);
	makes(1, SAMPLE_CLOSED);
	CU_ASSERT_STRING_EQUAL(explain_ed448(2), "its token does not seal th");
	makes(2, SAMPLE_HELD);
	forbids(0, 2);
	CU_ASSERT_STRING_EQUAL(explain_ed448(2), "!its token does not seal th");
}

static void token_that_cannot_use_a_kind_does_not_disagree(void)
{
	begin_with_holders(3);
	makes(2, SAMPLE_HELD);
	refuses(2, 0, SAMPLE_HELD);
	CU_ASSERT_STRING_EQUAL(explain_ed448(2), "its token has no such keys");
	uses(2, SAMPLE_HELD);
	CU_ASSERT_STRING_EQUAL(explain_ed448(2), "!its token and those of a a");
	begin(2);
	makes(0, SAMPLE_HELD);
	makes(1, SAMPLE_HELD);
	uses(1, SAMPLE_HELD);
	refuses(0, 1, SAMPLE_HELD);
	CU_ASSERT_STRING_EQUAL(explain_ed448(0), "no other member could open");
	CU_ASSERT_STRING_EQUAL(explain_ed448(1), "no other member could open");
}

TESTS("node: proof", SAY(node_generated_is_advised_only_while_a_node_lacks_it),
      SAY(token_that_cannot_use_a_kind_does_not_disagree), SAY(all_make_what_all_open),
      SAY(the_larger_group_goes_on_where_tokens_disagree),
      SAY(a_key_that_one_member_alone_could_open_is_not_made),
      SAY(a_member_alone_or_with_silent_ones_makes_its_keys),
      SAY(new_keys_are_sealed_in_the_way_that_most_open),
      SAY(tokens_that_differ_in_a_domain_key_make_no_keys_together))
