#include "common/pki/refused_pin.h"
#include "common/base/file.h"
#include "common/base/text/format.h"
#include "common/base/text/shell_word.h"

/* The number of bytes of the token's hash in a record's name. */
#define TOKEN_HASH_SIZE 4

/* The PIN's hash has no salt, so several records of one PIN tell no more than a single one. */
struct path refused_pin_locate(const char *folder, const struct bytes *token, size_t count,
                               const struct secret *pin)
{
	uint8_t token_hash[SHA256_SIZE], pin_hash[SHA256_SIZE];
	sha256(token, count, token_hash);
	sha256(&(struct bytes){ pin->data, pin->size }, 1, pin_hash);

	struct path record = path_format("%s/refused-pin-%s-%02x", folder,
	                                 hex_format(token_hash, TOKEN_HASH_SIZE).text, pin_hash[0]);
	secret_wipe(pin_hash, sizeof pin_hash);
	return record;
}

enum err refused_pin_check(const struct path *record, const struct secret *pin,
                           struct complaint *complaint)
{
	if (!path_exists(*record))
		return ERR_OK;

	return complain(complaint, ERR_CONFIG,
	                "the PIN is wrong%s: it was refused before, and is not sent again so that "
	                "it does not lock. Correct the PIN, or if it is right now, run: rm %s",
	                secret_name_origin(pin).text, shell_word_quote(record->text).text);
}

bool refused_pin_save(const struct path *record)
{
	return file_write(record->text, "", 0, 0600) == ERR_OK;
}
