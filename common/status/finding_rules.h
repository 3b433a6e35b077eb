/* The table of all kinds of finding (common/status/findings.h). Each row has the form
 *
 *   RULE(id, code, severity, traits, text, remedy)
 *
 * `id` becomes a value of enum finding_id. The other arguments are the fields of
 * struct finding_rule, whose comment explains the $ placeholders.
 *
 * The file is included twice, with different definitions of RULE: by common/status/findings.h for
 * the enum, and by common/status/findings.c for the table. common/status/findings.c also defines
 * the abbreviations that the rows use, such as WARNING and OUT. Rows with the same code must follow
 * each other, and must have the same severity. */
/* clang-format off */

/* Findings about whether a member belongs to the cluster and can be reached. */
RULE(FINDING_FOREIGN, "member_foreign", WARNING, OUT,
	"belongs to another cluster than the others",
	"correct or remove [member $N] in $F: an application that reaches no other member uses "
	"that cluster")
RULE(FINDING_LEFT_BEHIND, "member_left_behind", WARNING, OUT,
	"was left behind when the cluster was restored or recovered",
	"$E. The host can then join as a new member. If there was no restore or recovery, revoke "
	"the member that reports one instead: `craton certificate revoke node:NAME`")
RULE(FINDING_REMOVED, "member_removed", WARNING, OUT | TRAIT_NOT_DEV,
	"was removed from the cluster",
	"take [member $N] out of $F, unless a node of that name will join again")
RULE(FINDING_REVOKED, "member_revoked", WARNING, OUT | TRAIT_CLAUSE,
	"its certificate is revoked, so the other nodes refuse it",
	"run `craton member replace $N`, or give it up with `craton member remove $N`")
RULE(FINDING_UNREACHABLE, "member_unreachable", WARNING, OUT | TRAIT_NOT_DEV,
	"is unreachable",
	"$C. If it runs, check the network, the clocks and the certificates. If it is lost for "
	"good, run `craton member replace $N`")
RULE(FINDING_UNHEARD, "member_unreachable", WARNING, OUT,
	"runs, but cannot reach node $1 at $2",
	ADVICE_REACH("$1"))
RULE(FINDING_UNANSWERED, "member_unreachable", WARNING, OUT | TRAIT_NOT_DEV | TRAIT_CLAUSE,
	"$1",
	"$C")
RULE(FINDING_TOO_OLD, "member_unreachable", WARNING, OUT | TRAIT_CLAUSE,
	"$1",
	"see upgrade.md")
RULE(FINDING_REFUSING, "member_unreachable", WARNING, OUT | TRAIT_CLAUSE,
	"$1",
	SEE_LOG)
RULE(FINDING_UNANSWERED_HERE, "member_unreachable", WARNING, OUT | TRAIT_NOT_DEV | TRAIT_CLAUSE,
	"$1",
	"node $2 still hears it, so compare [member $N] in $F with its [listen], and check the "
	"firewall")
RULE(FINDING_UNLISTED, "member_unlisted", NOTE, TRAIT_NOT_DEV,
	"is shown as node $1 sees it",
	"to ask it directly, put [member $N] into $F, with an address that this host reaches")
RULE(FINDING_SILENT, "member_silent", WARNING, 0,
	"is connected, but does not report its state",
	"it may be starting. If this lasts, check its disk, and " SEE_LOG)

/* Findings about a member that runs, but does not serve or cannot write to its disk. */
RULE(FINDING_STARTING, "member_starting", WARNING, OUT,
	"is starting$1",
	"it serves once its token is open and it has caught up. If this lasts, " SEE_LOG)
RULE(FINDING_BELOW_FLOOR, "member_starting", WARNING, OUT,
	"is starting: $1",
	"if this lasts, " SEE_LOG)
RULE(FINDING_WITNESS_STARTING, "member_starting", WARNING, OUT,
	"is starting",
	"if this lasts, " SEE_LOG)
