/* The group follows the cluster's list of members. */
#include "tests/unit/ha/two.h"

#define LISTED_MAX 5

/* Members that the library makes of nodes on the list, by the order in which it does. */
static struct fake made[LISTED_MAX];
static atomic_ulong made_count;

static Craton__Member listed[LISTED_MAX];
static Craton__MemberListReply list;

static struct member *make_fake(const struct member_source *source,
                                const struct client_member *node)
{
	(void)source;
	struct fake *fake = &made[atomic_load(&made_count)];
	fake_init(fake, "", SAYS(GOOD));
	fake->member.name = strcmp(node->name, "d") == 0 ? "d" : "e";
	fake->address = node->address;
	atomic_store(&fake->probe_err, ERR_OK);
	atomic_fetch_add(&made_count, 1);
	return &fake->member;
}

static void list_begin(uint64_t version)
{
	static Craton__Member *members[LISTED_MAX];
	craton__member_list_reply__init(&list);
	list.version = version;
	list.members = members;
	a.list = b.list = &list;
}

static void list_add(const char *name, const char *client_address, Craton__MemberStage stage)
{
	Craton__Member *member = &listed[list.n_members];
	craton__member__init(member);
	member->name = (char *)(uintptr_t)name;
	member->client_address = (char *)(uintptr_t)client_address;
	member->stage = stage;
	list.members[list.n_members++] = member;
}
#define INVITED CRATON__MEMBER_STAGE__MEMBER_INVITED
#define ADMITTED CRATON__MEMBER_STAGE__MEMBER_ADMITTED
#define REMOVED CRATON__MEMBER_STAGE__MEMBER_REMOVED

/* Members a and b; whatever is due is done at the end of a call. */
static struct group *group_that_follows(void)
{
	static const struct member_source source = { .create = make_fake };
	struct group_settings alone = patient;
	alone.may_start_threads = false;
	atomic_store(&made_count, 0);
	start(SAYS(GOOD), SAYS(GOOD));
	struct group *group = group_of_two(&alone);
	group_follow_list(group, &source);
	group->membership.ask_at_ms = 0;
	return group;
}

static void read_newest_list(struct group *group)
{
	group->membership.ask_at_ms = 0;
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT_EQUAL(group->membership.known, list.version);
}

static bool has_member(const struct group *group, const char *name)
{
	for (size_t i = 0; i < group->count; i++)
		if (strcmp(group->members[i]->name, name) == 0)
			return true;
	return false;
}

static void listed_member_is_added_and_serves(void)
{
	struct group *group = group_that_follows();
	list_begin(7);
	list_add("a", "hsm-a:7400", ADMITTED);
	list_add("d", "hsm-d:7400", ADMITTED);
	read_newest_list(group);
	CU_ASSERT_EQUAL(atomic_load(&made_count), 1);
	CU_ASSERT_STRING_EQUAL(made[0].address.host, "hsm-d");
	CU_ASSERT_EQUAL(group->count, 3);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK); /* which is its probe */
	CU_ASSERT_EQUAL(atomic_load(&made[0].calls), 1);
	group_destroy(group);
}

static void list_is_asked_for_once_per_version(void)
{
	struct group *group = group_that_follows();
	list_begin(7);
	list_add("a", "hsm-a:7400", ADMITTED);
	for (int i = 0; i < 5; i++)
		read_newest_list(group);
	CU_ASSERT_EQUAL(atomic_load(&a.lists) + atomic_load(&b.lists), 1);
	list.version++;
	read_newest_list(group);
	CU_ASSERT_EQUAL(atomic_load(&a.lists) + atomic_load(&b.lists), 2);
	group_destroy(group);
}

static void removed_member_is_dropped(void)
{
	struct group *group = group_that_follows();
	list_begin(7);
	list_add("a", "hsm-a:7400", REMOVED);
	list_add("b", "hsm-b:7400", ADMITTED);
	read_newest_list(group);
	CU_ASSERT_FALSE(has_member(group, "a"));
	CU_ASSERT_EQUAL(atomic_load(&a.retirements), 1);
	group_destroy(group);
}

static void all_members_can_be_replaced(void)
{
	struct group *group = group_that_follows();
	list_begin(7);
	list_add("a", "hsm-a:7400", REMOVED);
	list_add("b", "hsm-b:7400", REMOVED);
	list_add("d", "hsm-d:7400", ADMITTED);
	list_add("e", "hsm-e:7400", ADMITTED);
	read_newest_list(group);
	CU_ASSERT(has_member(group, "d") && has_member(group, "e"));
	CU_ASSERT_EQUAL(group->count, 2);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	group_destroy(group);
}

static void name_of_a_removed_member_may_be_given_again(void)
{
	struct group *group = group_that_follows();
	list_begin(7);
	list_add("a", "hsm-a:7400", REMOVED);
	list_add("a", "hsm-new:7400", ADMITTED);
	read_newest_list(group);
	CU_ASSERT(has_member(group, "a"));
	CU_ASSERT_STRING_EQUAL(a.address.host, "hsm-new");
	group_destroy(group);
}

static void member_that_is_not_listed_stays(void)
{
	struct group *group = group_that_follows();
	list_begin(7);
	list_add("b", "hsm-b:7400", ADMITTED);
	read_newest_list(group);
	CU_ASSERT(has_member(group, "a"));
	group_destroy(group);
}

static void changed_address_is_learned(void)
{
	struct group *group = group_that_follows();
	list_begin(7);
	list_add("a", "hsm-a:7400", ADMITTED);
	read_newest_list(group);
	list_begin(8);
	list_add("a", "hsm-a:7401", ADMITTED);
	read_newest_list(group);
	CU_ASSERT_EQUAL(a.address.port, 7401);
	CU_ASSERT_EQUAL(atomic_load(&made_count), 0);
	group_destroy(group);
}

