#include "common/base/pin/so_pin_record.h"
#include "common/base/file.h"
#include "common/base/text/format.h"
#include "common/base/text/shell_word.h"
#include <string.h>

/* The number of bytes of the token's hash in a record's name. */
#define TOKEN_HASH_SIZE 4

/* After one wrong PIN the record holds the mark of that PIN, or nothing. After two it holds this.
 */
#define SECOND_REFUSAL "twice"

struct path so_pin_record_locate(const char *state_folder, const char *settings_file,
                                 const struct bytes *token, size_t count)
{
	if (state_folder && path_exists(path_format("%s", state_folder)))
		return path_join(state_folder, SO_PIN_RECORD_FILE);

	uint8_t hash[SHA256_SIZE];
	sha256(token, count, hash);
	return path_format("%s/" SO_PIN_RECORD_FILE "-%s",
	                   pin_guard_choose_folder(settings_file).text,
	                   hex_format(hash, TOKEN_HASH_SIZE).text);
}

static struct hex_text mark_pin(const struct secret *pin)
{
	uint8_t hash[SHA256_SIZE];
	sha256(&(struct bytes){ pin->data, pin->size }, 1, hash);
	struct hex_text mark = hex_format(hash, 1);
	secret_wipe(hash, sizeof hash);
	return mark;
}

static bool has_content(const char *record, const char *content)
{
	struct buf text;
	buf_init(&text, sizeof SECOND_REFUSAL);
	bool is_equal = file_read(record, &text) == ERR_OK && text.size == strlen(content) &&
	                memcmp(text.data, content, text.size) == 0;
	buf_finish(&text);
	return is_equal;
}

enum err so_pin_record_check(const char *record, const struct secret *pin,
                             struct complaint *complaint)
{
	if (has_content(record, SECOND_REFUSAL))
		return complain(
			complaint, ERR_CONFIG,
			"the SO PIN was not tried: the token has refused two in a row, and "
			"some tokens erase themselves after the third. When you are sure of "
			"the PIN, run: rm %s",
			shell_word_quote(record).text);

	if (pin->origin && has_content(record, mark_pin(pin).text))
		return complain(
			complaint, ERR_CONFIG,
			"the SO PIN is wrong%s: it was refused before, and is not sent "
			"again, because some tokens erase themselves after a few wrong ones. "
			"Correct the PIN, or if it is correct, run: rm %s",
			secret_name_origin(pin).text, shell_word_quote(record).text);
	return ERR_OK;
}

void so_pin_record_update(const char *record, const struct secret *pin, enum pin_outcome outcome)
{
	bool exists = path_exists(path_format("%s", record));
	if (outcome == PIN_OUTCOME_ACCEPTED) {
		/* A record that stays holds back too much, and its message names the remedy. */
		if (exists)
			(void)file_unlink(record);
		return;
	}

	struct hex_text mark = { "" };
	if (outcome == PIN_OUTCOME_REFUSED && pin->origin)
		mark = mark_pin(pin);

	/* The command reports the failed login in any case. */
	const char *content = exists ? SECOND_REFUSAL : mark.text;
	(void)file_write(record, content, strlen(content), 0600);
}
