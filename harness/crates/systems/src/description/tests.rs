use super::*;

const MINIMAL: &str = r#"
name = "mine {version}"
[ports]
client = 9092
[vars]
heap = "1g"
both = "{heap} and {id}"
[node]
command = ["broker", "--port", "{client_port}", "{both}"]
[[file]]
path = "broker.conf"
text = "addr {addr}"
"#;

#[test]
fn bundled_descriptions_are_valid() {
    for name in bundled::NAMED.iter().map(|system| system.name) {
        Description::built_in(name).expect(name);
    }
}

#[test]
fn repository_descriptions_are_valid() {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../systems");
    for entry in std::fs::read_dir(dir).expect("read the directory") {
        Description::read(&entry.expect("an entry").path()).expect("valid input");
    }
}

#[test]
fn minimal_description_gets_defaults() {
    let read = Description::parse("mine.toml", MINIMAL).expect("valid input");
    assert_eq!(
        (read.state, read.ports.client, read.stop),
        (State::Protocol, 9092, Signal::SIGTERM)
    );
    assert_eq!(read.ports.planes().replication, [9092]);
    assert_eq!(read.vars[1].0, "both");
}

#[test]
fn conditions_optional_arguments_and_lists_use_their_variables() {
    let uses_flush = |addition: &str| {
        let description = Description::parse("mine.toml", &format!("{MINIMAL}{addition}"));
        description.expect(addition).uses("flush_batch")
    };
    assert!(!uses_flush(""));
    for addition in [
        "[[file]]\npath = 'sync.conf'\nwhen = 'flush_batch'\ntext = 'always'",
        "[[node.optional]]\nwhen = 'flush_batch'\nargs = ['--sync']",
        "[[node.optional]]\nwhen = 'heap'\nargs = ['--sync={flush_batch}']",
        "[lists]\npeers = { each = 'other', text = '{addr}?sync={flush_batch}' }",
    ] {
        assert!(uses_flush(addition), "{addition}");
    }
}

#[test]
fn an_error_names_the_file_the_line_and_the_field() {
    for (from, to, hints) in [
        (
            "{client_port}",
            "{clinet_port}",
            ["line 9", "node.command", "clinet_port"],
        ),
        (
            "\"addr {addr}\"",
            "\"addr {addr\"",
            ["line 12", "file.text", "brace"],
        ),
        (
            "broker.conf",
            "../broker.conf",
            ["line 11", "file.path", "node directory"],
        ),
        ("[ports]", "[prots]", ["line 3", "prots", "unknown field"]),
        (
            "client = 9092",
            "client = 99999",
            ["line 4", "client", "u16"],
        ),
        (
            "[ports]",
            "state = \"admin\"\n[ports]",
            ["line 3", "state", "ports.admin"],
        ),
        (
            "[node]",
            "[node]\nstop = \"SIGSTOP\"",
            ["line 9", "node.stop", "SIGTERM"],
        ),
        (
            "[ports]",
            "needs = \"python\"\n[ports]",
            ["line 3", "needs", "kafka"],
        ),
        (
            "heap = \"1g\"",
            "heap = \"{both}\"",
            ["line 6", "vars.heap", "before"],
        ),
        (
            "heap = \"1g\"",
            "heap = \"1g\"\nid = \"x\"",
            ["line 7", "vars.id", "built-in"],
        ),
        (
            "[ports]",
            "[limits]\nstart = \"soon\"\n[ports]",
            ["line 4", "limits.start", "30s"],
        ),
        (
            "[ports]",
            "[limits]\nstart = \"0s\"\n[ports]",
            ["line 4", "limits.start", "1s or more"],
        ),
        (
            "client = 9092",
            "client = 0",
            ["line 4", "ports.client", "is 0"],
        ),
        (
            "client = 9092",
            "client = 9092\nadmin = 9092",
            [
                "line 5",
                "ports.admin",
                "9092 is already used by ports.client",
            ],
        ),
        (
            "[node]",
            "[node]\ndata = \"/var/lib/mine\"",
            ["line 9", "node.data", "is absolute"],
        ),
        (
            "[node]",
            "[node]\ndata = \"../data\"",
            ["line 9", "node.data", "parent directory"],
        ),
        (
            "[node]",
            "[node]\nprepare = [[\"true\"], []]",
            ["line 9", "node.prepare", "name a program"],
        ),
        (
            "\"broker\", \"--port\", \"{client_port}\", \"{both}\"",
            "",
            ["line 9", "node.command", "name a program"],
        ),
        (
            "[\"broker\",",
            "[\"\",",
            ["line 9", "node.command", "may be empty"],
        ),
        (
            "[\"broker\",",
            "[\"{bug}\",",
            ["line 9", "node.command", "{bug}"],
        ),
        ("{both}", "a\\u0000b", ["line 9", "node.command", "NUL"]),
        (
            "[node]",
            "[node]\nenv = { \"a=b\" = \"c\" }",
            ["line 9", "node.env", "a=b"],
        ),
        ("broker.conf", "", ["line 11", "file.path", "is empty"]),
        ("broker.conf", ".", ["line 11", "file.path", "is empty"]),
        ("broker.conf", "a\\u0000b", ["line 11", "file.path", "NUL"]),
    ] {
        let text = MINIMAL.replacen(from, to, 1);
        let error = Description::parse("mine.toml", &text)
            .expect_err(to)
            .to_string();
        for hint in hints.into_iter().chain(["mine.toml"]) {
            assert!(error.contains(hint), "{to}: {hint} is not in: {error}");
        }
    }
}

