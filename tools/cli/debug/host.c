/* The part of `craton debug` that needs no running node. */
#include "common/base/array.h"
#include "common/base/child.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include "common/wire/client_config_search.h"
#include "tools/cli/debug/debug_private.h"
#include "tools/cli/doctor/doctor.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/pem.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/utsname.h>
#include <unistd.h>

#define NODES_FOLDER "/etc/craton"
#define FILE_SIZE_MAX (1 << 20)
#define LOG_SIZE_MAX (256L << 10) /* bytes from the end of a log file */

/* ---- the system */

static void print_system_file(FILE *out, const char *path)
{
	struct buf text;
	buf_init(&text, FILE_SIZE_MAX);
	if (file_read(path, &text) == ERR_OK && text.size)
		fprintf(out, "\n%s:\n%.*s", path, (int)text.size, (const char *)text.data);
	buf_finish(&text);
}

static void print_variable(struct redactor *redactor, FILE *out, const char *name,
                           const char *value)
{
	bool is_secret = strstr(name, "PIN") || strstr(name, "PASS") || strstr(name, "SECRET");
	bool is_path = !is_secret &&
	               (strstr(name, "_CONF") || strstr(name, "_MODULE") || strstr(name, "_DEBUG"));
	if (is_secret)
		redactor_add(redactor, value, strlen(value));
	if (strncmp(name, "CRATON_", strlen("CRATON_")) == 0)
		fprintf(out, "%s=%s\n", name, is_path ? redact_path(redactor, value) : REDACTED);
}

static void add_system(struct debug_archive *archive)
{
	FILE *out = archive_add(archive, "system.txt");
	struct utsname host = { .sysname = "" };
	struct rlimit files = { 0 };
	uname(&host);
	getrlimit(RLIMIT_NOFILE, &files);
	fprintf(out,
	        "craton " CRATON_VERSION
	        "\n%s\n%s %s %s %s\nuid %u, gid %u, %ld processors, at most %ju open files\n\n",
	        OpenSSL_version(OPENSSL_VERSION), host.sysname, host.nodename, host.release,
	        host.machine, geteuid(), getegid(), sysconf(_SC_NPROCESSORS_ONLN),
	        (uintmax_t)files.rlim_cur);
	for (char **entry = environ; *entry; entry++) {
		const char *value = strchr(*entry, '=');
		char name[128];
		snprintf(name, sizeof name, "%.*s", (int)strcspn(*entry, "="), *entry);
		print_variable(archive->redactor, out, name, value ? value + 1 : "");
	}
	print_system_file(out, "/etc/os-release");
	print_system_file(out, "/proc/loadavg");
	print_system_file(out, "/proc/meminfo");
}

/* ---- settings, and the files that they name */

/* The caller frees it. NULL if the setting is missing. */
static char *find_path(const char *conf, const char *section, const char *key)
{
	char value[PATH_MAX] = "";
	return config_find(conf, section, key, value, sizeof value) && value[0]
	               ? file_path(path_parent(conf).text, value)
	               : NULL;
}

static bool print_owner(FILE *out, int folder, const char *path, const char *title)
{
	struct stat status;
	bool exists = fstatat(folder, path, &status, 0) == 0;
	if (exists)
		fprintf(out, "%s: mode %04o, uid %u, gid %u", title, status.st_mode & 07777,
		        status.st_uid, status.st_gid);
	else
		fprintf(out, "%s: %s", title, strerror(errno));
	if (exists && folder != AT_FDCWD) /* not the size of a PIN */
		fprintf(out, ", %jd bytes", (intmax_t)status.st_size);
	fprintf(out, "\n");
	return exists;
}

/* Parsed, not copied: the file may hold the private key, too. */
static void print_certificates(FILE *out, const char *path)
{
	struct buf text;
	buf_init(&text, FILE_SIZE_MAX);
	BIO *in = file_read(path, &text) == ERR_OK ? BIO_new_mem_buf(text.data, (int)text.size)
	                                           : NULL;
	for (X509 *certificate; in && (certificate = PEM_read_bio_X509(in, NULL, NULL, ""));
	     X509_free(certificate))
		X509_print_ex_fp(out, certificate, XN_FLAG_ONELINE,
		                 X509_FLAG_NO_HEADER | X509_FLAG_NO_PUBKEY | X509_FLAG_NO_SIGDUMP);
	BIO_free(in);
	buf_finish(&text);
}

