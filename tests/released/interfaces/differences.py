"""The intended differences between the previous release and this build."""
import collections

# `case` is a regular expression for the whole names of the cases.
# `before` is the release's fact, `now` this build's or None. `notice` quotes the words with which docs/upgrade.md or CHANGELOG.md tells users.
Difference = collections.namedtuple("Difference", "case before now notice reason")
OLD_TICKETS = "No cluster accepts the logins of 0.1.0 any more, so nothing is left to end or to report."

DIFFERENCES = [
    Difference("craton key rotate unasked .*", "exits with 0", "exits with 1", "first rotation needs `--yes` or a period",
               "A program that decrypts by the label would lose its data."),
    Difference(r"craton key rotate --due --json .*\(no backup has the key\)", "exits with 0", "exits with 1", "exits with 1 while a due key waits",
               "The command has not done its job."),
    Difference(r"craton slot create .* \(the label is in use\)", "exits with 0", "exits with 1", "`slot create --force`",
               "An application that finds its slot by label cannot tell two such slots apart."),
    Difference(r"cratond standalone .* \(not the slot's PIN\)", "exits with 0", "exits with 78", "later `--slot-pin-file`",
               "A script would take the file's PIN for the slot's."),
    Difference(r"cratond standalone .* \(no last backup\)", "exits with 0", "exits with 78", "without a last backup",
               "The owner may remove the server next, and lose its latest keys."),
    Difference(r"cratond standalone .* \(only the spare token\)", "exits with 0", "exits with 78", "whether the old server is dead",
               "The restore cannot stop the old server, so both could create keys."),
    Difference(r"cratond.conf \[token\] check_results", 'has the default "no"', 'has the default "yes"', "set `check_results = no` under `[token]`",
               "A wrong result of a token must not reach an application. A written value means what it meant."),
    Difference("craton cluster end-old-logins (--help|--json .*)", "exits with 0", "exits with 2", "end-old-logins", OLD_TICKETS),
    Difference("craton cluster end-old-logins --json .*", "field old-tickets is a string", None, "end-old-logins", OLD_TICKETS),
    Difference(".*status.*", "field accepts_old_tickets is a boolean", None, "accepts_old_tickets", OLD_TICKETS),
]
