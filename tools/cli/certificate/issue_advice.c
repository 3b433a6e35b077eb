/* The report after a certificate was issued, and the commands that put its files to use. */
#include "common/base/text/shell_word.h"
#include "common/base/command/advised_command.h"
#include "tools/cli/certificate/issue.h"
#include "tools/cli/credentials/records.h"
#include "common/pki/renewal_request.h"
#include "common/status/render.h"
#include "common/wire/transport/identity.h"
#include <openssl/x509.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#define DAY_S INT64_C(86400)

/* Paths on the host that uses the files. */
struct destination {
	char folder[PATH_MAX];
	struct shell_word key, settings;
	bool is_default; /* programs find the settings there by themselves */
};

static struct shell_word quote_file(const char *folder, const char *name, const char *suffix)
{
	return shell_word_quote(path_format("%s/%s%s", folder, name, suffix).text);
}

static void find_destination(const struct issuance *issuance, struct destination *out)
{
	const struct issue_output *output = &issuance->output;
	const char *settings = issue_name_settings(issuance->identity.kind);
	bool is_node = issuance->identity.kind == IDENTITY_NODE;
	bool is_person = issuance->identity.kind == IDENTITY_ADMIN ||
	                 issuance->identity.kind == IDENTITY_AUDITOR;
	char usual[PATH_MAX];
	if (!is_person || authority_default_folder(usual, NULL) != ERR_OK)
		snprintf(usual, sizeof usual, SYSTEM_FOLDER "%s%s", is_node ? "/" : "",
		         is_node ? issuance->identity.name : "");
	if (output->form != OUTPUT_FOLDER || !realpath(output->folder, out->folder))
		memcpy(out->folder, output->form == OUTPUT_FOLDER ? output->folder : usual,
		       sizeof out->folder);
	out->is_default = strcmp(out->folder, usual) == 0;
	out->key = quote_file(out->folder, output->stem, ".key");
	out->settings = quote_file(out->folder, settings ? settings : "cratond.conf", "");
}

static void print_summary(const struct issuance *issuance)
{
	const struct issue_output *output = &issuance->output;
	const char *settings = issue_name_settings(issuance->identity.kind);
	int64_t end_s = issuance->description.not_after_s,
		wanted_s = issuance->lifetime_s ? issuance->lifetime_s
	                                        : AUTHORITY_ISSUE_DAYS * DAY_S;
	bool is_cut = !issuance->options->certificate && end_s < time(NULL) + wanted_s - DAY_S;
	char identity[IDENTITY_TEXT_SIZE];
	identity_format_short(&issuance->identity, identity);
	printf("The certificate of %s is valid until %s%s.\nWrote %s", identity,
	       status_format_date(end_s * 1000).text, is_cut ? ", when its authority expires" : "",
	       output->path);
	for (size_t i = 0; output->form != OUTPUT_CERTIFICATE && i < output->count; i++)
		printf("%s%s", i ? ", " : ": ", output->files[i].name);
	printf("\n");
	records_put_json(json_result(), sk_X509_value(issuance->chain, 0));
	json_put_text(json_result(), "output", output->path);
	for (size_t i = 0; i < output->count; i++)
		json_append(json_result_list("files"),
		            json_from_text(output->form == OUTPUT_CERTIFICATE
		                                   ? basename(output->path)
		                                   : output->files[i].name));
	if (issuance->keeps_previous)
		printf("%s is still right, and was kept.\n", settings);
	else if (settings && output->form != OUTPUT_CERTIFICATE && !issuance->settings_text.size)
		printf("No member's address is known, so there is no %s; craton.conf(5) describes "
		       "it.\n",
		       settings);
}

static void advise_on_key(const struct issuance *issuance)
{
	const struct issue_output *output = &issuance->output;
	if (!issuance->key)
		printf("The key is not included. On its host it must be %s.key, beside the "
		       "certificate, with mode 0600.\n",
		       output->stem);
	else if (output->form == OUTPUT_ARCHIVE && issuance->options->certificate &&
	         !issuance->options->key)
		printf("The archive holds the private key: copy it confidentially, then delete it "
		       "and %s/%s.key.\n",
		       output->folder, output->stem);
	else if (output->form == OUTPUT_ARCHIVE)
		printf("The archive holds the private key: copy it confidentially, then delete "
		       "it on both hosts.\n");
}

static void print_unpacking(const struct issuance *issuance, const char *folder_word)
{
	struct shell_word archive = shell_word_quote(basename(issuance->output.path));
	/* tar takes HOST:FILE for a remote archive */
	const char *prefix = *archive.text == '-' || strchr(archive.text, ':') ? "./" : "";
	printf("    tar -xf %s%s -C %s\n", prefix, archive.text, folder_word);
}