static void print_state_folder(FILE *out, const char *path)
{
	struct statvfs disk;
	if (statvfs(path, &disk) == 0)
		fprintf(out, "    %ju of %ju MiB free\n",
		        (uintmax_t)disk.f_bavail * disk.f_frsize >> 20,
		        (uintmax_t)disk.f_blocks * disk.f_frsize >> 20);
	DIR *folder = opendir(path);
	if (!folder)
		return;
	for (const struct dirent *entry; (entry = readdir(folder));) {
		if (entry->d_name[0] == '.')
			continue;
		fprintf(out, "    ");
		print_owner(out, dirfd(folder), entry->d_name, entry->d_name);
	}
	closedir(folder);
}

static void add_named_files(struct debug_archive *archive, const char *conf, const char *place)
{
	static const struct {
		const char *section, *key;
		void (*print)(FILE *out, const char *path);
	} settings[] = {
		{ "tls", "authority", print_certificates },
		{ "tls", "certificate", print_certificates },
		{ "tls", "key", NULL },
		{ "raft", "secret_file", NULL },
		{ "token", "pin_file", NULL },
		{ "token", "module", NULL },
		{ "listen", "unix", NULL },
		{ "node", "state", print_state_folder },
	};
	FILE *out = archive_add(archive, "%s/files.txt", place);
	print_owner(out, AT_FDCWD, conf, conf);
	for (size_t i = 0; i < COUNT(settings); i++) {
		char *path = find_path(conf, settings[i].section, settings[i].key);
		if (path && print_owner(out, AT_FDCWD, path, settings[i].key) && settings[i].print)
			settings[i].print(out, path);
		free(path);
	}
}

static void add_settings(struct debug_collection *collection, const char *conf, const char *place,
                         const char *name)
{
	struct debug_archive *archive = &collection->archive;
	struct buf text;
	buf_init(&text, FILE_SIZE_MAX);
	enum err err = file_read(conf, &text);
	if (err != ERR_OK) {
		debug_print_message(collection, collection->missing, "%s: %s", conf,
		                    strerror(err == ERR_TOO_BIG ? EFBIG : errno));
	} else {
		FILE *out = archive_add(archive, "%s/%s", place, name);
		redact_settings(archive->redactor, path_parent(conf).text,
		                text.size ? (const char *)text.data : "", text.size, out);
		add_named_files(archive, conf, place);
	}
	buf_finish(&text);
}

/* ---- logs */

/* Closes `fd`. */
static void add_log(struct debug_collection *collection, int fd, const char *place,
                    const char *name)
{
	bool is_partial = lseek(fd, -LOG_SIZE_MAX, SEEK_END) > 0;
	FILE *in = fdopen(fd, "r"), *out = archive_add(&collection->archive, "%s/%s", place, name);
	char *line = NULL;
	for (size_t size = 0; in && getline(&line, &size, in) > 0; is_partial = false)
		if (!is_partial)
			debug_print_message(collection, out, "%.*s", (int)strcspn(line, "\n"),
			                    line);
	free(line);
	if (in)
		fclose(in);
	else
		close(fd);
}

/* `craton dev` keeps a node's log beside its settings. */
static void add_log_file(struct debug_collection *collection, const char *folder, const char *place)
{
	struct stat status;
	int fd = open(path_format("%s/log", folder).text,
	              O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOFOLLOW);
	if (fd >= 0 && fstat(fd, &status) == 0 && S_ISREG(status.st_mode))
		add_log(collection, fd, place, "cratond.log");
	else if (fd >= 0)
		close(fd);
}

static void add_journal(struct debug_collection *collection, const char *filter, const char *name)
{
	const char *const argv[] = { "timeout",      "20",    "journalctl",
		                     "--no-pager",   "--utc", "--output=short-iso",
		                     "--lines=2000", filter,  NULL };
	int ends[2], status = -1;
	if (pipe2(ends, O_CLOEXEC) == 0) {
		pid_t pid = child_start(&(struct child){
			.argv = argv, CHILD_FDS(-1, ends[1]), .log = "/dev/null" });
		close(ends[1]);
		add_log(collection, ends[0], "journal", name);
		status = child_wait(pid).status;
	}
	if (status != 0)
		fprintf(collection->missing,
		        "journal/%s: this host has no journal with that log%s\n", name,
		        geteuid() ? ", or it needs root" : "");
}

