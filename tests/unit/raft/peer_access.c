/* Admission of other nodes: the rule (access.c), and both ends of a greeting (greeting.c) over a
 * socket pair. */
#include "common/base/secret.h"
#include "raft/peer/confirmation.h"
#include "raft/peer/peers_private.h"
#include "tests/check.h"
#include "tests/support/certificates.h"
#include <openssl/x509.h>
#include <sys/socket.h>

static struct test_authority *authority;
static struct tls *tls_a, *tls_b, *client_tls_a, *client_tls_b;
static struct secret *secret, *other_secret;

/* ---- the rule, on node 1, "a". Its configuration has node 5, "b"; node 3 was removed. */

static bool is_node_3(void *context, uint64_t id)
{
	(void)context;
	return id == 3;
}

static bool read_flag(void *flag)
{
	return *(bool *)flag;
}

static enum access decide(uint64_t id, const char *name, bool is_in_contact)
{
	static struct peer member = { .id = 5, .name = "b", .belongs = true },
			   former = { .id = 3, .name = "c" };
	static struct peers peers = { .lock = PTHREAD_MUTEX_INITIALIZER,
		                      .all = { &member, &former },
		                      .count = 2 };
	peers.config = (struct peers_config){ .self = 1,
		                              .tls = tls_a,
		                              .is_removed = is_node_3,
		                              .is_in_contact = read_flag,
		                              .context = &is_in_contact };
	enum access access = peers_access(&peers, id, name);
	peers.config.context = NULL;
	return access;
}

static void node_in_contact_admits_members_only(void)
{
	CU_ASSERT_EQUAL(decide(5, "b", true), ACCESS_GRANTED);
	CU_ASSERT_EQUAL(decide(9, "new", true), ACCESS_REFUSED);
	CU_ASSERT_EQUAL(decide(9, "new", false), ACCESS_GRANTED);
}

static void removed_node_is_never_admitted(void)
{
	CU_ASSERT_EQUAL(decide(3, "c", true), ACCESS_REMOVED);
	CU_ASSERT_EQUAL(decide(3, "c", false), ACCESS_REMOVED);
}

static void id_of_a_member_is_bound_to_its_name(void)
{
	CU_ASSERT_EQUAL(decide(5, "other", true), ACCESS_REFUSED);
	CU_ASSERT_EQUAL(decide(5, "other", false), ACCESS_REFUSED);
}

static void name_of_a_member_returns_only_under_a_higher_id(void)
{
	CU_ASSERT_EQUAL(decide(4, "b", false), ACCESS_REFUSED);
	CU_ASSERT_EQUAL(decide(6, "b", false), ACCESS_GRANTED);
}

static void own_id_and_own_name_are_refused(void)
{
	CU_ASSERT_EQUAL(decide(1, "new", false), ACCESS_REFUSED);
	CU_ASSERT_EQUAL(decide(9, "a", false), ACCESS_REFUSED);
}

/* ---- the greeting. Node 1, "a", connects to node 2, "b". */

struct side {
	struct greeter greeter;
	uint64_t era;
	struct id copy;
	enum access access;          /* of the other side */
	enum peer_standing standing; /* the verdict on its certificate */
	uint64_t revocations;
	bool remembers; /* the other side's incarnation */
	int fd;
	enum err err;
	struct greeted greeted;
};

static struct side caller, callee;

static uint64_t get_era(void *side)
{
	return ((struct side *)side)->era;
}

static struct id get_copy(void *side)
{
	return ((struct side *)side)->copy;
}

static struct address get_address(void *side)
{
	(void)side;
	return (struct address){ .port = 0 };
}

static enum access get_access(void *side, uint64_t id, const char *name)
{
	(void)id, (void)name;
	return ((struct side *)side)->access;
}

static bool is_remembered(void *side, uint64_t id, const struct id *incarnation)
{
	(void)id, (void)incarnation;
	return ((struct side *)side)->remembers;
}

