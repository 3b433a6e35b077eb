/* craton-kmip init. */
#include "common/base/config/config_edit.h"
#include "common/base/text/shell_word.h"
#include "common/wire/client_config.h"
#include "common/wire/client_config_search.h"
#include "tools/kmip/setup/expiry.h"
#include "tools/kmip/setup/setup_private.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Returns NULL if the search of this process applies. The service cannot read root's home. */
static const char *find_service_settings(const struct kmip_setup *setup, struct path *installed)
{
	struct complaint ignored = { "" };
	if (!setup->service_uid || getenv("CRATON_CONF"))
		return NULL;

	if (config_find_installed(setup->service_uid, NULL, installed->text, &ignored) != ERR_OK)
		return CONFIG_SYSTEM_FILE;

	/* A folder that was made by hand has no mark, and does not displace the system's file. */
	struct path mark = path_join(path_parent(installed->text).text, CONFIG_DEFAULT_MARK);
	if (path_exists(mark) || path_is_absent(CONFIG_SYSTEM_FILE))
		return installed->text;
	return CONFIG_SYSTEM_FILE;
}

static enum err write_new_settings(const struct kmip_setup *setup)
{
	struct client_config config;
	struct path beside = path_join(setup->folder.text, "craton.conf");
	struct path installed;
	const char *usual = find_service_settings(setup, &installed);
	if (client_config_load(path_exists(beside) ? beside.text : usual, &config,
	                       setup->complaint) != ERR_OK)
		return complain(setup->complaint, ERR_CONFIG,
		                "%s. This host needs the files that `craton client add` writes: "
		                "run `craton client install FILE.tar --user " SERVICE_USER
		                " --no-server`",
		                setup->complaint->text);

	struct path text = path_format("# See craton-kmip(8).\n"
	                               "[server]\n"
	                               "listen = 127.0.0.1:5696\n"
	                               "certificate = server.pem\n"
	                               "key = server.key\n"
	                               "clients = clients.pem\n"
	                               "groups = yes\n"
	                               "\n"
	                               "[slot]\n"
	                               "conf = %s\n"
	                               "pin_file = pin\n"
	                               "keys = readable\n",
	                               path_exists(beside) ? "craton.conf"
	                                                   : path_absolute(config.file).text);
	client_config_release(&config);
	if (file_write(setup->file.text, text.text, strlen(text.text), 0644) != ERR_OK)
		return file_report(setup->file.text, setup->complaint);
	return ERR_OK;
}

static enum err write_settings(struct kmip_setup *setup)
{
	const struct options *options = setup->options;
	const char *file = setup->file.text;
	enum err err = path_is_absent(file) ? write_new_settings(setup) : ERR_OK;
	if (err == ERR_OK && (options->listen || options->cipher_suites || options->keys))
		err = file_check_links(file, setup->complaint);
	if (err == ERR_OK && options->listen)
		err = config_set(file, "server", "listen", options->listen, "certificate",
		                 setup->complaint);
	if (err == ERR_OK && options->cipher_suites)
		err = config_set(file, "server", "cipher_suites", options->cipher_suites, "clients",
		                 setup->complaint);
	if (err == ERR_OK && options->keys)
		err = config_set(file, "slot", "keys", options->keys, "pin_file", setup->complaint);
	return err;
}

/* A server without a clients' file is new, also if its settings were written by hand. */
static enum err switch_groups_on(struct kmip_setup *setup)
{
	struct kmip_settings *settings = setup->settings;
	if (settings->has_chosen_groups || !path_is_absent(settings->clients_file))
		return ERR_OK;

	settings->has_groups = settings->has_chosen_groups = true;
	enum err err = file_check_links(setup->file.text, setup->complaint);
	if (err != ERR_OK)
		return err;
	return config_set(setup->file.text, "server", "groups", "yes", "clients", setup->complaint);
}

static enum err print_result(struct kmip_setup *setup)
{
	kmip_setup_print_client(setup);
	if (setup->service_uid)
		printf("Start the server with: systemctl enable --now craton-kmip\n");
	else
		printf("Start the server with: craton-kmip -c %s\n",
		       shell_word_quote(setup->file.text).text);
	return ERR_OK;
}

enum err kmip_run_init(const struct options *options, struct kmip_settings *settings,
                       struct complaint *complaint)
{
	static kmip_setup_step *const steps[] = {
		kmip_setup_lock_folder,
		write_settings,
		kmip_setup_load_settings,
		switch_groups_on,
		kmip_setup_check_slot,
		kmip_setup_make_server_files,
		kmip_setup_open_clients,
		kmip_setup_make_first_client,
		print_result,
		NULL,
	};
	struct kmip_setup setup = { options, settings, complaint,
		                    .name = options->client ? options->client : "db" };
	enum err err = kmip_setup_run(&setup, steps);

	/* An expired certificate can be the cause of a failure. */
	if (settings->listen.port)
		kmip_expiry_print(options->conf, settings);
	return err;
}
