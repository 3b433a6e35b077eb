/* The state folder of a host that joins again. */
#include "tools/setup/former_state.h"
#include "common/base/file.h"
#include "common/base/state/state_folder.h"
#include "node/daemon/node_id.h"
#include "node/tls/tls_files.h"
#include "tests/check.h"
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static char parent[] = "/tmp/craton-test-XXXXXX";
static struct path state;
static struct node_config config;
static struct complaint complaint;

static void create_parent(void)
{
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(parent));
}

static int remove_path(const char *path, const struct stat *status, int type, struct FTW *walk)
{
	(void)status;
	(void)type;
	(void)walk;
	return remove(path);
}

static void remove_parent(void)
{
	CHECK_EQUAL(nftw(parent, remove_path, 8, FTW_DEPTH | FTW_PHYS), 0);
}

static void give_id(uint64_t id)
{
	CHECK_EQUAL(file_make_folder(state.text, 0700), ERR_OK);
	CHECK_EQUAL(node_id_keep(&config, id, &complaint), ERR_OK);
}

/* The former member has the id 2. */
static void create_member(const char *folder)
{
	state = path_join(parent, folder);
	config = (struct node_config){ .name = "b", .state_folder = state.text };
	give_id(2);
}

static uint64_t read_id(struct path folder)
{
	struct state_ids ids = { 0 };
	CHECK_EQUAL(state_folder_ids(folder.text, "b", &ids, &complaint), ERR_OK);
	return ids.given;
}

static void begin_rejoin(void)
{
	CHECK_EQUAL(former_state_begin_rejoin(&config, &complaint), ERR_OK);
}

static void repeated_rejoin_keeps_the_state_of_the_new_member(void)
{
	create_member("repeated");
	begin_rejoin();
	CU_ASSERT_FALSE(config.has_joined);

	give_id(5);
	begin_rejoin();
	CHECK_EQUAL(read_id(state), 5);
	CHECK_EQUAL(read_id(former_state_find(&config)), 2);
}

static void later_rejoin_keeps_both_former_states(void)
{
	create_member("later [*]");
	begin_rejoin();
	struct path first = former_state_find(&config);
	give_id(5);
	former_state_end_rejoin(&config);

	begin_rejoin();
	CHECK_EQUAL(read_id(first), 2);
	CHECK_EQUAL(read_id(former_state_find(&config)), 5);
}

static void rejoin_goes_on_after_a_kill_before_the_rename(void)
{
	create_member("killed");
	begin_rejoin();
	CHECK_EQUAL(rename(former_state_find(&config).text, state.text), 0);
	config.has_joined = true;

	begin_rejoin();
	CHECK_EQUAL(read_id(state), 0);
}

static void removed_member_is_set_aside_despite_an_unfinished_rejoin(void)
{
	create_member("removed");
	begin_rejoin();
	give_id(5);
	node_id_note_removed(&config, true);

	begin_rejoin();
	CHECK_EQUAL(read_id(former_state_find(&config)), 5);
}

static void state_of_a_running_node_stays(void)
{
	struct state_folder *folder = NULL;
	create_member("running");
	CHECK_EQUAL(state_folder_lock(state.text, &folder, &complaint), ERR_OK);

	CHECK_EQUAL(former_state_begin_rejoin(&config, &complaint), ERR_BUSY);
	CHECK_EQUAL(read_id(state), 2);
	state_folder_unlock(folder);
}

static void converted_state_stays_until_another_node_has_joined(void)
{
	create_member("converted");
	CHECK_EQUAL(file_make_folder(path_join(state.text, "replaced-7").text, 0700), ERR_OK);
	CHECK_EQUAL(former_state_begin_rejoin(&config, &complaint), ERR_CONFIG);
	CHECK_EQUAL(read_id(state), 2);

	CHECK_EQUAL(file_write(path_join(state.text, "acquaintances").text, "", 0, 0600), ERR_OK);
	begin_rejoin();
	CHECK_EQUAL(read_id(former_state_find(&config)), 2);
}

/* Only root can give the folder to another user. */
static void node_keeps_its_user(void)
{
	struct stat folder;
	uid_t user = geteuid() == 0 ? 4321 : geteuid();
	create_member("owned");
	CHECK_EQUAL(chown(state.text, user, (gid_t)-1), 0);

	begin_rejoin();
	give_id(5);
	CHECK_EQUAL(stat(state.text, &folder), 0);
	CHECK_EQUAL(folder.st_uid, user);
}

static void renewed_certificate_is_in_both_states(void)
{
	create_member("renewed");
	struct path file = tls_files_locate(&config, TLS_FILE_CERTIFICATE);
	CHECK_EQUAL(file_make_folder(path_parent(file.text).text, 0700), ERR_OK);
	CHECK_EQUAL(file_write(file.text, "x", 1, 0600), ERR_OK);
	begin_rejoin();

	for (int run = 0; run < 2; run++)
		CHECK_EQUAL(former_state_copy_tls(&config, &complaint), ERR_OK);
	CU_ASSERT_TRUE(path_exists(file));
	CU_ASSERT_TRUE(path_exists(path_join(former_state_find(&config).text, "tls/node.pem")));
}

TESTS_WITH("node: former_state", create_parent, remove_parent,
           SAY(repeated_rejoin_keeps_the_state_of_the_new_member),
           SAY(later_rejoin_keeps_both_former_states),
           SAY(rejoin_goes_on_after_a_kill_before_the_rename),
           SAY(removed_member_is_set_aside_despite_an_unfinished_rejoin),
           SAY(converted_state_stays_until_another_node_has_joined), SAY(node_keeps_its_user),
           SAY(state_of_a_running_node_stays), SAY(renewed_certificate_is_in_both_states))
