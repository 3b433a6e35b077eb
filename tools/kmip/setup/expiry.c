#include "tools/kmip/setup/expiry.h"
#include "common/base/log/log.h"
#include "common/base/routine.h"
#include "common/base/text/format.h"
#include "common/base/text/json_result.h"
#include "common/base/text/shell_word.h"
#include "common/wire/client_config.h"
#include "tools/kmip/setup/advice.h"
#include <openssl/x509.h>

#define DAY_MS (INT64_C(24) * 3600 * 1000)
#define LOOK_EVERY_MS 1000

/* The certificates for KMIP are exchanged by hand. That for the cluster has the nodes' period. */
#define KMIP_NOTICE_MS (30 * DAY_MS)
#define CLUSTER_NOTICE_MS (14 * DAY_MS)

/* The end of a certificate whose file cannot be read. */
#define NO_END INT64_MAX

struct expiry_notice {
	/* "server", "cluster" or "client". */
	const char *of;

	/* The client's name, or an empty text. */
	const char *client;

	const char *file;
	int64_t end_ms;
	struct path subject, remedy;
};

/* The times are those of the wall clock. */
struct expiry_watch {
	const char *conf;
	const struct kmip_settings *settings;

	/* True in the server, and false in a command. */
	bool is_logged;

	/* The paths of craton.conf and of its certificate. Both are empty without TLS. */
	struct path cluster_conf, cluster_certificate;

	/* The server keeps its certificate until a restart, so that file is read once. */
	int64_t server_end_ms;

	/* A check reports the limits that were passed after `since_ms`, up to `now_ms`. */
	int64_t since_ms, now_ms;

	/* The next time at which a certificate passes a limit, and that of the next full report. */
	int64_t next_limit_ms, next_report_ms;

	struct file_stamp clients_stamp, cluster_stamp;
	struct routine *routine;
};

/* ---- dates */

int64_t kmip_expiry_read_end_ms(const X509 *certificate)
{
	struct tm end;
	if (!ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end))
		return 0;
	return (int64_t)timegm(&end) * 1000;
}

const char *kmip_expiry_name_state(const X509 *certificate)
{
	int64_t left_ms = kmip_expiry_read_end_ms(certificate) - clock_wall_ms();
	if (left_ms <= 0)
		return "expired";
	if (!pki_is_valid_now(certificate))
		return "not-yet-valid";
	return left_ms <= KMIP_NOTICE_MS ? "expiring" : "valid";
}

static int64_t read_file_end_ms(const char *path)
{
	pki_certificates *chain = NULL;
	struct complaint ignored;
	int64_t end_ms = NO_END;
	if (pki_certificates_read(path, &chain, &ignored) == ERR_OK)
		end_ms = kmip_expiry_read_end_ms(sk_X509_value(chain, 0));
	pki_certificates_free(chain);
	return end_ms;
}

/* Notes the certificate's next limit. Returns true if it has passed one that is to be reported. */
static bool track_limits(struct expiry_watch *watch, int64_t end_ms, int64_t notice_ms)
{
	if (end_ms <= watch->now_ms)
		return end_ms > watch->since_ms;

	int64_t warning_ms = end_ms - notice_ms;
	bool is_soon = warning_ms <= watch->now_ms;
	int64_t next_ms = is_soon ? end_ms : warning_ms;
	if (next_ms < watch->next_limit_ms)
		watch->next_limit_ms = next_ms;
	return is_soon && warning_ms > watch->since_ms;
}

/* ---- reports */

static void print_notice(const struct expiry_notice *notice, int64_t left_ms)
{
	fprintf(stderr, "craton-kmip: warning: %s in %s %s on %s; %s\n", notice->subject.text,
	        notice->file, left_ms > 0 ? "expires" : "expired",
	        date_format(notice->end_ms, "%Y-%m-%d %H:%M UTC", "an unknown day").text,
	        notice->remedy.text);

	json_t *object = json_append(json_result_list("expiring"), json_object());
	json_put_text(object, "of", notice->of);
	json_put_text(object, "client", notice->client);
	json_put_text(object, "file", notice->file);
	json_put_signed(object, "expires_ms", notice->end_ms);
	json_put_text(object, "remedy", notice->remedy.text);
}

static void log_notice(const struct expiry_notice *notice, int64_t left_ms)
{
	if (left_ms > 0)
		log_warn("kmip",
		         "KMIP certificate expires soon of=%s client=\"%s\" days=%lld file=\"%s\" "
		         "do=\"%s\"",
		         notice->of, notice->client, (long long)(left_ms / DAY_MS), notice->file,
		         notice->remedy.text);
	else
		log_error("kmip",
		          "KMIP certificate has expired of=%s client=\"%s\" file=\"%s\" do=\"%s\"",
		          notice->of, notice->client, notice->file, notice->remedy.text);
}

static void report_notice(const struct expiry_watch *watch, const struct expiry_notice *notice)
{
	if (watch->is_logged)
		log_notice(notice, notice->end_ms - watch->now_ms);
	else
		print_notice(notice, notice->end_ms - watch->now_ms);
}

/* ---- the three kinds */

static void check_server(struct expiry_watch *watch)
{
	struct expiry_notice notice = { "server", "", watch->settings->certificate_file,
		                        .end_ms = watch->server_end_ms };
	if (!track_limits(watch, notice.end_ms, KMIP_NOTICE_MS))
		return;

	notice.subject = path_format("the server's certificate");
	notice.remedy = path_format(
		"put its authority's next one into that file, or run `%s`; then restart the server",
		kmip_advise_command(watch->conf, "renew").text);
	report_notice(watch, &notice);
}

