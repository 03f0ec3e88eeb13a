"""Runs one node of Apache Kafka as a process, for the reproducers whose directories link to this file."""
import os
import socket
import subprocess
import time

CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qg"


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


class Node:
    """A node with Kafka's default settings, and with its files in `directory`. Leaving a `with` block kills it."""

    def __init__(self, kafka_home, directory, node_id, controller_port, broker_port=None, is_controller=True):
        self.java = ["java", "-Xmx1g", "-cp", f"{kafka_home}/libs/*"]
        self.data, self.config = f"{directory}/data-{node_id}", f"{directory}/{node_id}.properties"
        self.log, self.port = f"{directory}/{node_id}.log", broker_port or controller_port
        listeners = {}
        if broker_port:
            listeners["broker"] = f"PLAINTEXT://127.0.0.1:{broker_port}"
        if is_controller:
            listeners["controller"] = f"CONTROLLER://127.0.0.1:{controller_port}"
        settings = {
            "node.id": node_id,
            "process.roles": ",".join(listeners),
            "listeners": ",".join(listeners.values()),
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": f"1@127.0.0.1:{controller_port}",
            "log.dirs": self.data,
            "offsets.topic.replication.factor": 1,
        }
        with open(self.config, "w") as config:
            config.writelines(f"{name}={value}\n" for name, value in settings.items())
        command = [*self.java, "kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c", self.config]
        subprocess.run(command, check=True, capture_output=True)
        self.process = None

    def start(self, environment=None):
        """Returns once the node accepts connections."""
        with open(self.log, "a") as log:
            self.process = subprocess.Popen([*self.java, "kafka.Kafka", self.config], stdout=log, stderr=log,
                                            env={**os.environ, **(environment or {})})
        while self.process.poll() is None:
            try:
                return socket.create_connection(("127.0.0.1", self.port)).close()
            except OSError:
                time.sleep(0.2)
        with open(self.log) as log:
            raise RuntimeError(f"the node did not start:\n{log.read()[-2000:]}")

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()
