/* Automatic renewals in the directory. */
#include "store/cluster/renewals.h"
#include "store/cluster/certificates.h"
#include "tests/check.h"
#include "tests/unit/store/world.h"
#include <stdio.h>
#include <string.h>

#define REQUESTED CRATON__RENEWAL_STAGE__RENEWAL_REQUESTED
#define ISSUED CRATON__RENEWAL_STAGE__RENEWAL_ISSUED
#define IN_USE CRATON__RENEWAL_STAGE__RENEWAL_IN_USE
#define CONTEST ((Craton__RenewalStage)99)
#define ALL_KEYS 0

static struct world world;
static const char *identity;
static int64_t expires_ms;

static void begin_at(const char *level)
{
	world_begin(&world);
	world_setting(&world, SETTING_LEVEL, level);
	identity = "client:web";
	expires_ms = world.time_ms + 1000000;
}

static struct certificate_summary make_summary(unsigned key)
{
	struct certificate_summary summary = { .expires_ms = expires_ms };
	snprintf(summary.identity, sizeof summary.identity, "%s", identity);
	memcpy(summary.key, &key, sizeof key);
	key_forms_add(&summary.forms, summary.key);
	return summary;
}

static enum outcome change_renewal(Craton__RenewalStage stage, unsigned key, unsigned next_key)
{
	struct certificate_summary summaries[] = { make_summary(key), make_summary(next_key) };
	Craton__CertificateInfo holder = certificate_summary_message(&summaries[0]),
				successor = certificate_summary_message(&summaries[1]);
	Craton__Renewal change = CRATON__RENEWAL__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.holder = &holder;
	change.successor = &successor;
	change.is_contested = stage == CONTEST;
	change.stage = stage == CONTEST ? REQUESTED : stage;
	event.change_case = CRATON__EVENT__CHANGE_RENEWAL_CHANGED;
	event.renewal_changed = &change;
	return world_do(&world, &event, NULL);
}

static void renew_key(unsigned key, unsigned next_key)
{
	CHECK_EQUAL(change_renewal(REQUESTED, key, next_key), OUTCOME_DONE);
	CHECK_EQUAL(change_renewal(ISSUED, key, next_key), OUTCOME_DONE);
	CHECK_EQUAL(change_renewal(IN_USE, key, next_key), OUTCOME_DONE);
}

static void revoke_key(unsigned key)
{
	struct certificate_summary summary = make_summary(key);
	Craton__CertificateInfo target = certificate_summary_message(&summary),
				*targets[] = { &target };
	Craton__CertificatesRevoked change = CRATON__CERTIFICATES_REVOKED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	target.key.len = key == ALL_KEYS ? 0 : target.key.len;
	change.targets = targets;
	change.n_targets = 1;
	event.change_case = CRATON__EVENT__CHANGE_CERTIFICATES_REVOKED;
	event.certificates_revoked = &change;
	CHECK_EQUAL(world_do(&world, &event, NULL), OUTCOME_DONE);
}

static bool is_revoked(unsigned key)
{
	struct certificate_summary summary = make_summary(key);
	Craton__Revocation revocation;
	CHECK_EQUAL(certificates_judge(world.directory, identity, &summary.forms, &revocation),
	            ERR_OK);
	return revocation != CRATON__REVOCATION__NOT_REVOKED;
}

static size_t count_renewals(bool only_contested)
{
	Craton__CertificateListReply list = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	size_t count = 0;
	CHECK_EQUAL(renewals_read(world.directory, NULL, &list), ERR_OK);
	for (size_t i = 0; i < list.n_renewals; i++)
		count += !only_contested || list.renewals[i]->is_contested;
	certificates_release(&list);
	return count;
}

static void nothing_is_stored_before_the_gate_is_open(void)
{
	begin_at("3");
	CHECK_EQUAL(change_renewal(REQUESTED, 1, 2), OUTCOME_MALFORMED);
	CHECK_EQUAL(count_renewals(false), 0);
	world_end(&world);
}

static void each_stage_follows_its_predecessor_once(void)
{
	begin_at("4");
	CHECK_EQUAL(change_renewal(ISSUED, 1, 2), OUTCOME_NOT_FOUND);
	CHECK_EQUAL(change_renewal(REQUESTED, 1, 2), OUTCOME_DONE);
	CHECK_EQUAL(change_renewal(REQUESTED, 1, 2), OUTCOME_NOT_FOUND);
	CHECK_EQUAL(change_renewal(IN_USE, 1, 2), OUTCOME_NOT_FOUND);
	expires_ms++;
	CHECK_EQUAL(change_renewal(REQUESTED, 1, 2), OUTCOME_DONE);
	CHECK_EQUAL(change_renewal(ISSUED, 1, 2), OUTCOME_DONE);
	CHECK_EQUAL(change_renewal(ISSUED, 1, 2), OUTCOME_NOT_FOUND);
	CHECK_EQUAL(change_renewal(IN_USE, 1, 2), OUTCOME_DONE);
	CHECK_EQUAL(change_renewal(IN_USE, 1, 2), OUTCOME_NOT_FOUND);
	world_end(&world);
}

static void holder_may_request_again_after_an_answer(void)
{
	begin_at("4");
	CHECK_EQUAL(change_renewal(REQUESTED, 1, 2), OUTCOME_DONE);
	CHECK_EQUAL(change_renewal(ISSUED, 1, 2), OUTCOME_DONE);
	renew_key(1, 2);
	world_end(&world);
}

