"""What an operation keeps or ends on purpose, against the rule of the matrix."""

import typing
from unittest.mock import ANY

RESTORE, TOTAL_LOSS, CLOSING = "restore", "total loss", "closing"
UNCHANGED = object()


class Deviation(typing.NamedTuple):
    operation: str
    fact: str
    becomes: object
    reason: str


TABLE = (
    Deviation(RESTORE, "Sessions: statuses", [401, 401], "A session may have been revoked since the backup."),
    Deviation(RESTORE, "Links: upload is known", False, "An upload link may have been used up since the backup."),
    Deviation(RESTORE, "Leaver: upload link", False, "An upload link may have been used up since the backup."),
    Deviation(TOTAL_LOSS, "Webhooks: announcements", 2, "A pin is announced again when its content is back."),
    Deviation(TOTAL_LOSS, "Webhooks: waiting", ANY, "That second message may have been tried by now."),
    Deviation(CLOSING, "Leaver: invoices", UNCHANGED, "Invoices are accounting records."),
    Deviation(CLOSING, "Leaver: audit log", UNCHANGED, "The audit log is a chain, and is erased only on request."),
    Deviation(CLOSING, "Leaver: shared content", UNCHANGED, "Another owner has pinned it."),
)

# These appear only after some time: three hourly runs of a process, or five minutes without a node.  The probes of the
# invoices and of kept content compare their causes instead.
DELAYED_ITEMS = frozenset({"invoices_failing", "pins_unplaced"})

# No probe can leave these kinds in a store: each lasts only while one order, repair or process is under way.
TRANSIENT_KINDS = ("denied_block", "failing_jobs", "offsite_order", "recount", "reconciliation", "worker_refusal")
# Only the move writes these kinds, and the probes of the links and of the off-site copy then depend on them.
KINDS_OF_THE_MOVE = ("link_key", "offsite_folder")
# Only a merge into a store that is in use writes these kinds.  system/migrate_placement covers them.
KINDS_OF_A_MERGE = ("merged_owner",)
