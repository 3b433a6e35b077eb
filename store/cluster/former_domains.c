#include "store/cluster/former_domains.h"
#include "common/base/array.h"
#include "store/parts.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Bytes after the known fields are ignored, so that a later release can add fields. */
static bool unpack_former_domain(const struct bytes *value, struct former_domain *out)
{
	struct cursor cursor = cursor_over(value->data, value->size);
	const uint8_t *id = cursor_bytes(&cursor, sizeof out->id);
	out->replaced_ms = (int64_t)cursor_u64(&cursor);
	out->era = cursor_u64(&cursor);
	out->term = cursor_u64(&cursor);
	out->index = cursor_u64(&cursor);
	out->next_era = cursor_u64(&cursor);
	if (cursor.failed)
		return false;

	memcpy(out->id, id, sizeof out->id);
	return true;
}

bool former_domain_is_well_formed(const struct bytes *value)
{
	struct former_domain domain;
	return unpack_former_domain(value, &domain);
}

enum err former_domains_add_setting(struct former_domains *domains, const char *name,
                                    const struct bytes *value)
{
	struct former_domain domain;
	if (!setting_is_of_type(name, SETTING_FORMER_DOMAIN))
		return ERR_OK;
	if (!unpack_former_domain(value, &domain))
		return ERR_MALFORMED;

	return ARRAY_APPEND(domains->list, domains->count, domain) ? ERR_OK : ERR_NO_MEMORY;
}

static enum err collect_former_domain(void *domains, const char *name, const struct bytes *value)
{
	return former_domains_add_setting(domains, name, value);
}

enum err directory_former_domains(struct directory *directory, struct former_domains *out)
{
	struct database *reader = NULL;
	*out = (struct former_domains){ NULL, 0 };

	enum err err = readers_borrow(directory->readers, &reader);
	if (err == ERR_OK)
		err = settings_visit(reader, SETTING_FORMER_DOMAIN, collect_former_domain, out);
	readers_return(directory->readers, reader);
	return err;
}

enum err directory_last_former_domain(struct directory *directory, struct former_domain *out)
{
	struct former_domains domains;
	*out = (struct former_domain){ .next_era = 0 };

	enum err err = directory_former_domains(directory, &domains);
	if (err == ERR_OK && domains.count)
		*out = domains.list[domains.count - 1];

	former_domains_finish(&domains);
	return err;
}

const struct former_domain *former_domains_find(const struct former_domains *domains,
                                                const uint8_t id[SHA256_SIZE])
{
	for (size_t i = 0; i < domains->count; i++)
		if (memcmp(domains->list[i].id, id, SHA256_SIZE) == 0)
			return &domains->list[i];
	return NULL;
}

void former_domains_finish(struct former_domains *domains)
{
	free(domains->list);
	*domains = (struct former_domains){ NULL, 0 };
}

/* Stores `domain`, the record of a replaced set of domain keys, as a setting. The setting's name
 * ends in domain->next_era, a number that grows with each replacement. It is padded to 20 digits,
 * so that sorting the names sorts the records by age. */
enum err table_former_domain_add(struct directory *directory, const struct former_domain *domain)
{
	struct setting_name name;
	snprintf(name.text, sizeof name.text, SETTING_FORMER_DOMAIN "%020" PRIu64,
	         domain->next_era);

	struct buf value;
	buf_init(&value, SETTING_SIZE_MAX);
	buf_add(&value, domain->id, sizeof domain->id);
	buf_add_u64(&value, (uint64_t)domain->replaced_ms);
	buf_add_u64(&value, domain->era);
	buf_add_u64(&value, domain->term);
	buf_add_u64(&value, domain->index);
	buf_add_u64(&value, domain->next_era);

	enum err err = ERR_NO_MEMORY;
	if (!value.failed)
		err = table_setting_write(directory, name.text,
		                          &(struct bytes){ value.data, value.size });

	buf_finish(&value);
	return err;
}
