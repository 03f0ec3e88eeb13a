"""Builds the services of the benchmark, and lists what an audit must say about each."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

SERVICES = Path(__file__).resolve().parent / "services"
BUILD = SERVICES.parents[2] / "target" / "applications"
# An audit starts a service anew in each run, so the optimizing compiler would mostly waste CPU time.
JAVA = "java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
ORDER = '{"order":{id},"quantity":2}'
ORDER_IDS = ["--record-template", '{"order":{id}}', "--output-id", "json:/order"]
LOCK_FILES = ["--setup-command", 'rm -f "$STATE".*.lock']
BALANCED = "SELECT coalesce(sum(balance), 0) = 5 * (SELECT count(*) FROM payments) FROM balances"


def built(name, build):
    """Returns the directory `name`, which `build` fills once."""
    directory = BUILD / name
    if not (directory / "ready").exists():
        # An interrupted build leaves files that `go mod init` refuses to overwrite.
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir(parents=True)
        build(directory)
        (directory / "ready").touch()
    return directory


def venv(package):
    def build(directory):
        subprocess.run([sys.executable, "-m", "venv", directory], check=True)
        packages = ["confluent-kafka", "psycopg[binary]", "fastavro", *package.split()]
        subprocess.run([directory / "bin/pip", "install", "--quiet", "--disable-pip-version-check", *packages], check=True)

    return built(f"venv-{re.sub('[^a-z0-9.]+', '-', package)}", build) / "bin/python"


def python(name, *arguments, package="kafka-python==3.0.9", environment=""):
    return ["--app", " ".join([environment, f"{venv(package)} -B {SERVICES}/python/{name}.py", *arguments]).strip()]


def project(name, variant, *commands, environment=None):
    """Runs `commands` in a copy of a project, and returns its directory."""

    def build(directory):
        shutil.copytree(SERVICES / name, directory, dirs_exist_ok=True)
        for command in commands:
            subprocess.run(command, cwd=directory, env=os.environ | (environment or {}), stdout=sys.stderr, check=True)

    return built(f"{name}-{variant}", build)


def maven(name, variant, *arguments):
    return project(name, variant, ["mvn", "-q", *arguments]) / "target"


def go(name, variant, *modules, replace=None):
    pins = [["mod", "edit", "-replace", replace]] if replace else []
    commands = [["mod", "init", name], *pins, ["get", *modules], ["mod", "tidy"], ["build", "-o", name]]
    return project(name, variant, *(["go", *it] for it in commands)) / name


def spring(profiles, arguments="", jvm="", spring_kafka="4.0.9"):
    target = maven("spring", spring_kafka, "package", f"-Dspring-kafka.version={spring_kafka}")
    app = f"{JAVA} {jvm} -jar {target}/shop.jar --spring.profiles.active={profiles} {arguments}"
    topic = ["--output", "invoices", "--output-id", "json:/order"]
    return ["--app", app, "--input", "orders", "--record-template", ORDER, *(table("invoices") if "db" in profiles else topic)]


def streams(topology, settings="", *options):
    target = maven("streams", "default", "compile", "dependency:copy-dependencies")
    app = f"{JAVA} -cp '{target}/classes:{target}/dependency/*' Topologies {topology} state.dir=$STATE/$PLIMSOLL_INSTANCE {settings}"
    return ["--app", app, "--setup-command", 'rm -rf "$STATE"', *options]


def counts(topology, guarantee):
    # The built-in broker has no transactions.
    system = ["--system", "kafka"] if guarantee == "exactly_once_v2" else []
    options = [*system, "--output-id", "json:/id", "--expect", "exactly-once"]
    return streams(topology, f"processing.guarantee={guarantee}", *options)


def table(name):
    return [
        "--app-forward", os.environ["PGPORT"],
        "--setup-command", f"psql -qf {SERVICES}/schema.sql",
        "--output-command", f"psql -Atc 'SELECT id FROM {name}'",
    ]  # fmt: skip


def payments():
    check = f'test "$(psql -Atc "{BALANCED}")" = t'
    return [*table("payments"), "--record-template", '{"id":{id},"amount":5}', "--check-command", check]


def poison(variant, environment=""):
    return [*python("poison", variant, environment=environment), *ORDER_IDS, "--incident", "malformed-input"]


def outbox():
    reset = "DROP TABLE IF EXISTS outbox; CREATE TABLE outbox (id bigint PRIMARY KEY, sent bool)"
    return ["--app-forward", os.environ["PGPORT"], "--setup-command", f"psql -qc '{reset}'"]


def fanout(variant):
    return [*python("fanout", variant, package="aiokafka==0.14.0"), *ORDER_IDS, "--input", "orders", "--output", "invoices"]


def faststream(version):
    return [*python("faststream_app", package=f"faststream[confluent]=={version}"), *ORDER_IDS]


def sarama(version, argument=""):
    return ["--app", f"{go('sarama', version, f'github.com/IBM/sarama@v{version}')} {argument}", "--ordered"]


def pool(variant):
    return ["--app", f"{go('pool', '0.4.51', 'github.com/segmentio/kafka-go@v0.4.51')} {variant}"]


def ledger(variant):
    app = f"{go('ledger', '1.62.0', 'github.com/IBM/sarama@v1.62.0')} {variant}"
    topics = ["--input", "transfers", "--output", "bookings", "--set", "input-has=aborted-transactions,tombstones"]
    return ["--app", app, *topics, "--record-template", '{"transfer":{id},"cents":120}']


def bytewax(environment=""):
    run = f"{venv('bytewax==0.21.1')} -B -m bytewax"
    app = f"{environment} PYTHONPATH={SERVICES}/python {run}.run bytewax_copy:flow -r $STATE -s 1 -b 0"
    setup = f'rm -rf "$STATE"; mkdir "$STATE"; {run}.recovery "$STATE" 1'
    return ["--app", app, "--app-instances", "1", "--setup-command", setup]


def collector(configuration, version="0.165.1"):
    contrib = "github.com/open-telemetry/opentelemetry-collector-contrib"
    receiver, exporter = f"{contrib}/receiver/kafkareceiver", f"{contrib}/exporter/kafkaexporter"
    modules = [f"{receiver}@v0.165.1", f"{exporter}@v0.165.1", "go.opentelemetry.io/collector/otelcol@v0.165.0"]
    # Nothing else requires this module. Its newest version would upgrade the rest of the collector.
    modules.append("go.opentelemetry.io/collector/confmap/provider/envprovider@v1.71.0")
    binary = go("otel", version, *modules, replace=f"{receiver}={receiver}@v{version}")
    return ["--app", f"{binary} --config {SERVICES}/otel/{configuration}.yaml"]


def javascript(argument=""):
    """The registry has no prebuilt addon, so it is compiled against the librdkafka of conda-forge."""
    prefix = BUILD / "librdkafka"
    environment = {
        "BUILD_LIBRDKAFKA": "0",
        "CKJS_LINKING": "dynamic",
        "CPLUS_INCLUDE_PATH": f"{prefix}/include:{prefix}/include/librdkafka",
        "LDFLAGS": f"-L{prefix}/lib -Wl,-rpath,{prefix}/lib",
        "npm_config_nodedir": str(Path(shutil.which("node")).resolve().parents[1]),
    }
    library = ["micromamba", "create", "-qy", "-p", prefix, "-c", "conda-forge", "librdkafka=2.14"]
    addon = ["npm", "install", "--prefix", ".", "@confluentinc/kafka-javascript@1.10.0"]
    directory = project("javascript", "1.10.0", library, addon, environment=environment)
    return ["--app", f"node {directory}/pause_when_slow.js {argument}"]


def kafkajs(name, variant):
    directory = project("kafkajs", "2.2.4", ["npm", "install", "--prefix", ".", "kafkajs@2.2.4"])
    return ["--app", f"node {directory}/{name}.js {variant}"]


def transactional(variant, environment=""):
    """Later versions of librdkafka block forever in `send_offsets_to_transaction` after an outage (librdkafka #5511)."""
    service = python("transactional", variant, package="confluent-kafka==2.8.2", environment=environment)
    return [*service, "--system", "kafka", "--expect", "exactly-once"]


def flink(connector):
    target = maven("flink", connector, "compile", "dependency:copy-dependencies", f"-Dconnector.version={connector}-1.19")
    opens = " ".join(f"--add-opens=java.base/java.{it}=ALL-UNNAMED" for it in ["util", "lang"])
    return ["--app", f"{JAVA} {opens} -cp '{target}/classes:{target}/dependency/*' Job", "--app-instances", "1"]


def debezium():
    directory = maven("debezium", "default", "dependency:copy-dependencies").parent
    return [
        "--app", f"{directory}/start.sh", "--app-instances", "1", "--app-forward", os.environ["PGPORT"],
        "--setup-command", f"{directory}/setup.sh", "--input-command", "psql -qc 'COPY orders FROM STDIN'",
        "--output", "db.public.orders", "--output-id", "json:/after/id",
    ]  # fmt: skip


def partner_url():
    return f"http://localhost:{os.environ['PARTNER_PORT']}"


def webhook():
    ids = f"{partner_url()}/ids"
    return [
        "--record-template", '{"ticket":{id}}', "--app-forward", os.environ["PARTNER_PORT"],
        "--setup-command", f"curl -sfX DELETE {ids}", "--output-command", f"curl -sf {ids}",
    ]  # fmt: skip


def relay(mode):
    binary = go("relay", "1.62.0", "github.com/IBM/sarama@v1.62.0")
    app = f"MODE={mode} WEBHOOK_URL={partner_url()}/hook RELAY_BROKERS={{bootstrap}} {binary}"
    return ["--app", app, "--input", "tickets", *webhook()]


def billing(side_writes):
    directory, programs = SERVICES / "python/billing", venv("honcho==2.0.0").parent
    app = f"cd {directory} && SIDE_WRITES={side_writes} PATH={programs}:$PATH honcho start"
    inputs = ["--input", "usage", "--input-file", f"{directory}/samples.jsonl"]
    return ["--app", app, *inputs, "--output", "invoices", "--output-id", "json:/usage_id"]


def cached_schema(variant):
    def build(directory):
        subprocess.run([venv("kafka-python==3.0.9"), SERVICES / "python/avro/samples.py", directory / "records", "7000"], check=True)

    environment = f"STAMP=0 REGISTRY_URL={partner_url()} METERS_BROKERS={{bootstrap}}"
    inputs = ["--input", "readings", "--input-file", f"{built('readings', build)}/records"]
    return [*python("avro/meters", variant, environment=environment), *inputs, "--output", "charges", "--app-forward", os.environ["PARTNER_PORT"]]


def celery():
    interpreter = venv("celery==5.7.0")

    def sqlite(statement):
        return f'''cd "$STATE" && {interpreter} -c "import sqlite3; db = sqlite3.connect('thumbs.db', timeout=20); {statement}" '''

    app = f'cd "$STATE" && PYTHONPATH={SERVICES}/python {interpreter} -B -m celery -A celery_tasks worker -c 2'
    return [
        "--app", app, "--input", "thumbs", "--record-template", (SERVICES / "python/celery_task.json").read_text().strip(),
        "--setup-command", 'rm -rf "$STATE"; mkdir "$STATE"; ' + sqlite("db.execute('create table thumbs(id)')"),
        "--output-command", sqlite("[print(*row) for row in db.execute('select id from thumbs')]"),
    ]  # fmt: skip


def twins(name, causes, options=list, environment=""):
    def case(variant):
        return lambda: python(name, variant, environment=environment) + options()

    return [(f"{name} buggy", causes, case("buggy")), (f"{name} correct", None, case("correct"))]


SLOW_HANDLERS = "-Dwork.ms=4000 -Dslow.from=2"
COOPERATIVE = "--spring.kafka.consumer.properties.partition.assignment.strategy=org.apache.kafka.clients.consumer.CooperativeStickyAssignor"
EARLY_COMMIT = "committed-before-work committed-before-ack committed-out-of-order committed-at-shutdown"
STALL = "stalled stalled-after-rebalance"
# The name, the causes that are true or None if the audit must pass, and the options.
CASES = [
    *twins("delivery_errors", "ignored-delivery-error"),
    *twins("skipped_commit", "skipped-after-failed-send"),
    *twins("pipelined", "overtaken-retry", lambda: ["--ordered"]),
    *twins("partitioner", "partitioner-ignores-key", lambda: ["--ordered"]),
    ("partitioner buggy, hash", "unstable-partitioner", lambda: [*python("partitioner", "buggy", environment="BUG=hash"), "--ordered"]),
    *twins("thread_pool", EARLY_COMMIT),
    *twins("database_pool", EARLY_COMMIT, lambda: table("orders")),
    *twins("swallowed_db_error", "dropped-in-dependency-fault", lambda: table("orders")),
    *twins("offset_reset", "skipped"),
    *twins("commit_offset", "committed-one-short"),
    ("commit_offset buggy, too far", "committed-too-far", lambda: python("commit_offset", "buggy", environment="STEP=2")),
    *twins("rare_commits", f"{EARLY_COMMIT} ignored-delivery-error"),
    ("fail_fast buggy", "crash-at-startup", lambda: [*python("fail_fast", "buggy"), *LOCK_FILES, "--incident", "stalled-output"]),
    ("fail_fast correct", None, lambda: python("fail_fast", "correct")),
    *twins("running_total", "unknown", payments),
    ("poison buggy", "dropped-with-malformed-input", lambda: poison("buggy")),
    ("poison buggy, crashing", "crash-loop", lambda: poison("buggy", "ON_POISON=crash")),
    ("poison correct", None, lambda: poison("correct")),
    *twins("http_producer", "accepted-before-ack", lambda: ["--input", "http://localhost:8080/orders"]),
    ("rebalance_listener 3.0.8", STALL, lambda: python("rebalance_listener", package="kafka-python==3.0.8")),
    ("rebalance_listener 3.0.9", None, lambda: python("rebalance_listener")),
    *twins("backpressure", "stalled-after-rebalance"),
    *twins("slow_batch", "poll-interval-exceeded"),
    ("fixed_address", None, lambda: python("fixed_address")),
    *twins("dual_write", "skipped-redelivery", outbox, "TABLE=outbox"),
    *twins("wrong_payload", "wrong-after-takeover", lambda: ["--record-template", ORDER, "--output-id", "json:/order"]),
    ("wrong_payload avro", "wrong-after-takeover", lambda: [*python("wrong_payload", "buggy", environment="FORMAT=avro"), "--record-template", ORDER]),
    ("fanout buggy", EARLY_COMMIT, lambda: fanout("buggy")),
    ("fanout correct", None, lambda: fanout("correct")),
    *twins("window", "committed-before-flush"),
    *twins("join", "committed-before-join", lambda: [*ORDER_IDS, "--input", "orders,payments"]),
    ("faststream 0.6.2", EARLY_COMMIT, lambda: faststream("0.6.2")),
    # It no longer auto-commits, but its asynchronous commit can include the next record.
    ("faststream 0.6.7", EARLY_COMMIT, lambda: faststream("0.6.7")),
    ("relay status", "dropped-in-dependency-fault", lambda: relay("status")),
    ("relay correct", None, lambda: relay("correct")),
    *twins("paused_retry", "stalled-after-rebalance", webhook, "WEBHOOK_URL=http://localhost:$PARTNER_PORT/hook"),
    ("billing unconfirmed", f"{EARLY_COMMIT} ignored-delivery-error", lambda: billing("unconfirmed")),
    ("billing confirmed", None, lambda: billing("confirmed")),
    ("cached_schema skip", "dropped-in-dependency-fault", lambda: cached_schema("skip")),
    ("cached_schema retry", None, lambda: cached_schema("retry")),
    ("celery 5.7", EARLY_COMMIT, celery),
    ("spring sync", None, lambda: spring("sync")),
    ("spring fire", EARLY_COMMIT, lambda: spring("fire")),
    ("spring db", "dropped-in-dependency-fault", lambda: spring("db")),
    ("spring db,forever", None, lambda: spring("db,forever")),
    ("spring validate,dlt", None, lambda: spring("validate,dlt")),
    ("spring retry", None, lambda: spring("retry", "--shop.delay=120000")),
    ("spring async 4.0.7", STALL, lambda: spring("async", COOPERATIVE, SLOW_HANDLERS, "4.0.7")),
    ("streams filter", None, lambda: streams("filter")),
    ("streams route", None, lambda: streams("route")),
    ("streams count-id exactly_once_v2", None, lambda: counts("count-id", "exactly_once_v2")),
    # Without transactions, an instance that was frozen can also overwrite newer counts in the changelog.
    ("streams count-id at_least_once", "redelivered wrong-after-takeover", lambda: counts("count-id", "at_least_once")),
    ("streams count-id-nolog", "wrong-after-takeover", lambda: counts("count-id-nolog", "exactly_once_v2")),
    ("tool pool buggy", "committed-out-of-order", lambda: pool("buggy")),
    ("tool pool correct", None, lambda: pool("correct")),
    ("tool kafkajs no_heartbeat buggy", "missed-heartbeats", lambda: kafkajs("no_heartbeat", "buggy")),
    ("tool kafkajs no_heartbeat correct", None, lambda: kafkajs("no_heartbeat", "correct")),
    ("tool transactional unfenced", "unfenced-transaction", lambda: transactional("buggy", "BUG=unfenced")),
    ("tool transactional open", "transaction-across-rebalance", lambda: transactional("buggy", "BUG=open")),
    ("tool transactional correct", None, lambda: transactional("correct")),
    ("tool ledger naive", "processed-aborted-input stopped-at-offset-gap failed-at-tombstone", lambda: ledger("naive")),
    ("tool ledger correct", None, lambda: ledger("correct")),
    ("tool sarama 1.41", "overtaken-retry", lambda: sarama("1.41.0")),
    ("tool sarama 1.62 idempotent", None, lambda: sarama("1.62.0", "idempotent")),
    ("tool bytewax 5 s", "ignored-delivery-error", lambda: bytewax("SEND_TIMEOUT_MS=5000")),
    ("tool bytewax", "ignored-delivery-error", lambda: [*bytewax(), "--incident", "long-output-outage"]),
    ("tool faust", "dropped-in-rebalance ignored-delivery-error", lambda: python("faust_copy", "worker -l info", package="faust-streaming==0.15.3 aiokafka==0.14.0")),
    ("tool collector default", f"{EARLY_COMMIT} dropped dropped-while-output-stalled ignored-delivery-error", lambda: collector("default")),
    ("tool collector no-queue 0.160.0", f"dropped-in-rebalance {EARLY_COMMIT} ignored-delivery-error", lambda: collector("no-queue", "0.160.0")),
    ("tool collector safe", STALL, lambda: collector("safe")),
    ("tool javascript flow", "dropped-while-output-stalled", lambda: javascript("flow")),
    ("tool javascript", None, javascript),
    ("tool kafkajs off_by_one buggy", "committed-one-short", lambda: kafkajs("off_by_one", "buggy")),
    ("tool kafkajs off_by_one correct", None, lambda: kafkajs("off_by_one", "correct")),
    ("tool flink 3.2.0", "ignored-delivery-error", lambda: flink("3.2.0")),
    ("tool flink 3.3.0", None, lambda: flink("3.3.0")),
    ("tool debezium", "stalled ignored-delivery-error skipped-at-restart", debezium),
]
