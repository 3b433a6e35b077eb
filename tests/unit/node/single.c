/* One node as it really runs, consensus and all, in one process: found, stopped, started again, with what it had. */
#include "common/base/file.h"
#include "node/reconcile/founding.h"
#include "node/daemon/lifecycle.h"
#include "node/login/guess.h"
#include "tests/support/hello.h"
#include "tests/unit/node/house.h"
#include "common/wire/transport/call.h"
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct node_house house;

/* A new cluster for each case, with one slot. */
static void begin(void)
{
	struct talk talk;
	house_stop(&house);
	house_forget_cluster(&house);
	house_start(&house, true);
	talk_begin(&talk, &house, 0);
	talk_create_slot(&talk, "first");
}

static void restart(void)
{
	house_stop(&house);
	house_start(&house, true);
}

static struct id read_cluster_id(void)
{
	struct id cluster;
	CU_ASSERT_TRUE_FATAL(directory_cluster_id(house.node->directory, &cluster));
	return cluster;
}

static struct channel *connected(void)
{
	struct address address = { .is_unix = true };
	struct channel *channel = NULL;
	Craton__HelloReply *hello = NULL;
	snprintf(address.host, sizeof address.host, "%s", house_file(&house, "socket"));
	CU_ASSERT_EQUAL_FATAL(channel_connect(&address, NULL, NULL, deadline_in(PATIENCE_MS), &channel), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(call_hello(channel, "test", deadline_in(PATIENCE_MS), &hello), ERR_OK);
	craton__hello_reply__free_unpacked(hello, NULL);
	return channel;
}

static void it_founds_its_cluster_once(void)
{
	begin();
	struct id first = read_cluster_id();
	restart();
	struct id second = read_cluster_id();
	CU_ASSERT_TRUE(id_equal(&first, &second));
}

static void what_it_acknowledged_is_there_after_a_restart(void)
{
	struct talk talk;
	begin();
	talk_begin(&talk, &house, 0);
	uint32_t slot = talk_create_slot(&talk, "kept");
	CU_ASSERT_EQUAL(talk_login(&talk, CRATON__ROLE__ROLE_USER, "wrong"), CKR_PIN_INCORRECT);
	restart();
	talk_begin(&talk, &house, slot);
	struct slot_record record;
	struct guess_state guesses;
	CU_ASSERT_EQUAL_FATAL(consensus_barrier(house.node->consensus, deadline_in(PATIENCE_MS), &(uint64_t){ 0 }), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(directory_slot(house.node->directory, slot, &record), ERR_OK);
	CU_ASSERT_STRING_EQUAL(record.label, "kept");
	CU_ASSERT_EQUAL(guess_state(house.node, &talk.client.identity, slot, CRATON__ROLE__ROLE_USER, &guesses), ERR_OK);
	CU_ASSERT_EQUAL(guesses.failures, 1);
	CU_ASSERT_EQUAL(talk_login(&talk, CRATON__ROLE__ROLE_USER, USER_PIN), CKR_OK);
}

/* The reply says which index its answer is as of; a change has one at or above its own. */
static void a_reply_carries_the_applied_index(void)
{
	struct talk talk;
	begin();
	talk_begin(&talk, &house, 0);
	uint64_t before = consensus_applied(house.node->consensus);
	talk_create_slot(&talk, "indexed");
	struct channel *channel = connected();
	Craton__SlotListRequest body = CRATON__SLOT_LIST_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Reply *reply = NULL;
	request.body_case = CRATON__REQUEST__BODY_SLOT_LIST;
	request.slot_list = &body;
	request.index_min = before + 1;
	CU_ASSERT_EQUAL_FATAL(call(channel, &request, PATIENCE_MS, deadline_in(PATIENCE_MS), &reply), ERR_OK);
	CU_ASSERT_EQUAL(reply->fault, CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_TRUE(reply->index > before);
	CU_ASSERT_EQUAL(reply->slot_list->n_list, 2);
	reply_free(reply);
	channel_close(channel);
}

static enum err start_again(struct complaint *complaint)
{
	struct node *node = NULL;
	enum err err = node_open(&house.config, &node, complaint);
	if (err == ERR_OK)
		err = node_start(node, complaint);
	node_close(node);
	return err;
}

static void refused(const char *file, const char *why)
{
	struct complaint complaint = { "" };
	enum err err = start_again(&complaint);
	CU_ASSERT_EQUAL(err, ERR_DAMAGED);
	if (err != ERR_DAMAGED)
		printf("\n    %s %s: %s: %s", file, why, err_name(err), complaint.text);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, house.folder));
	CU_ASSERT_PTR_NULL(strchr(complaint.text, '\n'));
}

static void check_starts_with_its_slot(void)
{
	struct slot_record *slots;
	size_t count;
	house_start(&house, true);
	CU_ASSERT_EQUAL_FATAL(directory_slots(house.node->directory, &slots, &count), ERR_OK);
	CU_ASSERT_EQUAL(count, 1);
	free(slots);
}

/* One file at a time, which is accepted again once it is put back. */
static void damage(const char *file, void (*deed)(const char *path))
{
	struct buf whole;
	buf_init(&whole, 64u << 20);
	begin();
	house_stop(&house);
	CU_ASSERT_EQUAL_FATAL(file_read(house_file(&house, file), &whole), ERR_OK);
	deed(house_file(&house, file));
	refused(file, "damaged");
	CU_ASSERT_EQUAL(file_write(house_file(&house, file), whole.data, whole.size, 0600), ERR_OK);
	buf_finish(&whole);
	check_starts_with_its_slot();
}

static void remove_it(const char *path)
{
	CU_ASSERT_EQUAL(unlink(path), 0);
}

static void shorten_it(const char *path)
{
	CU_ASSERT_EQUAL(truncate(path, 4096), 0);
}

static void flip_it(const char *path)
{
	uint8_t bytes[1 << 16];
	int fd = open(path, O_RDWR | O_CLOEXEC);
	CU_ASSERT_TRUE_FATAL(fd >= 0);
	ssize_t size = pread(fd, bytes, sizeof bytes, 0);
	CU_ASSERT_TRUE_FATAL(size > 8192);
	for (ssize_t i = 4096; i < size; i += 512)
		bytes[i] ^= 1;
	CU_ASSERT_EQUAL(pwrite(fd, bytes, (size_t)size, 0), size);
	close(fd);
}

static void a_log_that_is_gone_is_refused(void)
{
	damage("state/log.db", remove_it);
}

static void a_log_that_is_shorter_is_refused(void)
{
	damage("state/log.db", shorten_it);
}

static void a_log_whose_bytes_were_changed_is_refused(void)
{
	damage("state/log.db", flip_it);
}

static void check_rebuilt(void (*spoil)(const char *path))
{
	begin();
	uint64_t repairs = damage_get_disk(&house.node->damage).repairs;
	house_stop(&house);
	spoil(house_file(&house, "state/directory.db"));
	check_starts_with_its_slot();
	CU_ASSERT_EQUAL(damage_get_disk(&house.node->damage).repairs, repairs + 1);
}

static void a_directory_that_is_gone_is_rebuilt(void)
{
	check_rebuilt(remove_it);
}

static void a_directory_whose_bytes_were_changed_is_rebuilt(void)
{
	check_rebuilt(flip_it);
}

static void setting_refused(const char *setting)
{
	struct complaint complaint = { "" };
	CU_ASSERT_EQUAL(start_again(&complaint), ERR_CONFIG);
	if (!strstr(complaint.text, setting) || strstr(complaint.text, "altered"))
		printf("\n    \"%s\" does not name %s", complaint.text, setting);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, setting));
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, house.folder));
	CU_ASSERT_PTR_NULL(strstr(complaint.text, "altered"));
	CU_ASSERT_PTR_NULL(strstr(complaint.text, "can't start with this state folder"));
}

/* Else an operator would empty a folder with which nothing is wrong. */
static void a_wrong_setting_is_not_taken_for_damage(void)
{
	begin();
	house_stop(&house);
	house_write(&house, "secret", "ff112233445566778899aabbccddeeff00112233445566778899aabbccddeeff\n", 0600);
	setting_refused("[raft] secret_file");
	house_mend(&house);
	house.config.id++;
	setting_refused("[node] state");
	house.config.id--;
	check_starts_with_its_slot();
}

static void set_up(void)
{
	house_prepare(&house);
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node single", set_up, tear_down, SAY(it_founds_its_cluster_once), SAY(what_it_acknowledged_is_there_after_a_restart),
      SAY(a_reply_carries_the_applied_index), SAY(a_log_that_is_gone_is_refused), SAY(a_log_that_is_shorter_is_refused),
      SAY(a_log_whose_bytes_were_changed_is_refused), SAY(a_directory_that_is_gone_is_rebuilt),
      SAY(a_directory_whose_bytes_were_changed_is_rebuilt), SAY(a_wrong_setting_is_not_taken_for_damage))
