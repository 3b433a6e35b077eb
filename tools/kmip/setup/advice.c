#include "tools/kmip/setup/advice.h"
#include "common/base/text/format.h"
#include "common/base/text/shell_word.h"
#include "tools/kmip/kmip_private.h"
#include <string.h>

struct path kmip_advise_command(const char *conf, const char *words)
{
	struct path file = path_absolute(conf);
	if (strcmp(file.text, KMIP_FOLDER "/kmip.conf") == 0)
		return path_format("craton-kmip %s", words);
	return path_format("craton-kmip %s -c %s", words, shell_word_quote(file.text).text);
}

struct path kmip_advise_client(const char *conf, const char *verb, const char *name,
                               const char *options)
{
	const char *space = *options ? " " : "";
	struct shell_word word = shell_word_quote(name);
	if (*name != '-') {
		struct path words = path_format("client %s %s%s%s", verb, word.text, space,
		                                options);
		return kmip_advise_command(conf, words.text);
	}

	struct path words = path_format("client %s%s%s", verb, space, options);
	return path_format("%s -- %s", kmip_advise_command(conf, words.text).text, word.text);
}

struct path kmip_advise_removal(const char *conf, const struct client_entry *entry)
{
	struct hex_text digits = hex_format(entry->fingerprint, FINGERPRINT_SHOWN_SIZE);
	struct path option = path_format("--fingerprint %s", digits.text);
	return kmip_advise_client(conf, "remove", entry->client.name, option.text);
}