static void node_that_applications_cannot_reach_is_not_added(void)
{
	struct group *group = group_that_follows();
	list_begin(7);
	list_add("d", "", ADMITTED);
	list_add("d", "hsm-d:7400", INVITED);
	list_add("d", "unix:/run/craton/d/socket", ADMITTED);
	list_add("d", "hsm-d", ADMITTED);
	list_add("d d", "hsm-d:7400", ADMITTED);
	read_newest_list(group);
	CU_ASSERT_EQUAL(atomic_load(&made_count), 0);
	group_destroy(group);
}

static void older_list_is_not_followed(void)
{
	struct group *group = group_that_follows();
	list_begin(7);
	list_add("a", "hsm-a:7400", REMOVED);
	group->membership.told = 8;
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&a.lists) + atomic_load(&b.lists), 1);
	CU_ASSERT(has_member(group, "a"));
	CU_ASSERT_EQUAL(read_once(group), ERR_OK); /* and is not asked for again at once */
	CU_ASSERT_EQUAL(atomic_load(&a.lists) + atomic_load(&b.lists), 1);
	group_destroy(group);
}

static void node_without_a_list_is_not_asked_for_one(void)
{
	struct group *group = group_that_follows();
	for (int i = 0; i < 5; i++)
		CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&a.lists) + atomic_load(&b.lists), 0);
	group_destroy(group);
}

static void list_is_followed_in_the_background(void)
{
	struct group *group = group_that_follows();
	group->settings.may_start_threads = true;
	list_begin(7);
	list_add("d", "hsm-d:7400", ADMITTED);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	AWAIT("the listed member to be made", made_count == 1);
	group_destroy(group);
}

/* Neither a nor b can serve, and only the list has d. The process has just begun, so the list is
 * not due yet. */
static void check_first_call_finds_listed_member(Craton__Fault fault, bool may_start_threads)
{
	struct group *group = group_that_follows();
	group->settings.may_start_threads = may_start_threads;
	group_follow_list(group, &(struct member_source){ .create = make_fake });
	a.script[0].fault = b.script[0].fault = fault;
	list_begin(7);
	list_add("d", "hsm-d:7400", ADMITTED);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&made[0].calls), 1);
	group_destroy(group);
}

static void call_that_no_member_can_serve_goes_to_a_listed_one(void)
{
	check_first_call_finds_listed_member(CRATON__FAULT__FAULT_BEHIND, true);
	check_first_call_finds_listed_member(CRATON__FAULT__FAULT_NOT_SERVING, true);
}

static void call_without_threads_asks_for_the_list_itself(void)
{
	check_first_call_finds_listed_member(CRATON__FAULT__FAULT_BEHIND, false);
	check_first_call_finds_listed_member(CRATON__FAULT__FAULT_NO_MAJORITY, false);
}

/* Its first second has not passed. */
static void process_that_ends_soon_asks_for_no_list(void)
{
	struct group *group = group_that_follows();
	group->settings.may_start_threads = true;
	group->membership.ask_at_ms = DEADLINE_NEVER;
	list_begin(7);
	list_add("d", "hsm-d:7400", ADMITTED);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	group_destroy(group);
	CU_ASSERT_EQUAL(atomic_load(&a.lists) + atomic_load(&b.lists), 0);
}

static bool follows_list(const char *address, bool learns_members)
{
	struct client_member node = { .name = "a" };
	struct client_config config = { .members = &node,
		                        .member_count = 1,
		                        .connect_ms = 1000,
		                        .command_ms = 1000,
		                        .learns_members = learns_members };
	struct complaint why;
	CU_ASSERT_EQUAL(address_parse(&node.address, address, &why), ERR_OK);
	struct group *group = group_create_configured(&config, NULL, false);
	bool follows = group->membership.source.create;
	group_destroy(group);
	return follows;
}

static void application_with_unix_sockets_only_learns_no_others(void)
{
	CU_ASSERT_FALSE(follows_list("unix:/run/craton/a/socket", true));
	CU_ASSERT(follows_list("hsm-a:7400", true));
}

static void craton_conf_can_forbid_other_members(void)
{
	CU_ASSERT_FALSE(follows_list("hsm-a:7400", false));
}

static void majority_that_still_answers_is_not_dropped(void)
{
	struct group *group = group_that_follows();
	list_begin(7);
	list_add("a", "hsm-a:7400", REMOVED);
	list_add("b", "hsm-b:7400", REMOVED);
	list_add("d", "hsm-d:7400", ADMITTED);

	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT_EQUAL(group->count, 3);
	group_destroy(group);
}

TESTS_WITH("ha membership", expire_waits, NULL, SAY(majority_that_still_answers_is_not_dropped),
           SAY(listed_member_is_added_and_serves), SAY(list_is_asked_for_once_per_version),
           SAY(removed_member_is_dropped), SAY(all_members_can_be_replaced),
           SAY(name_of_a_removed_member_may_be_given_again), SAY(member_that_is_not_listed_stays),
           SAY(changed_address_is_learned), SAY(node_that_applications_cannot_reach_is_not_added),
           SAY(older_list_is_not_followed), SAY(node_without_a_list_is_not_asked_for_one),
           SAY(list_is_followed_in_the_background), SAY(process_that_ends_soon_asks_for_no_list),
           SAY(call_that_no_member_can_serve_goes_to_a_listed_one),
           SAY(call_without_threads_asks_for_the_list_itself),
           SAY(application_with_unix_sockets_only_learns_no_others),
           SAY(craton_conf_can_forbid_other_members))
