/* This node's TokenRecord, which tells the other members about its token. */
#include "common/base/array.h"
#include "common/base/revealing.h"
#include "node/health/health.h"
#include "node/proof/proof_private.h"
#include "common/messages/bytes.h"
#include "common/status/marks.h"
#include "common/token/choice.h"
#include "store/level.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FORMAT 1 /* the samples' format; changing it replaces the published samples */

struct samples {
	Craton__KeySample *list[SAMPLE_KINDS_MAX * SAMPLE_WAY_COUNT];
	size_t count;
};

static void digest_token(const struct node *node, uint8_t out[SHA256_SIZE])
{
	uint32_t format = FORMAT;
	struct bytes parts[] = {
		{ health_token_identity(node->health), SHA256_SIZE },
		{ &node->config->wishes.node_generated,
		  sizeof node->config->wishes.node_generated },
		{ &format, sizeof format },
	};
	sha256(parts, COUNT(parts), out);
}

static bool has_identity(const Craton__TokenRecord *record, const uint8_t identity[SHA256_SIZE])
{
	return record && record->identity.len == SHA256_SIZE &&
	       memcmp(record->identity.data, identity, SHA256_SIZE) == 0;
}

static void add_sample(struct samples *samples, Craton__KeySample *sample)
{
	if (samples->count < sizeof samples->list / sizeof(Craton__KeySample *))
		samples->list[samples->count++] = sample;
}

/* Chooses the sample keys for this node's record. Samples that are already in the record
 * `published` are kept, because the other members' test results refer to them. From `found`, the
 * latest survey of the token, only samples that the record lacks are added. `published` may be
 * NULL. */
static void choose_samples(const struct capabilities *found, const struct proof_member *published,
                           struct samples *out)
{
	for (size_t i = 0; published && i < published->record->n_samples; i++)
		add_sample(out, published->record->samples[i]);
	for (size_t i = 0; i < found->sample_count; i++) {
		const Craton__Object *object = found->samples[i]->object;
		size_t kind = sample_kind(object);
		if (capabilities_find(found, sample_kind_generation(kind)) &&
		    !(published && published->samples[kind][sample_way(object)]))
			add_sample(out, found->samples[i]);
	}
}

static void describe_token(const CK_TOKEN_INFO *info, char *out, size_t size)
{
	snprintf(out, size, "%.*s %u.%u", (int)token_text_size(info->model, sizeof info->model),
	         (const char *)info->model, info->firmwareVersion.major,
	         info->firmwareVersion.minor);
}

static const char *name_level(const struct node *node)
{
	const struct disclosure disclosure = { .flags = domain_disclosure_flags(node->domain) };
	enum domain_level level = domain_level(node->domain);
	if (level == DOMAIN_TRUSTED && disclosure_is_found(&disclosure) &&
	    directory_level(node->directory) >= REVEALING_LEVEL)
		return REVEALING_NAME;
	return domain_level_name(level);
}

/* Builds this node's record with these samples and refusals, and packs it into `out`. */
static enum err pack_record(const struct proofs *proofs, const uint8_t identity[SHA256_SIZE],
                            struct samples *samples, struct refusals *refusals, struct buf *out)
{
	struct node *node = proofs->node;
	const struct capabilities *capabilities = &node->capabilities;
	CK_TOKEN_INFO info = token_info(node->token);
	Craton__TokenRecord record = CRATON__TOKEN_RECORD__INIT;
	Craton__MechanismInfo **mechanisms = calloc(capabilities->count + 1,
	                                            sizeof(Craton__MechanismInfo *));
	uint8_t model[SHA256_SIZE];
	char description[64];
	if (!mechanisms)
		return ERR_NO_MEMORY;

	for (size_t i = 0; i < capabilities->count; i++)
		mechanisms[i] = &capabilities->list[i];
	sample_model(node->token, capabilities, model);
	describe_token(&info, description, sizeof description);

	record.identity = (ProtobufCBinaryData){ SHA256_SIZE, (uint8_t *)(uintptr_t)identity };
	/* The casts are safe, because packing only reads the fields. */
	record.domain = (ProtobufCBinaryData){ DOMAIN_ID_SIZE,
		                               (uint8_t *)(uintptr_t)domain_id(node->domain) };
	record.level = (char *)(uintptr_t)name_level(node);
	record.model = (ProtobufCBinaryData){ SHA256_SIZE, model };
	record.description = description;
	record.samples = samples->list;
	record.n_samples = samples->count;
	record.refusals = refusals->pointers;
	record.n_refusals = refusals->count;
	record.mechanisms = mechanisms;
	record.has_pair = domain_has_pair(node->domain);
	record.other_domains = proofs->other_domains;
	record.is_hardware = token_is_hardware(node->token);
	record.mark = mark_token_info(&info);
	record.n_mechanisms = capabilities->count;

	buf_reset(out);
	bool is_packed = wire_pack_into(&record.base, out);
	free(mechanisms);
	return is_packed ? ERR_OK : ERR_TOO_BIG;
}

enum err proof_record_update(struct proofs *proofs, const struct proof_view *view,
                             struct proof_member *self, struct buf *packed)
{
	uint8_t identity[SHA256_SIZE];
	struct samples samples = { .count = 0 };
	struct refusals *refusals = calloc(1, sizeof *refusals);
	if (!refusals)
		return ERR_NO_MEMORY;

	digest_token(proofs->node, identity);
	bool is_current = has_identity(self->record, identity);
	choose_samples(&proofs->node->capabilities, is_current ? self : NULL, &samples);
	if (is_current)
		proof_samples_list_refusals(proofs, view, self, refusals);

	enum err err = pack_record(proofs, identity, &samples, refusals, packed);
	free(refusals);
	if (err != ERR_OK)
		return err;

	Craton__TokenRecord *record = craton__token_record__unpack(NULL, packed->size,
	                                                           packed->data);
	if (record)
		proof_member_set(self, record);
	return record ? ERR_OK : ERR_NO_MEMORY;
}