static void key_has_one_successor_and_a_contest_stays(void)
{
	begin_at("4");
	CHECK_EQUAL(change_renewal(REQUESTED, 1, 2), OUTCOME_DONE);
	CHECK_EQUAL(change_renewal(REQUESTED, 1, 3), OUTCOME_CONFLICT);
	CHECK_EQUAL(change_renewal(ISSUED, 1, 3), OUTCOME_CONFLICT);
	CHECK_EQUAL(change_renewal(CONTEST, 1, 3), OUTCOME_DONE);
	CHECK_EQUAL(change_renewal(CONTEST, 1, 4), OUTCOME_NOT_FOUND);
	CHECK_EQUAL(change_renewal(ISSUED, 1, 2), OUTCOME_DONE);
	CHECK_EQUAL(change_renewal(IN_USE, 1, 2), OUTCOME_DONE);
	world_reopen(&world);
	CHECK_EQUAL(change_renewal(REQUESTED, 1, 3), OUTCOME_CONFLICT);
	CHECK_EQUAL(count_renewals(true), 1);
	world_end(&world);
}

static void contested_request_gets_no_answer_from_level_5(void)
{
	begin_at("5");
	CHECK_EQUAL(change_renewal(REQUESTED, 1, 2), OUTCOME_DONE);
	CHECK_EQUAL(change_renewal(CONTEST, 1, 3), OUTCOME_DONE);
	CHECK_EQUAL(change_renewal(ISSUED, 1, 2), OUTCOME_CONFLICT);
	world_end(&world);
}

static void revocation_ends_all_successors_and_no_other_key(void)
{
	begin_at("4");
	renew_key(1, 9);
	renew_key(9, 3);
	renew_key(3, 7);
	renew_key(20, 21);
	CHECK_EQUAL(change_renewal(REQUESTED, 7, 5), OUTCOME_DONE);
	revoke_key(9);
	CU_ASSERT_TRUE(is_revoked(9) && is_revoked(3) && is_revoked(7) && is_revoked(5));
	CU_ASSERT_FALSE(is_revoked(1) || is_revoked(20) || is_revoked(21));
	CHECK_EQUAL(change_renewal(ISSUED, 7, 5), OUTCOME_NOT_FOUND);
	CHECK_EQUAL(count_renewals(false), 2);
	revoke_key(ALL_KEYS);
	CHECK_EQUAL(count_renewals(false), 0);
	world_end(&world);
}

static void circle_of_successors_is_revoked_once(void)
{
	begin_at("4");
	renew_key(1, 2);
	renew_key(2, 1);
	revoke_key(2);
	CU_ASSERT_TRUE(is_revoked(1));
	world_end(&world);
}

static void revoked_holder_or_successor_gets_no_answer(void)
{
	begin_at("4");
	CHECK_EQUAL(change_renewal(REQUESTED, 1, 2), OUTCOME_DONE);
	revoke_key(2);
	CHECK_EQUAL(change_renewal(ISSUED, 1, 2), OUTCOME_CONFLICT);
	revoke_key(ALL_KEYS);
	/* from a node that does not name the actor */
	CHECK_EQUAL(change_renewal(REQUESTED, 3, 4), OUTCOME_DONE);
	CHECK_EQUAL(change_renewal(ISSUED, 3, 4), OUTCOME_CONFLICT);
	CU_ASSERT_TRUE(is_revoked(4));
	world_end(&world);
}

static void waiting_requests_are_bounded_for_each_identity(void)
{
	begin_at("4");
	for (unsigned key = 1; key <= RENEWALS_OPEN_MAX; key++)
		CHECK_EQUAL(change_renewal(REQUESTED, key, 1000 + key), OUTCOME_DONE);
	CHECK_EQUAL(change_renewal(REQUESTED, 100, 101), OUTCOME_OVER_QUOTA);
	identity = "client:other";
	CHECK_EQUAL(change_renewal(REQUESTED, 200, 201), OUTCOME_DONE);
	identity = "client:web";
	world.time_ms = expires_ms;
	CHECK_EQUAL(change_renewal(REQUESTED, 100, 101), OUTCOME_DONE);
	world_end(&world);
}

static void only_an_expired_renewal_makes_room(void)
{
	begin_at("4");
	int64_t first_ms = expires_ms;
	for (unsigned key = 1; key <= RENEWALS_KEPT_MAX; key++, expires_ms += 1000000)
		renew_key(key, key + 1);
	CHECK_EQUAL(change_renewal(REQUESTED, 1000, 1001), OUTCOME_OVER_QUOTA);
	world.time_ms = first_ms;
	CHECK_EQUAL(change_renewal(REQUESTED, 1000, 1001), OUTCOME_DONE);
	CHECK_EQUAL(count_renewals(false), RENEWALS_KEPT_MAX);
	CHECK_EQUAL(change_renewal(REQUESTED, 2, 2000), OUTCOME_CONFLICT);
	world_end(&world);
}

TESTS("store: renewals", SAY(nothing_is_stored_before_the_gate_is_open),
      SAY(each_stage_follows_its_predecessor_once), SAY(key_has_one_successor_and_a_contest_stays),
      SAY(contested_request_gets_no_answer_from_level_5),
      SAY(revocation_ends_all_successors_and_no_other_key),
      SAY(circle_of_successors_is_revoked_once), SAY(revoked_holder_or_successor_gets_no_answer),
      SAY(waiting_requests_are_bounded_for_each_identity), SAY(only_an_expired_renewal_makes_room),
      SAY(holder_may_request_again_after_an_answer))
