/* craton-kmip client list and client remove. */
#include "common/base/text/format.h"
#include "common/base/text/json_result.h"
#include "tools/kmip/setup/advice.h"
#include "tools/kmip/setup/expiry.h"
#include "tools/kmip/setup/setup_private.h"
#include <ctype.h>
#include <openssl/x509.h>

#define FINGERPRINT_DIGITS_MIN 8

static void add_to_result(json_t *list, const struct client_entry *entry)
{
	json_t *object = json_append(list, json_object());
	json_put_text(object, "name", entry->client.name);
	json_put_text(object, "group", entry->client.group);
	json_put(object, "fingerprint", json_from_bytes(entry->fingerprint, SHA256_SIZE));
	json_put_signed(object, "expires_ms", kmip_expiry_read_end_ms(entry->certificate));
	json_put_text(object, "state", kmip_expiry_name_state(entry->certificate));
}

/* ---- client list */

static int widen_column(int width, const char *text)
{
	int size = (int)strlen(text);
	return size > width ? size : width;
}

static void print_table(const struct client_file *file)
{
	int name_width = widen_column(0, "NAME"), group_width = widen_column(0, "GROUP");
	for (size_t i = 0; i < file->count && file->entries[i].certificate; i++) {
		name_width = widen_column(name_width, file->entries[i].client.name);
		group_width = widen_column(group_width, file->entries[i].client.group);
	}

	json_t *list = json_result_list("clients");
	printf("%-*s  %-*s  FINGERPRINT       EXPIRES     STATE\n", name_width, "NAME", group_width,
	       "GROUP");
	for (size_t i = 0; i < file->count; i++) {
		const struct client_entry *entry = &file->entries[i];
		if (!entry->certificate)
			continue;

		int64_t end_ms = kmip_expiry_read_end_ms(entry->certificate);
		printf("%-*s  %-*s  %s  %s  %s\n", name_width, entry->client.name, group_width,
		       entry->client.group,
		       hex_format(entry->fingerprint, FINGERPRINT_SHOWN_SIZE).text,
		       date_format(end_ms, "%Y-%m-%d", "unknown").text,
		       kmip_expiry_name_state(entry->certificate));
		add_to_result(list, entry);
	}
}

static enum err list_clients(struct kmip_setup *setup)
{
	const struct kmip_settings *settings = setup->settings;
	enum err err = client_file_read(settings->clients_file, &setup->clients, setup->complaint);
	if (err != ERR_OK)
		return err;

	print_table(&setup->clients);
	json_put_bool(json_result(), "groups", settings->has_groups);
	if (!settings->has_groups)
		printf("[server] groups is off, so each client sees all objects.\n");
	kmip_expiry_print(setup->file.text, settings);
	return ERR_OK;
}

enum err kmip_run_client_list(const struct options *options, struct kmip_settings *settings,
                              struct complaint *complaint)
{
	static kmip_setup_step *const steps[] = { kmip_setup_load_settings, list_clients, NULL };
	struct kmip_setup setup = { options, settings, complaint, .name = NULL };
	return kmip_setup_run(&setup, steps);
}

/* ---- client remove */

/* `given` may have capitals and colons, as `openssl x509 -fingerprint` prints them. */
static bool begins_fingerprint(const char *given, const struct client_entry *entry)
{
	struct hex_text digits = hex_format(entry->fingerprint, SHA256_SIZE);
	size_t count = 0;
	for (; *given; given++)
		if (*given != ':' && tolower((unsigned char)*given) != digits.text[count++])
			return false;
	return count >= FINGERPRINT_DIGITS_MIN;
}

static size_t drop_certificates(struct kmip_setup *setup)
{
	const char *fingerprint = setup->options->fingerprint;
	size_t count = 0;
	for (size_t i = 0; i < setup->clients.count; i++) {
		struct client_entry *entry = &setup->clients.entries[i];
		if (!entry->certificate || strcmp(entry->client.name, setup->name) != 0)
			continue;
		if (fingerprint && !begins_fingerprint(fingerprint, entry))
			continue;

		add_to_result(json_result_list("removed"), entry);
		X509_free(entry->certificate);
		entry->certificate = NULL;
		setup->entry = entry;
		count++;
	}
	return count;
}

static enum err remove_client(struct kmip_setup *setup)
{
	struct path list = kmip_advise_command(setup->file.text, "client list");
	if (!client_file_find_name(&setup->clients, setup->name))
		return complain(setup->complaint, ERR_NOT_FOUND,
		                "there is no client \"%.100s\"; see `%s`", setup->name, list.text);
	if (!drop_certificates(setup))
		return complain(setup->complaint, ERR_NOT_FOUND,
		                "\"%s\" has no certificate with that fingerprint; give at least %d "
		                "digits from `%s`",
		                setup->name, FINGERPRINT_DIGITS_MIN, list.text);

	enum err err = kmip_setup_save_clients(setup);
	if (err != ERR_OK)
		return err;

	if (client_file_find_name(&setup->clients, setup->name))
		printf("The certificate is removed. The client \"%s\" still has another.\n",
		       setup->name);
	else
		printf("The client \"%s\" of the group \"%s\" is removed from this server. Its "
		       "objects stay in the slot.\n",
		       setup->name, setup->entry->client.group);
	return ERR_OK;
}

enum err kmip_run_client_remove(const struct options *options, struct kmip_settings *settings,
                                struct complaint *complaint)
{
	static kmip_setup_step *const steps[] = {
		kmip_setup_load_settings,
		kmip_setup_lock_folder,
		kmip_setup_open_clients,
		remove_client,
		NULL,
	};
	struct kmip_setup setup = { options, settings, complaint, .name = options->operand };
	return kmip_setup_run(&setup, steps);
}
