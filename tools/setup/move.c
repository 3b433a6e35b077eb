/* A repeated init or join with other addresses. A file in the node's folder marks the change as
 * unfinished, and has the address that the cluster is still to record, if there is one. Every step
 * may be repeated. */
#include "common/base/config/config.h"
#include "common/base/config/config_edit.h"
#include "tools/setup/setup_private.h"
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define MARKER "address"

bool setup_needs_move(const struct setup *setup)
{
	const char *option = setup_compare_settings(setup);
	return setup_owns_settings(setup) && (option ? strcmp(option, SETUP_ADDRESS_OPTIONS) == 0
	                                             : path_exists(setup_marker(setup, MARKER)));
}

/* A line whose value stays is not rewritten. */
static enum err set_address(struct setup *setup, struct path file, const char *section,
                            const char *key, const struct address *old,
                            const struct address *address)
{
	char before[ADDRESS_TEXT_SIZE], text[ADDRESS_TEXT_SIZE];
	address_text(old, before);
	address_text(address, text);
	if (!*address->host || strcmp(before, text) == 0)
		return ERR_OK;
	fprintf(stderr, "%s: [%s] %s = %s\n", file.text, section, key, text);
	return config_set(file.text, section, key, text, "tls", &setup->complaint);
}

/* An admin.conf with another address for this node is another cluster's, or was edited. It goes
 * first, while the settings have the old address. */
static enum err write_client_address(struct setup *setup)
{
	(void)setup_locate_authority(setup); /* this host need not have one */
	struct path section = path_format("member %s", setup->name),
		    admin = path_format("%s/admin.conf", setup->authority_files.folder);
	struct address before, address = setup->addresses.peer;
	char listed[ADDRESS_TEXT_SIZE];
	/* Loading the settings has checked it. */
	(void)address_parse(&before, setup->config.client_address, NULL);
	address.port = before.port && setup->addresses.tls_listen.port ==
	                                       setup->config.tls_listen.port
	                       ? before.port
	                       : setup->addresses.tls_listen.port;
	bool is_listed = config_find(admin.text, section.text, "address", listed, sizeof listed) &&
	                 strcmp(listed, setup->config.client_address) == 0;
	enum err err = is_listed ? set_address(setup, admin, section.text, "address", &before,
	                                       &address)
	                         : ERR_OK;
	return err == ERR_OK
	               ? set_address(setup, setup->file, "listen", "advertise", &before, &address)
	               : err;
}

/* The options override the address of an interrupted run. */
static enum err write_marker(struct setup *setup)
{
	struct path marker = setup_marker(setup, MARKER);
	char text[ADDRESS_TEXT_SIZE];
	bool is_pending = config_find(marker.text, "move", "address", text, sizeof text);
	if (setup->has_moved || setup->options->address)
		address_text(&setup->addresses.peer, text);
	struct path move = is_pending || (setup->has_moved && *setup->addresses.peer.host)
	                           ? path_format("[move]\naddress = %s\n", text)
	                           : (struct path){ "" };
	return setup_write(setup, marker, move.text, strlen(move.text), 0600, false);
}

enum err setup_begin_move(struct setup *setup)
{
	const struct setup_addresses *now = &setup->addresses;
	setup->is_moving = true;
	enum err err = setup_check_addresses(setup);
	if (err == ERR_OK)
		err = write_marker(setup);
	if (err == ERR_OK)
		err = write_client_address(setup);
	if (err == ERR_OK)
		err = set_address(setup, setup->file, "listen", "tls", &setup->config.tls_listen,
		                  &now->tls_listen);
	if (err == ERR_OK)
		err = set_address(setup, setup->file, "raft", "listen", &setup->config.raft_listen,
		                  &now->raft_listen);
	if (err == ERR_OK && setup->config.founder_count &&
	    (setup->has_moved || setup->options->address))
		err = set_address(setup, setup->file, path_format("founder %s", setup->name).text,
		                  "address", &setup->config.founders[0].address, &now->peer);
	if (err != ERR_OK)
		return err;
	setup_stop_node(setup);
	if (setup->has_other_addresses && setup_is_running(setup))
		return complain(&setup->complaint, ERR_BUSY,
		                "%s was started by hand, and still has its old addresses; restart "
		                "it, and run this command again",
		                setup->name);
	return setup_read_settings(setup);
}

/* Root on the host of a witness may change nothing in the cluster. */
enum err setup_finish_move(struct setup *setup)
{
	struct path marker = setup_marker(setup, MARKER);
	char text[ADDRESS_TEXT_SIZE];
	bool has_moved = config_find(marker.text, "move", "address", text, sizeof text);
	enum err err = has_moved && !setup->config.is_witness ? setup_record_address(setup, text)
	                                                      : ERR_OK;
	if (err != ERR_OK || unlink(marker.text) != 0)
		return err;
	printf("%s runs with its new addresses. Applications learn %s from the cluster; correct "
	       "each craton.conf or admin.conf that reaches no other member.\n",
	       setup->name, setup->config.client_address);
	if (has_moved && setup->config.is_witness)
		printf("A witness cannot change its record. On the administrator's machine, run: "
		       "craton member move %s --address %s\n",
		       setup->name, text);
	return ERR_OK;
}
