#include "tests/unit/cli/fake_backups.h"
#include "common/backup/file.h"
#include "common/base/path.h"
#include "tests/check.h"
#include <sys/mman.h>
#include <unistd.h>

#define OBJECTS 300

struct backup_node backup_nodes[2] = { { .name = "a" }, { .name = "b" } };

static const struct id cluster = { "fake" };
static struct path settings;

static void write_record(struct backup_writer *writer, Craton__BackupRecord__ContentCase content,
                         void *body)
{
	Craton__BackupRecord record = CRATON__BACKUP_RECORD__INIT;
	record.content_case = content;
	record.slot = body; /* a union */
	CU_ASSERT_EQUAL_FATAL(backup_writer_add(writer, &record, NULL), ERR_OK);
}

static void write_slot(struct backup_writer *writer, uint32_t stray_slot)
{
	Craton__BackupSlot slot = CRATON__BACKUP_SLOT__INIT;
	slot.slot = 7;
	slot.label = (char *)(uintptr_t)"payments";
	slot.state = (ProtobufCBinaryData){ 8, (uint8_t *)(uintptr_t)"anything" };
	write_record(writer, CRATON__BACKUP_RECORD__CONTENT_SLOT, &slot);
	for (int i = 0; i < OBJECTS; i++) {
		uint8_t packed[200];
		Craton__BackupObject body = CRATON__BACKUP_OBJECT__INIT;
		random_bytes(packed, sizeof packed);
		body.object = (ProtobufCBinaryData){ sizeof packed, packed };
		body.slot = stray_slot && i == OBJECTS - 1 ? stray_slot : 7;
		write_record(writer, CRATON__BACKUP_RECORD__CONTENT_OBJECT, &body);
	}
}

