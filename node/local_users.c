#include "node/local_users.h"
#include "node/access.h"
#include "node/message.h"

void local_users_count(struct local_users *users, const struct identity *identity, int step)
{
	uid_t uid;
	if (!access_get_uid(identity, &uid))
		return;

	uint_fast64_t key = (uint_fast64_t)uid + 1;
	for (size_t i = 0; i < LOCAL_USERS_MAX; i++) {
		struct local_user *user = &users->entries[i];
		uint_fast64_t found = 0;
		if (atomic_compare_exchange_strong(&user->key, &found, key) || found == key) {
			atomic_fetch_add(&user->connections, step);
			return;
		}
	}
}

bool local_users_list(struct local_users *users, Craton__ClientListReply *out)
{
	for (size_t i = 0; i < LOCAL_USERS_MAX; i++) {
		struct local_user *user = &users->entries[i];
		char name[ACCESS_NAME_SIZE];
		if (atomic_load(&user->connections) <= 0 ||
		    !access_name_user((uid_t)(atomic_load(&user->key) - 1), name))
			continue;

		if (!message_append_text(&out->users, &out->n_users, name))
			return false;
	}

	out->lists_users = !atomic_load(&users->entries[LOCAL_USERS_MAX - 1].key);
	return true;
}