static enum peer_standing get_standing(void *side, uint64_t id,
                                       const struct certificate_summary *certificate)
{
	(void)id, (void)certificate;
	return ((struct side *)side)->standing;
}

static uint64_t get_revocations(void *side)
{
	return ((struct side *)side)->revocations;
}

static void reset_side(struct side *side, uint64_t id, struct tls *tls)
{
	*side = (struct side){ .era = 1, .access = ACCESS_GRANTED, .remembers = true };
	side->greeter = (struct greeter){
		.self = id,
		.incarnation = id_random(),
		.tls = tls,
		.secret = secret,
		.age_ms_max = PATIENCE_MS,
		.payload_max = 4096,
		.level = 1,
		.era = get_era,
		.copy = get_copy,
		.address = get_address,
		.access = get_access,
		.is_remembered = is_remembered,
		.context = side,
		.judge_certificate = get_standing,
		.revocations = get_revocations,
	};
}

static void reset_sides(void)
{
	reset_side(&caller, 1, tls_a);
	reset_side(&callee, 2, tls_b);
}

static void *accept_greeting(void *unused)
{
	callee.err = greeting_accept(&callee.greeter, callee.fd, deadline_in(PATIENCE_MS),
	                             &callee.greeted);
	return unused;
}

static void open_connection(const char *expected_name)
{
	int fds[2];
	pthread_t thread;
	CU_ASSERT_EQUAL_FATAL(
		socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, fds), 0);
	callee.fd = fds[1];
	CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, accept_greeting, NULL), 0);
	caller.err = greeting_open(&caller.greeter, fds[0], 2, expected_name,
	                           deadline_in(PATIENCE_MS), &caller.greeted);
	pthread_join(thread, NULL);
}

static void close_connection(void)
{
	if (caller.err == ERR_OK)
		greeted_finish(&caller.greeted);
	if (callee.err == ERR_OK)
		greeted_finish(&callee.greeted);
}

static void greet(const char *expected_name)
{
	open_connection(expected_name);
	close_connection();
}

/* Resets both sides afterwards. */
static void check_is_refused_by(const struct side *side)
{
	greet("b");
	CU_ASSERT_EQUAL(side->err, ERR_REFUSED);
	CU_ASSERT_NOT_EQUAL(caller.err, ERR_OK);
	reset_sides();
}

static void members_greet_each_other(void)
{
	reset_sides();
	greet("b");
	CU_ASSERT_EQUAL(caller.err, ERR_OK);
	CU_ASSERT_EQUAL(callee.err, ERR_OK);
	CU_ASSERT_EQUAL(callee.greeted.id, 1);
	CU_ASSERT_STRING_EQUAL(callee.greeted.name, "a");
}

static void client_certificate_is_refused_on_both_ends(void)
{
	reset_sides();
	caller.greeter.tls = client_tls_a;
	check_is_refused_by(&callee);
	callee.greeter.tls = client_tls_b;
	check_is_refused_by(&caller);
}

static void node_other_than_the_one_that_was_called_is_refused(void)
{
	reset_sides();
	greet("c");
	CU_ASSERT_EQUAL(caller.err, ERR_REFUSED);
	callee.greeter.self = 3;
	check_is_refused_by(&callee);
}

static void node_with_another_secret_is_refused(void)
{
	reset_sides();
	caller.greeter.secret = other_secret;
	check_is_refused_by(&callee);
}

static void node_without_access_is_refused_on_both_ends(void)
{
	static const enum access denials[] = { ACCESS_REFUSED, ACCESS_REMOVED };
	reset_sides();
	for (size_t i = 0; i < sizeof denials / sizeof *denials; i++) {
		callee.access = denials[i];
		check_is_refused_by(&callee);
		caller.access = denials[i];
		check_is_refused_by(&caller);
	}
}

