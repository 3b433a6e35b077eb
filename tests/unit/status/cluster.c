#include "tests/unit/status/cluster.h"
#include <stdlib.h>

struct test_cluster cluster;

static void reset_node(struct test_node *node, size_t index)
{
	static const char *const names[] = { "a", "b", "c", "d", "e" };
	char *name = TEXT(names[index]);
	node->answer = (struct view_answer){
		.name = name, .address = "host:7400", .is_listed = true, .status = &node->status
	};
	node->peer = (Craton__PeerStatus)CRATON__PEER_STATUS__INIT;
	node->record = (Craton__Member)CRATON__MEMBER__INIT;
	node->status = (Craton__Status)CRATON__STATUS__INIT;
	node->status.node = node->peer.name = node->record.name = name;
	node->status.version = node->peer.version = TEXT("0.6.0");
	node->status.role = TEXT(index ? "follower" : "leader");
	node->status.leader = TEXT("a");
	node->status.in_contact = node->peer.voter = node->peer.connected = true;
	node->status.level = node->status.level_known = 6;
	node->status.objects = 1;
	node->status.backup_ms = NOW_MS - DAY_MS;
	node->status.spares = cluster.spares;
	node->status.n_spares = 1;
	node->status.members = cluster.records;
	node->status.n_members = cluster.count;
	node->record.id = index + 1;
	node->record.stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	node->record.address = TEXT("host:7410");
	int64_t *numbers = node->vitals.numbers;
	numbers[VITAL_STATE] = NODE_SERVING;
	numbers[VITAL_HAS_MAJORITY] = 1;
	numbers[VITAL_MACHINE] = numbers[VITAL_KERNEL] = (int64_t)index + 1;
	numbers[VITAL_FAILED_AGO_S] = -1;
	numbers[VITAL_CONNECTIONS_MAX] = 100;
	numbers[VITAL_CERTIFICATE_S] = numbers[VITAL_AUTHORITY_S] = STATUS_NOTICE_S;
	numbers[VITAL_DISK_FREE] = numbers[VITAL_DISK_SIZE] = 1 << 30;
}

void cluster_reset(size_t count)
{
	view_finish(&cluster.view);
	cluster = (struct test_cluster){ .count = count,
		                         .spare = CRATON__SPARE_TOKEN__INIT,
		                         .spares = { &cluster.spare } };
	cluster.spare.name = TEXT("safe-1");
	cluster.spare.label = TEXT("spare");
	cluster.spare.serial = TEXT("11");
	cluster.spare.enrolled_ms = DAY_MS;
	cluster.spare.passed_ms = NOW_MS;
	for (size_t i = 0; i < sizeof cluster.nodes / sizeof *cluster.nodes; i++) {
		reset_node(&cluster.nodes[i], i);
		cluster.records[i] = &cluster.nodes[i].record;
	}
}

void cluster_stop(size_t index)
{
	struct test_node *node = &cluster.nodes[index];
	node->answer.status = NULL;
	node->answer.complaint = "no answer";
	node->peer.connected = false;
}

void cluster_isolate(size_t index)
{
	cluster.nodes[index].status.in_contact = false;
	cluster.nodes[index].vitals.numbers[VITAL_HAS_MAJORITY] = 0;
}

void cluster_make_standalone(void)
{
	static Craton__ClusterSetting layout, *settings[] = { &layout };
	layout = (Craton__ClusterSetting){ .name = TEXT("layout"), .value = TEXT("standalone") };

	for (size_t i = 0; i < cluster.count; i++) {
		cluster.nodes[i].status.settings = settings;
		cluster.nodes[i].status.n_settings = 1;
		cluster.nodes[i].vitals.numbers[VITAL_KERNEL] = 1;
	}
}

static void complete_node(struct test_node *node)
{
	node->peer.vitals = (ProtobufCBinaryData){ vitals_pack(&node->vitals, node->packed),
		                                   node->packed };
	node->peer.is_suspended = node->status.is_suspended;
	node->peer.duty = node->status.duty;
	node->status.vitals = node->peer.vitals;
	node->status.state =
		TEXT(node_state_name((enum node_state)node->vitals.numbers[VITAL_STATE]));
	node->status.peers = node->peers;
	node->status.n_peers = 0;
	for (struct test_node *other = cluster.nodes; other < cluster.nodes + cluster.count;
	     other++)
		if (other != node)
			node->peers[node->status.n_peers++] = &other->peer;
}

static const struct cluster_view *take_view(size_t asked, const char *file)
{
	struct view_answer answers[5];
	for (size_t i = 0; i < cluster.count; i++) {
		complete_node(&cluster.nodes[i]);
		answers[i] = cluster.nodes[i].answer;
	}
	view_finish(&cluster.view);
	if (!view_init(&cluster.view, answers, asked, NULL, file, NOW_MS))
		abort();
	return &cluster.view;
}

const struct cluster_view *cluster_view_listed(size_t listed)
{
	return take_view(listed, "admin.conf");
}

const struct cluster_view *cluster_view_page(void)
{
	return take_view(1, NULL);
}
