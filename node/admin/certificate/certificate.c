#include "node/admin/certificate/certificate.h"
#include "common/base/log/log.h"
#include "node/node.h"
#include "node/tls/tls_files.h"

#define DAY_S (24 * 3600)

/* Reports a certificate with 0 seconds left as expired, so that the result is never 0. */
static int64_t never_zero(int64_t left_s)
{
	return left_s ? left_s : -1;
}

int64_t certificate_seconds(struct node *node)
{
	return never_zero(tls_seconds_left(node->tls));
}

int64_t certificate_authority_seconds(struct node *node)
{
	return never_zero(tls_issuer_seconds_left(node->tls));
}

static enum certificate judge(int64_t left_s)
{
	if (left_s < 0)
		return CERTIFICATE_HAS_ENDED;
	return left_s < CERTIFICATE_SOON_S ? CERTIFICATE_ENDS_SOON : CERTIFICATE_GOOD;
}

/* Logs a line if the certificate in `file` has changed between good, soon expiring and expired.
 * *last holds the state of the previous call. */
static void log_change(const struct node *node, enum tls_file file, int *last, int64_t left_s)
{
	enum certificate now = judge(left_s);
	if (now == (enum certificate) * last)
		return;

	*last = (int)now;
	const char *whose = file == TLS_FILE_AUTHORITY ? "authority" : "node";
	const char *remedy = file == TLS_FILE_AUTHORITY ? "run craton authority add"
	                                                : "run craton certificate renew";
	char path[PATH_MAX];
	tls_files_find_current(node->config, file, path);

	if (now == CERTIFICATE_HAS_ENDED)
		log_error("node", "certificate has expired of=%s file=%s do=\"%s\"", whose, path,
		          "see certificates.md#expired-certificates");
	else if (now == CERTIFICATE_ENDS_SOON)
		log_warn("node", "certificate expires soon of=%s days=%lld file=%s do=\"%s\"",
		         whose, (long long)left_s / DAY_S, path, remedy);
	else
		log_info("node", "certificate renewed of=%s days=%lld", whose,
		         (long long)left_s / DAY_S);
}

void certificate_look(struct node *node)
{
	log_change(node, TLS_FILE_CERTIFICATE, &node->certificate, certificate_seconds(node));
	log_change(node, TLS_FILE_AUTHORITY, &node->authority, certificate_authority_seconds(node));
}
