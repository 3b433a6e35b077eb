#include "tools/cli/debug/redact.h"
#include "common/base/array.h"
#include "common/base/config/config_inside.h"
#include "common/base/config/config_value.h"
#include "common/base/escape.h"
#include "common/base/file.h"
#include "common/base/secret.h"
#include "common/base/text/shell_word.h"
#include <ctype.h>
#include <regex.h>
#include <stdlib.h>
#include <string.h>

#define SECRETS_MAX 1024
#define SECRET_SIZE_MIN 4
#define SECRET_SIZE_MAX 4096
/* a secret this short is replaced only as a whole word: it is part of many numbers */
#define WORD_SIZE_MAX 7
/* this much of a secret is recognised without its end, which a message may have cut */
#define PREFIX_SIZE 40

enum redact_form {
	/* of values */
	FORM_NUMBER,
	FORM_CHOICE,
	FORM_NAMES,
	FORM_ADDRESS,
	FORM_URI,
	FORM_SERIAL,
	FORM_PATH,
	FORM_FREE_TEXT,
	FORM_SECTION,
	FORM_KEY,
	/* in messages: the second group is removed */
	QUOTED_LINE,
	QUOTED_PIN,
	QUOTED_FILE,
	QUOTED_KEY,
	FORM_COUNT,
};

/* The node's table of settings is not linked into this program. tests/unit/cli/redact.c compares
 * these keys with both tables. */
static const struct {
	const char *keys; /* with a blank before and after each */
	const char *pattern;
} forms[FORM_COUNT] = {
	[FORM_NUMBER] = { " id connect command least most retries interval wait replay election "
	                  "heartbeat contact message_age snapshot_entries "
	                  "trailing_entries sessions keys answer_limit generate_limit "
	                  "restart_after wrap_mechanism unix_mode connections hello frame "
	                  "catch_up stop pin_check reclaim_after rsa_bits dsa_bits dh_bits "
	                  "frame_memory self_test check_interval ",
	                  "^(-?[0-9]{1,7} ?(ms|s|m|h)?|0x[0-9a-fA-F]{1,8}|auto)$" },
	[FORM_CHOICE] = { " mode syslog learn level parameter policy witness removable required "
	                  "check_results ",
	                  "^(yes|no|true|false|auto|off|enhanced|basic|error|warn|info|debug|none|"
	                  "bytes|own|host)$" },
	[FORM_NAMES] = { " name label users node_generated entry_point host device ",
	                 "^[A-Za-z_][A-Za-z0-9._-]{0,30}([, ]+[A-Za-z0-9._-]{1,31})*$" },
	[FORM_ADDRESS] = { " address listen tls advertise ",
	                   "^(unix:/[^ ]*|([][A-Za-z0-9._:%-]*:)?[0-9]{1,5}|off)$" },
	[FORM_URI] = { " uri ", "^pkcs11:((token|serial|model|manufacturer|slot-id|object|id|type)="
	                        "[^;?&=]*;?)*$" },
	[FORM_SERIAL] = { " slot ", "^[0-9a-f]{16}$" },
	[FORM_PATH] = { " authority certificate key state secret_file pin_file module unix file ",
	                "^([^=]*\\.(pem|crt|key|pin|secret|so|conf|log|sock)|/"
	                "(etc|run|var|usr|opt)/[^ =]*|([^ =]*/)?(socket|state)|stderr)$" },
	[FORM_FREE_TEXT] = { " value init_arguments ", "^$" },
	[FORM_SECTION] = { "", "^([a-z]{1,12}|(member|client|founder|mechanism|(resident-)?"
	                       "environment) "
	                       "+[A-Za-z0-9._-]{1,31}|offer [A-Za-z0-9._-]{1,37})$" },
	[FORM_KEY] = { "", "^[a-z_]{1,20}$" },
	[QUOTED_LINE] = { "", "(/[^:]*[^0-9:]:[0-9]+: |/[^ :]*:[0-9]+: |\\.conf:[0-9]+: |^[^ "
	                      ":]*:[0-9]+: )(.+)" },
	[QUOTED_PIN] = { "", "(pin-value=|[Pp]assword=|PIN=|PRIVATE KEY-----)(.+)" },
	[QUOTED_FILE] = { "", "(^|[ \"=])([^ \"=:]*/[^:]*|[^ \"=:]+): [^:]*: (No such file|File "
	                      "name too long)" },
	[QUOTED_KEY] = { "", "(^|[^A-Za-z0-9+])([A-Za-z0-9+]{40}[A-Za-z0-9+/=]*)" },
};

