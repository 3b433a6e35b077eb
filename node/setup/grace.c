/* The grace period of a new cluster. It is a setting of the cluster, so the node gets it once it serves. */
#include "node/setup/setup_private.h"
#include "store/quantity_setting.h"
#include <stdio.h>

#define SUGGESTED_PERIOD "7d"

static enum err parse_period(struct setup *setup, const char *text)
{
	return quantity_setting_check(&quantity_settings[SETTING_KEEP_DESTROYED], text, &setup->keep_destroyed_ms, &setup->complaint);
}

enum err setup_check_grace(struct setup *setup)
{
	const char *text = setup->options->keep_destroyed;
	if (text && setup->options->is_settings_only)
		return complain(&setup->complaint, ERR_CONFIG, "--settings-only creates no cluster, and a restored one has the period of its backup; "
		                "leave out --keep-destroyed");
	return text ? parse_period(setup, text) : ERR_OK;
}

/* The end of the terminal's input counts as the suggested answer, so the loop ends. */
enum err setup_ask_grace(struct setup *setup)
{
	char answer[64];
	if (!setup->is_init || setup->options->keep_destroyed || setup->options->is_settings_only || !setup_has_terminal())
		return ERR_OK;
	for (;;) {
		setup_ask("Keep destroyed keys so that they can be undeleted (such as 24h, 30d, or off)", SUGGESTED_PERIOD, answer, sizeof answer);
		if (parse_period(setup, answer) == ERR_OK)
			break;
		fprintf(stderr, "%s\n", setup->complaint.text);
	}
	*setup->complaint.text = '\0';
	return ERR_OK;
}

enum err setup_set_grace(struct setup *setup)
{
	const struct quantity_setting *setting = &quantity_settings[SETTING_KEEP_DESTROYED];
	char text[QUANTITY_TEXT_SIZE];
	if (!setup->keep_destroyed_ms)
		return ERR_OK;
	return setup_set_cluster(setup, setting->name, quantity_setting_format(setting, setup->keep_destroyed_ms, text));
}
