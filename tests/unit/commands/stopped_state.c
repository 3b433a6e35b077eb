/* The records that `cratond recover` and `cratond domain replace` need in a node's state. */
#include "node/last_run.h"
#include "store/setting_types.h"
#include "tests/check.h"
#include "tests/unit/commands/scratch.h"
#include "tools/commands/replace/replace_private.h"

enum { OWN_ID = 1, OTHER_ID };

static Craton__Member member = CRATON__MEMBER__INIT;
static size_t domain_size;

/* ---- The replaced functions present a state with `member` and a domain id of `domain_size`. */

__typeof__(state_folder_compare) __wrap_state_folder_compare;
enum err __wrap_state_folder_compare(const struct state_folder *folder,
                                     const struct state_owner *owner, struct complaint *complaint)
{
	(void)folder, (void)owner, (void)complaint;
	return ERR_OK;
}

__typeof__(directory_copy) __wrap_directory_copy;
enum err __wrap_directory_copy(const char *from, const char *to, struct complaint *complaint)
{
	(void)from, (void)to, (void)complaint;
	return ERR_OK;
}

__typeof__(refound_open) __wrap_refound_open;
enum err __wrap_refound_open(struct refound *refound)
{
	return directory_open(".", refound->secret, true, &refound->directory, &refound->complaint);
}

__typeof__(consensus_replay) __wrap_consensus_replay;
enum err __wrap_consensus_replay(const char *folder, uint64_t self, const struct secret *secret,
                                 const struct machine_ops *ops, void *machine,
                                 struct consensus_past *out, struct complaint *complaint)
{
	(void)folder, (void)self, (void)secret, (void)ops, (void)machine, (void)out,
		(void)complaint;
	return ERR_OK;
}

__typeof__(members_read) __wrap_members_read;
enum err __wrap_members_read(struct directory *directory, struct members *out)
{
	static Craton__MemberRecord record = { .member = &member };
	static Craton__MemberRecord *list[] = { &record };
	(void)directory;
	*out = (struct members){ .list = list, .count = 1 };
	return ERR_OK;
}

__typeof__(directory_setting) __wrap_directory_setting;
enum err __wrap_directory_setting(struct directory *directory, const char *name, struct buf *out)
{
	static const uint8_t id[DOMAIN_ID_SIZE] = { 1 };
	(void)directory;
	if (!domain_size || strcmp(name, SETTING_DOMAIN) != 0)
		return ERR_NOT_FOUND;

	buf_add(out, id, domain_size);
	return ERR_OK;
}

/* ---- The cases */

static enum err read_state(uint64_t id, Craton__MemberStage stage, size_t size)
{
	static const uint8_t key[32] = { 1 };
	struct node_config config = { .id = OWN_ID, .name = "a", .state_folder = "state" };
	struct replace_task task = { .config = &config };
	struct refound *refound = &task.recovery.refound;
	task.complaint = &refound->complaint;
	refound->config = &config;
	refound->secret = secret_create(key, sizeof key);

	scratch_begin();
	scratch_write("state/node", "owner");
	member.id = id;
	member.stage = stage;
	domain_size = size;

	enum err err = replace_read_state(&task);
	scratch_complaint = refound->complaint;

	last_run_close(task.last_run);
	free(task.recovery.members);
	directory_close(refound->directory);
	secret_destroy(refound->secret);
	return err;
}

static void state_of_an_admitted_member_is_accepted(void)
{
	CHECK_EQUAL(read_state(OWN_ID, CRATON__MEMBER_STAGE__MEMBER_ADMITTED, DOMAIN_ID_SIZE),
	            ERR_OK);
}

static void state_without_the_node_is_refused(void)
{
	CHECK_EQUAL(read_state(OTHER_ID, CRATON__MEMBER_STAGE__MEMBER_ADMITTED, DOMAIN_ID_SIZE),
	            ERR_CONFIG);
	scratch_check_complaint("has no record of this node");
}

static void state_of_a_removed_member_is_refused(void)
{
	CHECK_EQUAL(read_state(OWN_ID, CRATON__MEMBER_STAGE__MEMBER_REMOVED, DOMAIN_ID_SIZE),
	            ERR_REFUSED);
	scratch_check_complaint("may lack what the others did");
}

static void state_without_a_domain_is_refused(void)
{
	CHECK_EQUAL(read_state(OWN_ID, CRATON__MEMBER_STAGE__MEMBER_ADMITTED, 0), ERR_CONFIG);
	scratch_check_complaint("names no domain");
}

TESTS_WITH("commands: stopped_state", NULL, scratch_end,
           SAY(state_of_an_admitted_member_is_accepted), SAY(state_of_a_removed_member_is_refused),
           SAY(state_without_a_domain_is_refused), SAY(state_without_the_node_is_refused))