/* ---- the nodes of this host */

static void note_socket(struct debug_collection *collection, const char *conf, const char *name)
{
	struct client_member *member = &collection->local[collection->local_count];
	char text[ADDRESS_TEXT_SIZE], *path = find_path(conf, "listen", "unix"),
				      *absolute = path ? realpath(path, NULL) : NULL;
	snprintf(text, sizeof text, "unix:%s", absolute ? absolute : "");
	if (absolute && address_parse(&member->address, text, NULL) == ERR_OK) {
		member->name = strdup(name);
		member->address_text = strdup(text);
		collection->archive.has_failed |= !member->name || !member->address_text;
		collection->local_count++;
	}
	free(absolute);
	free(path);
}

static bool add_node(struct debug_collection *collection, const char *parent, const char *name)
{
	char conf[PATH_MAX], place[80];
	if (snprintf(conf, sizeof conf, "%s/%s/cratond.conf", parent, name) >= (int)sizeof conf)
		return false;
	if (access(conf, F_OK) != 0 && !(errno == EACCES && strcmp(parent, NODES_FOLDER) == 0))
		return false;
	struct path folder = path_parent(conf);
	snprintf(place, sizeof place, "node-%.64s", name);
	/* the credentials of cratond@.service */
	redactor_add_file(collection->archive.redactor, folder.text, "token.pin");
	redactor_add_file(collection->archive.redactor, folder.text, "cluster.secret");
	add_settings(collection, conf, place, "cratond.conf");
	add_log_file(collection, folder.text, place);
	note_socket(collection, conf, name);
	return true;
}

/* Returns how many folders in `parent` have a cratond.conf. */
static size_t add_nodes(struct debug_collection *collection, const char *parent)
{
	struct dirent **entries = NULL;
	size_t found = 0;
	for (int i = 0, count = scandir(parent, &entries, NULL, alphasort); i < count; i++) {
		found += found < MEMBERS_MAX && entries[i]->d_name[0] != '.' &&
		         add_node(collection, parent, entries[i]->d_name);
		free(entries[i]);
	}
	free(entries);
	return found;
}

/* ---- the clients of this host */

struct client_collection {
	struct debug_collection *collection;
	const struct client_config *config;
	size_t count;
};

static void add_client(struct client_collection *clients, const char *kind, const char *name,
                       const char *file)
{
	if (++clients->count > CLIENT_SLOTS_MAX)
		debug_print_message(clients->collection, clients->collection->missing,
		                    "%s: there are too many clients; name it with -c", file);
	else
		add_settings(clients->collection, file, path_format("%s-%.64s", kind, name).text,
		             "craton.conf");
}

static void add_installed_client(void *context, const struct installed_client *client)
{
	struct client_collection *clients = context;
	if (doctor_is_other_client(clients->config, client))
		add_client(clients, "installed", client->name, client->file);
}

static void add_clients(struct debug_collection *collection, const struct client_config *config)
{
	struct client_collection clients = { .collection = collection, .config = config };
	if (config->file)
		add_settings(collection, config->file, "client", "craton.conf");

	for (size_t i = 0; i < config->client_count; i++)
		if (config->clients[i].file)
			add_client(&clients, "client", config->clients[i].name,
			           config->clients[i].file);
	config_visit_installed(add_installed_client, &clients);
}

void debug_collect_host(struct debug_collection *collection, const struct client_config *config)
{
	const char *conf = config->file;
	add_system(&collection->archive);
	add_clients(collection, config);
	if (!add_nodes(collection, conf ? path_parent(conf).text : "") &&
	    !add_nodes(collection, NODES_FOLDER))
		fprintf(collection->missing, "the nodes' settings: none found on this host; run "
		                             "the command as root on each node's host, too\n");
	add_journal(collection, "--identifier=craton", "library.log");
	add_journal(collection, "--unit=cratond@*", "cratond.log");
}
