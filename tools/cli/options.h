/*
 * The table of all options of `craton`. Each row of OPTIONS becomes a field of struct options and
 * an entry of command_options. A row gives the field's name, the option's name, the placeholder for
 * its value unless it is a flag, and the summary for the help.
 */
#pragma once
#include "common/base/command/command.h"

#define OPTIONS(FLAG, VALUE, LIST) \
	VALUE(accept_level, "accept-level", "NAME", \
	      "admit a token with this lower protection level; user, revealing or adopted") \
	LIST(add, "add", "WHO[,WHO...]", \
	     "admit these clients, or change their rights; client:NAME or user:NAME, optionally " \
	     "with =all, =use or =sign") \
	VALUE(add_to, "add-to", "CLIENT", \
	      "list the client as a further slot of this installed one; its name, or the path of " \
	      "a craton.conf") \
	VALUE(address, "address", "HOST[:PORT]", \
	      "the address at which the other nodes reach the member; default port: 7410") \
	VALUE(after, "after", "FILE", \
	      "the head from before the first file; if the files do not begin where the export " \
	      "began") \
	FLAG(all, "all", "all keys that are offered to the slot") \
	VALUE(allow, "allow", "WHO[,WHO...]", \
	      "the clients that may use the slot; client:NAME (a certificate), user:NAME (a " \
	      "local user), everyone or none; " \
	      "=all, =use or =sign after a name gives its rights") \
	FLAG(allow_gaps, "allow-gaps", \
	     "accept gaps, forks and a start that the head does not confirm; what is then " \
	     "unproven is reported") \
	VALUE(authority, "authority", "DIR", \
	      "the folder of the certificate authority; default: $CRATON_AUTHORITY, that of the " \
	      "settings, or ~/craton-authority") \
	VALUE(certificate, "certificate", "FILE", \
	      "use this certificate from a company's PKI; with any intermediate certificates") \
	VALUE(client, "client", "NAME", \
	      "only records of this client; such as web, admin:alice or uid:0") \
	VALUE(code_file, "code-file", "FILE", \
	      "read the code that `cratond join` shows from this file; - is stdin") \
	VALUE(conf, "conf", "FILE", \
	      "the craton.conf to use; also -c or --config; default: $CRATON_ADMIN_CONF (not for " \
	      "doctor), $CRATON_CONF, " \
	      "admin.conf in the authority's folder, then the file that the library uses") \
	VALUE(copying_mechanisms, "copying-mechanisms", "allow|refuse", \
	      "whether sensitive secret keys with CKA_DERIVE may be concatenated, XORed or " \
	      "cut, which can reveal them") \
	VALUE(csr, "csr", "FILE", \
	      "issue for the key of this certificate request; the key stays on its host") \
	VALUE(date, "date", "TIME", \
	      "the day of the check; such as 2026-03-02, or never; default: today") \
	VALUE(domain, "domain", "ID", "the domain of the backup that the token has opened") \
	VALUE(days, "days", "N", "how long the certificate is valid; default: 825") \
	VALUE(dir, "dir", "DIR", \
	      "the folder of the cluster; default: $XDG_DATA_HOME/craton-dev or " \
	      "~/.local/share/craton-dev") \
	FLAG(dry_run, "dry-run", "list what can move and what cannot, and store nothing") \
	FLAG(due, "due", \
	     "only certificates in the last third of their lifetime, and the waiting requests of " \
	     "`craton client renew`") \
	LIST(environment, "environment", "NAME=VALUE", \
	     "a variable for the token's module; may be repeated") \
	VALUE(escrow, "escrow", "FILE", \
	      "also save the key, wrapped for this RSA public key or certificate; none ends the " \
	      "escrow") \
	FLAG(extractable, "extractable", \
	     "let the key leave the slot in wrapped form; it stays sensitive") \
	VALUE(fingerprint, "fingerprint", "TEXT", \
	      "the fingerprint shown on the new token's host; at least 16 digits (spare: 32); " \
	      "default: ask") \
	VALUE(folder, "folder", "DIR", \
	      "save into this folder; the file is named after the cluster and the time") \
	FLAG(follow, "follow", "go on with new records as they come") \
	FLAG(force, "force", \
	     "replace files that exist; or go on although the command refuses, as craton(1) says " \
	     "for each") \
	VALUE(format, "format", "json|csv", \
	      "JSON lines or CSV; default: csv for --output FILE.csv, else json") \
	VALUE(from_config, "from-config", "FILE", \
	      "the craton.conf of the other slot's client, if the module is Craton's") \
	VALUE(from_init_arguments, "from-init-arguments", "TEXT", \
	      "the text that the other token's module needs to start, as NSS does") \
	VALUE(from_module, "from-module", "FILE", \
	      "move a key from a token of this PKCS#11 module; the operand is then the key's " \
	      "label, id or URI") \
	VALUE(from_pin_file, "from-pin-file", "FILE", \
	      "read that token's user PIN from this file; mode 0600, default: ask") \
	VALUE(from_so_pin_file, "from-so-pin-file", "FILE", \
	      "read the SO PIN of the node's token from this file; default: " \
	      "$CRATON_TOKEN_SO_PIN, then ask") \
	VALUE(from_token, "from-token", "LABEL", \
	      "the label or URI of the token that has the key; default: the module's only one") \
	VALUE(head, "head", "FILE", \
	      "the head that was kept, from `craton audit head` or `craton audit export " \
	      "--head FILE`") \
	FLAG(help, "help", "show the help for this command") \
	VALUE(id, "id", "HEX", \
	      "the CKA_ID of the key and its certificate; default: a hash of the public key, or " \
	      "the id in the other token") \
	VALUE(identity, "identity", "TEXT", \
	      "only the key with this identity; as `craton key offered` shows it") \
	FLAG(if_missing, "if-missing", "succeed without a change if it exists already") \
	VALUE(install, "install", "DIR", \
	      "install the certificates that a company's PKI has signed; DIR/node-NAME.pem") \
	FLAG(json, "json", "print JSON; other text goes to stderr") \
	VALUE(keep, "keep", "N", \
	      "keep only the newest N backups of this cluster in the folder; default: all") \
	FLAG(keep_certificate, "keep-certificate", \
	     "do not revoke the member's certificates; for a host that joins again with its key") \
	VALUE(key, "key", "FILE", "use this private key instead of a new one; mode 0600") \
	VALUE(label, "label", "TEXT", "the token label; at most 32 bytes") \
	FLAG(learner, "learner", "the member holds every key and serves, but does not vote") \
	VALUE(level, "level", "trusted|user", \
	      "the token's protection level; user needs no SO PIN, but holders of the user PIN " \
	      "can read keys") \
	VALUE(lifetime, "lifetime", "DURATION", "as --days, with a unit; such as 12h") \
	FLAG(login, "login", \
	     "try the user PIN once; from --pin-file, $CRATON_PIN or the terminal") \
	VALUE(max_bytes, "max-bytes", "SIZE", \
	      "the most bytes that the slot's objects may take; such as 50000, 64KiB, 10MiB, or " \
	      "none") \
	VALUE(max_objects, "max-objects", "N", \
	      "the most objects that the slot may hold; a number or none") \
	VALUE(mechanisms, "mechanisms", "NAME[,NAME...]", \
	      "limit the key and its later versions to these mechanisms, such as aes-gcm") \
	VALUE(member, "member", "NODE", \
	      "only the keys that this member offers; labels and certificates come from it") \
	VALUE(module, "module", "FILE", \
	      "the PKCS#11 module for the nodes' tokens; default: SoftHSM; with --token nss, " \
	      "another libsoftokn3.so") \
	FLAG(new_domain, "new-domain", \
	     "enrol the token beside the domain keys that it has; after `cratond domain replace`") \
	VALUE(new_passphrase_file, "new-passphrase-file", "FILE", \
	      "read the new passphrase from this file; mode 0600, default: ask") \
	VALUE(new_pin_file, "new-pin-file", "FILE", "read the new PIN from this file; mode 0600") \
	FLAG(no_copying, "no-copying", \
	     "switch off the copying mechanisms in an older SoftHSM token") \
	FLAG(no_server, "no-server", "let calls fail at once while no node answers") \
	VALUE(nodes, "nodes", "N", "the number of nodes; 1 to 9, default: 3") \
	FLAG(not_extractable, "not-extractable", \
	     "with --all, make the keys sensitive and non-extractable in the slot") \
	VALUE(number, "number", "N", \
	      "which one, if the slot is kept several times; `craton slot list` shows the " \
	      "numbers") \
	VALUE(oaep_hash, "oaep-hash", "NAME", \
	      "the hash of RSA-OAEP and its MGF1; sha1 (default), sha256, sha384 or sha512") \
	FLAG(oaep_on_host, "oaep-on-host", \
	     "compute RSA-OAEP on this host, for a hash that the tokens lack; the AES key that " \
	     "opens the file is then in this host's memory") \
	VALUE(output, "output", "FILE", \
	      "where the files go; FILE.tar, a folder, or FILE.pem for the certificate alone") \
	VALUE(passphrase_file, "passphrase-file", "FILE", \
	      "read the passphrase of a key or PKCS#12, or the PIN of the authority's token, " \
	      "from this file; mode 0600, default: ask") \
	VALUE(pin_file, "pin-file", "FILE", "read the user PIN from this file; mode 0600") \
	FLAG(planned, "planned", \
	     "the old authority's key is safe, so automatic renewal may go on to the new one") \
	FLAG(public, "public", "print only the public key, as PEM") \
	VALUE(recipient, "for", "FILE", \
	      "encrypt the key for this RSA certificate or public key; PEM, DER or Base64") \
	LIST(remove, "remove", "WHO[,WHO...]", \
	     "take these clients off the list; client:NAME or user:NAME") \
	FLAG(replace, "replace", \
	     "give an installed client new certificates and a new key; its settings and its user " \
	     "stay") \
	VALUE(require, "require", "all", \
	      "refuse unless every member is in contact and can open such keys") \
	VALUE(require_login, "require-login", "token-objects|yes|no", \
	      "which changes need a login; of token objects (a new slot), of any object, or none") \
	FLAG(reset, "reset", "set a new user PIN with the security officer's PIN") \
	VALUE(resident, "resident", "KIND", \
	      "give each node a second token, with a key that stays in it; tpm or softhsm") \
	VALUE(rights, "rights", "all|use|sign", \
	      "the client's rights in the slots; use changes no stored object, sign only signs " \
	      "and verifies; default: as before, or all") \
	VALUE(rotate_after, "rotate-after", "DURATION", \
	      "the period after which a master key is due for rotation; such as 365d, or never") \
	VALUE(rotation, "rotation", "allow|refuse", \
	      "whether the master key may be rotated; refuse protects programs that decrypt by " \
	      "its label") \
	VALUE(serial, "serial", "TEXT", "the serial number of the spare token") \
	FLAG(server, "server", "let the application wait up to 5 minutes for the cluster") \
	VALUE(sign_command, "sign-command", "COMMAND", \
	      "have each request signed by this shell command; it reads the request and writes " \
	      "the certificate") \
	LIST(set, "set", "KEY=VALUE", "a setting of [token] in cratond.conf; may be repeated") \
	VALUE(since, "since", "TIME", \
	      "only records from this time on; such as 7d or 2026-03-02, or as date, journalctl " \
	      "or PostgreSQL print it") \
	FLAG(skip_destroyed, "skip-destroyed", \
	     "with --all, leave out the keys and certificates that were destroyed in the slot") \
	VALUE(slot, "slot", "SLOT[,SLOT...]", \
	      "the slots that the client may use, by id or label; its craton.conf names the " \
	      "first") \
	FLAG(so, "so", "change the security officer's PIN") \
	VALUE(so_pin_file, "so-pin-file", "FILE", \
	      "read the security officer's PIN from this file; mode 0600") \
	VALUE(socket, "socket", "FILE", \
	      "the Unix socket of a node on this host; default: that of --conf or the " \
	      "environment's settings, or /run/craton/NAME/socket") \
	FLAG(softhsm, "softhsm", "create a SoftHSM token; it keeps its keys in files") \
	VALUE(software_keys, "software-keys", "allow|refuse", \
	      "whether the slot stores new private and secret keys that are not resident") \
	FLAG(ssh, "ssh", "print only the public key, as a line for authorized_keys") \
	FLAG(strict, "strict", "fail if a later renewal could not work, or a due key waits") \
	VALUE(through, "through", "NODE", \
	      "the node whose token hands over the domain keys; default: the first that answers") \
	VALUE(timeout, "timeout", "DURATION", \
	      "fail if the node is no member after this time; such as 90s or 5m, default: wait") \
	VALUE(to_config, "to-config", "FILE", \
	      "the craton.conf of the other slot's client, if the module is Craton's") \
	VALUE(to_init_arguments, "to-init-arguments", "TEXT", \
	      "the text that the other token's module needs to start, as NSS does") \
	VALUE(to_module, "to-module", "FILE", "copy the key into a token of this PKCS#11 module") \
	VALUE(to_pin_file, "to-pin-file", "FILE", \
	      "read that token's user PIN from this file; mode 0600, default: ask") \
	VALUE(to_token, "to-token", "LABEL", \
	      "the label or URI of the token that gets the key; default: the module's only one") \
	VALUE(token, "token", "NAME[,NAME...]", \
	      "the nodes' token, or one for each node; softhsm (default), nss or nss-fips") \
	VALUE(transport, "transport", "unix|tls", \
	      "how applications reach the nodes; default: unix") \
	VALUE(type, "type", "TYPE", "the type of the key; default: aes-256, a master key") \
	VALUE(until, "until", "TIME", "only records before this time") \
	VALUE(user, "user", "USER", "the user who owns the key, on the host that gets the files") \
	VALUE(version, "version", "N|all", "one version of a master key, or all") \
	FLAG(withdraw, "withdraw", \
	     "take back your vote, or the whole request for approval if you have made it") \
	FLAG(kmip, "kmip", "also run craton-kmip, from now on; NODE may then be kmip") \
	VALUE(action, "action", "ACTION", "only records of this action; such as key.rotate") \
	VALUE(kmip_client, "kmip-client", "NAME", "only records that name this KMIP client") \
	FLAG(witness, "witness", "add the node w, which votes and has no token") \
	FLAG(yes, "yes", "do not ask for confirmation")

#define FIELD_OF_FLAG(field, ...) bool field;
#define FIELD_OF_VALUE(field, ...) const char *field;
#define FIELD_OF_LIST(field, ...) struct option_list field;

/*
 * The parsed command line. Each command accepts only the options that its row in
 * tools/cli/commands.c lists.
 */
struct options {
	OPTIONS(FIELD_OF_FLAG, FIELD_OF_VALUE, FIELD_OF_LIST)

	/* The first operand, such as NODE, SLOT or NAME, or NULL if there is none. */
	const char *operand;

	/* The second operand, such as VALUE or DUTY, or NULL if there is none. */
	const char *value;

	/* All operands, for the commands that take a list such as FILE... */
	char *const *operands;

	size_t operand_count;

	/* The slot's user PIN if the command has already read it, and otherwise NULL. */
	const struct secret *pin;
};
