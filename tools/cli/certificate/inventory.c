#include "tools/cli/certificate/inventory.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define MEMBER_PATIENCE_MS 3000
#define KEY_DIGITS_MIN 8

/* ---- rows */

bool inventory_row_has_key(const struct inventory_row *row, const struct key_forms *key)
{
	struct key_forms own = certificate_get_forms(row->certificate);
	return key_forms_match(&own, key);
}

const struct inventory_row *inventory_find_shown(const struct certificate_inventory *inventory,
                                                 const char *identity)
{
	for (size_t i = 0; i < inventory->count; i++)
		if (inventory->rows[i].is_shown &&
		    strcmp(inventory->rows[i].certificate->identity, identity) == 0)
			return &inventory->rows[i];
	return NULL;
}

static int64_t find_revocation_ms(const struct certificate_inventory *inventory,
                                  const Craton__CertificateInfo *certificate)
{
	const Craton__CertificateListReply *list = inventory->list;
	struct key_forms key = certificate_get_forms(certificate);
	Craton__Revocation revocation = certificate_find_revocation(list->entries, list->n_entries,
	                                                            certificate->identity, &key);
	for (size_t i = 0; revocation != CRATON__REVOCATION__NOT_REVOKED && i < list->n_entries;
	     i++) {
		const struct inventory_row entry = { .certificate = list->entries[i] };
		bool is_of_identity = !entry.certificate->key.len &&
		                      strcmp(entry.certificate->identity, certificate->identity) ==
		                              0;
		if (revocation == CRATON__REVOCATION__REVOKED_KEY
		            ? entry.certificate->revoked_ms && inventory_row_has_key(&entry, &key)
		            : is_of_identity)
			return entry.certificate->revoked_ms;
	}
	return 0;
}

/* The first certificate that is named for a node counts. It takes the row of its record, which may
 * be of an earlier certificate for the same key. */
static void add_shown(struct certificate_inventory *inventory,
                      const Craton__CertificateInfo *certificate)
{
	struct key_forms key = certificate_get_forms(certificate);
	size_t i = 0;
	if (certificate->key.len != SHA256_SIZE ||
	    inventory_find_shown(inventory, certificate->identity))
		return;
	while (i < inventory->count &&
	       !(inventory_row_has_key(&inventory->rows[i], &key) &&
	         strcmp(inventory->rows[i].certificate->identity, certificate->identity) == 0))
		i++;
	inventory->count += i == inventory->count;
	inventory->rows[i].certificate = certificate;
	inventory->rows[i].is_untrusted = false;
	inventory->rows[i].is_shown = true;
	inventory->rows[i].revoked_ms = find_revocation_ms(inventory, certificate);
}

static bool has_whole_renewals(const Craton__CertificateListReply *list)
{
	for (size_t i = 0; i < list->n_renewals; i++)
		if (!list->renewals[i]->holder || !list->renewals[i]->successor ||
		    list->renewals[i]->holder->key.len != SHA256_SIZE)
			return false;
	return true;
}

static int compare_rows(const void *left, const void *right)
{
	const Craton__CertificateInfo *a = ((const struct inventory_row *)left)->certificate,
				      *b = ((const struct inventory_row *)right)->certificate;
	int order = strcmp(a->identity, b->identity);
	return order ? order : (a->expires_ms > b->expires_ms) - (a->expires_ms < b->expires_ms);
}

/* A node's own word comes first: its peers know only the certificate with which it connected. */
enum err inventory_merge(struct certificate_inventory *inventory)
{
	const Craton__CertificateListReply *list = inventory->list =
		inventory->replies[0]->certificate_list;
	inventory->count = 0;
	inventory->rows = calloc(list->n_entries + list->n_nodes + MEMBERS_MAX + 1,
	                         sizeof *inventory->rows);
	if (!inventory->rows)
		return ERR_NO_MEMORY;
	for (size_t i = 0; i < list->n_entries; i++) {
		const Craton__CertificateInfo *entry = list->entries[i];
		inventory->rows[inventory->count++] =
			(struct inventory_row){ .certificate = entry,
			                        .recorded_ms = entry->recorded_ms,
			                        .revoked_ms = entry->revoked_ms };
		inventory->rows[i].is_untrusted = !records_is_trusted(list, entry);
	}
	for (size_t i = 0; i <= MEMBERS_MAX; i++)
		if (inventory->replies[i] && inventory->replies[i]->certificate_list->n_nodes)
			add_shown(inventory, inventory->replies[i]->certificate_list->nodes[0]);
	for (size_t i = 1; i < list->n_nodes; i++)
		add_shown(inventory, list->nodes[i]);
	qsort(inventory->rows, inventory->count, sizeof *inventory->rows, compare_rows);
	return ERR_OK;
}