struct redactor {
	regex_t patterns[FORM_COUNT];
	size_t pattern_count;
	struct secret *secrets[SECRETS_MAX];
	size_t secret_count;
	bool has_failed;
};

struct redactor *redactor_create(void)
{
	struct redactor *redactor = calloc(1, sizeof *redactor);
	for (size_t i = 0; redactor && i < FORM_COUNT; i++) {
		if (regcomp(&redactor->patterns[i], forms[i].pattern, REG_EXTENDED) != 0) {
			redactor_destroy(redactor);
			return NULL;
		}
		redactor->pattern_count++;
	}
	return redactor;
}

void redactor_destroy(struct redactor *redactor)
{
	if (!redactor)
		return;
	for (size_t i = 0; i < redactor->pattern_count; i++)
		regfree(&redactor->patterns[i]);
	for (size_t i = 0; i < redactor->secret_count; i++)
		secret_destroy(redactor->secrets[i]);
	free(redactor);
}

bool redactor_has_failed(const struct redactor *redactor)
{
	return redactor->has_failed;
}

void redactor_add(struct redactor *redactor, const char *secret, size_t size)
{
	while (size && config_is_blank(secret[size - 1]))
		size--;
	if (size < SECRET_SIZE_MIN)
		return;
	struct secret *copy = redactor->secret_count < SECRETS_MAX ? secret_create(secret, size)
	                                                           : NULL;
	if (copy)
		redactor->secrets[redactor->secret_count++] = copy;
	else
		redactor->has_failed = true;
}

/* Not by secret_load, which refuses files of other users and those with a wrong mode. */
void redactor_add_file(struct redactor *redactor, const char *folder, const char *name)
{
	char *path = file_path(folder, name);
	struct buf text;
	buf_init(&text, SECRET_SIZE_MAX);
	if (path && file_read(path, &text) == ERR_OK)
		redactor_add(redactor, (const char *)text.data, text.size);
	buf_finish(&text);
	free(path);
}

/* ---- rule 1 */

const char *redact_list_keys(size_t form)
{
	return form <= FORM_FREE_TEXT ? forms[form].keys : NULL;
}

static bool has_form(const struct redactor *redactor, enum redact_form form, const char *text)
{
	return regexec(&redactor->patterns[form], text, 0, NULL, 0) == 0;
}

static bool is_harmless(const struct redactor *redactor, const char *folder, const char *key,
                        const char *value)
{
	char word[32];
	snprintf(word, sizeof word, " %.24s ", key);
	for (enum redact_form form = 0; form <= FORM_FREE_TEXT; form++)
		if (strstr(forms[form].keys, word))
			return has_form(redactor, form, value) ||
			       (form >= FORM_PATH && config_path_exists(folder, value));
	return false;
}

const char *redact_path(struct redactor *redactor, const char *path)
{
	if (has_form(redactor, FORM_PATH, path) || config_path_exists(".", path))
		return path;
	redactor_add(redactor, path, strlen(path));
	return REDACTED;
}

/* Without comment and quotes, in place. */
static char *trim_value(char *value)
{
	for (char *at = value; *at; at++)
		if (config_is_blank(at[0]) && (at[1] == '#' || at[1] == ';') &&
		    at > value + strspn(value, " \t"))
			at[1] = '\0';
	value = config_strip(value);
	size_t size = strlen(value);
	if (size < 2 || !strchr("\"'", value[0]) || value[size - 1] != value[0])
		return value;
	value[size - 1] = '\0';
	return value + 1;
}

static void copy_setting(struct redactor *redactor, const char *folder, const char *key,
                         const char *value, FILE *out)
{
	bool is_kept = is_harmless(redactor, folder, key, value);
	if (!is_kept)
		redactor_add(redactor, value, strlen(value));
	else if (strcmp(key, "pin_file") == 0 || strcmp(key, "secret_file") == 0)
		redactor_add_file(redactor, folder, value);
	fprintf(out, "%s = %s", key, is_kept ? value : REDACTED);
}

void redact_settings(struct redactor *redactor, const char *folder, const char *text, size_t size,
                     FILE *out)
{
	struct lines lines;
	struct line line;
	const char *wrong = lines_open(&lines, text, size);
	if (wrong)
		fprintf(out, "# not copied: %s\n", wrong);
	while (!wrong && lines_next(&lines, &line)) {
		if (line.kind == LINE_SECTION && has_form(redactor, FORM_SECTION, line.name))
			fprintf(out, "[%s]", line.name);
		else if (line.kind == LINE_KEY && has_form(redactor, FORM_KEY, line.name))
			copy_setting(redactor, folder, line.name, trim_value(line.value), out);
		else if (line.kind != LINE_EMPTY || line.wrong)
			fprintf(out, "# " REDACTED " %s",
			        line.wrong ? line.wrong : "unknown section or key");
		fprintf(out, "\n");
	}
	lines_close(&lines);
}