RULE(FINDING_STOPPING, "member_stopping", WARNING, OUT,
	"is stopping",
	"$S")
RULE(FINDING_TOKEN_OUT, "token_out", WARNING, OUT,
	"cannot use its token$1",
	"check the HSM and the connection to it, and " SEE_LOG ". The node retries by itself")
RULE(FINDING_TOKEN_HANGS, "token_hangs", WARNING, OUT,
	"gets no answer from its token$1",
	"check the HSM and the connection to it. The node restarts itself after `[token] "
	"restart_after`")
RULE(FINDING_NEEDS_ENROLMENT, "needs_enrolment", WARNING, OUT,
	"has no token with the cluster's keys$1",
	"check `[token] uri` and the PIN. If the token was wiped or replaced, stop the node, run "
	"`cratond -c FILE domain enroll` on its host, "
	"and then `craton member admit $N`")
RULE(FINDING_NOT_SERVING, "member_not_serving", WARNING, OUT,
	"does not serve$1",
	SEE_LOG)
RULE(FINDING_WRITE_FAILED, "disk_write_failed", WARNING, OUT,
	"cannot write to its disk and does not count towards the majority$1",
	"free space on the file system of `[node] state`, or repair the disk. The node resumes by "
	"itself")
RULE(FINDING_DISK_HANGS, "disk_hangs", WARNING, OUT | TRAIT_CLAUSE,
	"its disk has not finished a write for $1 s, so it does not count towards the majority",
	CHECK_DISK ". The node resumes by itself")
RULE(FINDING_DISK_SLOW, "disk_slow", WARNING, TRAIT_CLAUSE,
	"its disk has not finished a write for $1 s",
	CHECK_DISK)

/* Findings about silent damage in a member's state folder or token. */
RULE(FINDING_STATE_DAMAGED, "state_damaged", WARNING, OUT,
	"has damage in its state folder$1",
	"if this lasts, check its disk, and " SEE_LOG)
RULE(FINDING_STATE_REPAIRED, "state_repaired", WARNING, 0,
	"repaired damage in its state folder $1 ago",
	"check its disk and its memory. For the file's name, " SEE_LOG)
RULE(FINDING_DISK_UNRELIABLE, "disk_unreliable", WARNING, 0,
	"has repaired its state folder $1 times in 30 days",
	"stop it and move its state folder to another disk, or give its place to a new "
	"node with `craton member replace $N`")
RULE(FINDING_STATE_UNCHECKED, "state_unchecked", WARNING, 0,
	"has finished no check of its state folder for $1",
	"run `craton cluster verify`, and " SEE_LOG)
RULE(FINDING_COMPUTES_WRONGLY, "token_computes_wrongly", WARNING, OUT | TRAIT_CLAUSE,
	"its token gives wrong results for $1",
	"repair or replace the HSM, then run `craton cluster verify`. The node repeats its tests "
	"by itself")
RULE(FINDING_RESULTS_DISCARDED, "results_discarded", WARNING, 0,
	"discarded a wrong result of its token $1 ago ($2 since its start)",
	"check the HSM and its own log, and replace it if this recurs")
RULE(FINDING_KEYS_UNOPENED, "keys_do_not_open", WARNING, 0,
	"has failed to open $1 stored key$2",
	"keep all backups, and run `craton cluster verify`, which names the keys and the remedy")

/* Findings about a member's part in Raft: contact, voting, lag and role. */
RULE(FINDING_NOT_A_MEMBER, "not_a_member", CRITICAL, OUT,
	"is not a member of a cluster yet",
	"run `craton member add $N --address HOST`, and wait for it to finish")
RULE(FINDING_NO_MAJORITY, "no_majority", CRITICAL, OUT,
	"waits for a majority: it reaches $1 of $2 voters$3",
	"start the missing nodes. If they run, check their clocks and that they reach each other's "
	"`[raft] listen`. If they are lost for good, "
	"see `cratond recover` in recovery.md")
