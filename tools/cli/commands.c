/* What `craton` can do. Completion shows a summary up to its first semicolon. */
#include "tools/cli/program.h"

#define DESCRIBE_FLAG(field, name, summary) \
	{ name, NULL, offsetof(struct options, field), summary, false },
#define DESCRIBE_VALUE(field, name, value, summary) \
	{ name, value, offsetof(struct options, field), summary, false },
#define DESCRIBE_LIST(field, name, value, summary) \
	{ name, value, offsetof(struct options, field), summary, true },
const struct option command_options[] = { OPTIONS(DESCRIBE_FLAG, DESCRIBE_VALUE,
	                                          DESCRIBE_LIST){ NULL, NULL, 0, NULL, false } };

const struct option_text command_option_texts[] = {
	{ "key", "folder", "DIR", "the folder for the escrow file; default: the current one" },
	{ "key", "module", "FILE",
	  "the path of libcraton-pkcs11.so; default: $CRATON_MODULE, then the installed one" },
	{ "key", "pin-file", "FILE",
	  "read the slot's user PIN from this file; mode 0600, default: $CRATON_PIN, then ask" },
	{ "key", "slot", "SLOT",
	  "the slot, by id or label; default: that of the URI or the settings, or the only one" },
	{ "key offered", "slot", "SLOT", "only the keys that are offered to this slot" },
	{ "key attach", "id", "HEX", "only the key with this CKA_ID" },
	{ "key attach", "force", NULL, "attach the key beside another with the same label and id" },
	{ "key detach", "all", NULL, "all resident keys of the slot" },
	{ "key rotate", "due", NULL,
	  "only if the key's period has ended; without LABEL, all such keys of the slot" },
	{ "key rotate", "require", "all",
	  "refuse unless every member is in contact and can open such keys; the default with "
	  "--due, which also takes majority" },
	{ "key rotate", "force", NULL,
	  "accept an --escrow recipient that is not known to be the key's" },
	{ "key rotate", "strict", NULL, "the default with --due: fail if a due key waits" },
	{ "key rotate", "yes", NULL, "consent to the key's first rotation" },
	{ "key revert", "id", "HEX", "the version's CKA_ID; if several have its number" },
	{ "key revert", "version", "N",
	  "the version that gets the label; 0 for a key that another program created" },
	{ "slot purge", "force", NULL, "also erase keys that are held after a partition" },
	{ "cluster purge", "force", NULL, "also erase keys that are held after a partition" },
	{ "key destroy", "force", NULL,
	  "destroy a version although its successor is in no backup" },
	{ "key wrap", "force", NULL,
	  "wrap empty input; also wrap without a majority, perhaps under a version that was "
	  "replaced or destroyed" },
	{ "key import", "all", NULL, "all keys, certificates and data of the other token" },
	{ "key export", "force", NULL,
	  "replace the output file, or store the key beside another of the same name" },
	{ "key export", "format", "rsa-aes|rsa-oaep",
	  "CKM_RSA_AES_KEY_WRAP, or plain RSA-OAEP for an AES or HMAC key; default: rsa-aes" },
	{ "key export", "output", "FILE", "the file for the encrypted key; default: stdout" },
	{ "key export", "version", "N", "this version of a master key" },
	{ "key import", "certificate", "FILE", "the key's certificate, its authorities, or both" },
	{ "key import", "force", NULL,
	  "replace the key's certificate by an older one, or by one that is not valid now; with "
	  "--all, also add objects whose names are taken" },
	{ "key import", "yes", NULL,
	  "with --all, bring back the objects that were destroyed in the slot" },
	{ "key import", "skip-destroyed", NULL,
	  "with --all, leave out the objects that were destroyed in the slot; the default" },
	{ "key import", "format", "raw|hex|base64",
	  "how to read the file of an AES or HMAC key; default: by its content" },
	{ "key import", "type", "TYPE",
	  "the file is a key of this type; aes-128, aes-192, aes-256, hmac-sha256, hmac-sha384 or "
	  "hmac-sha512" },
	{ "key import", "label", "TEXT",
	  "the label of the key and its certificate; default: its name in a PKCS#12 file or the "
	  "other token, or the file's name" },
	{ "slot create", "if-missing", NULL,
	  "keep a slot of this label as it is, and read no PIN" },
	{ "key create", "if-missing", NULL,
	  "keep a key of this label if it fits the other options" },
	{ "client add", "if-missing", NULL,
	  "issue nothing if the output has a valid certificate, or had it and was an archive" },
	{ "certificate issue", "if-missing", NULL,
	  "issue nothing if the output has a valid certificate, or had it and was an archive" },
	{ "client install", "folder", "DIR", "the client's folder; default: /etc/craton/NAME" },
	{ "client install", "force", NULL,
	  "let --replace take an older archive, or that of another client or cluster" },
	{ "client install", "key", "FILE",
	  "the key of the signing request, if the archive has none; mode 0600" },
	{ "client install", "user", "USER",
	  "the user who starts the application; default: ask, or that of `client add`, or root" },
	{ "approver", "certificate", "FILE",
	  "an administrator's certificate, with any intermediate certificates" },
	{ "approver", "key", "FILE",
	  "the new certificate's private key, which is only compared with it; mode 0600" },
	{ "spare create", "dir", "DIR",
	  "keep the settings, and a SoftHSM token, in DIR/NAME; default: the current folder" },
	{ "spare create", "module", "FILE",
	  "the spare token's PKCS#11 module; default: choose from a list" },
	{ "spare create", "token", "LABEL",
	  "the spare token's label; or a pkcs11: URI; default: choose from a list" },
	{ "spare create", "pin-file", "FILE",
	  "read the spare token's user PIN from this file; mode 0600, default: ask" },
	{ "spare create", "so-pin-file", "FILE",
	  "read the spare token's SO PIN from this file; mode 0600, default: ask" },
	{ "spare create", "from-pin-file", "FILE",
	  "read the user PIN of the node's token from this file, if its protection level is not "
	  "trusted; default: ask" },
	{ "audit", "key", "KEY",
	  "only records of this key; a label, an id in hex or a PKCS#11 URI, also of a key that is "
	  "gone" },
	{ "audit", "slot", "SLOT",
	  "only records of this slot; an id or a label, also of a slot that is gone" },
	{ "audit export", "head", "FILE",
	  "continue after the head in this file, and save the new one there; created if it is "
	  "missing" },
	{ "audit export", "output", "FILE", "append to this file; default: stdout" },
	{ NULL, NULL, NULL, NULL },
};

