"""The intended differences between a release and this build."""
import collections

# `before` is the release's fact, `now` this build's or None. `notice` quotes the words with which docs/upgrade.md or CHANGELOG.md tells users.
Difference = collections.namedtuple("Difference", "releases case before now notice reason")
FIRST, SECOND, BOTH = ["0.1.0"], ["0.2.0"], ["0.1.0", "0.2.0"]

DIFFERENCES = [
    Difference(BOTH, "cratond.conf [token] sessions", 'has the default "16"', None, "`[token] sessions = 16` keeps the former limit",
               "Without the setting a node adds sessions only while its token works on them in parallel. A written value means what it meant."),
    Difference(BOTH, "cratond -c z.conf (a write fails)", "exits with 70", "exits with 0", "A failed write no longer ends a node with status 70",
               "Using a key needs no disk, so a full disk must not stop signing. The node runs until it is stopped."),
    Difference(SECOND, "cratond -c z.conf recover --copy --yes", "exits with 0", "exits with 64", "such as `recover --copy`, with status 64",
               "The release ignored --copy, and recovered the real cluster when a rehearsal was asked for."),
    Difference(SECOND, "craton status --json --conf dev/three.conf (d is not named, and down)", "exits with 0", "exits with 1",
               "exits with 1 if a member that craton.conf lacks does not serve", "The release called a cluster well although one of its members was down."),
    Difference(FIRST, "cratond -c bare.conf (another secret)", "exits with 65", "exits with 78", "ends with status 78; it was 65",
               "Nothing is damaged, a setting is wrong. The two releases disagree, and this build follows the later one."),
    Difference(FIRST, "cratond -c x.conf domain admit --so-pin-file dev/a/token.so-pin (no request)", "exits with 71", "exits with 69",
               "ends with 69; it was 71", "The other side has gone, the system has not failed. This build follows 0.2.0 here, too."),
]
