/* craton-objects [--keys] CONFIG OBJECTS: fills the directory of a node that is stopped, as fast as
 * the disk takes it, up to that many objects.
 *
 * All are copies of objects that the slot itself has made: data objects of the one labelled
 * bench-data-000000, which `bench fill 1` makes; with --keys, half of them RSA private keys and
 * half their public keys, of the pairs that `bench keys` makes. Each copy has an id and labels of
 * its own, which depend on its number only, and is sealed by the node's token: the application can
 * use it like any other key.
 *
 * They come without log entries. So the node has to be its cluster's only one, and `cratond -c
 * CONFIG recover` has to follow: it begins a new log behind them. */
#include "node/node_secrets.h"
#include "node/node.h"
#include "backend/key/seal.h"
#include "store/parts.h"
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ORIGINALS_MAX 2048

/* What the copies are of: data objects, or pairs of keys, private key first. */
struct originals {
	const char *label;
	long per_number; /* objects that share a number, and so a label */
	Craton__Object *list[ORIGINALS_MAX];
	long count;
};

static const CK_OBJECT_CLASS pair_classes[] = { CKO_PRIVATE_KEY, CKO_PUBLIC_KEY };

static void must(enum err err, const char *doing, const struct complaint *complaint)
{
	if (err == ERR_OK)
		return;
	fprintf(stderr, "craton-objects: %s: %s\n", doing,
	        complaint && *complaint->text ? complaint->text : err_name(err));
	exit(1);
}

static void name_object(const struct originals *originals, char name[32], long number)
{
	snprintf(name, 32, "%s-%06ld", originals->label, number);
}

/* In the only slot, or the first that has it. `which`: of the objects that share the number. NULL:
 * there is none. */
static Craton__Object *find_object(struct directory *directory, const struct originals *originals,
                                   long number, long which)
{
	struct slot_record *slots = NULL;
	size_t count = 0;
	Craton__Object *object = NULL;
	struct attribute_list wanted = { 0 };
	char name[32];
	name_object(originals, name, number);
	must(attribute_list_set(&wanted, CKA_LABEL, name, strlen(name)), "search", NULL);
	if (originals->per_number > 1)
		must(attribute_list_set_ulong(&wanted, CKA_CLASS, pair_classes[which]), "search",
		     NULL);
	must(directory_slots(directory, &slots, &count), "slots", NULL);
	for (size_t i = 0; i < count && !object; i++) {
		Craton__FindReply found;
		struct id id;
		uint64_t version;
		must(directory_find(directory, slots[i].slot, &wanted, true, 1, &found), "search",
		     NULL);
		if (found.n_list &&
		    id_from_bytes(&id, found.list[0]->id.data, found.list[0]->id.len))
			must(directory_object(directory, slots[i].slot, &id, &object, &version),
			     "read", NULL);
		directory_find_release(&found);
	}
	attribute_list_finish(&wanted);
	free(slots);
	return object;
}

static bool has_number(struct directory *directory, const struct originals *originals, long number)
{
	Craton__Object *object = find_object(directory, originals, number, 0);
	if (object)
		craton__object__free_unpacked(object, NULL);
	return object != NULL;
}

/* How many numbers are taken: they have no gaps. */
static long count_numbers(struct directory *directory, const struct originals *originals)
{
	long last = 0, none = 1;
	while (has_number(directory, originals, none)) {
		last = none;
		none *= 2;
	}
	while (none - last > 1) {
		long middle = last + (none - last) / 2;
		if (has_number(directory, originals, middle))
			last = middle;
		else
			none = middle;
	}
	return none;
}

static void find_originals(struct directory *directory, struct originals *originals, long numbers)
{
	for (long i = 0; i < numbers && originals->count + originals->per_number <= ORIGINALS_MAX;
	     i++)
		for (long which = 0; which < originals->per_number; which++) {
			Craton__Object *object = find_object(directory, originals, i, which);
			if (!object) {
				fprintf(stderr,
				        "craton-objects: there is no object labelled %s-%06ld; "
				        "start the node and run: bench %s\n",
				        originals->label, i,
				        originals->per_number > 1 ? "keys 256" : "fill 1");
				exit(1);
			}
			originals->list[originals->count++] = object;
		}
}

static struct id make_id(const char *name, long which)
{
	uint8_t digest[SHA256_SIZE];
	struct bytes parts[] = { { (const uint8_t *)name, strlen(name) },
		                 { (const uint8_t *)&which, sizeof which } };
	struct id id;
	sha256(parts, 2, digest);
	memcpy(id.bytes, digest, ID_SIZE);
	return id;
}

static void set(struct attribute_list *attributes, CK_ATTRIBUTE_TYPE type, const char *text)
{
	must(attribute_list_set(attributes, type, text, strlen(text)), "attributes", NULL);
}

