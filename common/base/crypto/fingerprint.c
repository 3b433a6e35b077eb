#include "common/base/crypto/fingerprint.h"
#include "common/base/text/blank.h"
#include "common/base/terminal/prompt.h"
#include "common/base/secret.h"
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define TRIES 3
#define TEXT_SIZE 128

enum err fingerprint_parse(const char *text, struct fingerprint *out, struct complaint *complaint)
{
	static const char digits[] = "0123456789abcdef";
	*out = (struct fingerprint){ .count = 0 };
	for (const char *at = text; *at; at++) {
		const char *digit = strchr(digits, tolower((unsigned char)*at));
		size_t blank = blank_measure(at, strnlen(at, 3));
		if (blank)
			at += blank - 1;
		if (blank || *at == ':')
			continue;
		if (!digit)
			return complain(
				complaint, ERR_CONFIG,
				"the fingerprint has a character that is no hexadecimal digit: %c",
				isprint((unsigned char)*at) ? *at : '?');
		if (out->count == FINGERPRINT_DIGITS_MAX)
			return complain(complaint, ERR_CONFIG,
			                "the fingerprint has more than %d digits",
			                FINGERPRINT_DIGITS_MAX);
		out->digits[out->count++] = (uint8_t)(digit - digits);
	}
	if (out->count < FINGERPRINT_DIGITS_MIN)
		return complain(complaint, ERR_CONFIG,
		                "the fingerprint has only %zu digits; give at least the first %d",
		                out->count, FINGERPRINT_DIGITS_MIN);
	return ERR_OK;
}

bool fingerprint_matches(const struct fingerprint *fingerprint, const uint8_t *hash, size_t size)
{
	uint8_t digits[FINGERPRINT_DIGITS_MAX];
	if (2 * size != sizeof digits || fingerprint->count < FINGERPRINT_DIGITS_MIN)
		return false;
	for (size_t i = 0; i < size; i++) {
		digits[2 * i] = hash[i] >> 4;
		digits[2 * i + 1] = hash[i] & 15;
	}
	return secret_equal(digits, fingerprint->count, fingerprint->digits, fingerprint->count);
}

static enum err check_text(const char *text, int digits_min, const char *name, const uint8_t *hash,
                           size_t size, struct complaint *complaint)
{
	struct fingerprint fingerprint;
	enum err err = fingerprint_parse(text, &fingerprint, complaint);
	if (err != ERR_OK)
		return err;
	if (!fingerprint_matches(&fingerprint, hash, size))
		return complain(complaint, ERR_REFUSED,
		                "this is not the fingerprint of the key that came from %s: if it "
		                "is what %s shows, another host answers at "
		                "its address; nothing was given to it",
		                name, name);
	if (fingerprint.count < (size_t)digits_min)
		return complain(complaint, ERR_REFUSED,
		                "the fingerprint has only %zu digits; give at least the first %d",
		                fingerprint.count, digits_min);
	return ERR_OK;
}

enum err fingerprint_confirm(const char *given, int digits_min, const char *name,
                             const uint8_t *hash, size_t size, struct complaint *complaint)
{
	char question[160], text[TEXT_SIZE];
	enum err err = ERR_REFUSED;
	if (given)
		return check_text(given, digits_min, name, hash, size, complaint);
	snprintf(question, sizeof question,
	         "Fingerprint that %.64s shows (at least its first %d digits):", name, digits_min);
	for (int i = 0; i < TRIES && err != ERR_OK; i++) {
		err = prompt_line(question, text, sizeof text, complaint);
		if (err != ERR_OK)
			return complain(complaint, ERR_CONFIG,
			                "there is no terminal to ask for the fingerprint that %s "
			                "shows: give it with --fingerprint TEXT",
			                name);
		err = check_text(text, digits_min, name, hash, size, complaint);
		if (err != ERR_OK && i + 1 < TRIES)
			fprintf(stderr, "%s\n", complaint->text);
	}
	return err;
}
