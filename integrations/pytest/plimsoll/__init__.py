"""A Kafka cluster that a test can break. In pytest, use the ``kafka`` fixture."""

from .cluster import AsyncCluster, AsyncFault, Cluster, Fault
from .process import PlimsollError, PlimsollWarning
from .report import LostRecord, Report

__all__ = ["AsyncCluster", "AsyncFault", "Cluster", "Fault", "LostRecord", "PlimsollError", "PlimsollWarning", "Report"]