RULE(FINDING_NO_MAJORITY_OF_DISKS, "no_majority", CRITICAL, OUT,
	"waits for a majority: $1 of $2 voters cannot write to disk",
	"repair these nodes' disks, or free space on those that are full")
RULE(FINDING_ISOLATED, "member_isolated", WARNING, OUT,
	"is out of contact with the leader, and does not learn of new or destroyed keys",
	"check its clock and that it reaches the other nodes' `[raft] listen`, and " SEE_LOG)
RULE(FINDING_ISOLATED_BY_LAG, "member_isolated", WARNING, OUT,
	"hears the leader, but is out of contact until it has stored and applied $1 more log $2",
	"if this lasts, check its disk, and " SEE_LOG)
RULE(FINDING_MISADDRESSED, "member_misaddressed", WARNING, TRAIT_FAILS,
	"runs, but does not answer node $2 at its recorded address $1",
	ADVICE_REACH("$N"))
RULE(FINDING_LINK_DOWN, "link_down", WARNING, 0,
	"does not hear node $1, so these two could not elect a leader together",
	"check that they reach each other's `[raft] listen`, and " SEE_LOG)
RULE(FINDING_ABSTAINS, "member_abstains", WARNING, 0,
	"does not vote yet: its state folder is not the one it last ran with",
	"keep a majority of the other nodes running until it does")
RULE(FINDING_BEHIND, "member_behind", WARNING, 0,
	"is $1 log entries behind",
	"it catches up by itself. If the lag grows, check its disk and its network")
RULE(FINDING_DIRECTORY_DIFFERS, "directory_differs", WARNING, TRAIT_FAILS | TRAIT_CLAUSE,
	"its directory differs from that of $1 at index $2",
	"compare the digests in `craton status --json`, and replace the node that disagrees with "
	"the majority")
RULE(FINDING_CLONED, "member_cloned", WARNING, TRAIT_CLAUSE,
	"a clone of it, listening at $1, was refused in the last five minutes",
	ADVICE_STOP_CLONE)
RULE(FINDING_DRAINING, "member_draining", NOTE, TRAIT_PAGE_ONLY,
	"is draining",
	"`craton member set $N active` gives it requests again")
RULE(FINDING_WITNESS_LEADS, "witness_leads", NOTE, 0,
	"is a witness, and leads until a voter with a working token has caught up",
	"if this lasts, run `craton transfer $1`, and " SEE_LOG)
RULE(FINDING_OUTDATED, "member_outdated", NOTE, 0,
	"runs $1",
	"the formats of $2 wait until it is upgraded")
RULE(FINDING_INVITED, "member_invited", NOTE, 0,
	"is invited at $1, and has not joined yet",
	"run `cratond join` on its host and repeat `craton member add $N --address $1`, or give it "
	"up with `craton member remove $N`")

/* Findings about a member's failed requests, disk space and connections. */
RULE(FINDING_REQUESTS_FAILING, "requests_failing", WARNING, 0,
	"answered an application with a token or device error in the last five minutes",
	"its metric `craton_request_errors_total` has the return codes, and the syslog of the "
	"application's host the reasons")
RULE(FINDING_DISK_LOW, "disk_low", WARNING, 0,
	"has $1 MiB of disk space left",
	"free space on the file system of `[node] state`. A node with a full disk takes no changes")
RULE(FINDING_CONNECTIONS_HIGH, "connections_high", WARNING, 0,
	"has $1 of at most $2 connections open",
	"raise `[limits] connections`, then $R")

/* Findings about certificates, TLS files, and the PIN of a member's token. */
RULE(FINDING_CERTIFICATE_EXPIRED, "certificate_expired", CRITICAL, TRAIT_FAILS | TRAIT_CLAUSE,
	"its certificate has expired: new TLS connections fail",
	"keep the nodes running, and see \"Expired certificates\" in certificates.md for `craton "
	"certificate renew`")
