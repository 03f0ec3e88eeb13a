"""A schema registry with the schemas of this directory. It prints its port."""

import json
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

FILES = {1: "reading.avsc", 2: "charge.avsc", 3: "meters.proto"}
SUBJECTS = {"readings-value": 1, "meters": 3}


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        _, kind, *rest = self.path.split("/")
        number = int(rest[1]) if kind == "schemas" else SUBJECTS.get(rest[0])
        if number not in FILES:
            return self.send_error(404)
        body = {"id": number, "schema": (Path(__file__).parent / FILES[number]).read_text()}
        if FILES[number].endswith(".proto"):
            body["schemaType"] = "PROTOBUF"
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def log_message(self, *_):
        pass


server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
print(server.server_port, flush=True)
server.serve_forever()
