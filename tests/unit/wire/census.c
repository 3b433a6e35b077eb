#include "common/wire/transport/census.h"
#include "tests/check.h"

static void note_vote(struct census *census, size_t member, uint8_t cluster, uint64_t index,
                      int64_t now_ms)
{
	uint8_t id[ID_SIZE] = { cluster };
	Craton__HelloReply hello = CRATON__HELLO_REPLY__INIT;
	Craton__Reply reply = CRATON__REPLY__INIT;
	hello.cluster = (ProtobufCBinaryData){ sizeof id, id };
	reply.hello = &hello;
	reply.index = index;
	census_note_reply(census, member, &reply, now_ms);
}

/* Returns how many members were asked. */
static size_t ask_members(struct census *census, int64_t now_ms)
{
	size_t asked = 0;
	for (struct census_step step; (step = census_next(census, now_ms)).action == CENSUS_ASK;
	     asked++)
		census_note_asked(census, step.member, now_ms);
	return asked;
}

static uint8_t find_winner(const struct census *census)
{
	return census_find_winner(census->votes, census->count).bytes[0];
}

static void agreeing_majority_ends_the_census(void)
{
	struct census census = { .count = 3, .deadline = DEADLINE_NEVER };
	CHECK_EQUAL(ask_members(&census, 0), 2);
	note_vote(&census, 0, 7, 1, 1);
	CHECK_EQUAL(census_next(&census, 1).action, CENSUS_WAIT);
	note_vote(&census, 1, 7, 1, 1);
	CHECK_EQUAL(census_next(&census, 1).action, CENSUS_END);
}

static void third_member_decides_a_dispute(void)
{
	struct census census = { .count = 3, .deadline = DEADLINE_NEVER };
	ask_members(&census, 0);
	note_vote(&census, 0, 9, 500, 0);
	note_vote(&census, 1, 7, 1, 0);
	CHECK_EQUAL(ask_members(&census, 0), 1);
	CHECK_EQUAL(census_next(&census, 0).until, CENSUS_DISPUTE_MS);
	note_vote(&census, 2, 7, 1, 0);
	CHECK_EQUAL(find_winner(&census), 7);
}

static void one_member_suffices_after_the_grace(void)
{
	struct census census = { .count = 3, .deadline = DEADLINE_NEVER };
	ask_members(&census, 0);
	note_vote(&census, 1, 7, 1, 0);
	CHECK_EQUAL(ask_members(&census, CENSUS_WIDEN_MS), 1);
	CHECK_EQUAL(census_next(&census, CENSUS_WIDEN_MS).action, CENSUS_WAIT);
	CHECK_EQUAL(census_next(&census, CENSUS_WIDEN_MS + CENSUS_GRACE_MS).action, CENSUS_END);
	CHECK_EQUAL(find_winner(&census), 7);
}

static void longer_log_wins_a_tie(void)
{
	struct census census = { .count = 2, .deadline = DEADLINE_NEVER };
	note_vote(&census, 0, 9, 8, 0);
	note_vote(&census, 1, 7, 500, 0);
	CHECK_EQUAL(find_winner(&census), 7);
}

TESTS("wire: census", SAY(agreeing_majority_ends_the_census), SAY(third_member_decides_a_dispute),
      SAY(one_member_suffices_after_the_grace), SAY(longer_log_wins_a_tie))