enum err inventory_fetch(struct admin *admin, struct certificate_inventory *out,
                         struct complaint *complaint)
{
	struct member_reply results[MEMBERS_MAX];
	*out = (struct certificate_inventory){ .count = 0 };
	enum err err = records_fetch(admin, &out->replies[0], complaint);
	if (err != ERR_OK)
		return err;
	if (!has_whole_renewals(out->replies[0]->certificate_list))
		return complain(complaint, ERR_MALFORMED,
		                "the node lists a renewal without its keys; compare the versions "
		                "of craton and cratond");
	admin_call_all(admin, REQUEST_FOR(certificate_list, NULL), MEMBER_PATIENCE_MS, true,
	               results);
	for (size_t i = 0; i < admin->config.member_count; i++)
		out->replies[i + 1] = results[i].reply;
	return inventory_merge(out) == ERR_OK ? ERR_OK
	                                      : complain(complaint, ERR_NO_MEMORY, "out of memory");
}

void inventory_release(struct certificate_inventory *inventory)
{
	for (size_t i = 0; i <= MEMBERS_MAX; i++)
		reply_free(inventory->replies[i]);
	free(inventory->rows);
	*inventory = (struct certificate_inventory){ .count = 0 };
}

/* ---- serials and key hashes */

struct hex_text inventory_format_serial(const Craton__CertificateInfo *certificate)
{
	struct hex_text hex;
	hex_write_upper(hex.text, certificate->serial.data,
	                certificate->serial.len < SHA256_SIZE ? certificate->serial.len
	                                                      : SHA256_SIZE);
	return hex;
}

struct hex_text inventory_format_key(const Craton__CertificateInfo *certificate)
{
	return hex_format(certificate->key.data,
	                  certificate->key.len < SHA256_SIZE ? certificate->key.len : SHA256_SIZE);
}

static bool remove_colons(const char *text, struct hex_text *out)
{
	size_t size = 0;
	*out = (struct hex_text){ "" };
	for (; *text && size < 2 * (size_t)SHA256_SIZE; text++)
		if (*text != ':')
			out->text[size++] = *text;
	return size && !*text;
}

static bool has_digits(const Craton__CertificateInfo *certificate, const char *digits)
{
	struct hex_text serial = inventory_format_serial(certificate),
			key = inventory_format_key(certificate);
	bool is_serial = *serial.text && strcasecmp(serial.text + strspn(serial.text, "0"),
	                                            digits + strspn(digits, "0")) == 0;
	return certificate->key.len == SHA256_SIZE &&
	       (is_serial || (strlen(digits) >= KEY_DIGITS_MIN &&
	                      strncasecmp(key.text, digits, strlen(digits)) == 0));
}

enum err inventory_find_digits(const struct certificate_inventory *inventory, const char *text,
                               const struct inventory_row **out, struct complaint *complaint)
{
	struct hex_text digits;
	bool is_short_enough = remove_colons(text, &digits);
	*out = NULL;
	for (size_t i = 0; is_short_enough && i < inventory->count; i++) {
		const struct inventory_row *row = &inventory->rows[i];
		if (!has_digits(row->certificate, digits.text))
			continue;
		struct key_forms key = certificate_get_forms(row->certificate);
		if (*out && !inventory_row_has_key(*out, &key))
			return complain(complaint, ERR_CONFIG,
			                "%s fits certificates of both %s and %s; give the key hash "
			                "from `craton certificate list --json`",
			                text, (*out)->certificate->identity,
			                row->certificate->identity);
		*out = row;
	}
	if (*out)
		return ERR_OK;
	return complain(complaint, ERR_NOT_FOUND,
	                "%.200s is no identity (client:NAME, admin:NAME, backup:NAME, "
	                "auditor:NAME, node:NAME), no file, and no serial or key hash in "
	                "`craton certificate list`",
	                text);
}