#define TOKEN_PINS \
	"\nThe token that hands over the domain keys needs its SO PIN: from --so-pin-file, " \
	"$CRATON_TOKEN_SO_PIN or the terminal.\n" \
	"If its protection level is not trusted, it needs its user PIN instead: from --pin-file " \
	"or the terminal."

/* The options of every command that logs in to a slot (tools/cli/key/module/session.h). */
#define KEY_OPTIONS "conf module pin-file slot"
#define KEY_NAMES "KEY is a label, an id in hex digits, or a PKCS#11 URI."

/* Each row has the command's function, its kind, and the texts of struct command. The row also
 * declares the function.
 *   PLAIN, HIDDEN            the function is a COMMAND. A hidden one is only for other processes.
 *   ANY_VIEW, CURRENT_VIEW   it is an ADMIN_COMMAND (tools/cli/command.h). */
#define COMMANDS(ROW) \
	ROW(status_run, ANY_VIEW, "status", NULL, "conf", \
	    "show each member's role, state and log position", \
	    "Exits with 1, and says why, unless every member in craton.conf is serving.") \
	ROW(checkup_run, ANY_VIEW, "checkup", NULL, "authority conf", \
	    "tell whether the cluster is ready for production", \
	    "Checks redundancy, backups, the spare token, the grace period, renewal timers, " \
	    "the authority's key, open slots, " \
	    "approvers and the protection level, and says what to do. Exits with 1 if a check " \
	    "fails or is unknown; warnings do not count.") \
	ROW(doctor_run, PLAIN, "doctor", NULL, "conf login pin-file", \
	    "find out why an application cannot use its slot", \
	    "Run it as the application's user, with the application's CRATON_CONF. It checks " \
	    "craton.conf, certificates, each member, " \
	    "the majority, clocks, versions and the slot, and says what to do. Exits with 1 if " \
	    "it finds an error; warnings do not count.") \
	ROW(debug_run, PLAIN, "debug", "FILE.tar", "conf force", \
	    "collect settings, status and logs for a bug report, without secrets", \
	    "Works also when nodes are down. Run it as the application's user, and as root on " \
	    "each node's host.\n" \
	    "The nodes' status and latest events need an administrator's rights. It lists what " \
	    "it could not include.") \
	ROW(slot_create_run, CURRENT_VIEW, "slot create", NULL, \
	    "allow conf copying-mechanisms force if-missing label max-bytes max-objects pin-file " \
	    "require-login so-pin-file software-keys", \
	    "create a virtual slot", \
	    "Prints the slot's id and serial number. The slot admits no client until " \
	    "--allow or `craton client add` names one.\n" \
	    "The PINs come from the files, from $CRATON_PIN and $CRATON_SO_PIN, or from the " \
	    "terminal, as does a missing label.\n" \
	    "It gets a quota of 1000000 objects and 1 GiB, requires a login to change token " \
	    "objects, and refuses the copying mechanisms.\n" \
	    "A repeated command makes no second slot; only --force gives two slots one label.") \
	ROW(slot_list_run, ANY_VIEW, "slot list", NULL, "conf", \
	    "list the virtual slots, the clients that may use them, and their rights", NULL) \
	ROW(slot_access_run, CURRENT_VIEW, "slot access", "SLOT", "add allow conf remove yes", \
	    "change which clients may use SLOT (an id or a label), and their rights", \
	    "--add and --remove leave the other clients as they are. --allow replaces the whole " \
	    "list.\n" \
	    "Shows who gains and who loses. It asks before a connected client loses, and " \
	    "before it removes an unknown name.\n" \
	    "Only the logins of clients that lose access end.\n" \
	    "A name without =all, =use or =sign keeps its present rights; a new one gets all.") \
	ROW(slot_set_run, CURRENT_VIEW, "slot set", "SLOT", \
	    "conf copying-mechanisms max-bytes max-objects require-login software-keys", \
	    "set the quota of SLOT (an id or a label), require a login, or restrict its keys", \
	    "Limits that are not named stay as they are. Beyond the quota applications get " \
	    "CKR_DEVICE_MEMORY; no object is removed.") \
	ROW(slot_pin_run, CURRENT_VIEW, "slot pin", "SLOT", \
	    "conf new-pin-file pin-file reset so so-pin-file", \
	    "change the user PIN of SLOT (an id or a label), or the security officer's", \
	    "Needs the current PIN: from its file, from $CRATON_PIN or $CRATON_SO_PIN, or from " \
	    "the terminal. The new one comes from " \
	    "--new-pin-file, $CRATON_NEW_PIN or the terminal. Applications stay logged in, " \
	    "except after --reset.") \
	ROW(slot_reset_so_pin_run, CURRENT_VIEW, "slot reset-so-pin", "SLOT", \
	    "conf new-pin-file socket", \
	    "replace the lost security officer's PIN of SLOT (an id or a label)", \
	    "Only for root on a node with a token. The new PIN comes from --new-pin-file, " \
	    "$CRATON_NEW_PIN or the terminal.\n" \
	    "The security officer's logins and lockouts end. Applications stay logged in.") \
	ROW(slot_unlock_run, CURRENT_VIEW, "slot unlock", "SLOT", "conf", \
	    "unlock the PINs of SLOT (an id or a label) for all clients", \
	    "After 10 wrong PINs a client is locked out for 10 seconds to an hour. This command " \
	    "ends the wait.") \
	ROW(slot_logout_run, CURRENT_VIEW, "slot logout", "SLOT", "conf", \
	    "end all logins of SLOT (an id or a label)", \
	    "Applications that use its private keys must log in again.") \
	ROW(slot_remove_run, CURRENT_VIEW, "slot remove", "SLOT", "conf yes", \
	    "remove SLOT (an id or a label) and destroy all its keys", \
	    "Asks for confirmation on the terminal. This can be undone only during the period of " \
	    "`craton cluster set keep-destroyed`.\n" \
	    "Resident keys only leave the slot, and stay in their tokens.") \
	ROW(slot_undelete_run, CURRENT_VIEW, "slot undelete", "SLOT", "conf label number", \
	    "bring back a removed SLOT (an id or a label) with its keys, PINs and access list", \
	    "Works during the period of `craton cluster set keep-destroyed`, also for a slot as " \
	    "it was before C_InitToken.\n" \
	    "If another slot has taken its label, --label gives it a new one.") \
	ROW(slot_purge_run, CURRENT_VIEW, "slot purge", "SLOT", "conf force socket yes", \
	    "erase the destroyed keys of SLOT (an id or a label) before their grace period ends", \
	    "Also a removed SLOT itself. Only for root on a node. Asks for confirmation on the " \
	    "terminal.") \
	ROW(key_create_run, PLAIN, "key create", "LABEL", \
	    KEY_OPTIONS \
	    " escrow extractable folder if-missing mechanisms require rotate-after rotation type", \
	    "create a master key, or a key of another type", \
	    "Types: aes-128, aes-192, aes-256; hmac-sha256, hmac-sha384, hmac-sha512; rsa-2048, " \
	    "rsa-3072, rsa-4096; " \
	    "ec-p256, ec-p384, ec-p521, ec-secp256k1; ed25519, ed448; ml-dsa-44, ml-dsa-65, " \
	    "ml-dsa-87; ml-kem-512, ml-kem-768, ml-kem-1024; " \
	    "slh-dsa-sha2-SIZE and slh-dsa-shake-SIZE, where SIZE is 128s, 128f, 192s, 192f, " \
	    "256s or 256f.\n" \
	    "Without --extractable, the key can never be exported. A label that is in use is " \
	    "refused, except with --if-missing.") \
	ROW(key_rotate_run, PLAIN, "key rotate", "[LABEL]", \
	    KEY_OPTIONS " due escrow folder force mechanisms require rotate-after strict yes", \
	    "give a master key a new version; the old ones still unwrap their files", \
	    "A program that decrypts by the key's label, such as OpenBao's seal, then cannot " \
	    "open its earlier data.\n" \
	    "So a key's first rotation needs a confirmation, --yes or a period. `craton key " \
	    "revert` gives the label back.\n" \
	    "If the command is interrupted, run it again. A key in escrow needs --escrow " \
	    "with its own recipient.\n" \
	    "With --due, a key waits until a backup has its present version, and only keys in " \
	    "escrow get an escrow file.\n" \
	    "The exit status is then 1 if a key stays due.") \
	ROW(key_set_run, PLAIN, "key set", "LABEL", KEY_OPTIONS " rotate-after rotation", \
	    "set a master key's period, or mark it as never to be rotated", \
	    "The period counts from the creation of the present version. A key that is due works " \
	    "as before.\n" \
	    "Give --rotation refuse to the key of a program that decrypts by the label, such as " \
	    "OpenBao's seal.") \
	ROW(key_revert_run, PLAIN, "key revert", "LABEL", KEY_OPTIONS " id version", \
	    "give an earlier version of a master key its label and its uses back", \
	    "Needs --version or --id. The other versions are renamed, and still unwrap their " \
	    "files. The key is marked as never to be rotated.\n" \
	    "If the command is interrupted, run it again.") \
	ROW(key_convert_run, PLAIN, "key convert", "LABEL", KEY_OPTIONS, \
	    "leave a master key's label to its newest version, as Java needs it", \
	    "Earlier versions get the label \"LABEL (version N)\", now and at each rotation. " \
	    "Keys from `craton key create` need no conversion.") \
	ROW(key_wrap_run, PLAIN, "key wrap", "LABEL", KEY_OPTIONS " force", \
	    "encrypt standard input with a master key", \
	    "Takes up to 1 MiB, and prints one line of text. The encryption is authenticated. It " \
	    "needs a majority of the members.") \
	ROW(key_unwrap_run, PLAIN, "key unwrap", "[LABEL]", KEY_OPTIONS " no-json", \
	    "decrypt a wrapped file from standard input", \
	    "Prints nothing unless the file is authentic. With LABEL, a file of another key is " \
	    "refused. Also reads the files of slot-secret.") \
	ROW(key_rewrap_run, PLAIN, "key rewrap", "LABEL FILE...", KEY_OPTIONS, \
	    "move wrapped files to the newest version of their master key", \
	    "Replaces each file atomically, and converts those of slot-secret. Exits with 1 if " \
	    "any file failed.\n" \
	    "FILE.earlier keeps the earlier envelope for a restore. A later run removes it once " \
	    "its version is destroyed, and two backups have the newest.") \
	ROW(key_import_run, PLAIN, "key import", "[FILE]", \
	    KEY_OPTIONS " all certificate dry-run extractable force format from-config " \
	                "from-init-arguments " \
	                "from-module from-pin-file from-token id label mechanisms " \
	                "not-extractable passphrase-file skip-destroyed type yes", \
	    "import a key with its certificates, or move keys from another token", \
	    "FILE is PEM, DER, PKCS#12 or a key of OpenSSH; - is stdin. A certificate alone " \
	    "joins its key in the slot, and replaces an earlier one.\n" \
	    "With --type, FILE is an AES or HMAC key. The key is sensitive and non-extractable.\n" \
	    "With --all and --from-module, each object of the token is copied as it is; exits " \
	    "with 1 unless the slot then has all that were not skipped.\n" \
	    "It skips the keys and certificates that were destroyed in the slot.\n" \
	    "If the command is interrupted, run it again.") \
	ROW(key_export_run, PLAIN, "key export", "KEY", \
	    KEY_OPTIONS " for force format oaep-hash oaep-on-host output to-config to-module " \
	                "to-init-arguments to-pin-file to-token version", \
	    "encrypt an extractable key for an RSA key, or copy it into another token", \
	    KEY_NAMES " The key stays in the slot.\nWith --for, the result has the form of " \
	              "CKM_RSA_AES_KEY_WRAP, which cloud key services import.\n" \
	              "AWS KMS takes AES and HMAC keys only with --format rsa-oaep.") \
	ROW(key_offered_run, PLAIN, "key offered", NULL, "conf slot", \
	    "list the keys that the members offer from their tokens", \
	    "Root offers a key with `cratond offer`, on each node that holds it. For " \
	    "administrators; it needs no PIN.") \
	ROW(key_attach_run, PLAIN, "key attach", "[KEY]", \
	    "all conf force id identity member slot", \
	    "let a slot use an offered key, which stays in the members' tokens", \
	    KEY_NAMES " For administrators; it needs no PIN.\n" \
	              "The label, id and certificates come from the first member by name that " \
	              "offers the key.\n" \
	              "It warns of what will work differently in the slot, and of objects that " \
	              "stay behind.\n" \
	              "Exits with 1 unless all chosen keys are attached. If the command is " \
	              "interrupted, run it again.") \
	ROW(key_detach_run, PLAIN, "key detach", "[KEY]", "all conf slot yes", \
	    "take a resident key out of its slot; it stays in the members' tokens", \
	    KEY_NAMES " For administrators; it needs no PIN.\n" \
	              "Applications lose the key at once. Asks for confirmation on the terminal.") \
	ROW(key_list_run, PLAIN, "key list", NULL, KEY_OPTIONS, \
	    "list the keys with their state, creation and last use", \
	    "An administrator or auditor needs no PIN, and sees all slots. A client sees its " \
	    "slot, without creation and last use.") \
	ROW(key_show_run, PLAIN, "key show", "KEY", KEY_OPTIONS " public ssh version", \
	    "show a key's attributes and history, or its public key", KEY_NAMES) \
	ROW(key_retire_run, PLAIN, "key retire", "KEY", KEY_OPTIONS " version", \
	    "stop a key from encrypting, wrapping and signing", \
	    KEY_NAMES " It still decrypts, unwraps and verifies.\nThe label of a master key " \
	              "means all its versions.") \
	ROW(key_destroy_run, PLAIN, "key destroy", "KEY", KEY_OPTIONS " force version yes", \
	    "destroy a key, or a pair with its certificates", \
	    KEY_NAMES " A master key with several versions needs --version.\n" \
	              "Shows the last use and whether this can be undone, then asks. If the " \
	              "command is interrupted, run it again.") \
	ROW(key_undelete_run, PLAIN, "key undelete", "KEY", "conf slot version yes", \
	    "bring back a destroyed key, or a pair with its certificates", \
	    KEY_NAMES " For administrators; it needs no PIN.\nWorks during the period of `craton " \
	              "cluster set keep-destroyed`. Asks if another key has taken the label.") \
	ROW(key_purge_run, PLAIN, "key purge", "KEY", "conf slot socket version yes", \
	    "erase a destroyed key before its grace period ends", \
	    KEY_NAMES "\nOnly for root on a node. Asks for confirmation on the terminal.") \
	ROW(client_add_run, PLAIN, "client add", "[NAME]", \
	    "authority certificate conf csr days force if-missing key lifetime output " \
	    "passphrase-file " \
	    "rights slot user", \
	    "make the settings, certificate and key for an application's host", \
	    "Adds the client to the access lists of the slots, and says what to do with the " \
	    "files. Run it again for new files.\n" \
	    "Without the authority's key it writes a key and a certificate request; repeat it " \
	    "with --certificate.") \
	ROW(client_install_run, PLAIN, "client install", "FILE.tar", \
	    "add-to folder force key no-server passphrase-file replace server user", \
	    "set up a client, or the backup job, from its archive", \
	    "Writes /etc/craton/NAME, gives the key to the application's user, and switches the " \
	    "renewal timer on. - reads stdin.\n" \
	    "It ends with `craton doctor` as that user. If the slot is unusable, the client " \
	    "stays " \
	    "installed, and the exit status is 1.\n" \
	    "The same archive may be installed again. That of a backup certificate goes to " \
	    "/etc/craton, and starts the backups.") \
	ROW(client_renew_run, PLAIN, "client renew", NULL, "conf strict", \
	    "renew this host's certificates when due; also of an auditor, backup or approver", \
	    "One run leaves a request in the cluster, and a run after the authority's `craton " \
	    "certificate renew --due` installs the answer.\n" \
	    "Without a named file, root renews all that are in /etc/craton and its folders. " \
	    "craton-client-renew.timer does that every hour.") \
	ROW(client_list_run, ANY_VIEW, "client list", NULL, "conf", \
	    "show each client's slots, rights, expiry, library version and last connection", \
	    "A client whose certificate was issued elsewhere appears once it has connected.") \
	ROW(client_remove_run, CURRENT_VIEW, "client remove", "NAME", "conf force yes", \
	    "revoke all certificates of a client, and take it off all access lists", \
	    "Its connections are closed, and other clients stay logged in. On a terminal it asks " \
	    "for confirmation.") \
	ROW(certificate_issue_run, PLAIN, "certificate issue", "[KIND:NAME]", \
	    "authority certificate conf csr days force if-missing key lifetime output " \
	    "passphrase-file user", \
	    "issue a certificate for a node, a client, an administrator, an auditor or the " \
	    "backup", \
	    "KIND is node, client, admin, auditor or backup. All but a node also get a settings " \
	    "file. It works while no node answers.") \
	ROW(certificate_renew_run, PLAIN, "certificate renew", "[NODE]", \
	    "authority conf days due force install lifetime output passphrase-file " \
	    "sign-command strict", \
	    "give all nodes and yourself, or NODE, a new key and certificate", \
	    "Applications keep working, and no key leaves its host. Exits with 1 if a node was " \
	    "left out; repeat the command then.\n" \
	    "For a company's PKI, --output writes signing requests to a folder, and --install " \
	    "takes the certificates.") \
	ROW(authority_add_run, ANY_VIEW, "authority add", "[FILE]", \
	    "authority conf passphrase-file planned", \
	    "begin a change of authority: trust a new one, or the company's in FILE", \
	    "Then give all clients new files, and run `craton certificate renew` and `craton " \
	    "authority remove`.") \
	ROW(authority_encrypt_run, PLAIN, "authority encrypt", NULL, \
	    "authority conf new-passphrase-file passphrase-file", \
	    "give the authority's key a passphrase, or change it", \
	    "A new authority inherits the passphrase. Earlier copies of the key stay as they " \
	    "are.") \
	ROW(authority_remove_run, ANY_VIEW, "authority remove", "[FILE]", \
	    "authority conf force passphrase-file", \
	    "withdraw the old authority, or those in FILE", \
	    "Refuses if a node or you would be cut off, and without --force if a client would.") \
	ROW(approve_run, ANY_VIEW, "approve", "[ID]", "conf withdraw yes", \
	    "list the requests for approval, or show one and vote for it", \
	    "When a request for approval has its votes, the administrator who made it repeats " \
	    "the command. A request expires after a day.") \
	ROW(approver_add_run, CURRENT_VIEW, "approver add", "NAME", "certificate conf if-missing", \
	    "let the key of an administrator's certificate vote", \
	    "Needs --certificate. Approvers make their own keys: `craton certificate issue " \
	    "admin:NAME --csr FILE` signs their requests.") \
	ROW(approver_list_run, ANY_VIEW, "approver list", NULL, "conf", \
	    "list the approvers and their keys", NULL) \
	ROW(approver_remove_run, CURRENT_VIEW, "approver remove", "NAME", "conf", \
	    "end an approver's votes; the certificate stays valid", NULL) \
	ROW(approver_renew_run, CURRENT_VIEW, "approver renew", NULL, \
	    "certificate conf key passphrase-file", "pass your vote on to your new key", \
	    "Needs --certificate and --key. Run it with your present files, then replace them. A " \
	    "new certificate for the same key needs nothing.") \
	ROW(cluster_show_run, ANY_VIEW, "cluster show", NULL, "conf", \
	    "show the settings of the cluster", NULL) \
	ROW(cluster_set_run, CURRENT_VIEW, "cluster set", "NAME VALUE", "conf", \
	    "change a setting of the cluster, for all members at once", \
	    "minority serve        a member that is cut off from the majority still uses the " \
	    "keys it knows (default)\n" \
	    "minority refuse       such a member uses no keys\n" \
	    "reads session         a reply reflects every change that the calling process has " \
	    "made or seen (default)\n" \
	    "reads linearizable    a reply reflects every completed change; each call costs a " \
	    "round trip between nodes\n" \
	    "approvals 2           dangerous commands need the votes of so many approvers, or " \
	    "off (default); see `craton approver`\n" \
	    "approvals-wait 1d     root on a node can switch approvals off without votes, so " \
	    "long after asking\n" \
	    "audit-retention 400d  how long the audit trail keeps a record\n" \
	    "audit-size 256MiB     the most that the audit trail takes on each node\n" \
	    "keep-destroyed 7d     destroyed keys and removed slots can be undeleted for so long " \
	    "(s, m, h, d, w), or off; a shorter period takes effect only after the " \
	    "present one\n" \
	    "layout standalone     status and checkup judge one server with its HSMs, or a " \
	    "cluster (default)") \
	ROW(cluster_verify_run, ANY_VIEW, "cluster verify", NULL, "conf", \
	    "check that every stored key still opens on every member", \
	    "Each member checks its state folder, and opens each key from its seal. No key " \
	    "signs, and applications keep running.\n" \
	    "Exits with 1 if it finds damage, or if a member could not be checked.") \
	ROW(cluster_purge_run, CURRENT_VIEW, "cluster purge", NULL, "conf force socket yes", \
	    "erase all destroyed keys and removed slots before their grace period ends", \
	    "A shortened keep-destroyed takes effect at once. Only for root on a node. Asks for " \
	    "confirmation on the terminal.") \
	ROW(cluster_upgrade_run, CURRENT_VIEW, "cluster upgrade", NULL, "conf yes", \
	    "enable the new data formats after all nodes were upgraded", \
	    "Afterwards no node can be downgraded. Without this command the formats are enabled " \
	    "a day after the last " \
	    "node's upgrade. `craton status` shows each node's version.\n" \
	    "It then offers the protections that can make an application fail. --yes sets all " \
	    "but access lists.") \
	ROW(cluster_choose_run, CURRENT_VIEW, "cluster choose", "MECHANISM NODE", "conf force", \
	    "decide that the slot gives the results of NODE's token for MECHANISM (a name, a " \
	    "number, or all)", \
	    "For the calls that `craton status` lists as having two results, or as refused " \
	    "because no member gives the recorded one.\n" \
	    "With --force also for calls that have one result. Applications may then get other " \
	    "keys or ciphertexts than before.") \
	ROW(member_list_run, ANY_VIEW, "member list", NULL, "conf", \
	    "list the cluster's members, including removed ones", NULL) \
	ROW(member_add_run, CURRENT_VIEW, "member add", "NAME", \
	    "accept-level address authority certificate code-file conf fingerprint learner " \
	    "passphrase-file pin-file so-pin-file through timeout", \
	    "add a node to the cluster", \
	    "Needs --address. Run `cratond join` on the new host, and paste here the code that " \
	    "it shows. A host without a certificate " \
	    "gets one from the authority. A host that has its certificate and the cluster secret " \
	    "shows a fingerprint instead.\n" \
	    "Returns when the node is a member. If the command is interrupted, run it again to " \
	    "continue." TOKEN_PINS) \
	ROW(member_replace_run, CURRENT_VIEW, "member replace", "NAME", \
	    "accept-level address authority certificate code-file conf days fingerprint learner " \
	    "lifetime passphrase-file pin-file so-pin-file through timeout yes", \
	    "replace a dead node or witness by a new host", \
	    "Run `cratond join --name NAME` on the new host, and paste here the code that it " \
	    "shows. The old member is removed, " \
	    "its certificates are revoked, and the host is added, all with one approval. The " \
	    "default of --address is the old member's.\n" \
	    "If the command is interrupted, run it again to continue." TOKEN_PINS) \
	ROW(member_admit_run, ANY_VIEW, "member admit", "NAME", \
	    "accept-level conf fingerprint pin-file so-pin-file through", \
	    "give the domain keys to a member's new token", \
	    "Run `cratond -c FILE domain enroll` on its host, and type here the fingerprint that " \
	    "it shows." TOKEN_PINS) \
	ROW(member_promote_run, CURRENT_VIEW, "member promote", "NAME", "conf", \
	    "make a learner a voter", NULL) \
	ROW(member_move_run, ANY_VIEW, "member move", "NAME", "address conf force", \
	    "change the address at which the other nodes reach a member", \
	    "Needs --address. First change [raft] listen in the member's cratond.conf, and " \
	    "restart it.\n" \
	    "A member that runs must answer at the address, unless --force is given; a script " \
	    "only gets a warning.") \
	ROW(member_remove_run, CURRENT_VIEW, "member remove", "NAME", "conf keep-certificate yes", \
	    "remove a member permanently, whether it runs or not", \
	    "Asks for confirmation on the terminal, and revokes the member's certificates. Its " \
	    "host may join again as a new member, with a new key.") \
	ROW(member_set_run, CURRENT_VIEW, "member set", "NODE DUTY", "conf yes", \
	    "make NODE active, standby or draining", \
	    "active      serves\n" \
	    "standby     serves when no active member is left\n" \
	    "draining    finishes its current operations and gets no new ones\n" \
	    "Draining the last working holder of a resident key needs confirmation.") \
	ROW(certificate_list_run, ANY_VIEW, "certificate list", NULL, "conf", \
	    "list the authorities, the nodes' certificates, and the recorded and revoked ones", \
	    NULL) \
	ROW(certificate_revoke_run, CURRENT_VIEW, "certificate revoke", "WHAT", \
	    "conf passphrase-file yes", \
	    "revoke an identity or one key on all members, open connections included", \
	    "If WHAT is client:NAME, or the same with admin:, auditor:, backup: or node:, it " \
	    "means every certificate of that identity, recorded or not.\n" \
	    "A certificate's file, a serial or a key hash means every certificate for that key.\n" \
	    "No administrator can undo this. Asks for confirmation for a member, your own " \
	    "certificate and the last administrator's.") \
	ROW(certificate_forget_run, CURRENT_VIEW, "certificate forget", "[WHAT]", \
	    "conf passphrase-file since socket until yes", \
	    "remove the records and revocations that a stolen certificate has made", \
	    "WHAT is that certificate's file, serial or key hash. Needs --since. Without WHAT it " \
	    "needs --until too, and removes all " \
	    "entries of that time, whoever made them. Only for root on a node. Asks for " \
	    "confirmation on the terminal.") \
	ROW(certificate_record_run, CURRENT_VIEW, "certificate record", "FILE", \
	    "conf passphrase-file yes", \
	    "add a certificate that was issued elsewhere to the cluster's list", \
	    "Under an identity that was revoked, only certificates with a new key that are " \
	    "recorded afterwards are accepted.") \
	ROW(audit_run, PLAIN, "audit", NULL, \
	    "action client conf follow key kmip-client since slot until", \
	    "show who has changed or used keys, and who has administered the cluster", \
	    "Uses are sums for each minute. Times are in UTC, also in options without a zone or " \
	    "a month's name.\n" \
	    "With --json each record is one line. It needs an administrator's or an auditor's " \
	    "rights, but no majority.") \
	ROW(audit_export_run, PLAIN, "audit export", NULL, "conf follow format head output", \
	    "write the whole audit trail, or its new records, for a collector", \
	    "With --head and --output no record is lost or repeated, whenever the command is " \
	    "stopped. Records that were pruned before the " \
	    "export, or lost in a restore, are reported on stderr and by a line of the type gap " \
	    "or fork.") \
	ROW(audit_head_run, PLAIN, "audit head", NULL, "conf", \
	    "print the current head of the audit trail, to be kept outside the cluster", NULL) \
	ROW(audit_verify_run, PLAIN, "audit verify", "FILE...", "after allow-gaps head", \
	    "check exported records against a head that was kept", \
	    "Name the files in their order; - is stdin. Needs no node and no secret. Exits with " \
	    "1, and names the file and the line, if a " \
	    "record was changed, removed, added, repeated, moved or cut off.") \
	ROW(backup_save_run, PLAIN, "backup save", "[FILE]", "conf folder force keep", \
	    "back up all keys and settings while the cluster serves", \
	    "FILE appears when the backup is complete and verified. If the command is " \
	    "interrupted, run it again to continue.\n" \
	    "The keys in it are encrypted: `cratond -c FILE restore` needs the backup and a " \
	    "token of the cluster's domain.") \
	ROW(backup_follow_run, PLAIN, "backup follow", "FOLDER", "conf keep", \
	    "save a backup within seconds of each change to a key, slot or PIN", \
	    "Runs until it is stopped. Older backups are thinned to one an hour, and then to one " \
	    "a day; --keep counts the daily ones.") \
	ROW(backup_fetch_run, HIDDEN, "backup fetch", NULL, "conf no-json", \
	    "write a backup that the cluster does not count to stdout", NULL) \
	ROW(backup_verify_run, PLAIN, "backup verify", "FILE", NULL, \
	    "check a backup file and show what it contains", \
	    "Needs no node, no token and no secret. Exits with 1 if the file is damaged or " \
	    "truncated.") \
	ROW(spare_list_run, ANY_VIEW, "spare list", NULL, "conf", \
	    "list the spare tokens; they hold the domain keys but belong to no node", NULL) \
	ROW(spare_create_run, ANY_VIEW, "spare create", "NAME", \
	    "accept-level conf dir environment from-pin-file from-so-pin-file level module " \
	    "new-domain no-copying pin-file set so-pin-file softhsm through token", \
	    "give the domain keys to a token of this host, and register it as a spare", \
	    "Writes its settings to DIR/NAME/cratond.conf, and stores no PIN. Needs the package " \
	    "cratond. With approvals on, it waits for them.\n" \
	    "It ends by checking that the token opens a backup, and records that. Run it again " \
	    "for the yearly check.\n" \
	    "Asks on the terminal for what is missing. If the command is interrupted, run it " \
	    "again.") \
	ROW(spare_admit_run, ANY_VIEW, "spare admit", NULL, \
	    "accept-level conf fingerprint no-json pin-file so-pin-file through", \
	    "give the domain keys to a spare token", \
	    "Reads the request of `cratond -c FILE domain enroll` from stdin and writes the " \
	    "answer to stdout.\n" \
	    "Not needed if that command is run with --from and an administrator's " \
	    "craton.conf." TOKEN_PINS) \
	ROW(spare_add_run, CURRENT_VIEW, "spare add", "NAME", "conf label serial", \
	    "register a spare token that already holds the domain keys", \
	    "Needed only if `cratond -c FILE domain enroll` says so.") \
	ROW(spare_passed_run, CURRENT_VIEW, "spare passed", "NAME", "conf date domain serial", \
	    "record that a spare token passed its check", \
	    "Needs --serial. `cratond -c FILE domain show BACKUP` prints this command if the " \
	    "token opens the backup.") \
	ROW(spare_remove_run, CURRENT_VIEW, "spare remove", "NAME", "conf", \
	    "unregister a spare token that was lost or destroyed", \
	    "The domain keys in the token stay valid.") \
	ROW(snapshot_run, ANY_VIEW, "snapshot", "[NODE]", "conf", \
	    "write a snapshot and shorten the Raft log, on NODE or on every member", NULL) \
	ROW(transfer_run, CURRENT_VIEW, "transfer", "NODE", "conf", "make NODE the leader", NULL) \
	ROW(dev_start_run, PLAIN, "dev start", "[NODE]", \
	    "dir nodes module no-copying resident token transport witness kmip", \
	    "create a cluster on this machine, or start an existing one (or one node of it)", \
	    "An existing cluster keeps its settings and keys. DIR holds ordinary settings files, " \
	    "so `cratond -c DIR/NODE/cratond.conf` also runs a node. Source DIR/env to use the " \
	    "cluster from a shell.\n" \
	    "One of the nodes serves a status page at http://localhost:9740/, if that port is " \
	    "free.") \
	ROW(dev_add_run, PLAIN, "dev add", NULL, "dir module token witness", \
	    "add a node to the running cluster", \
	    "Uses `cratond join` and `craton member add`, as for a real host. Without --token " \
	    "the node gets the same kind of token as the last one.") \
	ROW(dev_status_run, PLAIN, "dev status", NULL, "dir", \
	    "show each node's process, role, state and log position", \
	    "Exits with 1 unless every node is serving.") \
	ROW(dev_kill_run, PLAIN, "dev kill", "NODE", "dir", \
	    "kill NODE with SIGKILL and do not restart it", \
	    "`craton dev start NODE` starts it again. The simulated TPM of node a is tpm-a.") \
	ROW(dev_stop_run, PLAIN, "dev stop", "[NODE]", "dir", \
	    "shut down NODE, or the whole cluster", "`craton dev start` starts it again.") \
	ROW(dev_client_run, PLAIN, "dev client", "NAME", "dir", \
	    "create a certificate for another client, and a craton.conf that uses it over TLS", \
	    "Writes DIR/certificates/client-NAME.pem and .key, and " \
	    "DIR/certificates/client-NAME.conf.") \
	ROW(dev_destroy_run, PLAIN, "dev destroy", NULL, "dir", \
	    "stop the cluster and remove DIR with all keys in it", NULL) \
	ROW(dev_supervise_run, HIDDEN, "dev supervise", NULL, "dir no-json", \
	    "keep the nodes running", NULL) \
	ROW(completion_run, PLAIN, "completion", "SHELL", "no-json", \
	    "print the completion script for bash, zsh or fish", \
	    "The packages install these scripts. To load one into the running shell:\n" \
	    "bash    source <(craton completion bash)\n" \
	    "zsh     source <(craton completion zsh)    (after compinit)\n" \
	    "fish    craton completion fish | source")

