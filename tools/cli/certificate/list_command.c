/* craton certificate list */
#include "tools/cli/certificate/inventory.h"
#include "tools/cli/print.h"
#include <string.h>

static struct date_text format_day(int64_t wall_ms)
{
	return date_format(wall_ms, wall_ms ? "%Y-%m-%d" : "-", "-");
}

static const char *name_state(const struct inventory_row *row)
{
	if (row->revoked_ms)
		return "revoked";
	return row->certificate->expires_ms <= clock_wall_ms() ? "expired"
	       : row->is_untrusted                             ? "untrusted"
	                                                       : "valid";
}

/* Empty unless the key has asked for a successor. */
static const char *name_renewal(const struct certificate_inventory *inventory,
                                const struct inventory_row *row)
{
	struct key_forms key = certificate_get_forms(row->certificate);
	for (size_t i = 0; i < inventory->list->n_renewals; i++) {
		const Craton__Renewal *renewal = inventory->list->renewals[i];
		if (!key_forms_has(&key, renewal->holder->key.data))
			continue;
		if (renewal->is_contested ||
		    renewal->stage == CRATON__RENEWAL_STAGE__RENEWAL_REQUESTED)
			return renewal->is_contested ? "contested" : "requested";
		return renewal->stage == CRATON__RENEWAL_STAGE__RENEWAL_ISSUED ? "issued" : "done";
	}
	return "";
}

/* ---- text */

static void add_cells(struct table *table, const char *identity, const struct inventory_row *row,
                      const char *note)
{
	const Craton__CertificateInfo *certificate = row->certificate;
	struct hex_text serial = inventory_format_serial(certificate),
			key = inventory_format_key(certificate);
	table_add(table, "%s", identity);
	table_add(table, "%s", *serial.text ? serial.text : "-");
	table_add(table, "%.*s", INVENTORY_KEY_DIGITS, *key.text ? key.text : "-");
	table_add(table, "%s", format_day(certificate->expires_ms).text);
	table_add(table, "%s%s%s%s%s", name_state(row), row->revoked_ms ? " " : "",
	          row->revoked_ms ? format_day(row->revoked_ms).text : "", *note ? ", " : "", note);
}

static void print_table(const struct certificate_inventory *inventory)
{
	static struct table table;
	table_init(&table, "IDENTITY SERIAL KEY EXPIRES STATE");
	for (size_t i = 0; i < inventory->list->n_authorities; i++) {
		const Craton__AuthorityInfo *authority = inventory->list->authorities[i];
		if (authority->certificate)
			add_cells(&table, "authority",
			          &(struct inventory_row){ .certificate = authority->certificate },
			          authority->subject);
	}
	for (size_t i = 0; i < inventory->count; i++) {
		const struct inventory_row *row = &inventory->rows[i];
		const char *renewal = name_renewal(inventory, row);
		char note[32];
		snprintf(note, sizeof note, "%s%s",
		         *renewal                            ? "renewal "
		         : row->is_shown && !row->revoked_ms ? "in use"
		                                             : "",
		         renewal);
		add_cells(&table, row->certificate->identity, row,
		          row->certificate->key.len ? note
		                                    : "all keys that were not recorded later");
	}
	table_print(&table, stdout);
}

/* ---- JSON */

static void put_certificate(json_t *object, const struct inventory_row *row)
{
	json_put_text(object, "serial", inventory_format_serial(row->certificate).text);
	json_put_text(object, "key_hash", inventory_format_key(row->certificate).text);
	json_put_signed(object, "expires_ms", row->certificate->expires_ms);
	json_put_text(object, "state", name_state(row));
}

static void add_row(json_t *certificates, json_t *identities, const struct inventory_row *row,
                    const char *renewal)
{
	json_t *object = json_append(row->certificate->key.len ? certificates : identities,
	                             json_object());
	json_put_text(object, "identity", row->certificate->identity);
	if (row->certificate->key.len) {
		put_certificate(object, row);
		json_put_bool(object, "in_use", row->is_shown && !row->revoked_ms);
		json_put_signed(object, "recorded_ms", row->recorded_ms);
		json_put_text(object, "renewal", renewal);
	}
	json_put_signed(object, "revoked_ms", row->revoked_ms);
	json_put_text(object, "author_key_hash",
	              hex_format(row->certificate->author.data,
	                         row->certificate->author.len == SHA256_SIZE ? SHA256_SIZE : 0)
	                      .text);
}

static void print_json(const struct certificate_inventory *inventory)
{
	json_t *document = json_object(),
	       *authorities = json_put(document, "authorities", json_array());
	json_t *certificates = json_put(document, "certificates", json_array()),
	       *identities = json_put(document, "revoked_identities", json_array());
	for (size_t i = 0; i < inventory->list->n_authorities; i++) {
		const Craton__AuthorityInfo *authority = inventory->list->authorities[i];
		if (!authority->certificate)
			continue;
		json_t *object = json_append(authorities, json_object());
		json_put_text(object, "subject", authority->subject);
		put_certificate(object,
		                &(struct inventory_row){ .certificate = authority->certificate });
	}
	for (size_t i = 0; i < inventory->count; i++)
		add_row(certificates, identities, &inventory->rows[i],
		        name_renewal(inventory, &inventory->rows[i]));
	json_put_bool(document, "can_revoke", true);
	json_print(document);
}

ADMIN_COMMAND(certificate_list_run)(struct admin *admin, const struct options *options,
                                    struct complaint *complaint)
{
	struct certificate_inventory inventory;
	/* without the list, the members of the file have to do */
	(void)admin_learn_members(admin, NULL, NULL);
	enum err err = inventory_fetch(admin, &inventory, complaint);
	if (err == ERR_OK && options->json)
		print_json(&inventory);
	else if (err == ERR_OK)
		print_table(&inventory);
	inventory_release(&inventory);
	return err;
}
