"""An `exec:` producer that acknowledges records without sending them.

An optional argument makes it exit after that many records. A second one makes it do something else:
`abort`, `abort-mid-line`, or `fatal`, which reports fatal errors. It aborts after it has
responded to a close.
"""

import json
import os
import sys
import time

hello = json.loads(sys.stdin.readline())
if hello["plimsoll_producer"] != 1:
    sys.exit("this producer supports only protocol version 1")
# Flush every line, because the harness waits for it.
print(json.dumps({"ready": "fake acknowledgments"}), flush=True)

remaining = int(sys.argv[1]) if len(sys.argv) > 1 else -1
offsets = {}
for line in sys.stdin:
    record = json.loads(line)
    if record.get("op") == "close":
        print(json.dumps({"id": record["id"], "ok": {}}), flush=True)
        # A run that did not wait for the exit would have ended by then.
        time.sleep(1)
        os.abort()
    if remaining == 0:
        if sys.argv[2:] == ["fatal"]:
            print(json.dumps({"id": record["id"], "error": "out of luck", "kind": "fatal"}), flush=True)
            continue
        if sys.argv[2:] == ["abort-mid-line"]:
            print('{"id":', end="", flush=True)
            # The files of a dying process are closed some time before its exit status is available.
            os.close(1)
            time.sleep(0.2)
        if len(sys.argv) > 2:
            os.abort()
        sys.exit("record limit reached")
    remaining -= 1
    partition = record["partition"]
    offset = offsets.get(partition, 0)
    offsets[partition] = offset + 1
    print(json.dumps({"id": record["id"], "ok": {"offset": offset}}), flush=True)
