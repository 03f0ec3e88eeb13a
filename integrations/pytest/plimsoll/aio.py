"""The methods of a cluster as coroutines. Each waits on another thread, so the event loop keeps running."""

from __future__ import annotations

from asyncio import to_thread
from collections.abc import Callable, Generator, Iterable, Mapping
from typing import TYPE_CHECKING, Any, Literal

if TYPE_CHECKING:
    from .cluster import Cluster, Fault, Report


class AsyncFault:
    """A fault that is injected by ``async with``, which also heals it, or by ``await``."""

    _fault: Fault

    def __init__(self, inject: Callable[[], Fault]) -> None:
        self._inject = inject

    async def heal(self) -> None:
        await to_thread(self._fault.heal)

    def __await__(self) -> Generator[Any, None, AsyncFault]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> AsyncFault:
        self._fault = await to_thread(self._inject)
        return self

    async def __aexit__(self, *error: object) -> None:
        await to_thread(self._fault.__exit__, *error)


class AsyncCluster:
    """The value of ``Cluster.aio``. Each method is described at the ``Cluster`` method of the same name."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster

    async def create_topic(
        self,
        name: str,
        partitions: int | None = None,
        replication_factor: int | None = None,
        config: Mapping[str, object] | None = None,
    ) -> None:
        await to_thread(self._cluster.create_topic, name, partitions, replication_factor, config)

    async def leader(self, topic: str, partition: int = 0) -> str:
        return await to_thread(self._cluster.leader, topic, partition)

    async def isr(self, topic: str, partition: int = 0) -> list[str]:
        return await to_thread(self._cluster.isr, topic, partition)

    def kill(self, broker: str) -> AsyncFault:
        return AsyncFault(lambda: self._cluster.kill(broker))

    def pause(self, broker: str) -> AsyncFault:
        return AsyncFault(lambda: self._cluster.pause(broker))

    def isolate(self, broker: str) -> AsyncFault:
        return AsyncFault(lambda: self._cluster.isolate(broker))

    def drop_response(self, api: str, count: int | Literal["all"] = 1) -> AsyncFault:
        return AsyncFault(lambda: self._cluster.drop_response(api, count))

    def inject(self, kind: str, **fields: object) -> AsyncFault:
        return AsyncFault(lambda: self._cluster.inject(kind, **fields))

    async def wait_for_failover(self, broker: str) -> None:
        await to_thread(self._cluster.wait_for_failover, broker)

    async def step(self, **fields: object) -> dict[str, Any]:
        return await to_thread(self._cluster.step, **fields)

    async def heal(self) -> None:
        await to_thread(self._cluster.heal)

    async def check(self, topics: Iterable[str] | None = None) -> Report:
        return await to_thread(self._cluster.check, topics)

    async def assert_no_loss(self, topics: Iterable[str] | None = None) -> Report:
        return await to_thread(self._cluster.assert_no_loss, topics)
