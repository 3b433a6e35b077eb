#include "tests/support/standin/replay_report.h"
#include "common/base/array.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A line of the report, or its first words, and the settings that give the stand-in the same
 * one. */
static const struct {
	const char *line, *settings;
} habits[] = {
	{ "token hardware 1", "hardware" },
	{ "requirement key-wrap missing", "rfc5649=0x210B,lacks=0x210B" },
	{ "requirement transport missing", "no-oaep-wrap" },
	{ "requirement level-trusted missing", "no-so-login" },
	{ "trait keeps_length 0x1", "exact-length" },
	{ "trait takes_clear_keys 0x0", "no-clear-secrets" },
	{ "trait unwraps_named_open 0x0", "unwrap-refuses=extractable" },
	{ "trait copies 0x0", "no-copy" },
	{ "trait unwraps_sensitive 0x0", "readable-keys" },
	{ "trait shares_objects 0x0", "own-objects" },
	{ "trait ec_public_value 0xd5a0db00", "ec-unwrap-wants=0xD5A0DB00" },
	{ "trait hides_secrets 0x1", "hidden-secrets" },
	{ "trait hides_private_keys 0x1", "hidden-private-keys" },
	{ "trait unwrap_needs_length 0x1", "unwrap-wants-length" },
	{ "trait extends_secrets 0x1", "unwrap-extends" },
	{ "trait public_keys 0x1", "only-true=private" },
	{ "trait public_keys 0x2", "public-only-false=private" },
	{ "trait refuses_recovery 0x1", "refuses=sign-recover+verify-recover" },
};

struct reading {
	struct replay_report *report;
	CK_MECHANISM_TYPE key_wrap;
	bool has_few_sessions;
};

static void add_settings(struct replay_report *report, const char *settings)
{
	size_t used = strlen(report->settings);
	snprintf(report->settings + used, sizeof report->settings - used, "%s,", settings);
}

/* The rest of the line after these words; NULL if it has others. */
static const char *skip_words(const char *line, const char *words)
{
	size_t size = strlen(words);
	return strncmp(line, words, size) == 0 && (line[size] == ' ' || !line[size])
	               ? line + size + (line[size] == ' ')
	               : NULL;
}

static unsigned long take_number(const char **at)
{
	char *end = NULL;
	unsigned long number = strtoul(*at, &end, 0);
	*at = end + (*end != '\0');
	return number;
}

/* The word's place in the list; `count` if it is not there. */
static uint8_t take_word(const char **at, const char *const words[], size_t count)
{
	uint8_t i = 0;
	while (i < count && !skip_words(*at, words[i]))
		i++;
	*at = i < count ? skip_words(*at, words[i]) : *at;
	return i;
}

static bool read_answer(struct replay_report *report, const char *at)
{
	static const char *const outcomes[] = { "refused",    "standard", "other",
		                                "not-judged", "own-key",  "crashed" };
	static const char *const parts[] = { "-", "same", "refused", "differ" };
	struct question_answer answer = { .id = 0 };
	at += strcspn(at, " "); /* the name */
	answer.id = take_number(&at);
	answer.outcome = take_word(&at, outcomes, COUNT(outcomes));
	answer.rv = (uint32_t)take_number(&at);
	answer.meaning = (uint32_t)take_number(&at);
	answer.parts = take_word(&at, parts, COUNT(parts));
	answer.parts_rv = (uint32_t)take_number(&at);
	if (answer.meaning == MEANING_OWN_IV && !strstr(report->settings, "own-iv"))
		add_settings(report, "own-iv");
	return answer.id && answer.outcome < COUNT(outcomes) && answer.parts < COUNT(parts) &&
	       question_answers_set(&report->answers, &answer) == ERR_OK;
}

static bool read_mechanism(struct replay_report *report, const char *at)
{
	if (report->mechanism_count == MECHANISMS_MAX)
		return false;
	struct mechanism *mechanism = &report->mechanisms[report->mechanism_count++];
	mechanism->type = take_number(&at);
	mechanism->info.ulMinKeySize = take_number(&at);
	mechanism->info.ulMaxKeySize = take_number(&at);
	mechanism->info.flags = take_number(&at);
	return true;
}

