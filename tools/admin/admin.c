#include "tools/admin/client_private.h"
#include "tools/admin/learned_members.h"
#include <stdio.h>
#include <string.h>

enum err admin_open(const char *file, enum identity_kind other_role, struct admin *admin,
                    struct complaint *complaint)
{
	*admin = (struct admin){ 0 };
	enum err err = client_config_load(file, &admin->config, complaint);
	if (err == ERR_OK && admin->config.certificate_file) {
		admin->authority_stamp = file_stamp_take(admin->config.authority_file);
		admin->certificate_stamp = file_stamp_take(admin->config.certificate_file);

		struct identity expected = { .kind = IDENTITY_ADMIN };
		err = tls_create(admin->config.authority_file, admin->config.certificate_file,
		                 admin->config.key_file, &expected, &admin->tls, complaint);
		if (err != ERR_OK && other_role != IDENTITY_ADMIN)
			err = tls_create(admin->config.authority_file,
			                 admin->config.certificate_file, admin->config.key_file,
			                 &(struct identity){ .kind = other_role }, &admin->tls,
			                 complaint);
		if (err != ERR_OK)
			complaint_set(complaint,
			              "%s ([tls] of %s; -c FILE or CRATON_ADMIN_CONF selects an "
			              "administrator's file)",
			              complaint->text, admin->config.file);
	}
	if (err == ERR_OK)
		learned_members_load(admin);
	else
		admin_close(admin);
	return err;
}

void admin_close(struct admin *admin)
{
	tls_destroy(admin->tls);
	client_config_release(&admin->config);
	*admin = (struct admin){ 0 };
}

bool admin_reload_tls(struct admin *admin)
{
	const struct client_config *config = &admin->config;
	if (!admin->tls)
		return false;

	struct file_stamp authority = file_stamp_take(config->authority_file);
	struct file_stamp certificate = file_stamp_take(config->certificate_file);
	if (file_stamp_equal(&authority, &admin->authority_stamp) &&
	    file_stamp_equal(&certificate, &admin->certificate_stamp))
		return false;

	struct complaint ignored = { "" };
	enum err err = tls_reload(admin->tls, config->authority_file, config->certificate_file,
	                          config->key_file, NULL, &ignored);
	if (err != ERR_OK)
		return false;

	admin->authority_stamp = authority;
	admin->certificate_stamp = certificate;
	return true;
}

const struct client_member *admin_member(const struct admin *admin, const char *name,
                                         struct complaint *complaint)
{
	char names[256] = "";
	for (size_t i = 0; i < admin->config.member_count; i++) {
		const struct client_member *member = &admin->config.members[i];
		if (strcmp(member->name, name) == 0)
			return member;
		size_t used = strlen(names);
		snprintf(names + used, sizeof names - used, " %s", member->name);
	}
	complaint_set(complaint, "unknown member %s; the members in %s are:%s", name,
	              admin->config.file, names);
	return NULL;
}

size_t admin_count_listed(const struct admin *admin)
{
	return admin->config.member_count - admin->learned_count;
}

bool admin_is_learned(const struct admin *admin, const struct client_member *member)
{
	return (size_t)(member - admin->config.members) >= admin_count_listed(admin);
}

enum err admin_learn_members(struct admin *admin, Craton__Reply **out, struct complaint *complaint)
{
	Craton__Request *request = REQUEST_FOR_MEMBERS;
	Craton__Reply *reply = NULL;
	request->timeout_ms = QUICK_PATIENCE_MS;
	enum err err = admin_read(admin, request, &reply, complaint);
	if (err == ERR_OK)
		learned_members_replace(admin, reply->member_list);
	if (out)
		*out = reply;
	else
		reply_free(reply);
	return err;
}

void admin_warn_if_stale(const struct admin *admin)
{
	if (!admin->is_stale)
		return;
	fflush(stdout);
	fprintf(stderr, "craton: warning: no member that answered is in contact with a majority, "
	                "so the result may be out of date; see `craton status`\n");
}

void admin_explain_unresolved(const struct admin *admin, struct complaint *complaint)
{
	const struct member_standing *unresolved = NULL;
	if (!complaint || !*complaint->text)
		return;

	for (size_t i = 0; i < admin->config.member_count; i++) {
		const struct member_standing *member = &admin->standings[i];
		if (member->standing == STANDING_IN_CONTACT)
			return;
		if (!member->is_unresolved)
			continue;
		if (strstr(complaint->text, member->complaint.text))
			return;

		unresolved = member;
	}

	if (unresolved)
		complaint_set(complaint, "%s. %s", complaint->text, unresolved->complaint.text);
}
