"""Runs ``plimsoll up``, and exchanges JSON lines with it."""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import subprocess
import sysconfig
import tempfile
import threading
from collections.abc import Mapping
from typing import Any

STOP_TIMEOUT_SECONDS = 120


class PlimsollError(Exception):
    """The cluster could not do what the test asked. This says nothing about the code under test."""


class PlimsollWarning(UserWarning):
    """The test may prove less than it seems to: its faults missed, or no check covered a loss."""


def find_binary() -> str:
    """Returns ``$PLIMSOLL_BINARY``, the binary of this wheel, or the one on the ``PATH``."""
    name = os.environ.get("PLIMSOLL_BINARY") or "plimsoll"
    found = shutil.which(name, path=sysconfig.get_path("scripts")) or shutil.which(name)
    if found is None:
        raise PlimsollError(f"cannot find the program {name}; install plimsoll's wheel, or set PLIMSOLL_BINARY to its path")
    return found


def to_text(value: object) -> str:
    """Formats a value as the command line takes it."""
    if isinstance(value, Mapping):
        return ",".join(f"{name}={to_text(item)}" for name, item in value.items())
    if isinstance(value, (list, tuple)):
        return ",".join(map(to_text, value))
    return str(value).lower() if isinstance(value, bool) else str(value)


def to_kebab(fields: Mapping[str, object]) -> dict[str, object]:
    return {name.replace("_", "-"): value for name, value in fields.items() if value is not None}


class Process:
    """One ``plimsoll up``. It ends with this process at the latest."""

    def __init__(self, options: Mapping[str, object]) -> None:
        settings = [f"--set={name}={to_text(value)}" for name, value in to_kebab(options).items()]
        command = [find_binary(), "up", "--config=none", *settings]
        self._lock = threading.Lock()
        self._log = tempfile.TemporaryFile("a+", encoding="utf-8", errors="replace")
        self._log_start = 0
        self._child = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self._log)
        try:
            self.greeting = self._exchange(b"")
        except BaseException:
            self.close()
            raise

    def is_running(self) -> bool:
        return self._child.poll() is None

    def request(self, fields: Mapping[str, object]) -> dict[str, Any]:
        __tracebackhide__ = True
        with self._lock:
            response = self._exchange(json.dumps(to_kebab(fields)).encode() + b"\n")
        if not response.pop("ok"):
            raise PlimsollError(response["error"])
        return response

    def _exchange(self, request: bytes) -> dict[str, Any]:
        __tracebackhide__ = True
        assert self._child.stdin and self._child.stdout
        if self._child.stdin.closed:
            raise PlimsollError("the cluster has been closed")
        try:
            with contextlib.suppress(BrokenPipeError):
                self._child.stdin.write(request)
                self._child.stdin.flush()
            line = self._child.stdout.readline()
        except BaseException:
            # After a test's timeout, the next request would get this one's response.
            self._child.kill()
            self._child.wait()
            raise
        if not line:
            code = self._child.wait()
            self._log.seek(self._log_start)
            raise PlimsollError(f"plimsoll exited with code {code}:\n{self._log.read().strip()}")
        self._log_start = self._log.seek(0, os.SEEK_END)
        return dict(json.loads(line))

    def close(self) -> None:
        if self._log.closed:
            return
        with self._log, contextlib.suppress(BrokenPipeError), self._child:
            # A forked process may hold the input open, so closing it is not enough.
            self._child.terminate()
            try:
                self._child.wait(STOP_TIMEOUT_SECONDS)
            except subprocess.TimeoutExpired:
                self._child.kill()
