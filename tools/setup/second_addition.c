/* A repeated init or join that names a second token for a member without one. A file in the node's
 * folder marks the change as unfinished until the node runs with it. Every step may be repeated. */
#include "tools/setup/setup_private.h"
#include <stdio.h>
#include <unistd.h>

#define MARKER "second-token"

bool setup_needs_second(const struct setup *setup)
{
	if (!setup_is_member(setup) || setup->config.is_witness || !setup_owns_settings(setup))
		return false;
	if (setup->config.resident.module)
		return !setup_compare_settings(setup) && path_exists(setup_marker(setup, MARKER));
	return setup_names_second(setup->options) && !setup_compare_own_settings(setup);
}

/* The offers of a node with a second token select keys only in that token. */
static enum err check_offers(struct setup *setup)
{
	if (!setup->config.offer_count)
		return ERR_OK;
	return complain(
		&setup->complaint, ERR_CONFIG,
		"%s offers keys of its own token, which it would no longer serve beside a "
		"second token; nothing was changed. Remove the sections [offer] from %s first",
		setup->name, setup->file.text);
}

static enum err write_pin(struct setup *setup)
{
	const struct secret *pin = setup->second->pin;
	if (!pin)
		return ERR_OK;
	return setup_write(setup, setup_file(setup, RESIDENT_PIN_FILE), pin->data, pin->size, 0600,
	                   true);
}

static enum err write_marker(struct setup *setup)
{
	return setup_write(setup, setup_marker(setup, MARKER), "", 0, 0600, false);
}

/* The settings go last, so that the node never starts with a token that it cannot use. */
static enum err write_second(struct setup *setup)
{
	static setup_step *const steps[] = {
		check_offers,
		setup_locate_authority,
		setup_adopt_settings,
		setup_check_second,
		setup_check_settings,
		setup_open_sandbox,
		setup_allow_usb,
		setup_retire_second_pin,
		write_pin,
		write_marker,
		setup_append_second,
		setup_read_settings,
		NULL,
	};
	return setup_run_steps(setup, steps);
}

static enum err restart_node(struct setup *setup)
{
	fprintf(stderr,
	        "Restarting %s for its second token. Until it is back, applications use the other "
	        "members, or wait.\n",
	        setup->name);
	setup_stop_node(setup);
	if (setup_is_running(setup))
		return complain(
			&setup->complaint, ERR_BUSY,
			"%s was started by hand, and does not use its second token yet; stop "
			"it, and run this command again",
			setup->name);
	return setup_start_node(setup);
}

enum err setup_add_second(struct setup *setup)
{
	setup->has_added_second = true;
	enum err err = setup->config.resident.module ? ERR_OK : write_second(setup);
	if (err == ERR_OK)
		err = restart_node(setup);
	if (err == ERR_OK)
		unlink(setup_marker(setup, MARKER).text);
	return err;
}
