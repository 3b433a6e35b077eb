/* Another node's report, and the findings made of it; and an HTTP request's Host header. */
#include "common/base/escape.h"
#include "node/monitor/monitor_private.h"
#include "tests/fuzz/fuzz.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

static void check_finding(void *context, const struct cluster_finding *finding)
{
	(void)context;
	assert(*finding->text && *finding->remedy);
}

static void judge_report(struct peer_report *report)
{
	static Craton__PeerStatus peer = CRATON__PEER_STATUS__INIT, *peers[] = { &peer };
	static Craton__Status status = CRATON__STATUS__INIT;
	struct cluster_view view;
	peer.connected = peer.voter = true;
	peer.vitals = status.vitals = (ProtobufCBinaryData){ report->size, report->data };
	status.peers = peers;
	status.n_peers = 1;
	if (view_init(&view, &(struct view_answer){ .name = "a", .status = &status }, 1, NULL, NULL,
	              0)) {
		for (size_t i = 0; i < VITAL_TEXT_COUNT; i++)
			assert(escape_is_utf8(view.members[0].vitals.texts[i]) &&
			       escape_is_utf8(view.members[1].vitals.texts[i]));
		status_judge(&view, check_finding, NULL);
	}
	view_finish(&view);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct peer_report report = { .size = size < PEER_REPORT_MAX ? size : PEER_REPORT_MAX };
	if (size)
		memcpy(report.data, data, report.size);
	judge_report(&report);
	char *host = strndup((const char *)report.data, report.size);
	if (host)
		http_is_own_host(host);
	free(host);
	return 0;
}
