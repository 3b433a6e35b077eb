#include "tests/unit/store/approvers.h"
#include "store/level.h"
#include <assert.h>
#include <stdio.h>
#include <string.h>

struct world cluster;
const char *cluster_node;
uint32_t cluster_waiting;

static char *as_field(const char *text)
{
	return (char *)(uintptr_t)text;
}

Craton__CertificateInfo *holder_describe(struct holder holder, struct held_certificate *out)
{
	*out = (struct held_certificate){ .message = CRATON__CERTIFICATE_INFO__INIT };
	memcpy(out->key, &holder.key, sizeof holder.key);
	out->message.identity = as_field(holder.identity);
	out->message.key = (ProtobufCBinaryData){ holder.key ? SHA256_SIZE : 0, out->key };
	out->message.expires_ms = INT64_MAX;
	return &out->message;
}

void cluster_renew(void)
{
	cluster_end();
	world_begin_with_slot(&cluster);
	cluster_node = "a";
	bool is_done = world_setting(&cluster, SETTING_LEVEL, "4") == OUTCOME_DONE &&
	               cluster_change_approver(ALICE, CRATON__APPROVER_CHANGE__APPROVER_ADD,
	                                       "alice", ALICE) == OUTCOME_DONE &&
	               cluster_change_approver(ALICE, CRATON__APPROVER_CHANGE__APPROVER_ADD, "bob",
	                                       BOB) == OUTCOME_DONE &&
	               cluster_change_approver(ALICE, CRATON__APPROVER_CHANGE__APPROVER_ADD,
	                                       "carol", CAROL) == OUTCOME_DONE &&
	               cluster_set(ALICE, "approvals", "2") == OUTCOME_DONE;
	assert(is_done);
}

void cluster_end(void)
{
	if (cluster.directory)
		world_end(&cluster);
	cluster.directory = NULL;
}

enum outcome cluster_send(struct holder sender, const Craton__Event *event)
{
	Craton__EventSource source = CRATON__EVENT_SOURCE__INIT;
	Craton__Event sent = *event;
	struct held_certificate actor;
	struct request_record record;
	source.client = as_field(sender.identity);
	source.node = as_field(cluster_node);
	source.is_authenticated = true;
	source.is_local = !sender.key;
	sent.source = &source;
	sent.actor = sender.key ? holder_describe(sender, &actor) : NULL;
	enum outcome outcome = world_do(&cluster, &sent, &record);
	if (outcome == OUTCOME_WAITS)
		cluster_waiting = record.slot;
	return outcome;
}

enum outcome cluster_set(struct holder sender, const char *name, const char *value)
{
	Craton__SettingChanged change = CRATON__SETTING_CHANGED__INIT;
	change.name = as_field(name);
	change.value = (ProtobufCBinaryData){ strlen(value), (uint8_t *)as_field(value) };
	return cluster_send(sender, EVENT_WITH(SETTING_CHANGED, setting_changed, &change));
}

enum outcome cluster_change_approver(struct holder sender, Craton__ApproverChange change,
                                     const char *name, struct holder approver)
{
	Craton__ApproverSet set = CRATON__APPROVER_SET__INIT;
	Craton__Approver message = CRATON__APPROVER__INIT;
	struct held_certificate certificate;
	message.name = as_field(name);
	message.certificate = holder_describe(approver, &certificate);
	set.approver = &message;
	set.change = change;
	return cluster_send(sender, EVENT_WITH(APPROVER_SET, approver_set, &set));
}

enum outcome cluster_remove_slot(struct holder sender, uint32_t slot)
{
	Craton__SlotRemoved change = CRATON__SLOT_REMOVED__INIT;
	change.slot = slot;
	return cluster_send(sender, EVENT_WITH(SLOT_REMOVED, slot_removed, &change));
}

enum outcome cluster_revoke(struct holder sender, struct holder target)
{
	Craton__CertificatesRevoked change = CRATON__CERTIFICATES_REVOKED__INIT;
	struct held_certificate certificate;
	Craton__CertificateInfo *targets[] = { holder_describe(target, &certificate) };
	change.targets = targets;
	change.n_targets = 1;
	return cluster_send(sender,
	                    EVENT_WITH(CERTIFICATES_REVOKED, certificates_revoked, &change));
}

enum outcome cluster_record(struct holder sender, struct holder holder)
{
	struct held_certificate certificate;
	return cluster_send(sender, EVENT_WITH(CERTIFICATE_RECORDED, certificate_recorded,
	                                       holder_describe(holder, &certificate)));
}

const char *cluster_get_words(uint32_t id)
{
	static char words[SETTING_SIZE_MAX];
	Craton__Approvals *approvals = NULL;
	enum err err = approvals_read(cluster.directory, cluster.time_ms, &approvals);
	assert(err == ERR_OK);
	words[0] = '\0';
	for (size_t i = 0; i < approvals->n_acts; i++)
		if (approvals->acts[i]->id == id)
			snprintf(words, sizeof words, "%s", approvals->acts[i]->words);
	craton__approvals__free_unpacked(approvals, NULL);
	return words;
}

static enum outcome send_vote(struct holder sender, uint32_t id, bool is_withdrawn)
{
	Craton__ApprovalVote vote = CRATON__APPROVAL_VOTE__INIT;
	vote.id = id;
	vote.words = as_field(cluster_get_words(id));
	vote.is_withdrawn = is_withdrawn;
	return cluster_send(sender, EVENT_WITH(APPROVAL_VOTED, approval_voted, &vote));
}

enum outcome cluster_vote(struct holder sender, uint32_t id)
{
	return send_vote(sender, id, false);
}

enum outcome cluster_withdraw(struct holder sender, uint32_t id)
{
	return send_vote(sender, id, true);
}