#define DECLARE_PLAIN(function) \
	plain_command function##_plain; \
	static int function(const struct options *options) \
	{ \
		return command_run_plain(options, function##_plain); \
	}
#define DECLARE_HIDDEN DECLARE_PLAIN
#define DECLARE_ADMIN(function, view) \
	admin_command function##_with_admin; \
	DECLARE_PLAIN(function) \
	enum err function##_plain(const struct options *options, struct complaint *complaint) \
	{ \
		return command_run(options, view, function##_with_admin, complaint); \
	}
#define DECLARE_ANY_VIEW(function) DECLARE_ADMIN(function, ANY_VIEW)
#define DECLARE_CURRENT_VIEW(function) DECLARE_ADMIN(function, CURRENT_VIEW)
#define DECLARE(function, kind, ...) DECLARE_##kind(function)
COMMANDS(DECLARE)

enum { PLAIN = -1, HIDDEN = -2 };
#define DESCRIBE(function, kind, ...) { __VA_ARGS__, (int)(kind) == HIDDEN, function },
const struct command commands[] = { COMMANDS(DESCRIBE){ NULL, NULL, NULL, NULL, NULL, false,
	                                                NULL } };

const struct command_group command_groups[] = {
	{ "slot", "manage virtual slots" },
	{ "key", "manage and use the keys of a slot" },
	{ "client", "add, renew, list and remove applications' hosts" },
	{ "certificate", "issue, renew and revoke certificates" },
	{ "authority", "change to a new certificate authority" },
	{ "approver", "manage the administrators who vote on requests for approval" },
	{ "cluster", "verify the cluster, and show and change its settings" },
	{ "member", "add, change and remove nodes" },
	{ "audit", "read, export and verify the audit trail" },
	{ "backup", "take and check backups" },
	{ "spare", "manage spare tokens" },
	{ "dev", "run a test cluster on this machine" },
	{ NULL, NULL },
};

const struct command_section command_sections[] = {
	{ "Try out and diagnose", "dev status checkup doctor", "debug" },
	{ "Serve applications", "slot key client", NULL },
	{ "Run the cluster", "member cluster backup spare", "snapshot transfer" },
	{ "Control access", "certificate authority approve audit", "approver" },
	{ NULL, NULL, NULL },
};

const struct command_choice command_choices[] = {
	{ "-c", "FILE" },
	{ "--config", "FILE" },
	{ "--accept-level", "user|revealing|adopted" },
	{ "--allow", "everyone|none" },
	{ "authority add", "FILE" },
	{ "authority remove", "FILE" },
	{ "--max-bytes", "none" },
	{ "--max-objects", "none" },
	{ "--resident", "tpm|softhsm" },
	{ "--token", "softhsm|nss|nss-fips" },
	{ "--type", "aes-128|aes-192|aes-256|hmac-sha256|hmac-sha384|hmac-sha512|rsa-2048|rsa-3072|"
	            "rsa-4096|ec-p256|ec-p384|ec-p521|ec-secp256k1|ed25519|ed448|"
	            "ml-dsa-44|ml-dsa-65|ml-dsa-87|ml-kem-512|ml-kem-768|ml-kem-1024|"
	            "slh-dsa-sha2-128s|slh-dsa-sha2-128f|slh-dsa-sha2-192s|slh-dsa-sha2-192f|slh-"
	            "dsa-sha2-256s|slh-dsa-sha2-256f|"
	            "slh-dsa-shake-128s|slh-dsa-shake-128f|slh-dsa-shake-192s|slh-dsa-shake-192f|"
	            "slh-dsa-shake-256s|slh-dsa-shake-256f" },
	{ "cluster set",
	  "approvals|approvals-wait|audit-retention|audit-size|keep-destroyed|layout|minority|"
	  "reads" },
	{ "cluster set approvals", "2|off" },
	{ "cluster set keep-destroyed", "7d|off" },
	{ "cluster set layout", "cluster|standalone" },
	{ "cluster set minority", "serve|refuse" },
	{ "cluster set reads", "session|linearizable" },
	{ "member set *", "active|standby|draining" },
	{ "completion", "bash|zsh|fish" },
	{ NULL, NULL },
};
