/* SPDX-License-Identifier: GPL-2.0-only */
/* MariaDB's key management plugin `craton`: its settings, status variables and entry points. See
 * docs/databases.md. */
#include "tools/mariadb/key_service.h"
#include "tools/mariadb/prepare.h"
#include "tools/mariadb/server_client.h"
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* my_global.h makes `bool` unusable unless it is a macro already, and in C23 it is a keyword. */
#ifndef bool
#define bool bool
#endif

#define HAVE_EncryptAes128Ctr 1
#define HAVE_EncryptAes128Gcm 1
#pragma GCC visibility push(default)
#include <my_global.h>
#include <mysql/plugin_encryption.h>
#include <mysqld_error.h>
#include <typelib.h>

/* The plugin interface has no service for these. A server without Galera lacks WSREP_ON_, and only
 * mariadb-backup has the last two. */
extern char mysql_real_data_home[];
extern int mysqld_server_started;
extern volatile bool abort_loop;
extern bool WSREP_ON_ __attribute__((weak));
extern char xtrabackup_backup __attribute__((weak));
extern char *xtrabackup_incremental_dir __attribute__((weak));
#pragma GCC visibility pop

#define INTERVAL_S_MAX 86400

static char *module, *conf, *slot, *master_key, *pin_file, *key_file;
static unsigned check_interval_s;
static unsigned long wait_for_backup, shared_keys; /* enum choice */
static char check_now;

static bool is_backup_program(void)
{
	return &xtrabackup_backup != NULL;
}

/* Also in the server that `mariadb-backup --prepare --export` runs. */
static bool is_preparing(void)
{
	return is_backup_program() && !xtrabackup_backup;
}

static bool is_galera_server(void)
{
	return &WSREP_ON_ != NULL && WSREP_ON_;
}

void server_log(enum server_severity severity, const char *format, ...)
{
	static const unsigned long flags[] = { [SERVER_NOTE] = ME_NOTE,
		                               [SERVER_WARNING] = ME_WARNING,
		                               [SERVER_ERROR] = 0 };
	char text[512];
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	if (is_backup_program()) /* it drops the messages of plugins */
		fprintf(stderr, "craton: %s\n", text);
	else
		my_printf_error(ER_UNKNOWN_ERROR, "craton: %s", ME_ERROR_LOG_ONLY | flags[severity],
		                text);
}

void server_hash(const void *data, size_t size, uint8_t hash[SERVER_HASH_SIZE])
{
	my_sha256(hash, data, size);
}

/* InnoDB notices a new version only when it writes a page, which a quiet server may not do for
 * days, or when this variable is set. */
bool server_wake_encryption(void)
{
	static const char statement[] = "SET GLOBAL innodb_encryption_rotate_key_age = "
					"@@global.innodb_encryption_rotate_key_age";
	if (!mysqld_server_started || abort_loop || my_thread_init())
		return false;
	MYSQL *connection = mysql_init(NULL);
	bool is_connected = connection && mysql_real_connect_local(connection);
	if (is_connected)
		/* fails in a server without InnoDB */
		mysql_real_query(connection, statement, sizeof statement - 1);
	mysql_close(connection);
	my_thread_end();
	return is_connected;
}

static void set_interval(MYSQL_THD thd, struct st_mysql_sys_var *variable, void *target,
                         const void *value)
{
	(void)thd, (void)variable;
	*(unsigned *)target = *(const unsigned *)value;
	key_service_set_interval(*(const unsigned *)value);
}

static void set_wait_for_backup(MYSQL_THD thd, struct st_mysql_sys_var *variable, void *target,
                                const void *value)
{
	(void)thd, (void)variable;
	*(unsigned long *)target = *(const unsigned long *)value;
	key_service_set_wait_for_backup((enum choice)wait_for_backup);
}

static void request_check(MYSQL_THD thd, struct st_mysql_sys_var *variable, void *target,
                          const void *value)
{
	(void)thd, (void)variable, (void)target;
	if (*(const char *)value)
		key_service_request_check();
}

static const char *choice_names[] = {
	[CHOICE_OFF] = "OFF", [CHOICE_ON] = "ON", [CHOICE_AUTO] = "AUTO", NULL
};
static TYPELIB choices = { .count = CHOICE_AUTO + 1, .name = "", .type_names = choice_names };