RULE(FINDING_AUTHORITY_EXPIRED, "certificate_expired", CRITICAL, TRAIT_FAILS | TRAIT_CLAUSE,
	"its authority's certificate has expired: new TLS connections fail",
	"keep the nodes running, and see \"Expired certificates\" in certificates.md")
RULE(FINDING_CERTIFICATE_EXPIRING, "certificate_expiring", WARNING, TRAIT_CLAUSE,
	"its certificate expires in $1",
	"an administrator renews it with `craton certificate renew`")
RULE(FINDING_AUTHORITY_EXPIRING, "certificate_expiring", WARNING, TRAIT_CLAUSE,
	"its authority's certificate expires in $1",
	"change to a new authority, beginning with `craton authority add --planned`")
RULE(FINDING_CLIENTS_EXPIRED, "client_certificate_expired", WARNING, TRAIT_CLAUSE,
	"the certificate of $1 expired on $2$3",
	RENEW_CLIENT ". `craton certificate revoke $1/KEY` ends one that is no longer used, "
	"and the keys that were renewed from it")
RULE(FINDING_CLIENTS_EXPIRING, "client_certificate_expiring", WARNING, TRAIT_CLAUSE,
	"the certificate of $1 expires on $2$3",
	RENEW_CLIENT)
RULE(FINDING_CERTIFICATE_AGEING, "certificate_ageing", NOTE, TRAIT_CLAUSE,
	"its certificate expires in $1",
	RENEW_TIMER)
RULE(FINDING_AUTHORITY_AGEING, "certificate_ageing", NOTE, TRAIT_CLAUSE,
	"its authority's certificate expires in $1",
	"change to a new authority, beginning with `craton authority add --planned`")
RULE(FINDING_CLIENTS_AGEING, "certificate_ageing", NOTE, TRAIT_CLAUSE,
	"the certificate of $1 expires on $2$3",
	RENEW_TIMERS)
RULE(FINDING_RENEWAL_OVERDUE, "renewal_overdue", NOTE, TRAIT_CLAUSE,
	"its certificate is overdue for automatic renewal, and expires in $1",
	RENEW_TIMER)
RULE(FINDING_CLIENTS_OVERDUE, "renewal_overdue", NOTE, TRAIT_CLAUSE,
	"the certificate of $1 is overdue for automatic renewal: it expires on $2$3",
	RENEW_TIMERS ". `craton certificate list` shows whether its renewal was requested, or "
	             "issued")
RULE(FINDING_RENEWAL_CONTESTED, "renewal_contested", WARNING, TRAIT_CLAUSE,
	"a key of $1 has asked for two successors, so two hosts have it, or it was stolen; neither "
	"is renewed",
	"choose the rightful hosts, and give each its own new files with `craton client add` or "
	"`craton certificate issue`; then run `craton certificate revoke $1/$2`")
RULE(FINDING_RELOAD_FAILED, "reload_failed", WARNING, TRAIT_FAILS,
	"cannot use its changed TLS files$1",
	"correct the file, and the node loads it by itself. Until then it uses the earlier files, "
	"but would not start again")
RULE(FINDING_PIN_REFUSED, "token_pin_unusable", WARNING, TRAIT_FAILS | TRAIT_CLAUSE,
	"its token refuses the PIN in its PIN file, so the node will not start again",
	"on its host, run `cratond -c FILE pin` and enter the token's PIN, or correct the file")
RULE(FINDING_PIN_BLOCKED, "token_pin_unusable", WARNING, TRAIT_FAILS | TRAIT_CLAUSE,
	"its token's user PIN is locked, has expired or has one try left, so the node will not "
	"start again",
	"log in once with the token's own tool, or unlock the PIN with the token's SO PIN")
RULE(FINDING_PIN_UNREADABLE, "token_pin_unusable", WARNING, TRAIT_FAILS | TRAIT_CLAUSE,
	"its PIN file cannot be read, so the node will not start again",
	"on its host, write the PIN into `[token] pin_file`, or else token.pin beside "
	"cratond.conf, with mode 0600. Then run `cratond -c FILE --check`")