static void check_cluster(struct expiry_watch *watch)
{
	const char *file = watch->cluster_certificate.text;
	struct expiry_notice notice = { "cluster", "", file, .end_ms = read_file_end_ms(file) };
	if (!track_limits(watch, notice.end_ms, CLUSTER_NOTICE_MS))
		return;

	notice.subject = path_format("the server's certificate for the cluster");
	notice.remedy = path_format(
		"%shave an administrator repeat its `craton client add` with --force, and run "
		"`craton client install FILE.tar --replace --folder %s`",
		notice.end_ms > watch->now_ms ? "unless craton-client-renew.timer renews it, " : "",
		shell_word_quote(path_parent(watch->cluster_conf.text).text).text);
	report_notice(watch, &notice);
}

static bool has_successor(const struct expiry_watch *watch, const struct client_file *file,
                          const struct client_entry *entry)
{
	const struct client_entry *last = client_file_find_name(file, entry->client.name);
	return kmip_expiry_read_end_ms(last->certificate) - watch->now_ms > KMIP_NOTICE_MS;
}

static struct path advise_on_client(const struct expiry_watch *watch,
                                    const struct client_file *file,
                                    const struct client_entry *entry)
{
	/* The log doubles a backslash, which would undo the quoting of a pasted name. */
	struct client_entry shown = *entry;
	const char *name = shown.client.name;
	if (watch->is_logged && strpbrk(shell_word_quote(name).text, "\\\""))
		shown.client = (struct service_client){ .name = "NAME" };

	if (has_successor(watch, file, entry))
		return path_format("have the client use its newer one, and run `%s`",
		                   kmip_advise_removal(watch->conf, &shown).text);

	struct path key = path_format("%s/clients/%s.key", path_parent(watch->conf).text, name);
	if (path_exists(key))
		return path_format("run `%s`",
		                   kmip_advise_client(watch->conf, "add", name, "--renew").text);
	return path_format("get a new one from the client, and run `%s`",
	                   kmip_advise_client(watch->conf, "add", name, "--certificate FILE").text);
}

static void check_clients(struct expiry_watch *watch)
{
	const char *path = watch->settings->clients_file;
	struct client_file file;
	(void)client_file_read(path, &file, NULL); /* the server reports an unreadable file */
	for (size_t i = 0; i < file.count; i++) {
		const struct client_entry *entry = &file.entries[i];
		int64_t end_ms = entry->certificate ? kmip_expiry_read_end_ms(entry->certificate)
		                                    : NO_END;
		if (!track_limits(watch, end_ms, KMIP_NOTICE_MS))
			continue;

		struct expiry_notice notice = { "client", entry->client.name, path,
			                        .end_ms = end_ms };
		notice.subject = path_format("the certificate of the client \"%s\"", notice.client);
		notice.remedy = advise_on_client(watch, &file, entry);
		report_notice(watch, &notice);
	}
	client_file_finish(&file);
}

static int64_t check_certificates(void *context)
{
	struct expiry_watch *watch = context;
	struct file_stamp clients = file_stamp_take(watch->settings->clients_file);
	struct file_stamp cluster = file_stamp_take(watch->cluster_certificate.text);
	watch->since_ms = watch->now_ms;
	watch->now_ms = clock_wall_ms();

	if (watch->now_ms >= watch->next_report_ms || watch->now_ms < watch->since_ms ||
	    !file_stamp_equal(&clients, &watch->clients_stamp) ||
	    !file_stamp_equal(&cluster, &watch->cluster_stamp)) {
		watch->since_ms = INT64_MIN;
		watch->next_report_ms = watch->now_ms + DAY_MS;
	} else if (watch->now_ms < watch->next_limit_ms) {
		return LOOK_EVERY_MS;
	}

	watch->clients_stamp = clients;
	watch->cluster_stamp = cluster;
	watch->next_limit_ms = NO_END;
	check_server(watch);
	check_cluster(watch);
	check_clients(watch);
	return LOOK_EVERY_MS;
}

static void make_first_check(struct expiry_watch *watch)
{
	struct client_config config;
	struct config_warnings warnings = { .count = 0 };
	struct complaint ignored;
	if (client_config_read(watch->settings->conf_file, &config, &warnings, &ignored) ==
	            ERR_OK &&
	    config.certificate_file) {
		watch->cluster_conf = path_absolute(config.file);
		watch->cluster_certificate = path_absolute(config.certificate_file);
	}
	client_config_release(&config);

	watch->server_end_ms = read_file_end_ms(watch->settings->certificate_file);
	check_certificates(watch);
}

/* ---- commands */

void kmip_expiry_print(const char *conf, const struct kmip_settings *settings)
{
	struct expiry_watch watch = { conf, settings, .is_logged = false };
	fflush(stdout);
	json_result_list("expiring");
	make_first_check(&watch);
}

/* ---- the server */

struct expiry_watch *kmip_expiry_start_watch(const char *conf, const struct kmip_settings *settings)
{
	struct expiry_watch *watch = malloc(sizeof *watch);
	if (!watch)
		return NULL;

	*watch = (struct expiry_watch){ conf, settings, .is_logged = true };
	make_first_check(watch);
	watch->routine = routine_create("expiry", check_certificates, watch);
	if (watch->routine && routine_start(watch->routine))
		return watch;

	kmip_expiry_stop_watch(watch);
	return NULL;
}

void kmip_expiry_stop_watch(struct expiry_watch *watch)
{
	if (!watch)
		return;

	routine_stop(watch->routine);
	routine_destroy(watch->routine);
	free(watch);
}