#define FIXED (PLUGIN_VAR_RQCMDARG | PLUGIN_VAR_READONLY)
static MYSQL_SYSVAR_STR(module, module, FIXED, "The PKCS#11 module", NULL, NULL,
                        CRATON_MODULE_PATH);
static MYSQL_SYSVAR_STR(conf, conf, FIXED, "The module's craton.conf; empty for its own search",
                        NULL, NULL, "");
static MYSQL_SYSVAR_STR(slot, slot, FIXED, "The slot's label; empty for the slot of craton.conf",
                        NULL, NULL, "");
static MYSQL_SYSVAR_STR(master_key, master_key, FIXED, "The master key's label", NULL, NULL,
                        "mariadb");
static MYSQL_SYSVAR_STR(pin_file, pin_file, FIXED, "The file with the slot's user PIN", NULL, NULL,
                        "/etc/craton/mariadb.pin");
static MYSQL_SYSVAR_STR(key_file, key_file, FIXED, "The file with the wrapped data keys", NULL,
                        NULL, "/var/lib/craton-mariadb/keys.wrapped");
static MYSQL_SYSVAR_UINT(check_interval, check_interval_s, PLUGIN_VAR_RQCMDARG,
                         "Seconds between checks for a new master version; 0 for none", NULL,
                         set_interval, 60, 0, INTERVAL_S_MAX, 0);
static MYSQL_SYSVAR_BOOL(check_now, check_now, PLUGIN_VAR_OPCMDARG,
                         "Set it to start a check in the background", NULL, request_check, 0);
static MYSQL_SYSVAR_ENUM(wait_for_backup, wait_for_backup, PLUGIN_VAR_RQCMDARG,
                         "Use new data keys only once two backups have their master version", NULL,
                         set_wait_for_backup, CHOICE_AUTO, &choices);
static MYSQL_SYSVAR_ENUM(shared_keys, shared_keys, FIXED,
                         "Derive new data keys, so that copies of one key file stay equal", NULL,
                         NULL, CHOICE_AUTO, &choices);

static struct st_mysql_sys_var *settings[] = {
	MYSQL_SYSVAR(module),
	MYSQL_SYSVAR(conf),
	MYSQL_SYSVAR(slot),
	MYSQL_SYSVAR(master_key),
	MYSQL_SYSVAR(pin_file),
	MYSQL_SYSVAR(key_file),
	MYSQL_SYSVAR(check_interval),
	MYSQL_SYSVAR(check_now),
	MYSQL_SYSVAR(wait_for_backup),
	MYSQL_SYSVAR(shared_keys),
	NULL,
};

struct shown_status {
	struct st_mysql_show_var rows[6];
	struct key_service_status status;
};
_Static_assert(sizeof(struct shown_status) <= SHOW_VAR_FUNC_BUFF_SIZE,
               "the server's buffer holds the rows");

static int show_status(MYSQL_THD thd, struct st_mysql_show_var *variable, void *buffer,
                       struct system_status_var *totals, enum enum_var_type scope)
{
	(void)thd, (void)totals, (void)scope;
	struct shown_status *shown = buffer;
	*shown = (struct shown_status){ .rows = {
						{ "checks", &shown->status.check_count,
		                                  SHOW_ULONGLONG },
						{ "key_version", &shown->status.key_version,
		                                  SHOW_UINT },
						{ "last_error", shown->status.failure.text,
		                                  SHOW_CHAR },
						{ "master_version", &shown->status.master_version,
		                                  SHOW_UINT },
						{ "waiting_for_backup", &shown->status.is_waiting,
		                                  SHOW_BOOL },
					} };
	key_service_get_status(&shown->status);
	variable->type = SHOW_ARRAY;
	variable->value = shown->rows;
	return 0;
}

static struct st_mysql_show_var status_variables[] = { { "craton", (void *)show_status, SHOW_FUNC },
	                                               { 0 } };

static unsigned get_latest_version(unsigned id)
{
	return id == 0 ? ENCRYPTION_KEY_VERSION_INVALID : key_service_get_latest_version();
}