static Craton__Object *copy_object(const Craton__Object *original, const char *name, long which,
                                   bool is_key)
{
	size_t size = craton__object__get_packed_size(original);
	uint8_t *packed = malloc(size);
	Craton__Object *object = packed && craton__object__pack(original, packed) == size
	                                 ? craton__object__unpack(NULL, size, packed)
	                                 : NULL;
	free(packed);
	if (!object)
		must(ERR_NO_MEMORY, "copy", NULL);
	struct attribute_list attributes = object_list(object);
	struct id id = make_id(name, which);
	char text[ID_TEXT_SIZE];
	id_text(&id, text);
	memcpy(object->id.data, id.bytes, ID_SIZE);
	set(&attributes, CKA_LABEL, name);
	set(&attributes, is_key ? CKA_ID : CKA_VALUE, name);
	set(&attributes, CKA_UNIQUE_ID, text);
	object->attributes = attributes.items;
	object->n_attributes = attributes.count;
	return object;
}

/* Object `i` of all: the index that the directory is at stays, since the node's log goes on from
 * there. */
static void add_copy(struct directory *directory, struct domain *domain,
                     const struct originals *originals, long i)
{
	const Craton__Object *original = originals->list[i % originals->count];
	char name[32];
	name_object(originals, name, i / originals->per_number);
	Craton__Object *object = copy_object(original, name, i % originals->per_number,
	                                     originals->per_number > 1);
	if (object->sealed && seal_again(domain, original, object) != CKR_OK)
		must(ERR_REFUSED, "the token does not seal a copy", NULL);
	must(table_object_add(directory, object, directory->state.applied), "add", NULL);
	craton__object__free_unpacked(object, NULL);
}

static void fill(struct directory *directory, struct domain *domain, struct originals *originals,
                 long objects)
{
	long numbers = count_numbers(directory, originals);
	find_originals(directory, originals, originals->per_number > 1 ? numbers : 1);
	assert(originals->count > 0);
	must(database_do(&directory->writer, BEGIN_WRITE), "begin", NULL);
	directory->in_batch = true;
	must(table_search_defer(directory), "search rows", NULL);
	for (long i = numbers * originals->per_number; i < objects; i++)
		add_copy(directory, domain, originals, i);
	must(table_search_load(directory), "search rows", NULL);
	must(directory_flush(directory, directory->state.applied), "commit", NULL);
	must(checkpoint_move_all(directory->checkpoint, &directory->writer), "checkpoint", NULL);
	for (long i = 0; i < originals->count; i++)
		craton__object__free_unpacked(originals->list[i], NULL);
}

static void open_domain(const struct node_config *config, struct secret **pin, struct token **token,
                        struct domain **domain)
{
	struct complaint complaint = { "" };
	for (size_t i = 0; i < config->variable_count; i++)
		setenv(config->variables[i].name, config->variables[i].value, 1);
	must(node_load_token_pin(config, pin, &complaint), "settings", &complaint);
	struct token_config wanted = node_config_token(config, *pin);
	must(token_open(&wanted, token, &complaint), "token", &complaint);
	must(domain_open(*token, domain, &complaint), "token", &complaint);
}

static void fill_folder(const struct node_config *config, struct domain *domain,
                        struct originals *originals, long objects)
{
	struct complaint complaint = { "" };
	struct state_folder *folder;
	struct secret *secret;
	struct directory *directory;
	must(node_load_cluster_secret(config, &secret, &complaint), "settings", &complaint);
	must(state_folder_lock(config->state_folder, &folder, &complaint), "state folder",
	     &complaint);
	must(directory_open(config->state_folder, secret, false, &directory, &complaint),
	     "directory", &complaint);
	fill(directory, domain, originals, objects);
	directory_close(directory);
	state_folder_unlock(folder);
	secret_destroy(secret);
}

int main(int argc, char **argv)
{
	struct complaint complaint = { "" };
	struct node_config config;
	struct secret *pin = NULL;
	struct token *token = NULL;
	struct domain *domain = NULL;
	bool has_keys = argc == 4 && strcmp(argv[1], "--keys") == 0;
	struct originals originals = { .label = has_keys ? "bench-key" : "bench-data",
		                       .per_number = has_keys ? 2 : 1 };
	long objects = argc == 3 || has_keys ? strtol(argv[argc - 1], NULL, 10) : 0;
	if (objects < 1) {
		fprintf(stderr, "usage: craton-objects [--keys] CONFIG OBJECTS\n");
		return 2;
	}
	must(node_config_load(argv[argc - 2], &config, &complaint), "settings", &complaint);
	if (config.founder_count > 1)
		must(ERR_REFUSED, "the cluster has other nodes, which would not have the objects",
		     NULL);
	if (has_keys)
		open_domain(&config, &pin, &token, &domain);
	fill_folder(&config, domain, &originals, objects);
	domain_close(domain);
	token_close(token);
	secret_destroy(pin);
	node_config_release(&config);
	return 0;
}
