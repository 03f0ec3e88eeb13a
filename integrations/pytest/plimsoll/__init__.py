"""A Kafka cluster that a test can break. In pytest, use the ``kafka`` fixture."""

from .aio import AsyncCluster, AsyncFault
from .cluster import Cluster, Fault, LostRecord, Report
from .process import PlimsollError

__all__ = ["AsyncCluster", "AsyncFault", "Cluster", "Fault", "LostRecord", "PlimsollError", "Report"]
