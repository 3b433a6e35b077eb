"""The comparison of scripts/bench instructions."""
import sys
import unittest

sys.dont_write_bytecode = True
import instructions  # noqa: E402
from instructions import Place  # noqa: E402

PINNED = {Place(task, transport, side): 10000 for task, *_ in instructions.CALLS for transport in instructions.TRANSPORTS for side in instructions.SIDES}


class Comparison(unittest.TestCase):
    def test_each_count_fails_alone_at_three_percent(self) -> None:
        for place in PINNED:
            self.assertEqual(instructions.find_excesses(PINNED | {place: 10300}, PINNED),
                             [f"{place.task} over {place.transport}, in the {place.side}: 10,300 instructions, 3.0 % above 10,000"])

    def test_counts_below_three_percent_pass(self) -> None:
        for count in (5000, 10000, 10299):
            self.assertEqual(instructions.find_excesses(dict.fromkeys(PINNED, count), PINNED), [])

    def test_gain_in_other_counts_hides_no_excess(self) -> None:
        ours = dict.fromkeys(PINNED, 5000) | {Place("gcm", "TLS", "node"): 11000}
        self.assertEqual(len(instructions.find_excesses(ours, PINNED)), 1)

    def test_table_has_count_and_ratio(self) -> None:
        self.assertIn("| 12,000 (1.20 ×)", instructions.format_table(PINNED | {Place("hmac", "Unix", "node"): 12000}, PINNED))


if __name__ == "__main__":
    unittest.main()
