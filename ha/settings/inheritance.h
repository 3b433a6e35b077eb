/* Loads craton.conf and the TLS files, and keeps a copy of them that survives C_Finalize and fork.
 * The copy is for the workers of a server that starts as root. Such a worker runs as another user
 * or in a chroot, and may have lost its environment, so it often cannot read the files itself.
 *
 * A process is an "heir" if it was forked, or has changed its user, since the files were last
 * loaded. An heir reads the same craton.conf again, unless its environment selects another file.
 * For each file that it cannot read or use, it falls back on the inherited copy. An heir remains an
 * heir in later loads, and its children are heirs too.
 *
 * The same holds for the files of each further client that craton.conf lists.
 *
 * inheritance_load must not run beside another of these functions. Different clients may reload
 * their TLS files at the same time. Another thread may fork at any moment. */
#pragma once
#include "common/wire/client_config.h"

/* The settings and credentials for one slot. */
struct loaded_client {
	/* The settings are borrowed, and stay valid until the next call of inheritance_load. */
	const struct client_config *config;

	/* The caller owns the context. It is NULL if the file has no [tls] section. */
	struct tls *tls;

	/* The slot's id among several slots (further_clients_choose_id). */
	uint32_t slot_id;
};

/* Loads craton.conf, the files that it lists, and their TLS files for C_Initialize. A process that
 * was forked or has changed its user may be unable to read a file, and then uses the copy in memory
 * from the previous load. On failure, `complaint` holds the error message, `*count` is unchanged,
 * and there is nothing to free. */
enum err inheritance_load(struct loaded_client clients[CLIENT_SLOTS_MAX], size_t *count,
                          struct complaint *complaint);

/* Reads the TLS files that `config` names, and reloads `tls` if their contents differ from those
 * loaded last for config->file. `*is_reloaded` tells whether `tls` was reloaded. On failure, `tls`
 * is unchanged and `complaint` says why. */
enum err inheritance_reload_tls(const struct client_config *config, struct tls *tls,
                                bool *is_reloaded, struct complaint *complaint);
