/* Keeps the [member NAME] sections of the authority folder's admin.conf current. Other settings
 * files are the operator's. */
#include "common/base/config/config_edit.h"
#include "tools/cli/member/member.h"
#include "common/pki/authority.h"
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

/* a new member records its address for applications once it serves */
#define ADVERTISED_WITHIN_MS 5000
#define LOOK_EVERY_MS 100
#define SECTION_SIZE (IDENTITY_NAME_MAX + 8)

static bool is_file_in(const char *path, const char *folder, const char *name)
{
	char other[PATH_MAX + 16];
	struct stat a, b;
	snprintf(other, sizeof other, "%s/%s", folder, name);
	return stat(path, &a) == 0 && stat(other, &b) == 0 && a.st_dev == b.st_dev &&
	       a.st_ino == b.st_ino;
}

/* `craton dev` has another layout, and writes its admin.conf itself. */
static bool is_maintained(const struct member_task *task)
{
	const struct client_config *config = &task->admin->config;
	struct authority_files files;
	struct complaint ignored;
	return config->certificate_file &&
	       authority_find(task->options->authority, config->file, &files, &ignored) == ERR_OK &&
	       is_file_in(config->file, files.folder, "admin.conf") &&
	       is_file_in(files.certificates, files.folder, "authority.pem");
}

/* NULL unless the file lists it. */
static const struct client_member *find_listed(const struct member_task *task, const char *name)
{
	const struct client_member *member = admin_member(task->admin, name, NULL);
	return member && !admin_is_learned(task->admin, member) ? member : NULL;
}

static void write_member(const struct member_task *task, const char *name, const char *address)
{
	const char *file = task->admin->config.file;
	char section[SECTION_SIZE];
	struct complaint why = { "" };
	snprintf(section, sizeof section, "member %s", name);
	enum err err = address ? config_set(file, section, "address", address, "address", &why)
	                       : config_remove_section(file, section, &why);
	if (err != ERR_OK)
		fprintf(stderr, "craton: warning: %s; update [%s] there\n", why.text, section);
}

static bool fetch_client_address(struct member_task *task, const char *name,
                                 char text[ADDRESS_TEXT_SIZE])
{
	struct complaint ignored;
	struct address address;
	const Craton__Member *member = member_list_fetch(task, &ignored) == ERR_OK
	                                       ? member_find(task->list->member_list, name)
	                                       : NULL;
	bool is_known = member && address_parse(&address, member->client_address, NULL) == ERR_OK &&
	                !address.is_unix;
	if (is_known)
		address_text(&address, text);
	return is_known;
}

static bool await_client_address(struct member_task *task, const char *name,
                                 char text[ADDRESS_TEXT_SIZE])
{
	deadline_ms deadline = deadline_in(ADVERTISED_WITHIN_MS);
	while (!fetch_client_address(task, name, text)) {
		if (deadline_passed(deadline))
			return false;
		poll(NULL, 0, LOOK_EVERY_MS);
	}
	return true;
}

/* A library may be given this file, so it lists no witness. craton learns that address from the
 * cluster. */
static void write_joined(struct member_task *task, const char *name, const char *address)
{
	if (member_find(task->list->member_list, name)->is_witness)
		member_settings_remove(task, name);
	else
		write_member(task, name, address);
}

void member_settings_add(struct member_task *task, const char *name)
{
	char address[ADDRESS_TEXT_SIZE];
	if (!is_maintained(task) || find_listed(task, name))
		return;

	if (await_client_address(task, name, address))
		write_joined(task, name, address);
	else
		fprintf(stderr,
		        "craton: warning: %s has named no address for applications ([listen] "
		        "advertise), so %s does not list it\n",
		        name, task->admin->config.file);
}

void member_settings_replace(struct member_task *task, const char *name)
{
	struct client_config *config = &task->admin->config;
	const struct client_member *listed = find_listed(task, name);
	if (!listed) {
		member_settings_add(task, name);
		return;
	}

	char before[ADDRESS_TEXT_SIZE], after[ADDRESS_TEXT_SIZE];
	if (listed->address.is_unix)
		return;

	if (!await_client_address(task, name, after)) {
		fprintf(stderr,
		        "craton: warning: %s has named no address for applications yet; check "
		        "[member %s] in %s\n",
		        name, name, config->file);
		return;
	}

	address_text(&listed->address, before);
	if (is_maintained(task))
		write_joined(task, name, after);
	else if (strcmp(before, after) != 0)
		fprintf(stderr,
		        "craton: warning: %s now serves at %s, but %s has %s; update [member %s] "
		        "there\n",
		        name, after, config->file, before, name);

	/* The rest of the command must not call the old host. */
	/* `after` is a formatted address. */
	(void)address_parse(&config->members[listed - config->members].address, after, NULL);
}

void member_settings_move(struct member_task *task, const char *name, const char *peer_address)
{
	const struct client_member *member = is_maintained(task) ? find_listed(task, name) : NULL;
	struct admin_connection connection;
	struct complaint ignored;
	struct address address;
	char text[ADDRESS_TEXT_SIZE];
	if (!member || member->address.is_unix ||
	    address_parse(&address, peer_address, NULL) != ERR_OK)
		return;
	if (admin_connect(task->admin, member, &connection, &ignored) == ERR_OK) {
		admin_disconnect(&connection);
		return;
	}
	address.port = member->address.port;
	address_text(&address, text);
	write_member(task, name, text);
}

/* The file needs one member, from which the others are learned. */
void member_settings_remove(struct member_task *task, const char *name)
{
	if (is_maintained(task) && find_listed(task, name) &&
	    task->admin->config.member_count - task->admin->learned_count > 1)
		write_member(task, name, NULL);
}
