/* Secret keys that share a label. Java's SunPKCS11 refuses to open a slot that has any. */
#include "common/base/array.h"
#include "common/base/text/shell_word.h"
#include "tools/cli/doctor/doctor.h"
#include "tools/cli/key/catalog.h"
#include <stdlib.h>
#include <string.h>

#define READING_MS_MAX 5000

struct key_label_search {
	deadline_ms deadline;
	struct secret_key {
		char *label;
		bool is_master, is_version, is_kmip, has_group;
	} *keys;
	size_t count;
};

/* Java ignores keys without a label. */
static enum err add_key(void *context, struct key_object *object, struct complaint *complaint)
{
	struct key_label_search *search = context;
	struct bytes label = key_object_bytes(object, CKA_LABEL);
	struct secret_key key = { .is_master = key_object_is_master(object),
		                  .is_version = key_object_version(object),
		                  .is_kmip = key_object_is_kmip(object),
		                  .has_group = key_object_group(object).size };
	if (label.size && (!(key.label = strndup(label.data, label.size)) ||
	                   !ARRAY_APPEND(search->keys, search->count, key))) {
		free(key.label);
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	}
	return deadline_passed(search->deadline)
	               ? complain(complaint, ERR_TIMEOUT, "only %zu secret keys were read in time",
	                          search->count)
	               : ERR_OK;
}

/* An administrator's settings may be those of another cluster. */
static enum err open_slot(const struct doctor *doctor, struct options options, struct catalog *out,
                          struct complaint *complaint)
{
	enum err err = catalog_open(&options, CATALOG_INVENTORY, NULL, out, complaint);
	for (size_t i = 0; err == ERR_OK && i < out->slots->inventory->slots->n_list; i++)
		if (strcmp(out->slots->inventory->slots->list[i]->serial, doctor->slot->serial) ==
		    0)
			return ERR_OK;
	catalog_close(out);
	options.conf = doctor->config.file;
	return options.pin ? catalog_open(&options, CATALOG_MODULE, NULL, out, complaint)
	                   : complain(complaint, ERR_REFUSED,
	                              "`craton doctor --login` checks that Java can open the slot");
}

/* Of keys with one label, the versions come first, and then other master keys. */
static int compare_keys(const void *a, const void *b)
{
	const struct secret_key *first = a, *second = b;
	int order = strcmp(first->label, second->label);
	return order ? order
	             : second->is_master * (1 + second->is_version) -
	                       first->is_master * (1 + first->is_version);
}

static void report_first_pair(const struct key_label_search *search, struct doctor_finding *finding)
{
	const struct secret_key *key = search->keys;
	for (; key + 1 < search->keys + search->count; key++) {
		if (strcmp(key[0].label, key[1].label) != 0)
			continue;
		if (!key[0].has_group || !key[1].has_group)
			break;

		/* A slot that several groups share has such keys by design. */
		finding_set(finding, FINDING_OK,
		            "only KMIP keys of different groups share a label; Java programs need "
		            "another slot");
	}
	if (key + 1 == search->keys + search->count)
		return;

	struct shell_word name = shell_word_quote(key->label);
	finding_set(
		finding, FINDING_WARNING,
		"several secret keys have the label \"%s\", so no Java program can open the slot",
		key->label);
	if (key[0].is_version && key[1].is_master)
		finding_advise(finding, "Run `craton key convert %s`, then the doctor again.",
		               name.text);
	else if (key[0].is_kmip || key[1].is_kmip)
		finding_advise(finding,
		               "One is a KMIP key. Change its Name with a KMIP client, or give "
		               "craton-kmip a slot of its own. Then run the doctor again.");
	else
		finding_advise(finding,
		               "Give all but one another label, or destroy them by the object ids "
		               "in `craton key list --json`. Then run the doctor again.");
}

void doctor_check_labels(struct doctor *doctor, const struct options *options)
{
	struct doctor_finding *finding = findings_add(&doctor->findings, "labels", "");
	struct complaint complaint = { "out of memory" };
	const CK_ATTRIBUTE match = KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_SECRET_KEY);
	struct catalog catalog;
	enum err err = open_slot(doctor, *options, &catalog, &complaint);
	struct key_label_search search = { .deadline = deadline_in(READING_MS_MAX) };
	if (err == ERR_OK)
		err = catalog_walk(&catalog,
		                   &(struct catalog_query){ .slot = doctor->slot->slot,
		                                            .match = &match,
		                                            .match_count = 1 },
		                   add_key, &search, &complaint);
	finding_set(finding, err == ERR_OK ? FINDING_OK : FINDING_SKIPPED, "%s",
	            err == ERR_OK ? "no two secret keys have the same label" : complaint.text);
	if (search.count) {
		qsort(search.keys, search.count, sizeof *search.keys, compare_keys);
		report_first_pair(&search, finding);
	}
	for (size_t i = 0; i < search.count; i++)
		free(search.keys[i].label);
	free(search.keys);
	catalog_close(&catalog);
}