static unsigned get_key(unsigned id, unsigned version, unsigned char *buffer, unsigned *buffer_size)
{
	uint8_t key[DATA_KEY_SIZE_MAX];
	size_t size = key_service_get_key(id, version, key);
	if (size == 0 && version > key_service_get_latest_version() && is_preparing())
		prepare_abandon(xtrabackup_incremental_dir, true);
	if (size == 0)
		return ENCRYPTION_KEY_VERSION_INVALID;
	bool fits = buffer && *buffer_size >= size;
	if (fits)
		memcpy(buffer, key, size);
	explicit_bzero(key, sizeof key);
	*buffer_size = (unsigned)size;
	return fits ? 0 : ENCRYPTION_KEY_BUFFER_TOO_SMALL;
}

/* The modes of file_key_management, so that its data opens. */
static enum my_aes_mode choose_mode(int flags)
{
	if (key_service_uses_cbc())
		return MY_AES_CBC;
	return flags & ENCRYPTION_FLAG_NOPAD ? MY_AES_CTR : MY_AES_GCM;
}

static unsigned get_context_size(unsigned id, unsigned version)
{
	(void)id, (void)version;
	return my_aes_ctx_size(choose_mode(0));
}

static int begin_cipher(void *context, const unsigned char *key, unsigned key_size,
                        const unsigned char *iv, unsigned iv_size, int flags, unsigned id,
                        unsigned version)
{
	(void)id, (void)version;
	return my_aes_crypt_init(context, choose_mode(flags), flags, key, key_size, iv, iv_size);
}

static unsigned get_encrypted_size(unsigned size, unsigned id, unsigned version)
{
	(void)id, (void)version;
	return my_aes_get_size(choose_mode(0), size);
}

static struct st_mariadb_encryption functions = {
	.interface_version = MariaDB_ENCRYPTION_INTERFACE_VERSION,
	.get_latest_key_version = get_latest_version,
	.get_key = get_key,
	.crypt_ctx_size = get_context_size,
	.crypt_ctx_init = begin_cipher,
	.encrypted_length = get_encrypted_size,
};

/* mariadb-backup prepares a backup in its current folder; an increment needs its keys too. While it
 * makes one, the running server has checked the key file. */
static const char *find_data_directory(void)
{
	if (!is_backup_program())
		return mysql_real_data_home;
	if (!is_preparing())
		return NULL;
	return xtrabackup_incremental_dir ? xtrabackup_incremental_dir : ".";
}

static int start_plugin(void *plugin)
{
	(void)plugin;
	if (mysqld_server_started) {
		/* The statement would wait for the slot, and at the next start InnoDB would need
		 * the keys before the plugin is loaded. */
		my_printf_error(ER_UNKNOWN_ERROR,
		                "craton: the plugin cannot be installed in a running server; run "
		                "craton-mariadb-setup",
		                0);
		return 1;
	}
	bool has_keys = key_service_start(&(struct key_service_settings){
		.master = { .module = module,
	                    .label = master_key,
	                    .pin_file = pin_file,
	                    .conf = *conf ? conf : server_client_find(key_file),
	                    .slot = slot },
		.key_file = key_file,
		.data_directory = find_data_directory(),
		.interval_s = check_interval_s,
		.wait_for_backup = (enum choice)wait_for_backup,
		.shared_keys = shared_keys == CHOICE_AUTO && is_galera_server()
	                               ? CHOICE_ON
	                               : (enum choice)shared_keys,
		.is_backup = is_backup_program(),
	});
	if (!has_keys && is_preparing())
		prepare_abandon(xtrabackup_incremental_dir, false);
	return !has_keys;
}

static int stop_plugin(void *plugin)
{
	(void)plugin;
	key_service_stop();
	return 0;
}

/* clang-format off */
#pragma GCC visibility push(default)
maria_declare_plugin(craton) {
	.type = MariaDB_ENCRYPTION_PLUGIN,
	.info = &functions,
	.name = "craton",
	.author = "The Craton HA authors",
	.descr = "Data keys wrapped under a master key in a PKCS#11 slot",
	.license = PLUGIN_LICENSE_GPL,
	.init = start_plugin,
	.deinit = stop_plugin,
	.version = 0x0100,
	.status_vars = status_variables,
	.system_vars = settings,
	.version_info = CRATON_VERSION,
	.maturity = MariaDB_PLUGIN_MATURITY_STABLE,
} maria_declare_plugin_end;
#pragma GCC visibility pop