RULE(FINDING_PIN_UNCHECKED, "token_pin_changed", WARNING, TRAIT_CLAUSE,
	"its PIN file has changed, and the service may not read it to check the PIN",
	"on its host, run `cratond -c FILE --check` as root")
RULE(FINDING_PIN_OLD, "token_pin_changed", WARNING, 0,
	"still runs with its token's old PIN",
	"$R")

/* Findings about a token that may allow the export of the domain keys (the keys that all tokens
 * share to protect stored keys). */
RULE(FINDING_PAIR_EXPOSES, "token_exposes_keys", WARNING, TRAIT_CLAUSE,
	"root on its host can export the domain keys and read every key, because an older release "
	"set up its token",
	"one node at a time: stop the node, run `cratond -c FILE domain renew` on its host with "
	"the token's SO PIN, and start it. Repair spare "
	"tokens too; see \"Exposed keys\" in protection.md")
RULE(FINDING_TOKEN_EXPOSES, "token_exposes_keys", WARNING, TRAIT_CLAUSE,
	"root on its host may be able to export the domain keys and read every key, because its "
	"token, or a key in it, allows too much",
	"`cratond -c FILE domain check` on its host names the cause; see \"Exposed keys\" in "
	"protection.md")
RULE(FINDING_SECOND_DOMAIN, "second_domain", WARNING, TRAIT_CLAUSE,
	"its token holds the keys of a second domain, so root on its host can wrap this cluster's "
	"keys for any token of that domain",
	"once the present domain has a backup, run `cratond -c FILE domain retire` on its host; "
	"see domain.md")
RULE(FINDING_UNCONVERTED_STATE, "unconverted_state", WARNING, TRAIT_CLAUSE,
	"its host has an old state whose last changes `cratond domain replace` may not have "
	"converted, so the cluster may lack keys",
	"the file `unconverted` in its state folder names that state. If you need its keys, see "
	"\"Going back\" in domain.md; otherwise erase it")

/* Findings about a token that may reveal closed keys piece by piece. */
RULE(FINDING_TOKEN_DERIVES, "token_reveals_keys", WARNING, TRAIT_CLAUSE,
	"root on its host can " DISCLOSURE_LOSS ", because its token derives pieces of such a key",
	"one node at a time: " DISCLOSURE_REMEDY_DERIVES "; see " DISCLOSURE_PAGE)
RULE(FINDING_TOKEN_SHORTENS, "token_reveals_keys", WARNING, TRAIT_CLAUSE,
	"root on its host can " DISCLOSURE_LOSS ", because its token shortens such a key when it "
	"unwraps it",
	DISCLOSURE_REMEDY_SHORTENS "; see " DISCLOSURE_PAGE)
RULE(FINDING_REVEAL_TEST_FAILED, "reveal_test_failed", WARNING, 0,
	"could not test whether root on its host can " DISCLOSURE_LOSS,
	"its log and `cratond -c FILE domain check` on its host name the cause. A restart of the "
	"node repeats the test; see " DISCLOSURE_PAGE)

/* Findings about resident keys, which stay in their owner's tokens. */
RULE(FINDING_NO_HOLDER, "key_without_holder", CRITICAL, TRAIT_FAILS,
	"has no working holder for $1",
	"bring back a member whose token has such a key; `craton key list` and `craton key "
	"offered` name them. `craton key detach` gives a key up")
RULE(FINDING_LAST_HOLDER, "last_holder", WARNING, 0,
	"is the only working holder of $1",
	"bring back another holder, or put each key into another member's token and run `cratond "
	"offer` there. No backup has a resident key")
RULE(FINDING_HOLDER_LOST, "holder_lost", NOTE, 0,
	"does not hold $1, which the former member of that name held$2",
	"put each key into a token of the new host, and run `cratond offer` there. Repeat `cratond "
	"join` with --resident-module to add a second token")
