#include "node/pin/pin_history.h"
#include "common/base/path.h"
#include "common/base/pin/pin_record.h"
#include <string.h>

struct id pin_history_digest(const struct secret *cluster_secret, const struct secret *pin)
{
	static const char purpose[] = "craton refused token PIN";
	uint8_t mac[SHA256_SIZE];
	struct id digest;

	hmac_sha256(cluster_secret->data, cluster_secret->size,
	            (struct bytes[]){ { purpose, sizeof purpose }, { pin->data, pin->size } }, 2,
	            mac);
	memcpy(digest.bytes, mac, ID_SIZE);
	return digest;
}

bool pin_history_has_refusal(const struct pin_history *history, const struct id *digest)
{
	for (size_t i = 0; i < PIN_HISTORY_SIZE; i++)
		if (secret_equal(history->refused[i].bytes, ID_SIZE, digest->bytes, ID_SIZE))
			return true;
	return false;
}

void pin_history_add_refusal(struct pin_history *history, const struct id *digest)
{
	if (pin_history_has_refusal(history, digest))
		return;
	memmove(history->refused + 1, history->refused,
	        sizeof history->refused - sizeof *history->refused);
	history->refused[0] = *digest;
}

void pin_history_note_login(struct pin_history *history, const struct id *digest)
{
	history->is_count_low = false;
	for (size_t i = 0; i < PIN_HISTORY_SIZE; i++)
		if (secret_equal(history->refused[i].bytes, ID_SIZE, digest->bytes, ID_SIZE))
			history->refused[i] = (struct id){ { 0 } };
}

void pin_history_forget_refusals(struct pin_history *history)
{
	memset(history->refused, 0, sizeof history->refused);
	history->is_count_low = false;
}

int pin_history_open(const char *state_folder, struct pin_history *out)
{
	struct path path = path_join(state_folder, PIN_HISTORY_FILE);
	memset(out, 0, sizeof *out);
	int fd = pin_record_open(path.text, out, &(size_t){ sizeof *out });
	return fd < 0 ? -1 : pin_record_reserve(fd, path.text, out, sizeof *out);
}

int pin_history_open_existing(const char *state_folder, struct pin_history *out)
{
	struct path path = path_join(state_folder, PIN_HISTORY_FILE);
	memset(out, 0, sizeof *out);
	return pin_record_open_existing(path.text, out, &(size_t){ sizeof *out });
}