static void revoked_node_is_refused_on_both_ends_and_told_if_that_is_certain(void)
{
	for (enum peer_standing standing = PEER_REFUSED; standing <= PEER_REVOKED; standing++) {
		reset_sides();
		callee.standing = standing;
		greet("b");
		CU_ASSERT_EQUAL(callee.err, ERR_REFUSED);
		CU_ASSERT_EQUAL(caller.greeted.is_revoked, standing == PEER_REVOKED);
		CU_ASSERT_FALSE(caller.greeted.is_forgetful);
		reset_sides();
		caller.standing = standing;
		check_is_refused_by(&caller);
	}
}

static void later_era_of_a_revoked_node_is_not_believed(void)
{
	reset_sides();
	caller.era = 2;
	callee.standing = PEER_REVOKED;
	greet("b");
	CU_ASSERT_EQUAL(callee.err, ERR_REFUSED);
	CU_ASSERT_EQUAL(callee.greeted.era_order, ERA_SAME);
}

static void open_connection_is_judged_again_after_a_revocation_or_while_provisional(void)
{
	reset_sides();
	caller.standing = PEER_PROVISIONAL;
	open_connection("b");
	CU_ASSERT_PTR_NULL(standing_review(&caller.greeter, &caller.greeted));
	caller.standing = callee.standing = PEER_REVOKED;
	CU_ASSERT_PTR_NOT_NULL(standing_review(&caller.greeter, &caller.greeted));
	CU_ASSERT_PTR_NULL(standing_review(&callee.greeter, &callee.greeted));
	callee.revocations++;
	CU_ASSERT_PTR_NOT_NULL(standing_review(&callee.greeter, &callee.greeted));
	close_connection();
}

static void reload_tls(struct tls *tls, struct test_authority *issuer)
{
	tls_replace(tls, test_authority_tls(issuer, IDENTITY_NODE, "b"));
}

static void open_connection_ends_with_its_authority(void)
{
	struct test_authority *other = test_authority_create();
	reset_sides();
	struct tls *tls = callee.greeter.tls = test_authority_tls(authority, IDENTITY_NODE, "b");
	open_connection("b");
	reload_tls(tls, authority);
	CU_ASSERT_PTR_NULL(standing_review(&callee.greeter, &callee.greeted));
	reload_tls(tls, other);
	CU_ASSERT_PTR_NOT_NULL(standing_review(&callee.greeter, &callee.greeted));
	close_connection();
	tls_destroy(tls);
	test_authority_destroy(other);
}

static void open_connection_outlasts_its_certificate(void)
{
	reset_sides();
	struct tls *tls = callee.greeter.tls = test_authority_tls(authority, IDENTITY_NODE, "b");
	open_connection("b");
	/* the signature is checked over the bytes as they came */
	X509_gmtime_adj(X509_getm_notAfter(callee.greeted.certificate.certificate), -1);
	reload_tls(tls, authority);
	CU_ASSERT_PTR_NULL(standing_review(&callee.greeter, &callee.greeted));
	close_connection();
	tls_destroy(tls);
}

static void node_with_another_state_folder_is_refused_on_both_ends(void)
{
	reset_sides();
	callee.remembers = false;
	check_is_refused_by(&callee);
	caller.remembers = false;
	check_is_refused_by(&caller);
}

static void node_of_another_era_or_of_a_copy_is_refused(void)
{
	reset_sides();
	callee.era = 2;
	check_is_refused_by(&callee);
	caller.era = 2;
	check_is_refused_by(&callee);
	caller.copy = id_random();
	check_is_refused_by(&callee);
}

static void caller_that_is_too_old_gets_no_verdict(void)
{
	reset_sides();
	callee.greeter.level_min = caller.greeter.level + 1;
	callee.remembers = false;
	greet("b");
	CHECK_EQUAL(callee.err, ERR_REFUSED);
	CU_ASSERT_TRUE(callee.greeted.is_too_old);
	CHECK_EQUAL(caller.err, ERR_CLOSED);
	CU_ASSERT_FALSE(caller.greeted.is_forgetful);
}

static void verdict_of_a_callee_that_is_too_old_is_ignored(void)
{
	reset_sides();
	caller.greeter.level_min = callee.greeter.level + 1;
	callee.remembers = false;
	greet("b");
	CHECK_EQUAL(caller.err, ERR_REFUSED);
	CU_ASSERT_TRUE(caller.greeted.is_too_old);
	CU_ASSERT_FALSE(caller.greeted.is_forgetful);
}