RULE(FINDING_KEY_MISSING, "key_missing", WARNING, 0,
	"lacks $1$2",
	"put each key back into that token with the maker's tools, or end its offer with `cratond "
	"withdraw`; `cratond offers` on that host shows what the token has")
RULE(FINDING_SECOND_TOKEN_OUT, "second_token_out", WARNING, TRAIT_FAILS,
	"cannot use its second token: $1",
	"check that token, and " SEE_LOG ". The node serves its other keys")
RULE(FINDING_SO_PINS_HELD_BACK, "so_pins_held_back", WARNING, 0,
	"passes no more SO PINs to its token, because one may have been wrong",
	"see in `craton audit` who sent it. Log in once as SO with the token's own tool, which "
	"resets its count of wrong PINs, then run `cratond -c FILE token allow-so-pin` as root")

/* Findings about the whole cluster: redundancy, differences between tokens, size and upgrades. */
RULE(FINDING_NONE_SERVES, "no_member_serves", CRITICAL, TRAIT_FAILS | TRAIT_NOT_DEV | TRAIT_CLAUSE,
	"no reachable node serves applications",
	"bring back any one of the nodes$1")
RULE(FINDING_ONLY_OLD_MAY_SERVE, "no_member_serves", CRITICAL, TRAIT_FAILS | TRAIT_CLAUSE,
	"no upgraded node serves applications, and this craton cannot tell whether the older ones "
	"do",
	"ask them with the craton of their release, or upgrade them all; see upgrade.md")
RULE(FINDING_SUPERSEDED, "superseded", CRITICAL, TRAIT_FAILS,
	"accepts no more changes, because it was restored or recovered elsewhere at $1, with one "
	"of its tokens",
	"its keys still work. Save a backup, move the applications, and stop it for good. To keep "
	"this one instead, see \"Restored beside a living cluster\" in recovery.md")
RULE(FINDING_LAST_TOKEN, "last_token", WARNING, TRAIT_CLAUSE,
	"one more token failure stops all keys: 1 of $1 tokens works, and a witness has none",
	"bring back a missing token, or run `craton member replace NAME`, before you stop the node "
	"with the last one")
RULE(FINDING_ONE_TOKEN, "one_token", NOTE, 0,
	"has one token, and a witness has none, so one token failure stops all keys",
	"add a node with a token with `craton member add`")
RULE(FINDING_NO_REDUNDANCY, "no_redundancy", WARNING, TRAIT_CLAUSE,
	"the next failure stops all changes: $1 of $2 voters work, and $3 are needed",
	"bring back the missing voter, or run `craton member replace NAME`, before you stop "
	"another node")
RULE(FINDING_FEW_VOTERS, "few_voters", NOTE, TRAIT_NOT_DEV,
	"has $1, so the next failure stops all changes",
	"add nodes with `craton member add` until three vote")
RULE(FINDING_TOKENS_DISAGREE, "tokens_disagree", WARNING, TRAIT_FAILS,
	"makes no keys of type $1: $2",
	"new keys of these types are made only where two members open each other's")
RULE(FINDING_CALLS_DISPUTED, "calls_disputed", WARNING, TRAIT_FAILS, "$1", LIST_CALLS)
RULE(FINDING_CALLS_UNSERVED, "calls_unserved", WARNING, 0, "$1", LIST_CALLS)
RULE(FINDING_CALLS_UNDECIDED, "calls_undecided", NOTE, 0, "$1", LIST_CALLS)
RULE(FINDING_CALLS_ON_ONE_MEMBER, "calls_on_one_member", NOTE, 0, "$1", LIST_CALLS)
RULE(FINDING_NEARLY_FULL, "directory_nearly_full", WARNING, TRAIT_CLAUSE,
	"the directory holds $1 KiB, and the disk of $2 allows $3 KiB: at that size new objects "
	"are refused",
	"destroy objects and purge them, or give that node more space. "
	"`craton slot set` limits a slot")
