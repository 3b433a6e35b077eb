#include "store/transfer/audit_heads.h"
#include "store/audit/audit_trail.h"
#include "store/parts.h"
#include "store/transfer/refounding.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define NUMBER_MAX (INT64_MAX / 4) /* low enough that further records cannot overflow it */

static void add_head(struct audit_heads *out, Craton__AuditChain chain, uint64_t number,
                     const uint8_t hash[SHA256_SIZE])
{
	Craton__AuditHead *head = out->list[out->count] = &out->heads[out->count];
	craton__audit_head__init(head);
	head->chain = chain;
	head->number = number;
	head->hash = (ProtobufCBinaryData){ SHA256_SIZE,
		                            memcpy(out->hashes[out->count], hash, SHA256_SIZE) };
	out->count++;
}

enum err audit_heads_read(struct database *database, struct audit_heads *out)
{
	enum err err = ERR_OK;
	out->count = 0;
	for (Craton__AuditChain chain = 0; err == ERR_OK && chain < AUDIT_CHAIN_COUNT; chain++) {
		struct audit_chain found;
		err = audit_chain_read(database, chain, &found);
		if (err == ERR_OK && found.extent.last)
			add_head(out, chain, found.extent.last, found.extent.hash);
	}
	return err;
}

bool audit_heads_copy(const Craton__BackupHead *backup, struct audit_heads *out)
{
	out->count = 0;
	for (size_t i = 0; i < backup->n_audit_heads; i++) {
		const Craton__AuditHead *head = backup->audit_heads[i];
		bool is_in_order = i == 0 || head->chain > backup->audit_heads[i - 1]->chain;
		if (!audit_chain_name(head->chain) || !is_in_order || !head->number ||
		    head->number > NUMBER_MAX || head->hash.len != SHA256_SIZE)
			return false;
		add_head(out, head->chain, head->number, head->hash.data);
	}
	return true;
}

enum err audit_heads_write(struct directory *directory, const struct audit_heads *heads)
{
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < heads->count; i++)
		err = table_audit_anchor(directory, heads->list[i]);
	return err;
}

enum err audit_append_for_caller(struct directory *directory, const struct refounding *refounding,
                                 const Craton__AuditRecord *record)
{
	char client[AUDIT_WORD_SIZE], program[] = "cratond";
	snprintf(client, sizeof client, "uid:%" PRIu32, refounding->caller);

	Craton__AuditRecord complete = *record;
	complete.client = client;
	complete.program = program;
	complete.node = refounding->self->name;
	complete.time_ms = refounding->now_ms;
	return audit_append(directory, &complete);
}

enum err audit_record_era(struct directory *directory, const struct refounding *refounding)
{
	char restore[] = "cluster.restore", recover[] = "cluster.recover";
	Craton__AuditRecord record = CRATON__AUDIT_RECORD__INIT;
	struct audit_detail detail;
	enum err err = ERR_OK;

	record.action = refounding->backup_ms ? restore : recover;
	record.detail = detail.text;
	audit_begin_entry(directory, refounding->era);

	for (record.chain = 0; err == ERR_OK && record.chain < AUDIT_CHAIN_COUNT; record.chain++) {
		const struct audit_extent *extent = &directory->audit.chains[record.chain].extent;
		audit_detail_begin(&detail);
		audit_detail_add(&detail, "era=%" PRIu64 " last-index=%" PRIu64 " head=%" PRIu64,
		                 refounding->era, directory->state.applied, extent->last);
		audit_detail_add_hex(&detail, ":", extent->hash, SHA256_SIZE);
		if (refounding->cluster)
			audit_detail_add_hex(&detail, " copy=", refounding->cluster->bytes,
			                     ID_SIZE);
		err = audit_append_for_caller(directory, refounding, &record);
	}
	return err;
}
