#include "common/base/log/log.h"
#include "common/token/library.h"
#include "common/wire/further_clients.h"
#include "common/wire/host_names.h"
#include "common/base/path.h"
#include "tools/kmip/cipher_suites.h"
#include "tools/kmip/diagnosis.h"
#include "tools/kmip/kmip_private.h"
#include "tools/loader/loader.h"
#include "common/wire/client_config.h"
#include <stdio.h>

#define KMIP_PORT 5696
#define TIME_MAX_MS (INT64_C(8760) * 3600 * 1000)
#define ROW(section, key, type, field, preset, ...) \
	{ section, key, type, offsetof(struct kmip_settings, field), preset, __VA_ARGS__ }

static const char *const key_choices[] = { [false] = "readable", [true] = "closed", NULL };
static const char *const suite_choices[] = { [KMIP_SUITES_MODERN] = "modern",
	                                     [KMIP_SUITES_LEGACY] = "legacy",
	                                     NULL };

static const struct config_key keys[] = {
	ROW("server", "listen", CONFIG_WORD, listen_text, "127.0.0.1:5696",
	    .hint = "an IP address and a port, such as 127.0.0.1:5696"),
	ROW("server", "certificate", CONFIG_PATH, certificate_file, NULL, .required = true,
	    .hint = "the file of the server's certificate"),
	ROW("server", "key", CONFIG_PATH, key_file, NULL, .required = true,
	    .hint = "the file of the server's private key"),
	ROW("server", "clients", CONFIG_PATH, clients_file, NULL, .required = true,
	    .hint = "the file of the accepted client certificates"),
	ROW("server", "groups", CONFIG_BOOL, has_groups, "no", .hint = "yes or no"),
	ROW("server", "cipher_suites", CONFIG_CHOICE, cipher_suites, "modern",
	    .choices = suite_choices, .hint = "modern or legacy"),
	ROW("slot", "conf", CONFIG_PATH, conf_file, NULL, .hint = "the path of craton.conf"),
	ROW("slot", "module", CONFIG_PATH, module, NULL, .hint = "the path of libcraton-pkcs11.so"),
	ROW("slot", "pin_file", CONFIG_PATH, pin_file, NULL,
	    .hint = "the file with the slot's user PIN"),
	ROW("slot", "keys", CONFIG_CHOICE, closes_keys, "readable", .choices = key_choices,
	    .hint = "readable or closed"),
	ROW("limits", "connections", CONFIG_NUMBER, connections_max, "256", .min = 1,
	    .max = ROSTER_CONNECTIONS_MAX, .hint = "a number from 1 to 4096"),
	ROW("limits", "idle", CONFIG_MS, idle_ms, "24h", .min = 1, .max = TIME_MAX_MS,
	    .low = 100000, .hint = "a time up to 8760h, such as 24h"),
	ROW("limits", "transfer", CONFIG_MS, transfer_ms, "10s", .min = 1, .max = TIME_MAX_MS,
	    .low = 1000, .hint = "a time up to 8760h, such as 10s"),
	{ .section = NULL },
};

/* systemd binds the socket before names can be resolved. */
enum err kmip_settings_parse_listen(const char *text, struct address *out,
                                    struct complaint *complaint)
{
	struct resolved where;
	if (address_parse_given(out, text, KMIP_PORT, NULL) == ERR_OK && !out->is_unix &&
	    socket_resolve_number(out, &where) == ERR_OK)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG,
	                "%.100s: not an IP address with a port; write 127.0.0.1:5696, or [::]:5696 "
	                "for all addresses",
	                text);
}

enum err kmip_settings_load(const char *file, struct kmip_settings *out,
                            struct complaint *complaint)
{
	struct config_warnings warnings = { .count = 0 };
	if (path_is_absent(file))
		return complain(complaint, ERR_CONFIG,
		                "%s does not exist; run `craton-kmip init`, or name the settings "
		                "with -c FILE",
		                file);
	enum err err = config_load(file, keys, NULL, out, &warnings, complaint);
	for (size_t i = 0; i < warnings.count; i++)
		log_warn("kmip", "client settings need attention reason=\"%s\"",
		         warnings.list[i].text);

	out->has_chosen_groups = config_find(file, "server", "groups", nullptr, 0) != 0;
	if (err == ERR_OK &&
	    kmip_settings_parse_listen(out->listen_text, &out->listen, complaint) != ERR_OK)
		return complain(complaint, ERR_CONFIG, "%s:%d: [server] listen = %s", file,
		                config_find(file, "server", "listen", NULL, 0), complaint->text);
	return err;
}

/* C_Initialize cannot say what is wrong. Reading the file also applies its [crypto] policy to this
 * program's TLS. */
static enum err check_conf(const char *file, struct complaint *complaint)
{
	struct client_config config;
	struct tls *tls = NULL;
	enum err err = client_config_load(file, &config, complaint);
	if (err != ERR_OK)
		return ERR_CONFIG;

	/* The name may resolve later, and other members may serve until then. */
	struct complaint why;
	if (host_name_check_members(&config, &why) != ERR_OK)
		fprintf(stderr, "craton-kmip: warning: %s\n", why.text);

	err = client_config_tls(&config, &tls, complaint);
	if (err == ERR_OK)
		err = further_clients_check(&config, complaint);
	if (err == ERR_OK && setenv("CRATON_CONF", config.file, 1) != 0)
		err = complain(complaint, ERR_NO_MEMORY, "out of memory");
	tls_destroy(tls);
	client_config_release(&config);
	return err;
}

enum err kmip_settings_open_library(const struct kmip_settings *settings,
                                    struct service_settings *out, struct complaint *complaint)
{
	char beside[PATH_MAX];
	const char *path = key_module_find(settings->module, beside);
	*out = (struct service_settings){ .pin_file = settings->pin_file,
		                          .closes_keys = settings->closes_keys };
	enum err err = check_conf(settings->conf_file, complaint);
	if (err == ERR_OK)
		err = diagnosis_attach(out, complaint);
	if (err != ERR_OK)
		return err;

	struct token_library library;
	if (token_library_load(path, NULL, &library, complaint) != ERR_OK)
		return complain(complaint, ERR_CONFIG,
		                "%s; install " LIBRARY_NAME ", or name it with [slot] module",
		                complaint->text);

	out->p11 = library.p11;
	out->craton = key_slot_find_interface(library.file);
	if (!out->craton)
		return complain(
			complaint, ERR_CONFIG,
			"%s lacks the vendor interface; [slot] module must name " LIBRARY_NAME
			" of release " KEY_LIBRARY_RELEASE_MIN " or later",
			path);
	return key_explain(token_library_start(out->p11, NULL, TOKEN_LOCKING_THREADS), complaint,
	                   "the library cannot start");
}