RULE(FINDING_DESTROYED_USED, "destroyed_key_used", WARNING, TRAIT_CLAUSE,
	"a member that was cut off has encrypted or wrapped with keys after their destruction, so "
	"they are kept: $1",
	"`craton key list` and `craton slot list` mark them. Undelete each one whose data you "
	"need, and purge the others")
RULE(FINDING_DESTROYED_HELD, "destroyed_key_held", NOTE, TRAIT_CLAUSE,
	"destroyed objects and slots are kept beyond their grace period, because $2 may still use "
	"them: $1",
	"they expire when that member is back in contact, or is removed")
RULE(FINDING_UPGRADE_READY, "upgrade_ready", NOTE, TRAIT_CLAUSE,
	"every node supports the formats of $1",
	"`craton cluster upgrade` switches them on now, otherwise that happens in $2 h; afterwards "
	"no node can be downgraded")
RULE(FINDING_LIBRARY_OUTDATED, "library_outdated", NOTE, TRAIT_CLAUSE,
	"$1 is connected with release $2 of the library ($3), which is no longer supported",
	"install the new library on its host, and restart the application")
RULE(FINDING_AUDIT_LOWERED, "audit_lowered", NOTE, 0,
	"will apply a lower audit-size or audit-retention in $1 h, which may prune audit records",
	"`craton audit` shows by whom; set it back with `craton cluster set`, or repeat that "
	"command as root on a node to apply it now")

/* Findings about members that fail together (common/status/sharing.h), and standalone servers. */
RULE(FINDING_SHARED_TOKEN, "shared_token", WARNING, TRAIT_NOT_DEV | TRAIT_CLAUSE,
	"$1: they report one model and serial number, and its failure stops $2",
	"give each node its own token. " DECLARE_DEVICE)
RULE(FINDING_DECLARED_DEVICE, "shared_token", WARNING, TRAIT_NOT_DEV | TRAIT_CLAUSE,
	"the tokens of nodes $1 are declared to be one device, and its failure stops $2",
	"add a node with another device: `craton member add NAME --address HOST`")
RULE(FINDING_SHARED_HOST, "shared_host", WARNING, TRAIT_NOT_DEV | TRAIT_CLAUSE,
	"nodes $1 run on one host, and its failure stops $2",
	"move a node to another host with `craton member replace NAME`. " DECLARE_HOST)
RULE(FINDING_ONE_HOST, "one_host", NOTE, TRAIT_NOT_DEV | TRAIT_CLAUSE,
	"the running nodes $1 share one host, and its failure stops everything",
	"move nodes to other hosts with `craton member replace NAME`. " DECLARE_HOST)
RULE(FINDING_STANDALONE_ONE_TOKEN, "standalone_one_token", NOTE, TRAIT_CLAUSE,
	"the server has one HSM, so applications wait while it is out",
	"add another with `cratond standalone --token LABEL`; see standalone.md")
RULE(FINDING_STANDALONE_SPREAD, "standalone_spread", WARNING, 0,
	"is set to be a standalone server, but runs on $1 hosts, so it is judged as a cluster",
	"run `craton cluster set layout cluster`")

/* Findings about slots whose PINs wait to be set (store/slot/pending_pin.h). */
RULE(FINDING_SO_PIN_PENDING, "pin_pending", WARNING, TRAIT_CLAUSE,
	"no SO PIN was set after the domain keys were replaced, in $1",
	"as root on a node with a token, run `craton slot reset-so-pin $2`. "
	"`craton slot list` shows all such slots")
RULE(FINDING_USER_PIN_PENDING, "pin_pending", WARNING, TRAIT_CLAUSE,
	"no user PIN was set after the domain keys were replaced, so no application can log in "
	"to $1",
	"run `craton slot pin $2 --reset` with the slot's SO PIN")

/* Findings about changes that wait for the votes of administrators. */
RULE(FINDING_APPROVALS_ENDING, "approvals_ending", WARNING, TRAIT_CLAUSE,
	"root on a node has asked to switch approvals off, and needs no votes for it from $2",
	"`craton audit` shows on which node. If it is not intended, secure that host, and run "
	"`craton approve $1 --withdraw` as root on a node")