/* Otherwise old nodes that return after a recovery could form a second cluster. */
static void caller_that_is_too_old_still_learns_that_it_was_left_behind(void)
{
	reset_sides();
	callee.greeter.level_min = caller.greeter.level + 1;
	callee.era = 2;
	greet("b");
	CHECK_EQUAL(caller.greeted.era_order, ERA_LATER);
}

static void short_confirmation_has_no_level_and_no_era(void)
{
	struct confirmation read;
	struct buf packed;
	buf_init(&packed, LINK_PAYLOAD_EARLY_MAX);
	confirmation_pack(&(struct confirmation){ .level = 9, .era = 9 }, &packed);

	/* The verdict, the incarnation and an empty address; then the same up to `copy`. */
	static const size_t sizes[] = { 25, 85 };
	for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
		struct link_frame frame = { .kind = LINK_CONFIRM,
			                    .payload = packed.data,
			                    .size = sizes[i] };
		CHECK_EQUAL(confirmation_parse(&frame, &read), ERR_OK);
		CHECK_EQUAL(read.level, 0);
		CHECK_EQUAL(read.era, ERA_UNKNOWN);
	}
	buf_finish(&packed);
}

/* The keys of a connection depend on it, so that its frames cannot be replayed on another. */
static void each_hello_has_a_new_nonce(void)
{
	struct link_hello first = link_hello_make(1, 2), second = link_hello_make(1, 2);
	CU_ASSERT_NOT_EQUAL(memcmp(first.nonce, second.nonce, sizeof first.nonce), 0);
}

static void create_credentials(void)
{
	authority = test_authority_create();
	tls_a = test_authority_tls(authority, IDENTITY_NODE, "a");
	tls_b = test_authority_tls(authority, IDENTITY_NODE, "b");
	client_tls_a = test_authority_tls(authority, IDENTITY_CLIENT, "a");
	client_tls_b = test_authority_tls(authority, IDENTITY_CLIENT, "b");
	secret = secret_create("the secret of this test's cluster", 32);
	other_secret = secret_create("the secret of some other cluster", 32);
}

static void destroy_credentials(void)
{
	secret_destroy(secret);
	secret_destroy(other_secret);
	tls_destroy(tls_a);
	tls_destroy(tls_b);
	tls_destroy(client_tls_a);
	tls_destroy(client_tls_b);
	test_authority_destroy(authority);
}

TESTS_WITH("raft: peer_access", create_credentials, destroy_credentials,
           SAY(node_in_contact_admits_members_only), SAY(removed_node_is_never_admitted),
           SAY(id_of_a_member_is_bound_to_its_name),
           SAY(name_of_a_member_returns_only_under_a_higher_id),
           SAY(own_id_and_own_name_are_refused), SAY(members_greet_each_other),
           SAY(client_certificate_is_refused_on_both_ends),
           SAY(node_other_than_the_one_that_was_called_is_refused),
           SAY(node_with_another_secret_is_refused),
           SAY(node_without_access_is_refused_on_both_ends),
           SAY(revoked_node_is_refused_on_both_ends_and_told_if_that_is_certain),
           SAY(later_era_of_a_revoked_node_is_not_believed),
           SAY(open_connection_is_judged_again_after_a_revocation_or_while_provisional),
           SAY(open_connection_ends_with_its_authority),
           SAY(open_connection_outlasts_its_certificate),
           SAY(node_with_another_state_folder_is_refused_on_both_ends),
           SAY(node_of_another_era_or_of_a_copy_is_refused),
           SAY(caller_that_is_too_old_gets_no_verdict),
           SAY(verdict_of_a_callee_that_is_too_old_is_ignored),
           SAY(caller_that_is_too_old_still_learns_that_it_was_left_behind),
           SAY(short_confirmation_has_no_level_and_no_era), SAY(each_hello_has_a_new_nonce))
