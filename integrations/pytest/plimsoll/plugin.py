"""The ``kafka`` fixture, the ``kafka`` marker and the ``--kafka`` option."""

from __future__ import annotations

import warnings
from collections.abc import Generator, Iterator
from typing import Any

import pytest

from .cluster import Cluster
from .process import PlimsollError, PlimsollWarning, to_kebab

_CLUSTER = pytest.StashKey[Cluster]()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.getgroup("plimsoll").addoption(
        "--kafka",
        action="append",
        default=[],
        metavar="NAME=VALUE",
        help="an option of `plimsoll up` for the kafka fixture, such as system=kafka; markers override it",
    )


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "kafka(**options): options of `plimsoll up`, such as system='kafka' or nodes=5")
    for setting in config.getoption("kafka"):
        if "=" not in setting:
            raise pytest.UsageError(f"--kafka {setting}: expected NAME=VALUE, such as system=kafka")


class _SharedCluster:
    """Keeps one cluster for as long as consecutive tests ask for the same options."""

    def __init__(self) -> None:
        self._options: dict[str, object] = {}
        self._cluster: Cluster | None = None

    def get(self, options: dict[str, object]) -> Cluster:
        if not (self._cluster and self._cluster.is_running() and options == self._options):
            self.close()
            self._options, self._cluster = options, Cluster(**options)
        return self._cluster

    def close(self) -> None:
        if self._cluster:
            self._cluster.close()


@pytest.fixture(scope="session")
def _plimsoll_shared() -> Iterator[_SharedCluster]:
    shared = _SharedCluster()
    yield shared
    shared.close()


@pytest.fixture
def kafka(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory, _plimsoll_shared: _SharedCluster
) -> Iterator[Cluster]:
    """A healthy cluster without topics: three built-in brokers, unless ``@pytest.mark.kafka`` or ``--kafka`` says otherwise."""
    options: dict[str, object] = {"out": tmp_path_factory.getbasetemp() / "plimsoll"}
    options |= to_kebab(dict(it.split("=", 1) for it in request.config.getoption("kafka")))
    for marker in reversed(list(request.node.iter_markers("kafka"))):
        if marker.args:
            pytest.fail("the kafka marker takes only keywords, such as system='kafka'", pytrace=False)
        options |= to_kebab(marker.kwargs)
    try:
        cluster = request.node.stash[_CLUSTER] = _plimsoll_shared.get(options)
    except PlimsollError as error:
        raise pytest.fail.Exception(str(error), pytrace=False) from None
    yield cluster
    if not cluster.is_running():
        return
    # A new built-in cluster costs less than a second, and has no leftover group members.
    if options.get("system", "builtin") == "builtin":
        with cluster:
            cluster.heal()
        return
    try:
        cluster.heal()
    finally:
        cluster.reset(delete_topics=True)


@pytest.hookimpl(trylast=True)
def pytest_runtest_call(item: pytest.Item) -> None:
    """Runs after a test has passed, which proves nothing if the built-in broker lacked something that it needed."""
    __tracebackhide__ = True
    if _CLUSTER in item.stash and (reason := _missing_features(item.stash[_CLUSTER])):
        raise PlimsollError(reason)


def _missing_features(cluster: Cluster) -> str | None:
    try:
        if cluster.is_running():
            cluster.step(supported=True)
    except PlimsollError as error:
        return f"{error} (in pytest: --kafka system=...)"
    return None


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any, None]:
    report = (yield).get_result()
    if call.when == "call" and report.failed and _CLUSTER in item.stash:
        report.is_plimsoll_error = bool(call.excinfo and call.excinfo.errisinstance(PlimsollError))
        if reason := _missing_features(item.stash[_CLUSTER]):
            report.sections.append(("plimsoll: missing features", reason))
        report.sections.append(("plimsoll", _describe_faults(item.stash[_CLUSTER])))


def _describe_faults(cluster: Cluster) -> str:
    try:
        # A warning that is an error would abort pytest here.
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always", PlimsollWarning)
            reports, unchecked = cluster._reset()
    except PlimsollError as error:
        return f"There is no report: {error}"
    lines = [line for it in reports for line in [*(it.timeline or ["No fault was injected."]), f"Report: {it.path}"]]
    lines += [f"Warning: {it}" for it in [*(it.message for it in caught), unchecked] if it]
    return "\n".join(lines) or "No fault was injected, and no client sent a record."


def pytest_report_teststatus(report: pytest.TestReport) -> tuple[str, str, str] | None:
    return ("error", "E", "ERROR") if getattr(report, "is_plimsoll_error", False) else None