RULE(FINDING_ACT_WAITS, "act_waits", NOTE, TRAIT_CLAUSE,
	"act $1 of $2 waits $3",
	"`craton approve $1` shows it")

/* The finding about master keys whose period has ended. */
RULE(FINDING_ROTATION_DUE, "rotation_due", WARNING, 0,
	"has $1 due for rotation",
	"see `craton key list`, and run `craton key rotate --due` as a client of the slot")

/* Findings about backups, and about spare tokens. A spare token belongs to no node, and keeps a
 * copy of the cluster's shared wrapping keys (the domain keys) for a recovery. */
RULE(FINDING_BACKUP_MISSING, "backup_missing", NOTE, TRAIT_NOT_DEV | TRAIT_CLAUSE,
	"no backup was taken yet",
	SAVE_BACKUP)
RULE(FINDING_BACKUP_OLD_DOMAIN, "backup_old_domain", WARNING, TRAIT_CLAUSE,
	"no backup was taken since the domain keys were replaced on $1, and the new keys open no "
	"earlier one",
	SAVE_BACKUP)
RULE(FINDING_BACKUP_OLD, "backup_old", WARNING, TRAIT_NOT_DEV | TRAIT_CLAUSE,
	"last backup $1 ago",
	SAVE_BACKUP ", and `craton-backup.timer` one each night")
RULE(FINDING_BACKUP_BEHIND, "backup_behind", WARNING, TRAIT_NOT_DEV | TRAIT_CLAUSE,
	"a change of $1 ago is in no backup",
	SAVE_BACKUP "; if a service takes them, see its log")
RULE(FINDING_FOLLOWER_FAILING, "backup_failing", WARNING, TRAIT_CLAUSE,
	"the backup follower ($1 on $2) has no current backup, and reports \"$3\"",
	"remove the cause on that host; the follower retries by itself. Until then, " SAVE_BACKUP)
RULE(FINDING_NIGHTLY_FAILING, "backup_failing", WARNING, TRAIT_CLAUSE,
	"the nightly backup ($1 on $2) has failed, and reports \"$3\"",
	"remove the cause on that host, and run `systemctl restart craton-backup` there")
RULE(FINDING_SPARE_MISSING, "spare_missing", NOTE, TRAIT_NOT_DEV,
	"has no spare token: if the tokens of all nodes are lost, so is every key, backups "
	"included",
	"run `craton spare create NAME --dir DIR`; see \"A spare token\" in backups.md")
RULE(FINDING_SPARE_OLD_DOMAIN, "spare_old_domain", WARNING, TRAIT_CLAUSE,
	"spare token $1 is not enrolled in the new domain, so it opens no new backup",
	"run `craton spare create $1 --dir DIR --new-domain`; if the token is lost, or kept only "
	"for old backups, run `craton spare remove $1`")
RULE(FINDING_SPARE_IN_USE, "spare_in_use", NOTE, TRAIT_NOT_DEV | TRAIT_CLAUSE,
	"token $1 is spare no longer, node $2 uses it",
	"run `craton spare remove $1`")
RULE(FINDING_SPARE_NEVER_CHECKED, "spare_check_due", NOTE, TRAIT_NOT_DEV | TRAIT_CLAUSE,
	"$1 has no passed check on record",
	CHECK_SPARE)
RULE(FINDING_SPARE_CHECK_OLD, "spare_check_due", NOTE, TRAIT_NOT_DEV | TRAIT_CLAUSE,
	"$1 last passed its check on $2",
	CHECK_SPARE)
RULE(FINDING_SPARE_CHECK_OUTDATED, "spare_check_outdated", NOTE, TRAIT_NOT_DEV | TRAIT_CLAUSE,
	"$1 has passed no check since the cluster was restored or recovered",
	CHECK_SPARE)