/* ---- rule 2 */

/* The number of bytes of the text that spell the secret's next character as an escape: \xNN,
 * $'\xNN' or \uNNNN. */
static size_t match_escape(const struct secret *secret, size_t *same, const char *text, size_t size)
{
	char raw[5] = "", hex[4 * 4 + 1], unicode[16];
	memcpy(raw, secret->data + *same, secret->size - *same < 4 ? secret->size - *same : 4);
	struct text_character character = escape_read_character(raw);
	raw[character.size] = '\0';
	escape_controls(hex, sizeof hex, raw);
	snprintf(unicode, sizeof unicode, "\\u%04x", (unsigned)character.code);
	struct shell_word word = shell_word_quote(raw);
	const char *const spellings[] = { hex, word.text, unicode };
	size_t matched = 0;
	for (size_t i = 0; !character.is_plain && !matched && i < COUNT(spellings); i++)
		if (strlen(spellings[i]) <= size &&
		    memcmp(text, spellings[i], strlen(spellings[i])) == 0)
			matched = strlen(spellings[i]);
	*same += matched ? character.size : 0;
	return matched;
}

/* The number of bytes at text[at] that belong to the secret. JSON, log lines and suggested commands
 * put backslashes and escapes into it. */
static size_t match_secret(const struct secret *secret, const char *text, size_t size, size_t at)
{
	size_t same = 0, end = at;
	for (; same < secret->size && end < size; end++) {
		bool may_be_escape = (text[end] == '\\' || text[end] == '$') &&
		                     (secret->data[same] < 0x20 || secret->data[same] >= 0x7f);
		size_t escape_size = may_be_escape
		                             ? match_escape(secret, &same, text + end, size - end)
		                             : 0;
		if (escape_size)
			end += escape_size - 1;
		else if ((uint8_t)text[end] == secret->data[same])
			same++;
		else if (text[end] != '\\' || !same)
			break;
	}
	if (same < secret->size)
		return same >= PREFIX_SIZE ? end - at : 0;
	bool is_within_word = (at && isalnum((uint8_t)text[at - 1])) ||
	                      (end < size && isalnum((uint8_t)text[end]));
	bool is_json_literal = at >= 2 && text[at - 2] == '"' && text[at - 1] == ':';
	return same <= WORD_SIZE_MAX && (is_within_word || is_json_literal) ? 0 : end - at;
}

void redact_secrets(const struct redactor *redactor, const char *text, size_t size, FILE *out)
{
	for (size_t at = 0, removed_until = 0; at < size; at++) {
		size_t longest = 0;
		for (size_t i = 0; i < redactor->secret_count; i++) {
			size_t same = match_secret(redactor->secrets[i], text, size, at);
			longest = same > longest ? same : longest;
		}
		if (at >= removed_until && longest)
			fputs(REDACTED, out);
		else if (at >= removed_until)
			fputc(text[at], out);
		removed_until = at + longest > removed_until ? at + longest : removed_until;
	}
}

/* ---- rule 3 */

/* Returns where the text goes on. A line that would grow beyond `size` is cut instead. */
static size_t remove_part(char *line, size_t size, size_t from, size_t to)
{
	size_t mark = sizeof REDACTED - 1, rest = strlen(line + to) + 1;
	if (from + mark + rest > size) {
		line[from] = '\0';
		return from;
	}
	memmove(line + from + mark, line + to, rest);
	memcpy(line + from, REDACTED, mark);
	return from + mark;
}

/* First, because a secret is not recognised once a pattern has removed a part of it. */
static void remove_secrets(const struct redactor *redactor, char *line, size_t size)
{
	char *text = NULL;
	size_t text_size;
	FILE *out = open_memstream(&text, &text_size);
	if (out) {
		redact_secrets(redactor, line, strlen(line), out);
		fclose(out);
	}
	snprintf(line, size, "%s", text ? text : "");
	free(text);
}

void redact_message(const struct redactor *redactor, char *line, size_t size)
{
	regmatch_t groups[3];
	remove_secrets(redactor, line, size);
	for (enum redact_form form = QUOTED_LINE; form < FORM_COUNT; form++)
		for (size_t at = 0; regexec(&redactor->patterns[form], line + at, 3, groups,
		                            at ? REG_NOTBOL : 0) == 0;)
			at = remove_part(line, size, at + (size_t)groups[2].rm_so,
			                 at + (size_t)groups[2].rm_eo);
}
