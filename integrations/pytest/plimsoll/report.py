"""The result of a check."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Literal, NamedTuple


class LostRecord(NamedTuple):
    """The position at which a broker acknowledged a record that no replica has."""

    topic: str
    partition: int
    offset: int


@dataclass(frozen=True)
class Report:
    """What became of the records that clients have sent during the test."""

    result: str
    """The result as every report names it, such as ``passed``, ``loss-permitted`` or ``inconclusive``."""
    verdict: Literal["valid", "invalid", "unknown"]
    """Jepsen's coarser form of the result. A loss that the settings permit, as with ``acks=1``, is ``valid``."""
    acknowledged: int
    duplicated: int | None
    """The number of records that were written more than once, or ``None`` if the logs could not be read."""
    lost: list[LostRecord]
    missing: int
    """The number of records that were sent with ``acks=0``, and that no replica has."""
    summary: str = field(repr=False)
    timeline: list[str] = field(repr=False)
    """One line for each fault since the previous check, with the numbers of requests that met it."""
    path: Path
    """The HTML report."""


def parse_report(response: Mapping[str, Any]) -> Report:
    return Report(
        lost=[LostRecord(**record) for record in response["lost"]],
        path=Path(response["report"]),
        result=response["result"],
        **{name: response[name] for name in ("verdict", "acknowledged", "duplicated", "missing", "summary", "timeline")},
    )
