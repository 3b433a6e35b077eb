#include "common/pki/reader/pem_block.h"
#include "common/base/text/blank.h"
#include "common/base/text/format.h"
#include <ctype.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#define BEGIN_LINE "-----BEGIN "
#define END_LINE "-----END "
#define DASHES "-----"
#define CIPHER_HEADER "DEK-Info:"

struct secret *pem_text_narrow(struct bytes raw)
{
	struct secret *text = secret_create(NULL, raw.size);
	const uint8_t *bytes = raw.data;
	if (!text)
		return NULL;
	text->size = 0;
	for (size_t i = 0; i < raw.size; i++)
		if (bytes[i] && !strchr("\xef\xbb\xbf\xfe\xff", bytes[i]))
			text->data[text->size++] = bytes[i];

	size_t size = blank_normalise(text->data, text->size);
	secret_wipe(text->data + size, text->size - size);
	text->size = size;
	return text;
}

/* NULL if the word is not between `from` and `end`. */
static const char *find_word(const char *from, const char *end, const char *word)
{
	return from < end ? memmem(from, (size_t)(end - from), word, strlen(word)) : NULL;
}

bool pem_text_has_block(struct bytes text)
{
	return text.size && find_word(text.data, (const char *)text.data + text.size, BEGIN_LINE);
}

/* ---- Base64 */

/* Copies the digits alone. False for another character, or a digit behind the padding. */
static bool collect_digits(struct bytes text, struct secret *digits)
{
	const unsigned char *bytes = text.data;
	bool is_padded = false;
	digits->size = 0;
	for (size_t i = 0; i < text.size; i++) {
		if (bytes[i] == '\\' && i + 1 < text.size &&
		    (bytes[i + 1] == 'n' || bytes[i + 1] == 'r'))
			i++;
		else if (bytes[i] == '=')
			is_padded = true;
		else if (!is_padded && (isalnum(bytes[i]) || bytes[i] == '+' || bytes[i] == '/'))
			digits->data[digits->size++] = bytes[i];
		/* the last two: a no-break space */
		else if (!isspace(bytes[i]) && bytes[i] != '\\' && bytes[i] != 0xc2 &&
		         bytes[i] != 0xa0)
			return false;
	}
	return digits->size > 0 && digits->size % 4 != 1;
}

struct secret *pem_text_decode(struct bytes text)
{
	struct secret *digits = secret_create(NULL, text.size + 3), *der = NULL;
	if (digits && collect_digits(text, digits)) {
		size_t size = digits->size * 3 / 4;
		while (digits->size % 4)
			digits->data[digits->size++] = 'A';
		der = secret_create(NULL, digits->size);
		if (der)
			der->size = EVP_DecodeBlock(der->data, digits->data, (int)digits->size) > 0
			                    ? size
			                    : 0;
	}
	secret_destroy(digits);
	return der;
}

/* ---- blocks */

static unsigned count_line(struct pem_text *text, const char *place)
{
	const char *all = text->all.data;
	for (; all + text->counted < place; text->counted++)
		text->line_ends += all[text->counted] == '\n' ||
		                   (all[text->counted] == '\r' && all[text->counted + 1] != '\n');
	return text->line_ends + 1;
}

static bool is_comment(const char *start, const char *place)
{
	while (place > start && isblank((unsigned char)place[-1]))
		place--;
	return place > start && place[-1] == '#';
}

static const char *find_line(const char *from, const char *end, const char *word)
{
	const char *line = find_word(from, end, word);
	while (line && is_comment(from, line))
		line = find_word(line + 1, end, word);
	return line;
}

/* Returns where the Base64 begins. */
static const char *take_cipher(const char *body, const char *end, struct pem_block *out)
{
	const char *at = find_word(body, end, CIPHER_HEADER);
	if (!at)
		return body;
	for (at += strlen(CIPHER_HEADER); at < end && isblank((unsigned char)*at);)
		at++;
	for (size_t size = 0; at < end && isgraph((unsigned char)*at) && *at != '\\' &&
	                      size < sizeof out->cipher - 1;)
		out->cipher[size++] = *at++;
	return at;
}

enum err pem_text_take_block(struct pem_text *text, struct pem_block *out,
                             struct complaint *complaint)
{
	const char *all = text->all.data, *end = all + text->all.size,
		   *begin = find_line(all + text->at, end, BEGIN_LINE);
	const char *stray_end = find_line(all + text->at, begin ? begin : end, END_LINE);
	*out = (struct pem_block){ .der = NULL };
	if (stray_end && !text->stray_end_line)
		text->stray_end_line = count_line(text, stray_end);
	if (!begin)
		return ERR_NOT_FOUND;
	out->line = count_line(text, begin);
	const char *type = begin + strlen(BEGIN_LINE), *dashes = find_word(type, end, DASHES);
	const char *body = dashes ? dashes + strlen(DASHES) : end,
		   *body_end = find_word(body, end, DASHES);
	snprintf(out->type, sizeof out->type, "%.*s", dashes ? (int)(dashes - type) : 0, type);
	text->at = (size_t)(type - all);
	if (!body_end || !text_has_prefix(body_end, (size_t)(end - body_end), END_LINE))
		return complain(complaint, ERR_CONFIG,
		                "%s:%u: the block has no END line; copy the file again", text->name,
		                out->line);
	text->at = (size_t)(body_end - all) + strlen(END_LINE);
	body = take_cipher(body, body_end, out);
	out->der = pem_text_decode((struct bytes){ body, (size_t)(body_end - body) });
	return out->der ? ERR_OK
	                : complain(complaint, ERR_CONFIG,
	                           "%s:%u: the block is not valid Base64; copy the file again",
	                           text->name, out->line);
}
