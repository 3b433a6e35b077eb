"""Checks that a page announces each question of its commands, so that its reader has the PINs at hand.

A question is announced by the output that the page shows, or by a sentence with "ask" in the command's section or the page's introduction."""
import re

# The first row that matches a question has the words that announce it.
ANNOUNCING_WORDS = (
    (r"pass ?phrase", r"passphrase"),
    (r"^Fingerprint", r"fingerprint"),
    (r"^Code", r"\bcodes?\b"),
    (r"^Share", r"\bshares\b"),
    (r"\[later\]", r"settings that you must decide"),
    (r"^Keep destroyed keys", r"destroyed keys"),
    (r"^Require a login", r"\blogin\b"),
    (r"^Set a quota", r"\bquota\b"),
    (r"^User who starts", r"\buser\b(?! PIN)"),
    (r"^Is the application a server", r"\bserver\b"),
    (r"\(yes/no\)|Type yes", r"confirmation|\(yes/no\)"),
    # --softhsm has chosen this PIN, so the page must name its file.
    (r"SO PIN of this node's token \(pkcs11:token=craton-", r"token\.so-pin"),
    (r"SO PIN|security officer", r"\bSO PIN|\bPINs\b"),
    (r"user PIN", r"\buser PIN|\bPINs\b"),
    (r"PIN", r"\bPINs?\b"),
)


def find_announcements(paragraph):
    """Returns the sentences that mention a question, without the targets of their links."""
    text = re.sub(r"\]\([^)]*\)", "", paragraph)
    sentences = re.split(r"(?<=[.|])\s+", text)
    return [" ".join(sentence.split()) for sentence in sentences if re.search(r"\basks?\b", sentence)]


def is_announced(question, announcements):
    for pattern, words in ANNOUNCING_WORDS:
        if re.search(pattern, question, re.IGNORECASE):
            return any(re.search(words, sentence, re.IGNORECASE) for sentence in announcements)
    return False
