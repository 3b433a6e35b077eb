/* The [client NAME] sections of craton.conf. Each names the settings of a further client, whose
 * slot the process sees after its own. The sections in a further client's file are not followed. */
#pragma once
#include "common/wire/client_config.h"

/* If a slot's own id is taken by another slot, or is not in the settings, its CK_SLOT_ID is this
 * number plus its index in the slot list. */
#define SLOT_ID_BASE 1000

/* Sets the file of each section that names none to /etc/craton/NAME/craton.conf. Returns
 * ERR_CONFIG if a file is listed twice, or lists itself. client_config_read calls this function. */
enum err further_clients_locate(struct client_config *config, struct complaint *complaint);

/* Chooses the id under which the application sees the slot at `index` of the slot list, and stores
 * it in ids[index]. The ids before it must have been chosen. `first` is the file with the list, and
 * `own` is the slot's own file. The result depends only on the files, and a section that is added
 * at the end changes no earlier id. Returns ERR_CONFIG if the section names an id that is taken. */
enum err further_clients_choose_id(const struct client_config *first, size_t index,
                                   const struct client_config *own, uint32_t *ids,
                                   struct complaint *complaint);

/* The ids of a process's slots, in the order of the slot list. */
struct listed_ids {
	/* The id under which the application sees each slot. */
	uint32_t seen[CLIENT_SLOTS_MAX];

	/* The id in each slot's own file, or 0 if that gives a label. Where a section has no `id`,
	 * and `seen` differs from `own`, the removal of an earlier section changes `seen`. */
	uint32_t own[CLIENT_SLOTS_MAX];
};

/* Reads the files that `config` lists, and chooses all ids. */
enum err further_clients_list_ids(const struct client_config *config, struct listed_ids *out,
                                  struct complaint *complaint);

/* Creates the TLS context of a further client whose certificate is outside its dates. Its slot is
 * then empty until the certificate is replaced, and the other slots stay in use. Returns false if
 * the slot is required, or the files have another fault. `texts` may be NULL. */
bool further_clients_load_expired(const struct client_config *own, const struct tls_texts *texts,
                                  struct tls **out);

/* `complaint` holds the reason why the files of `client` cannot be used. This function adds the
 * line where `config` lists that client, and a remedy. Returns `err`. */
enum err further_clients_explain(const struct client_config *config,
                                 const struct further_client *client, enum err err,
                                 struct complaint *complaint);

/* Checks that C_Initialize would accept the settings, TLS files and slot ids of all further
 * clients. It sends no request. */
enum err further_clients_check(const struct client_config *config, struct complaint *complaint);