static bool read_unserved(struct replay_report *report, const char *at)
{
	if (report->unserved_count == COUNT(report->unserved))
		return false;
	report->unserved[report->unserved_count].why = take_number(&at);
	snprintf(report->unserved[report->unserved_count].name, sizeof report->unserved->name, "%s",
	         at);
	report->unserved_count += report->unserved[report->unserved_count].why != CKR_OK;
	return true;
}

static void read_token(struct replay_report *report, const char *line)
{
	const char *at = skip_words(line, "maker");
	if (at)
		snprintf(report->maker, sizeof report->maker, "%s", at);
	at = skip_words(line, "model");
	if (at)
		snprintf(report->model, sizeof report->model, "%s", at);
	at = skip_words(line, "firmware");
	for (size_t i = 0; at && i < COUNT(report->firmware); i++)
		report->firmware[i] = (unsigned)take_number(&at);
	at = skip_words(line, "flags");
	if (at && !(take_number(&at) & CKF_USER_PIN_INITIALIZED))
		add_settings(report, "no-pin-flag");
}

static void read_habit(struct reading *reading, const char *line)
{
	char text[32];
	for (size_t i = 0; i < COUNT(habits); i++)
		if (skip_words(line, habits[i].line))
			add_settings(reading->report, habits[i].settings);
	const char *at = skip_words(line, "trait key_wrap");
	if (at)
		reading->key_wrap = take_number(&at);
	reading->has_few_sessions |= skip_words(line, "requirement sessions limited") != NULL;
	at = skip_words(line, "sessions");
	if (at && reading->has_few_sessions) {
		snprintf(text, sizeof text, "sessions=%lu", take_number(&at));
		add_settings(reading->report, text);
	}
}

static bool read_line(struct reading *reading, const char *line)
{
	if (skip_words(line, "answer"))
		return read_answer(reading->report, skip_words(line, "answer"));
	if (skip_words(line, "mechanism"))
		return read_mechanism(reading->report, skip_words(line, "mechanism"));
	const char *unserved = skip_words(line, "key unserved");
	if (unserved)
		return read_unserved(reading->report, unserved);
	if (skip_words(line, "token"))
		read_token(reading->report, skip_words(line, "token"));
	read_habit(reading, line);
	return true;
}

/* Beside another number for RFC 5649, CKM_AES_KEY_WRAP_PAD is that too, or else is taken for PKCS#7
 * padding. */
static void add_wrap_numbers(const struct reading *reading)
{
	const struct question plain = { .mechanism = CKM_AES_KEY_WRAP_PAD,
		                        .use = CKF_WRAP,
		                        .key_type = CKK_AES };
	const struct question_answer *answer = question_answers_find(&reading->report->answers,
	                                                             question_id(&plain));
	const char *second = "";
	char text[64];
	if (!reading->key_wrap || reading->key_wrap == CKM_AES_KEY_WRAP_PAD)
		return;
	if (replay_report_find_mechanism(reading->report, CKM_AES_KEY_WRAP_PAD))
		second = answer && answer->outcome == OUTCOME_STANDARD ? "+0x210A"
		                                                       : ",pkcs7=0x210A";
	snprintf(text, sizeof text, "rfc5649=0x%lx%s", reading->key_wrap, second);
	add_settings(reading->report, text);
}

bool replay_report_read(const char *path, struct replay_report *out)
{
	char line[4096] = "";
	struct reading reading = { .report = out };
	memset(out, 0, sizeof *out);
	FILE *in = path ? fopen(path, "re") : NULL;
	bool is_read = in && fgets(line, sizeof line, in) &&
	               strcmp(line, "craton-token-report 1\n") == 0;
	add_settings(out, "tells-length");
	while (is_read && fgets(line, sizeof line, in)) {
		line[strcspn(line, "\n")] = '\0';
		is_read = read_line(&reading, line);
	}
	if (in)
		fclose(in);
	add_wrap_numbers(&reading);
	if (!is_read)
		fprintf(stderr,
		        "standin: CRATON_REPLAY names no report of `cratond domain check`; last "
		        "line read: %s\n",
		        line);
	return is_read;
}

void replay_report_finish(struct replay_report *report)
{
	question_answers_finish(&report->answers);
}

const struct mechanism *replay_report_find_mechanism(const struct replay_report *report,
                                                     CK_MECHANISM_TYPE type)
{
	for (size_t i = 0; i < report->mechanism_count; i++)
		if (report->mechanisms[i].type == type)
			return &report->mechanisms[i];
	return NULL;
}
