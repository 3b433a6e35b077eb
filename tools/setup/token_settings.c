/* The [token] settings that options give. Each --set is a line of cratond.conf, and that file's
 * table and parser judge it. */
#include "tools/setup/setup_private.h"
#include <string.h>

#define TEXT_SIZE_MAX (1 << 20)
#define SECTION "[token] "

static struct path cut_key(const char *pair)
{
	return path_format("%.*s", (int)strcspn(pair, "="), pair);
}

/* Nothing in it may begin another line or a comment. The value of an unknown key is never shown: it
 * may be a PIN. */
static enum err check_pair(struct setup *setup, const char *pair)
{
	struct path key = cut_key(pair);
	size_t size = strspn(pair, "abcdefghijklmnopqrstuvwxyz_-");
	if (command_lists("module uri pin_file", key.text))
		return complain(
			&setup->complaint, ERR_CONFIG,
			"--set %s: use --module, --token and --pin-file for these three settings",
			key.text);
	if (size && pair[size] == '=' && !strpbrk(pair, "\r\n\t") && !strstr(pair, " ;") &&
	    !strstr(pair, "=;"))
		return ERR_OK;
	return complain(&setup->complaint, ERR_CONFIG,
	                "--set %.60s: write KEY=VALUE with a key of [token] in cratond.conf(5), on "
	                "one line and without a "
	                "comment",
	                key.text);
}

void setup_print_token_settings(struct buf *out, const struct setup *setup)
{
	const struct option_list *pairs = &setup->options->settings;
	if (setup->options->init_arguments)
		buf_add_format(out, "init_arguments = %s\n", setup->options->init_arguments);
	for (size_t i = 0; i < pairs->count; i++)
		buf_add_format(out, "%s = %s\n", cut_key(pairs->values[i]).text,
		               strchr(pairs->values[i], '=') + 1);
	if (setup->report.wrap_mechanism)
		buf_add_format(out, "wrap_mechanism = 0x%lX\n", setup->report.wrap_mechanism);
}

/* The parser's complaint begins with a file and a line, which do not exist. */
static enum err parse_settings(struct setup *setup)
{
	struct complaint why = { "out of memory" };
	struct buf text;
	buf_init(&text, TEXT_SIZE_MAX);
	buf_add_format(&text, "[node]\nname = a\n[token]\nmodule = /\nuri = pkcs11:\n");
	setup_print_token_settings(&text, setup);
	enum err err = text.failed ? ERR_NO_MEMORY
	                           : node_config_parse_token((const char *)text.data, text.size,
	                                                     &setup->given, &why);
	buf_finish(&text);
	const char *section = strstr(why.text, SECTION);
	return err == ERR_OK ? ERR_OK
	                     : complain(&setup->complaint, err, "--set %s",
	                                section ? section + strlen(SECTION) : why.text);
}

enum err setup_take_token_settings(struct setup *setup)
{
	const struct setup_options *options = setup->options;
	const char *arguments = options->init_arguments;
	enum err err = arguments && (!*arguments || strpbrk(arguments, "\r\n"))
	                       ? setup_refuse_value(setup, arguments)
	                       : ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < options->settings.count; i++)
		err = check_pair(setup, options->settings.values[i]);
	return err == ERR_OK ? parse_settings(setup) : err;
}

bool setup_has_token_setting(const struct setup *setup, const char *pair)
{
	struct path value;
	return config_find(setup->file.text, "token", cut_key(pair).text, value.text,
	                   sizeof value.text) &&
	       strcmp(value.text, strchr(pair, '=') + 1) == 0;
}
