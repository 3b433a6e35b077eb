#include "tests/unit/ha/two.h"

static Craton__Fault fault_of(struct group *group, struct request request)
{
	Craton__Reply *reply = NULL;
	Craton__Fault fault = group_call(group, &request, &reply) == ERR_OK ? reply->fault : (Craton__Fault)-1;
	reply_free(reply);
	return fault;
}

static void request_whose_reply_is_lost_is_sent_to_another_member(void)
{
	start(SAYS(GONE), SAYS(GOOD));
	struct group *group = group_of_two(&patient);
	for (int i = 0; i < 10; i++)
		CU_ASSERT_EQUAL(fault_of(group, a_read()), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL(atomic_load(&a.calls), 1); /* then it was lost, which cost one call its time */
	CU_ASSERT_EQUAL(atomic_load(&a.closes), 1);
	CU_ASSERT_EQUAL(atomic_load(&b.calls), 10);
	group_destroy(group);
}

static void mutation_keeps_its_request_id_and_read_has_none(void)
{
	struct id first;
	start(SAYS(GONE), SAYS(GOOD));
	struct group *group = group_of_two(&patient);
	CU_ASSERT_EQUAL(fault_of(group, a_long_mutation()), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT(!id_is_zero(&a.request_ids[0]));
	CU_ASSERT(id_equal(&a.request_ids[0], &b.request_ids[0]));
	first = b.request_ids[0];
	CU_ASSERT_EQUAL(fault_of(group, a_long_mutation()), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT(!id_equal(&first, &b.request_ids[1]));
	CU_ASSERT_EQUAL(fault_of(group, a_read()), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT(id_is_zero(&b.request_ids[2]));
	group_destroy(group);
}

static void member_that_cannot_serve_rests_while_another_can(void)
{
	start(SAYS(FAULTY(NOT_SERVING), GOOD), SAYS(GOOD));
	struct group *group = group_of_two(&patient);
	int64_t before = clock_ms();
	CU_ASSERT_EQUAL(fault_of(group, a_read()), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT(a.member.rests_until_ms > before);
	CU_ASSERT_EQUAL(fault_of(group, a_read()), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL(atomic_load(&a.calls), 1);
	CU_ASSERT_EQUAL(atomic_load(&b.calls), 2);
	group_destroy(group);
}

static void members_that_cannot_serve_are_asked_again_after_a_pause(void)
{
	start(SAYS(FAULTY(NO_MAJORITY), FAULTY(NO_MAJORITY), FAULTY(NO_MAJORITY)), SAYS(FAULTY(NOT_SERVING), FAULTY(BEHIND), GOOD));
	struct group *group = group_of_two(&patient);
	CU_ASSERT_EQUAL(fault_of(group, a_long_mutation()), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL(atomic_load(&b.calls), 3);
	CU_ASSERT(id_equal(&b.request_ids[0], &b.request_ids[2]));
	group_destroy(group);
}

static void rest_of_a_reply_is_awaited_without_spinning(void)
{
	fake_init(&a, "a", SAYS(GOOD));
	a.answers_after_ms = 10;
	a.sends_parts = true;
	struct group *group = group_of_one(&patient);
	CU_ASSERT_EQUAL(fault_of(group, a_read()), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT(atomic_load(&a.polls) < 10);
	group_destroy(group);
}

static void last_fault_is_the_reply_when_the_time_is_up(void)
{
	struct group_settings hasty = patient;
	hasty.command_ms = 60;
	fake_init(&a, "a", SAYS(FAULTY(NO_MAJORITY)));
	struct group *group = group_of_one(&hasty);
	CU_ASSERT_EQUAL(fault_of(group, a_long_mutation()), CRATON__FAULT__FAULT_NO_MAJORITY);
	group_destroy(group);
}

static void fault_that_every_member_would_give_is_the_reply(void)
{
	static const Craton__Fault final[] = { CRATON__FAULT__FAULT_TICKET, CRATON__FAULT__FAULT_REFUSED, CRATON__FAULT__FAULT_MALFORMED };
	for (size_t i = 0; i < sizeof final / sizeof *final; i++) {
		struct say say = { .err = ERR_OK, .fault = final[i], .index = 1 };
		start(&say, 1, &say, 1);
		struct group *group = group_of_two(&patient);
		CU_ASSERT_EQUAL(fault_of(group, a_read()), final[i]);
		CU_ASSERT_EQUAL(atomic_load(&a.calls) + atomic_load(&b.calls), 1);
		group_destroy(group);
	}
}

static void request_that_is_too_big_loses_no_member(void)
{
	fake_init(&a, "a", SAYS({ .err = ERR_TOO_BIG }, GOOD));
	struct group *group = group_of_one(&patient);
	CU_ASSERT_EQUAL(read_once(group), ERR_TOO_BIG);
	CU_ASSERT_EQUAL(fault_of(group, a_read()), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL(group_total_losses(group), 0);
	group_destroy(group);
}

static void request_names_the_highest_index_that_was_told(void)
{
	fake_init(&a, "a", SAYS(AT_INDEX(7), AT_INDEX(5)));
	struct group *group = group_of_one(&patient);
	fault_of(group, a_read());
	CU_ASSERT_EQUAL(a.index_min, 0);
	fault_of(group, a_read());
	CU_ASSERT_EQUAL(a.index_min, 7);
	fault_of(group, a_read());
	CU_ASSERT_EQUAL(a.index_min, 7);
	group_destroy(group);
}

static Craton__Fault ask_crypt(struct group *group, struct object *about);

/* The use of a key asks for its birth only: a member that is a little behind may serve it. Not so once a key was found destroyed. */
static void key_found_destroyed_is_not_used_at_a_member_behind(void)
{
	fake_init(&a, "a", SAYS(AT_INDEX(7), { .err = ERR_OK, .fault = CRATON__FAULT__FAULT_UNKNOWN_OBJECT, .index = 9 }, AT_INDEX(12)));
	struct group *group = group_of_one(&patient);
	struct object key = { .handle = 1 }, other = { .handle = 2 };
	CU_ASSERT_EQUAL(ask_crypt(group, &key), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL(a.index_min, 1);
	CU_ASSERT_EQUAL(ask_crypt(group, &key), CRATON__FAULT__FAULT_UNKNOWN_OBJECT);
	CU_ASSERT_EQUAL(a.index_min, 1);
	ask_crypt(group, &key);
	CU_ASSERT_EQUAL(a.index_min, 9);
	ask_crypt(group, &other);
	CU_ASSERT_EQUAL(a.index_min, 1);
	group_destroy(group);
}

struct destruction {
	struct group *group;
	struct object *key;
};

static void *destroy_in_thread(void *argument)
{
	const struct destruction *destruction = argument;
	struct request request = a_short_mutation();
	request.about = destruction->key;
	return (void *)(uintptr_t)ask_once(destruction->group, request);
}

static void key_that_is_being_destroyed_is_not_used_at_a_member_behind(void)
{
	fake_init(&a, "a", SAYS(LATE, AT_INDEX(9), AT_INDEX(9), AT_INDEX(9), AT_INDEX(9)));
	struct object key = { .handle = 1 }, other = { .handle = 2 };
	struct destruction destruction = { group_of_one(&patient), &key };
	pthread_t thread;
	CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, destroy_in_thread, &destruction), 0);
	AWAIT("the destruction to be sent", atomic_load(&a.calls) == 1);
	CHECK_EQUAL(read_once(destruction.group), ERR_OK);
	ask_crypt(destruction.group, &key);
	CHECK_EQUAL(a.index_min, 9);
	ask_crypt(destruction.group, &other);
	CHECK_EQUAL(a.index_min, 1);
	fake_speak(&a);
	AWAIT_THREAD(thread, NULL);
	ask_crypt(destruction.group, &key); /* as after a refused destruction */
	CHECK_EQUAL(a.index_min, 1);
	group_destroy(destruction.group);
}

static struct object *carried_object(void)
{
	struct object *object = calloc(1, sizeof *object);
	object->references = 1;
	object->carried = malloc(sizeof *object->carried);
	craton__object__init(object->carried);
	return object;
}

static Craton__Fault ask_crypt(struct group *group, struct object *about)
{
	struct request request = REQUEST_INIT;
	Craton__Crypt body = CRATON__CRYPT__INIT;
	Craton__ObjectRef ref = CRATON__OBJECT_REF__INIT;
	body.key = request.object = &ref;
	request.about = about;
	request.index_min = 1;
	request.message.body_case = CRATON__REQUEST__BODY_CRYPT;
	request.message.crypt = &body;
	return fault_of(group, request);
}

static void session_key_is_sent_once_and_again_when_forgotten(void)
{
	struct object *key = carried_object();
	fake_init(&a, "a", SAYS(GOOD, GOOD, FAULTY(UNKNOWN_OBJECT), GOOD));
	struct group *group = group_of_one(&patient);
	CU_ASSERT_EQUAL(ask_crypt(group, key), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT(a.was_shown);
	CU_ASSERT_EQUAL(ask_crypt(group, key), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT(!a.was_shown);
	CU_ASSERT_EQUAL(ask_crypt(group, key), CRATON__FAULT__FAULT_NONE); /* forgotten, shown at once */
	CU_ASSERT(a.was_shown);
	CU_ASSERT_EQUAL(atomic_load(&a.calls), 4);
	group_destroy(group);
	object_release(key);
}

static void new_session_key_is_used_where_it_is_loaded_and_later_on_all_members(void)
{
	struct object *key = carried_object();
	start(SAYS(GOOD), SAYS(GOOD));
	struct group *group = group_of_two(&patient);
	object_set_loaded(key, b.member.bit);
	for (int i = 0; i < 4; i++)
		CU_ASSERT_EQUAL(ask_crypt(group, key), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL(atomic_load(&b.calls), 4);
	CU_ASSERT(!b.was_shown);
	for (int i = 0; i < 40; i++)
		CU_ASSERT_EQUAL(ask_crypt(group, key), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT(atomic_load(&a.calls) > 10);
	group_destroy(group);
	object_release(key);
}

static void unknown_token_object_is_the_reply(void)
{
	start(SAYS(FAULTY(UNKNOWN_OBJECT)), SAYS(FAULTY(UNKNOWN_OBJECT)));
	struct group *group = group_of_two(&patient);
	CU_ASSERT_EQUAL(ask_crypt(group, NULL), CRATON__FAULT__FAULT_UNKNOWN_OBJECT);
	CU_ASSERT_EQUAL(atomic_load(&a.calls) + atomic_load(&b.calls), 1);
	group_destroy(group);
}

static void only_the_last_member_gets_all_the_time(void)
{
	struct group_settings settings = patient;
	settings.command_ms = 20000;
	start(SAYS(FAULTY(NO_MAJORITY), GOOD), SAYS(FAULTY(NO_MAJORITY), GOOD));
	struct group *group = group_of_two(&settings);
	CU_ASSERT_EQUAL(fault_of(group, a_long_mutation()), CRATON__FAULT__FAULT_NONE);
	struct fake *first = atomic_load(&a.calls) == 2 ? &a : &b, *last = first == &a ? &b : &a;
	CU_ASSERT_EQUAL(first->timeout_ms, 5000);
	CU_ASSERT(last->timeout_ms > 5000 && last->timeout_ms <= 20000);
	group_destroy(group);
}

static void stop_ends_every_wait(void)
{
	fake_init(&a, "a", SAYS(GOOD));
	a.waits = true;
	struct group *group = group_of_one(&patient);
	pthread_t thread = read_begin(group);
	AWAIT_EXPIRING("a request at a", a.calls >= 1);
	int64_t stopped_ms = clock_ms();
	group_stop(group);
	CU_ASSERT_EQUAL(read_end(thread), ERR_CLOSED);
	CU_ASSERT_EQUAL(clock_ms(), stopped_ms);
	CU_ASSERT_EQUAL(read_once(group), ERR_CLOSED);
	CU_ASSERT_EQUAL(group_total_losses(group), 0);
	group_stop(group);
	group_destroy(group);
}

static void member_without_room_for_a_connection_is_asked_again(void)
{
	fake_init(&a, "a", SAYS(GOOD));
	a.greets = true;
	atomic_store(&a.is_full, true);
	struct group *group = group_of_one(&patient);
	a.duty = a.member.duty = CRATON__DUTY__DUTY_STANDBY;
	pthread_t thread = read_begin(group);
	AWAIT_EXPIRING("3 connections to a", a.connections >= 3);
	CU_ASSERT_EQUAL(a.member.duty, CRATON__DUTY__DUTY_STANDBY); /* the refusal told nothing of that */
	atomic_store(&a.is_full, false);
	CU_ASSERT_EQUAL(read_end(thread), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&a.closes), 0);
	CU_ASSERT_EQUAL(a.member.outstanding, 0);
	group_destroy(group);
}

static void lack_of_room_is_the_reply_when_the_time_is_up(void)
{
	struct group_settings hasty = patient;
	hasty.command_ms = 60;
	fake_init(&a, "a", SAYS(GOOD));
	a.greets = true;
	atomic_store(&a.is_full, true);
	struct group *group = group_of_one(&hasty);
	CU_ASSERT_EQUAL(fault_of(group, a_long_mutation()), CRATON__FAULT__FAULT_BUSY);
	CU_ASSERT_FALSE(a.member.is_lost);
	group_destroy(group);
}

/* Many calls may be under way when a member dies: it is lost once, and none of them was a probe. */
static void calls_cut_off_by_a_loss_do_not_count_as_probes(void)
{
	static struct call calls[9];
	struct group_settings settings = patient;
	struct connection_poll poll = { 0 };
	settings.recovery_retries = 2;
	settings.recovery_interval_ms = 1000000; /* no other probe comes in between */
	start(SAYS(GOOD), SAYS(GOOD));
	struct group *group = group_of_two(&settings);
	struct request request = a_read();
	struct call_step to_a = { .action = CALL_SEND, .member = &a.member };
	pthread_mutex_lock(&group->lock);
	for (size_t i = 0; i < 8; i++) {
		call_begin(&calls[i], group, &request, clock_ms());
		call_take(&calls[i], &to_a, clock_us());
	}
	for (size_t i = 0; i < 8; i++)
		call_lost(&calls[i], calls[i].attempts, ERR_CLOSED, &poll, clock_ms());
	CU_ASSERT(a.member.is_lost);
	CU_ASSERT_EQUAL(a.member.probes, 0);
	CU_ASSERT_NOT_EQUAL(a.member.probe_at_ms, DEADLINE_NEVER);
	call_begin(&calls[8], group, &request, clock_ms());
	call_lost(&calls[8], call_take(&calls[8], &to_a, clock_us()), ERR_CLOSED, &poll, clock_ms());
	CU_ASSERT_EQUAL(a.member.probes, 1);
	CU_ASSERT_EQUAL(a.member.outstanding, 0);
	pthread_mutex_unlock(&group->lock);
	group_destroy(group);
}

TESTS_WITH("ha group", expire_waits, NULL, SAY(request_whose_reply_is_lost_is_sent_to_another_member), SAY(mutation_keeps_its_request_id_and_read_has_none),
	SAY(member_that_cannot_serve_rests_while_another_can),
	SAY(members_that_cannot_serve_are_asked_again_after_a_pause), SAY(rest_of_a_reply_is_awaited_without_spinning),
	SAY(last_fault_is_the_reply_when_the_time_is_up),
	SAY(member_without_room_for_a_connection_is_asked_again),
	SAY(lack_of_room_is_the_reply_when_the_time_is_up), SAY(fault_that_every_member_would_give_is_the_reply), SAY(request_that_is_too_big_loses_no_member),
	SAY(request_names_the_highest_index_that_was_told),
	SAY(key_found_destroyed_is_not_used_at_a_member_behind),
      SAY(key_that_is_being_destroyed_is_not_used_at_a_member_behind), SAY(session_key_is_sent_once_and_again_when_forgotten),
	SAY(new_session_key_is_used_where_it_is_loaded_and_later_on_all_members),
	SAY(unknown_token_object_is_the_reply), SAY(only_the_last_member_gets_all_the_time),
	SAY(calls_cut_off_by_a_loss_do_not_count_as_probes), SAY(stop_ends_every_wait))
