/* The rights of each kind of identity: to connect, to administer, to use a slot. */
#include "node/access.h"
#include "tests/check.h"
#include <pwd.h>

/* Different from the process's own, and unknown to the user database. */
#define LISTED_UID 2000000001u
#define UNLISTED_UID 2000000002u

static struct identity local_user(uid_t uid)
{
	struct identity identity = { .kind = IDENTITY_LOCAL_USER };
	snprintf(identity.name, sizeof identity.name, "uid:%u", uid);
	return identity;
}

static bool may_connect(struct identity identity, struct node_visitor *listed)
{
	struct node_config config = { .visitors = listed, .visitor_count = listed != NULL };
	return access_allowed(&config, &identity);
}

static bool may_administer(struct identity identity)
{
	return access_administers(&identity);
}

/* `allowed`: the one name on the slot's list; NULL: the list is empty. */
static bool may_use_slot(struct identity identity, char *allowed)
{
	char name[ACCESS_NAME_SIZE];
	access_name(&identity, name);
	return access_sees(&identity, name, &(struct slot_access){ &allowed, allowed != NULL });
}

static void client_certificate_uses_open_slots_and_those_that_name_it(void)
{
	struct identity web = { IDENTITY_CLIENT, "web" };
	CU_ASSERT_TRUE(may_connect(web, NULL));
	CU_ASSERT_FALSE(may_administer(web));
	CU_ASSERT_TRUE(may_use_slot(web, NULL));
	CU_ASSERT_TRUE(may_use_slot(web, "client:web"));
	CU_ASSERT_FALSE(may_use_slot(web, "client:we"));
	CU_ASSERT_FALSE(may_use_slot(web, "client:web2"));
	CU_ASSERT_FALSE(may_use_slot(web, "client:WEB"));
	CU_ASSERT_FALSE(may_use_slot(web, "user:web"));
}

static void admin_certificate_administers_and_uses_no_slot(void)
{
	struct identity admin = { IDENTITY_ADMIN, "web" };
	CU_ASSERT_TRUE(may_connect(admin, NULL));
	CU_ASSERT_TRUE(may_administer(admin));
	CU_ASSERT_FALSE(may_use_slot(admin, NULL));
	CU_ASSERT_FALSE(may_use_slot(admin, "client:web"));
}

static void node_certificate_has_no_rights_of_a_client(void)
{
	struct identity node = { IDENTITY_NODE, "web" };
	CU_ASSERT_FALSE(may_connect(node, NULL));
	CU_ASSERT_FALSE(may_administer(node));
	CU_ASSERT_FALSE(may_use_slot(node, NULL));
}

static void root_and_the_daemons_user_have_all_rights(void)
{
	struct identity users[] = { local_user(0), local_user(geteuid()) };
	for (size_t i = 0; i < sizeof users / sizeof *users; i++) {
		CU_ASSERT_TRUE(may_connect(users[i], NULL));
		CU_ASSERT_TRUE(may_administer(users[i]));
		CU_ASSERT_TRUE(may_use_slot(users[i], "client:web"));
	}
}

static void other_local_user_connects_only_if_listed_and_never_administers(void)
{
	struct node_visitor user = { .name = "listed", .id = LISTED_UID };
	CU_ASSERT_TRUE(may_connect(local_user(LISTED_UID), &user));
	CU_ASSERT_FALSE(may_connect(local_user(UNLISTED_UID), &user));
	CU_ASSERT_FALSE(may_connect(local_user(LISTED_UID), NULL));
	CU_ASSERT_FALSE(may_administer(local_user(LISTED_UID)));
	CU_ASSERT_TRUE(may_use_slot(local_user(LISTED_UID), NULL));
	CU_ASSERT_FALSE(may_use_slot(local_user(LISTED_UID), "user:root"));
}

static void listed_group_does_not_admit_the_user_with_its_number(void)
{
	struct node_visitor group = { .name = "listed", .is_group = true, .id = LISTED_UID };
	CU_ASSERT_FALSE(may_connect(local_user(LISTED_UID), &group));
}

/* Every system has accounts for its services. */
static const struct passwd *find_other_account(void)
{
	const struct passwd *account;
	setpwent();
	while ((account = getpwent()) && (account->pw_uid == 0 || account->pw_uid == geteuid()))
		;
	return account;
}

static void listed_group_admits_its_members_only(void)
{
	const struct passwd *account = find_other_account();
	if (!account)
		CHECK_SKIP("the user database has no other account");
	struct node_visitor own = { .name = "own", .is_group = true, .id = account->pw_gid };
	struct node_visitor other = { .name = "other", .is_group = true, .id = UNLISTED_UID };
	struct node_visitor user = { .name = "user", .id = account->pw_uid + 1 };
	struct identity member = local_user(account->pw_uid);
	endpwent();
	CU_ASSERT_TRUE(may_connect(member, &own));
	CU_ASSERT_FALSE(may_connect(member, &other));
	CU_ASSERT_FALSE(may_connect(member, &user));
}

static void name_that_only_resembles_root_has_no_rights(void)
{
	static const struct identity identities[] = {
		{ IDENTITY_CLIENT, "uid:0" },     { IDENTITY_CLIENT, "root" },
		{ IDENTITY_LOCAL_USER, "uid:" },  { IDENTITY_LOCAL_USER, "uid:0x" },
		{ IDENTITY_LOCAL_USER, "gid:0" },
	};
	for (size_t i = 0; i < sizeof identities / sizeof *identities; i++) {
		CU_ASSERT_FALSE(may_administer(identities[i]));
		CU_ASSERT_FALSE(may_use_slot(identities[i], "user:root"));
	}
}

static void star_admits_every_user_but_opens_no_listed_slot(void)
{
	const struct node_config config = { .admits_all_users = true };
	const struct identity user = local_user(geteuid() + 1);

	CU_ASSERT_TRUE(access_allowed(&config, &user));
	CU_ASSERT_FALSE(may_administer(user));
	CU_ASSERT_FALSE(may_use_slot(user, "user:root"));
}

TESTS("node: access", SAY(star_admits_every_user_but_opens_no_listed_slot),
      SAY(client_certificate_uses_open_slots_and_those_that_name_it),
      SAY(admin_certificate_administers_and_uses_no_slot),
      SAY(node_certificate_has_no_rights_of_a_client),
      SAY(root_and_the_daemons_user_have_all_rights),
      SAY(other_local_user_connects_only_if_listed_and_never_administers),
      SAY(listed_group_does_not_admit_the_user_with_its_number),
      SAY(listed_group_admits_its_members_only), SAY(name_that_only_resembles_root_has_no_rights))
