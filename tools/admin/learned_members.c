/* FILE.members: the SHA-256 of the file's own members, the cluster's id, and a packed
 * MemberListReply. */
#include "tools/admin/learned_members.h"
#include "common/base/config/config_pipe.h"
#include "common/base/crypto/digest.h"
#include "common/base/write/draft.h"
#include "common/messages/bytes.h"
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define SAVED_SIZE_MAX (1 << 20)

static bool find_path(const struct admin *admin, char path[PATH_MAX])
{
	if (config_is_pipe(admin->config.file))
		return false;
	return snprintf(path, PATH_MAX, "%s.members", admin->config.file) < PATH_MAX;
}

static void hash_listed(const struct admin *admin, uint8_t out[SHA256_SIZE])
{
	struct bytes parts[2 * MEMBERS_MAX];
	size_t count = 0;
	for (size_t i = 0; i < admin_count_listed(admin); i++) {
		const struct client_member *member = &admin->config.members[i];
		parts[count++] = (struct bytes){ member->name, strlen(member->name) + 1 };
		parts[count++] = (struct bytes){ member->address_text,
			                         strlen(member->address_text) + 1 };
	}
	sha256(parts, count, out);
}

static bool is_wanted(const struct admin *admin)
{
	return admin->tls && admin->config.learns_members;
}

static void free_member(struct client_member *member)
{
	free(member->name);
	free(member->address_text);
}

/* The configuration owns the copy. */
static void append_member(struct admin *admin, const struct client_member *member)
{
	struct client_config *config = &admin->config;
	struct client_member copy = { strdup(member->name), strdup(member->address_text),
		                      member->address };
	if (!copy.name || !copy.address_text) {
		free_member(&copy);
		return;
	}
	admin->standings[config->member_count] =
		(struct member_standing){ .standing = STANDING_UNKNOWN };
	config->members[config->member_count++] = copy;
	admin->learned_count++;
}

void learned_members_append(struct admin *admin, const Craton__MemberListReply *list)
{
	struct client_member member;
	for (size_t i = 0;
	     admin->can_learn && i < list->n_members && admin->config.member_count < MEMBERS_MAX;
	     i++)
		if (client_member_from_list(list->members[i], &member) &&
		    !admin_member(admin, member.name, NULL))
			append_member(admin, &member);
}

void learned_members_replace(struct admin *admin, const Craton__MemberListReply *list)
{
	for (; admin->learned_count; admin->learned_count--)
		free_member(&admin->config.members[--admin->config.member_count]);
	learned_members_append(admin, list);
	if (admin->member >= admin->config.member_count)
		admin->member = 0;
}

/* In a shared folder such as /tmp another user could have made the file. */
static bool has_trusted_owner(const struct admin *admin, const char *path)
{
	struct stat saved, settings;
	return lstat(path, &saved) == 0 && stat(admin->config.file, &settings) == 0 &&
	       S_ISREG(saved.st_mode) &&
	       (saved.st_uid == 0 || saved.st_uid == geteuid() || saved.st_uid == settings.st_uid);
}

static void unpack_saved(struct admin *admin, const struct buf *saved)
{
	uint8_t expected[SHA256_SIZE];
	struct cursor cursor = cursor_over(saved->data, saved->size);
	const uint8_t *hash = cursor_bytes(&cursor, SHA256_SIZE),
		      *cluster = cursor_bytes(&cursor, ID_SIZE);
	hash_listed(admin, expected);
	if (cursor.failed || memcmp(hash, expected, SHA256_SIZE) != 0)
		return;
	Craton__MemberListReply *list = craton__member_list_reply__unpack(NULL, cursor.size,
	                                                                  cursor.data);
	if (!list)
		return;
	id_from_bytes(&admin->saved_id, cluster, ID_SIZE);
	admin->saved_version = list->version;
	learned_members_replace(admin, list);
	craton__member_list_reply__free_unpacked(list, NULL);
}

void learned_members_load(struct admin *admin)
{
	char path[PATH_MAX];
	struct buf saved;
	struct client_member *members =
		is_wanted(admin) ? reallocarray(admin->config.members, MEMBERS_MAX, sizeof *members)
				 : NULL;
	if (!members)
		return;
	admin->config.members = members;
	admin->can_learn = true;
	if (!find_path(admin, path) || !has_trusted_owner(admin, path))
		return;
	buf_init(&saved, SAVED_SIZE_MAX);
	if (file_read(path, &saved) == ERR_OK)
		unpack_saved(admin, &saved);
	buf_finish(&saved);
}

bool learned_members_are_stale(const struct admin *admin, const struct id *cluster,
                               uint64_t version)
{
	char path[PATH_MAX];
	if (!is_wanted(admin) || !version || id_is_zero(cluster))
		return false;
	if (id_equal(cluster, &admin->saved_id) && version == admin->saved_version)
		return false;
	return find_path(admin, path) && access(dirname(path), W_OK) == 0;
}

static bool has_unlisted(const struct admin *admin, const Craton__MemberListReply *list)
{
	struct client_member member;
	for (size_t i = 0; i < list->n_members; i++) {
		if (!client_member_from_list(list->members[i], &member))
			continue;
		const struct client_member *known = admin_member(admin, member.name, NULL);
		if (!known || admin_is_learned(admin, known))
			return true;
	}
	return false;
}

static void write_saved(const struct admin *admin, const char *path,
                        const Craton__MemberListReply *list)
{
	uint8_t hash[SHA256_SIZE];
	struct buf saved;
	hash_listed(admin, hash);
	buf_init(&saved, SAVED_SIZE_MAX);
	buf_add(&saved, hash, sizeof hash);
	buf_add(&saved, admin->saved_id.bytes, ID_SIZE);

	/* A link, or another user's file, would not be trusted when it is read. */
	const struct file_options options = { FILE_ACCESS(0644, FILE_SET_OWNER),
		                              .refuses_link = true };
	if (wire_pack_into(&list->base, &saved))
		/* The file is only a cache. */
		(void)file_save(path, (struct bytes){ saved.data, saved.size }, &options, NULL);
	buf_finish(&saved);
}

/* A craton.conf that lists every member gets no file beside it. */
void learned_members_save(struct admin *admin, const struct id *cluster,
                          const Craton__MemberListReply *list)
{
	char path[PATH_MAX];
	if (!find_path(admin, path))
		return;
	admin->saved_id = *cluster;
	admin->saved_version = list->version;
	if (has_unlisted(admin, list))
		write_saved(admin, path, list);
	else if (file_check_links(path, NULL) == ERR_OK)
		unlink(path);
}