#[test]
fn read_error_includes_path() {
    let error = Description::read(Path::new("/nowhere/x.toml"))
        .expect_err("absent")
        .to_string();
    assert!(error.contains("/nowhere/x.toml"), "{error}");
    assert!(Description::read(Path::new("/dev/zero")).is_err());
}

#[test]
fn rejects_path_that_escapes_through_a_variable() {
    for (value, hint) in [
        ("/tmp/elsewhere", "is absolute"),
        ("..", "parent directory"),
    ] {
        let text = MINIMAL
            .replace("\"1g\"", &format!("\"{value}\""))
            .replace("broker.conf", "{heap}/broker.conf");
        let error = Description::parse("mine.toml", &text)
            .expect_err(value)
            .to_string();
        for hint in ["line 11", "file.path", hint] {
            assert!(error.contains(hint), "{value}: {hint} is not in: {error}");
        }
    }
    let text = MINIMAL.replace("broker.conf", "{heap}/{name}.conf");
    Description::parse("mine.toml", &text).expect("a relative path");
}

#[test]
fn planes_may_share_a_port_except_in_the_built_in_broker() {
    let shared = MINIMAL.replace("client = 9092", "client = 9092\nreplication = 9092");
    Description::parse("mine.toml", &shared).expect("one listener for both");
    let built_in = shared
        .replace("[ports]", "state = \"admin\"\n[ports]\nadmin = 9095")
        .to_owned();
    let error = Description::parse("mine.toml", &built_in)
        .expect_err("duplicate port")
        .to_string();
    assert!(error.contains("ports.replication"), "{error}");
}

#[test]
fn store_variables_can_be_overridden() {
    let with = |name: &str| {
        let system = SystemChoice::parse(&format!("redis:{name}={{1}}"));
        Description::load(&system.expect("a system"))
    };
    let read = with("min_replicas").expect("a variable");
    let var = read.vars.iter().find(|(name, _)| name == "min_replicas");
    let value = var.map(|(_, template)| template.fill(&BTreeMap::new()).unwrap());
    assert_eq!(value, Some("{1}".to_owned()));
    let error = with("maxmemory").expect_err("unknown variable").to_string();
    assert!(
        error.contains("maxmemory") && error.contains("fsync"),
        "{error}"
    );
}

#[test]
fn invalid_protocols_dependencies_and_lists_report_their_location() {
    for (extra, hints) in [
        ("speaks = \"sql\"", ["line 3", "speaks", "etcd"]),
        ("jars = [\"a:b\"]", ["line 3", "jars", "GROUP:NAME:VERSION"]),
        (
            "programs.id = { package = \"x\" }",
            ["line 3", "programs.id", "built-in"],
        ),
        (
            "programs.heap = { package = \"x\" }",
            ["line 3", "programs.heap", "already defined"],
        ),
        (
            "programs.x = { package = \"x\", file = \"/x\" }",
            ["line 3", "programs.x", "file"],
        ),
        (
            "programs.x = { package = \"x\", places = [\"x\"] }",
            ["line 3", "places", "absolute"],
        ),
        (
            "lists.x = { each = \"all\", text = \"\" }",
            ["line 3", "lists.x", "other"],
        ),
        (
            "lists.x = { each = \"other\", text = \"{x}\" }",
            ["line 3", "lists.x", "nested"],
        ),
    ] {
        let text = MINIMAL.replacen("[ports]", &format!("{extra}\n[ports]"), 1);
        let error = Description::parse("mine.toml", &text)
            .expect_err(extra)
            .to_string();
        for hint in hints {
            assert!(error.contains(hint), "{extra}: {hint} is not in: {error}");
        }
    }
}
