"""The tables of a damage run for docs/results/reliability.md."""
import collections

import tables
from trial import FAILED, NOT_FIRED, OUTCOMES, PERSON

DAMAGES = {"flipped-bit": "a flipped bit", "zeroed-page": "a zeroed page", "older-page": "an older page", "read-error": "EIO at reads",
           "write-error": "EIO at writes or syncs", "wrong-result": "a token's wrong result", "wrong-key": "a wrap of another key"}
PLACES = {"directory": "the directory", "snapshots": "the snapshot", "log": "the log", "C_": "the token", "": "a small file"}


def name_place(fault):
    return next(title for start, title in PLACES.items() if fault.file.startswith(start))


def format_table(head, titles, pairs):
    counts = collections.Counter(pairs)
    return tables.table([head, *OUTCOMES], [[title, *(str(counts[title, outcome]) for outcome in OUTCOMES)] for title in titles])


def format_outcomes(records, command):
    """`records` has pairs of a fault and its outcome."""
    counts = collections.Counter(outcome for _, outcome in records)
    fired = {fault.target for fault, outcome in records if outcome != NOT_FIRED}
    missed = ", ".join(f"`{target}`" for target in sorted({fault.target for fault, _ in records} - fired))
    parts = [f"`{command}`: {len(records) - counts[NOT_FIRED]:,} faults fired, {counts[PERSON]} needed a person, and {counts[FAILED]} failed a check.\n",
             format_table("fault", DAMAGES.values(), ((DAMAGES[fault.damage], outcome) for fault, outcome in records)),
             format_table("place", PLACES.values(), ((name_place(fault), outcome) for fault, outcome in records))]
    return "\n".join(parts + [f"No fault fired in {missed}.\n"] * bool(missed))