/* Whether the key has been given to the application's user already. */
static bool has_key_owner(const struct issuance *issuance)
{
	struct stat status;
	if (issuance->key && issuance->output.user)
		return true;
	struct path path = output_locate(&issuance->output, issuance->output.stem, ".key");
	return issuance->output.form == OUTPUT_FOLDER && stat(path.text, &status) == 0 &&
	       (status.st_uid != 0 || status.st_mode & S_IRGRP);
}

static void advise_installation(const struct issuance *issuance)
{
	if (issuance->key)
		advise_on_key(issuance);
	else
		printf("The key is not included. FILE below is the key of the signing request.\n");

	struct shell_word archive = shell_word_quote(basename(issuance->output.path));
	bool is_backup = issuance->identity.kind == IDENTITY_BACKUP;
	printf("\nCopy it to the %s, which needs the package %s, and run there as root:\n"
	       "    craton client install %s%s%s\n",
	       is_backup ? "host that takes the backups" : "application's host",
	       is_backup ? "cratond" : "libcraton-pkcs11",
	       *basename(issuance->output.path) == '-' ? "./" : "", archive.text,
	       issuance->key ? "" : " --key FILE");
	printf("That %s, and has it renewed. If it is installed already, add --replace.\n",
	       is_backup ? "starts the backups with this certificate"
	                 : "gives the client a folder of its own");
}

static void advise_client(const struct issuance *issuance, const struct destination *place)
{
	if (!has_key_owner(issuance))
		printf("If the application does not run as root, give its user the key%s:\n    "
		       "chown USER %s\n",
		       issuance->key ? " (--user USER does that)" : "", place->key.text);
	printf("Check it as the application's user%s:\n",
	       place->is_default ? "" : ", and give the application the same variable");
	if (place->is_default)
		printf("    craton doctor\n");
	else
		printf("    CRATON_CONF=%s craton doctor\n", place->settings.text);
}

static void advise_person(const struct issuance *issuance, const struct destination *place,
                          const char *role, const char *command)
{
	if (issuance->output.form == OUTPUT_ARCHIVE) {
		printf("\nCopy it to the %s's machine, and run there as the %s:\n    mkdir -p -m "
		       "700 ~/craton-authority\n",
		       role, role);
		print_unpacking(issuance, "~/craton-authority");
	} else {
		printf("Try it:\n");
	}
	if (place->is_default)
		printf("    craton %s\n", command);
	else
		printf("    craton -c %s %s\n", place->settings.text, command);
}

static void advise_backup(const struct destination *place)
{
	if (!place->is_default || !path_exists(path_format("/run/systemd/system"))) {
		printf("Take a backup:\n    craton -c %s backup save FILE\n", place->settings.text);
		return;
	}
	printf("Start the backups, as root:\n"
	       "    systemctl enable --now craton-backup.timer craton-backup-follow\n"
	       "They use backup.conf, unless /etc/default/craton-backup sets CRATON_ADMIN_CONF.\n");
}

static void advise_node(const struct issuance *issuance, const struct destination *place)
{
	if (issuance->output.form == OUTPUT_ARCHIVE) {
		printf("\nCopy it to the node's host, and run there as root:\n    install -d %s\n",
		       shell_word_quote(place->folder).text);
		print_unpacking(issuance, shell_word_quote(place->folder).text);
	}
	printf("[tls] in the node's cratond.conf must name these files. A running node picks them "
	       "up by itself.\n");
}

void issue_print_advice(const struct issuance *issuance)
{
	struct destination place;
	print_summary(issuance);
	if (issuance->output.form == OUTPUT_CERTIFICATE)
		return;

	/* The following commands are to use the new files, and not this command's settings. */
	advised_command_end();

	find_destination(issuance, &place);
	bool is_installed = issuance->identity.kind == IDENTITY_CLIENT ||
	                    issuance->identity.kind == IDENTITY_BACKUP;
	if (is_installed && issuance->output.form == OUTPUT_ARCHIVE) {
		advise_installation(issuance);
		return;
	}

	advise_on_key(issuance);
	if (issuance->identity.kind == IDENTITY_CLIENT)
		advise_client(issuance, &place);
	else if (issuance->identity.kind == IDENTITY_ADMIN)
		advise_person(issuance, &place, "administrator", "status");
	else if (issuance->identity.kind == IDENTITY_AUDITOR)
		advise_person(issuance, &place, "auditor", "audit --since 1d");
	else if (issuance->identity.kind == IDENTITY_BACKUP)
		advise_backup(&place);
	else
		advise_node(issuance, &place);
	if (renewal_has_role(issuance->identity.kind) && place.is_default)
		printf("Have it renewed, as root:\n    systemctl enable --now "
		       "craton-client-renew%s.timer\n",
		       issuance->identity.kind == IDENTITY_AUDITOR ? "@USER" : "");
	else if (renewal_has_role(issuance->identity.kind))
		printf("To have it renewed, run this every day:\n    craton client renew -c %s\n",
		       place.settings.text);
}