void fake_backups_take(struct backup_node *node)
{
	static const uint8_t domain[32] = { 0xd0 };
	uint8_t hash[SHA256_SIZE];
	struct backup_writer *writer = NULL;
	Craton__BackupHead head = CRATON__BACKUP_HEAD__INIT;
	int fd = memfd_create("backup", MFD_CLOEXEC);
	head.node = (char *)(uintptr_t)node->name;
	head.cluster = (ProtobufCBinaryData){ ID_SIZE, (uint8_t *)(uintptr_t)cluster.bytes };
	head.domain = (ProtobufCBinaryData){ sizeof domain, (uint8_t *)(uintptr_t)domain };
	head.taken_ms = node->has_clock ? clock_wall_ms() : FAKE_BACKUP_TAKEN_MS;
	head.era = node->era;
	head.objects = OBJECTS;
	head.slots = 1;
	head.is_checked = true;
	CU_ASSERT_EQUAL_FATAL(backup_writer_begin(fd, "backup", &head, &writer, NULL), ERR_OK);
	write_slot(writer, node->stray_slot);
	CU_ASSERT_EQUAL_FATAL(backup_writer_close(writer, hash, NULL), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(backup_writer_seal(writer, hash, NULL), ERR_OK);
	backup_writer_destroy(writer);
	node->size = (size_t)lseek(fd, 0, SEEK_END);
	free(node->data);
	node->data = malloc(node->size);
	CU_ASSERT_EQUAL_FATAL(pread(fd, node->data, node->size, 0), (ssize_t)node->size);
	close(fd);
}

static void set_fault(struct fake_call *call, Craton__Reply *reply, Craton__Fault fault,
                      const char *why)
{
	reply->fault = fault;
	reply->complaint = (char *)fake_bytes(call, why, strlen(why)).data;
}

static void reply_status(const struct backup_node *node, struct fake_call *call,
                         Craton__Reply *reply)
{
	reply->body_case = CRATON__REPLY__BODY_STATUS;
	reply->status = fake_alloc(call, sizeof *reply->status);
	craton__status__init(reply->status);
	reply->status->state = (char *)fake_bytes(call, "serving", 7).data;
	reply->status->role = reply->status->leader = (char *)fake_bytes(call, "follower", 8).data;
	reply->status->in_contact = !node->is_cut_off;
}

static void begin_backup(struct backup_node *node, struct fake_call *call,
                         const ProtobufCBinaryData *id, Craton__Reply *reply)
{
	if (node->fault != CRATON__FAULT__FAULT_NONE) {
		set_fault(call, reply, node->fault, "token out");
		return;
	}
	bool is_new = memcmp(id->data, node->id.bytes, ID_SIZE) != 0;
	if (is_new) {
		if (!node->is_taken)
			fake_backups_take(node);
		memcpy(node->id.bytes, id->data, ID_SIZE);
		node->begun++;
	}
	if (!is_new && node->finds_damage && deadline_passed(node->writes_until)) {
		node->id = (struct id){ { 0 } };
		set_fault(call, reply, CRATON__FAULT__FAULT_NOT_SERVING, "a row is damaged");
		return;
	}

	reply->body_case = CRATON__REPLY__BODY_BACKUP_STATE;
	reply->backup_state = fake_alloc(call, sizeof *reply->backup_state);
	craton__backup_state__init(reply->backup_state);

	if (!node->is_stalled)
		reply->backup_state->objects_written = ++node->objects_written;
	if (!is_new && deadline_passed(node->writes_until))
		reply->backup_state->size = node->size;
}

static void read_piece(struct backup_node *node, struct fake_call *call,
                       const Craton__BackupRead *request, Craton__Reply *reply)
{
	if (memcmp(request->id.data, node->id.bytes, ID_SIZE) != 0) {
		set_fault(call, reply, CRATON__FAULT__FAULT_UNKNOWN_OBJECT,
		          "there is no such backup here");
		return;
	}
	size_t left = node->size - request->offset, size = request->size < FAKE_BACKUP_PIECE_SIZE
	                                                           ? request->size
	                                                           : FAKE_BACKUP_PIECE_SIZE;
	if (size && node->cuts_after && node->pieces == node->cuts_after && !node->was_cut) {
		node->was_cut = true;
		if (node->forgets)
			node->id = (struct id){ { 0 } };
		node->is_down = node->goes_down;
		fake_connection_cut(call);
		return;
	}
	node->pieces += size != 0;
	reply->body_case = CRATON__REPLY__BODY_BACKUP_PIECE;
	reply->backup_piece = fake_alloc(call, sizeof *reply->backup_piece);
	craton__backup_piece__init(reply->backup_piece);
	reply->backup_piece->data = fake_bytes(call, node->data + request->offset,
	                                       size < left ? size : left);
}

static void end_backup(struct backup_node *node, const Craton__BackupEnd *request)
{
	if (*request->failure) {
		complaint_set(&node->failure, "%s", request->failure);
		return;
	}

	node->ended++;
	node->noted_ms = request->taken_ms;
	node->id = (struct id){ { 0 } };
	if (!request->is_complete)
		return;

	*node->failure.text = '\0';
	if (node->after_backup)
		node->after_backup();
}

static void answer_request(void *context, struct fake_call *call, const Craton__Request *request,
                           Craton__Reply *reply)
{
	struct backup_node *node = context;
	if (node->is_down) {
		fake_connection_cut(call);
	} else if (request->body_case == CRATON__REQUEST__BODY_STATUS) {
		reply_status(node, call, reply);
	} else if (request->body_case == CRATON__REQUEST__BODY_MEMBER_LIST) {
		set_fault(call, reply, CRATON__FAULT__FAULT_REFUSED, "no list");
	} else if (request->body_case == CRATON__REQUEST__BODY_BACKUP_BEGIN) {
		node->has_follower = request->backup_begin->is_follower;
		begin_backup(node, call, &request->backup_begin->id, reply);
	} else if (request->body_case == CRATON__REQUEST__BODY_BACKUP_READ) {
		read_piece(node, call, request->backup_read, reply);
	} else if (node->cannot_commit) {
		set_fault(call, reply, CRATON__FAULT__FAULT_NO_MAJORITY, "no majority");
	} else {
		CU_ASSERT_EQUAL_FATAL(request->body_case, CRATON__REQUEST__BODY_BACKUP_END);
		end_backup(node, request->backup_end);
		reply->body_case = CRATON__REPLY__BODY_DONE;
		reply->done = fake_alloc(call, sizeof *reply->done);
		craton__done__init(reply->done);
	}
}

void fake_backups_reset(void)
{
	for (int i = 0; i < 2; i++) {
		struct backup_node *node = &backup_nodes[i];
		*node = (struct backup_node){ .name = node->name,
			                      .node = node->node,
			                      .data = node->data };
	}
}

static struct path locate_socket(const struct backup_node *node)
{
	return path_format("%s/%s", path_parent(settings.text).text, node->name);
}

void fake_backups_start(const char *conf)
{
	FILE *file = fopen(conf, "we");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	settings = path_format("%s", conf);

	for (int i = 0; i < 2; i++) {
		struct backup_node *node = &backup_nodes[i];
		struct path socket = locate_socket(node);
		fprintf(file, "[member %s]\naddress = unix:%s\n", node->name, socket.text);
		node->node = fake_node_start(node->name, socket.text, answer_request, node);
	}

	fputs("[timeouts]\ncommand = 1s\n", file);
	CU_ASSERT_EQUAL(fclose(file), 0);
}

void fake_backups_stop(void)
{
	if (!backup_nodes[0].node)
		return;

	for (int i = 0; i < 2; i++) {
		struct backup_node *node = &backup_nodes[i];
		fake_node_stop(node->node);
		unlink(locate_socket(node).text);
		free(node->data);
		*node = (struct backup_node){ .name = node->name };
	}
	unlink(settings.text);
}
