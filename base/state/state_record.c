#include "base/state/state_record.h"
#include "base/crypto/digest.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Tells clusters apart and reveals nothing of the secret. */
static void cluster_text(const struct secret *secret, char text[ID_TEXT_SIZE])
{
	struct id cluster;
	hkdf_sha256(secret->data, secret->size, NULL, 0, "craton cluster id", cluster.bytes, ID_SIZE);
	id_text(&cluster, text);
}

static void seal_text(const struct secret *secret, const char *text, size_t size, char seal[ID_TEXT_SIZE])
{
	uint8_t mac[SHA256_SIZE];
	struct id id;
	struct bytes parts[] = { { "craton state", sizeof "craton state" }, { text, size } };
	hmac_sha256(secret->data, secret->size, parts, 2, mac);
	memcpy(id.bytes, mac, ID_SIZE);
	id_text(&id, seal);
}

void state_record_encode(const struct state_record *record, const struct secret *secret, char text[STATE_RECORD_SIZE_MAX])
{
	char cluster[ID_TEXT_SIZE], incarnation[ID_TEXT_SIZE], seal[ID_TEXT_SIZE];
	cluster_text(secret, cluster);
	id_text(&record->incarnation, incarnation);
	int size = snprintf(text, STATE_RECORD_SIZE_MAX, "craton 1\nphase %s\nnode %" PRIu64 "\ncluster %s\nincarnation %s\n",
	                    record->is_complete ? "ready" : "making", record->node, cluster, incarnation);
	seal_text(secret, text, (size_t)size, seal);
	snprintf(text + size, STATE_RECORD_SIZE_MAX - (size_t)size, "seal %s\n", seal);
}

/* There is one way to write a record, so the text is right if the record gives it again. */
enum err state_record_decode(struct buf *text, const struct secret *secret, struct state_record *out)
{
	char phase[16], node[21], cluster[ID_TEXT_SIZE], incarnation[ID_TEXT_SIZE], expected[STATE_RECORD_SIZE_MAX];
	buf_add_u8(text, 0);
	if (text->failed || sscanf((const char *)text->data, "craton 1 phase %15s node %20[0-9] cluster %32s incarnation %32s", phase, node, cluster, incarnation) != 4)
		return ERR_MALFORMED;
	out->is_complete = strcmp(phase, "making") != 0;
	out->node = strtoull(node, NULL, 10);
	cluster_text(secret, expected);
	if (strcmp(cluster, expected) != 0)
		return ERR_REFUSED;
	if (!id_parse(&out->incarnation, incarnation))
		return ERR_MALFORMED;
	state_record_encode(out, secret, expected);
	return text->size == strlen(expected) + 1 && memcmp(text->data, expected, text->size) == 0 ? ERR_OK : ERR_MALFORMED;
}
