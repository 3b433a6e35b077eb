#include "backend/domain/domain_label.h"
#include "common/cryptoki/attribute/reserved_labels.h"
#include <stdio.h>
#include <string.h>

const char *domain_label_prefix(enum domain_level level)
{
	static const char *const prefixes[] = { [DOMAIN_TRUSTED] = RESERVED_PREFIX_TRUSTED,
		                                [DOMAIN_USER] = RESERVED_PREFIX_USER,
		                                [DOMAIN_ADOPTED] = RESERVED_PREFIX_ADOPTED };
	return prefixes[level];
}

static struct domain_label format_label(enum domain_level level, unsigned number, const char *name)
{
	struct domain_label label;
	const char *prefix = domain_label_prefix(level);
	char separator = prefix[strlen(prefix) - 1];

	if (number > 1)
		snprintf(label.text, sizeof label.text, "%s%u%c%s", prefix, number, separator,
		         name);
	else
		snprintf(label.text, sizeof label.text, "%s%s", prefix, name);
	return label;
}

struct domain_label domain_key_label(enum domain_level level, unsigned number,
                                     enum domain_key which)
{
	static const char *const names[DOMAIN_KEY_COUNT] = { [DOMAIN_CLOSED] = "closed",
		                                             [DOMAIN_OPEN] = "open",
		                                             [DOMAIN_MAC] = "mac" };
	return format_label(level, number, names[which]);
}

struct domain_label domain_pair_label(enum domain_level level, unsigned number)
{
	return format_label(level, number, "pair");
}

struct domain_label domain_unfinished_label(unsigned number)
{
	return format_label(DOMAIN_USER, number, "unfinished");
}

struct domain_label domain_key_labels(enum domain_level level, unsigned number)
{
	return format_label(level, number, "…");
}

static bool is_label(struct bytes text, struct domain_label label)
{
	return bytes_equal(text, (struct bytes){ label.text, strlen(label.text) });
}

/* Returns the domain number in a label, which is formed by all digits in `text`. Returns 1 if there
 * are no digits, or if the number is out of range. */
static unsigned collect_digits(struct bytes text)
{
	const uint8_t *letters = text.data;
	unsigned number = 0;

	for (size_t i = 0; i < text.size && number <= DOMAIN_NUMBER_MAX; i++)
		if (letters[i] >= '0' && letters[i] <= '9')
			number = (number * 10) + (unsigned)(letters[i] - '0');
	return number && number <= DOMAIN_NUMBER_MAX ? number : 1;
}

/* Returns true if `text` is the label of one of a domain's objects, and fills `*out`. It takes the
 * domain number from `text`, generates every label of that domain, and compares `text` with each.
 * So other spellings, such as a number with a leading zero, are rejected. */
bool domain_label_parse(struct bytes text, struct parsed_domain_label *out)
{
	unsigned number = collect_digits(text);
	*out = (struct parsed_domain_label){ .level = DOMAIN_USER, .number = number };
	out->is_unfinished = is_label(text, domain_unfinished_label(number));
	if (out->is_unfinished)
		return true;

	for (enum domain_level level = 0; level < DOMAIN_LEVEL_COUNT; level++) {
		out->level = level;
		out->is_pair = is_label(text, domain_pair_label(level, number));
		if (out->is_pair)
			return true;

		for (enum domain_key key = 0; key < DOMAIN_KEY_COUNT; key++)
			if (is_label(text, domain_key_label(level, number, key)))
				return true;
	}
	return false;
}
