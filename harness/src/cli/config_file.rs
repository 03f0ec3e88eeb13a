//! Reads the config file.
//!
//! Its top level has test options for all commands, so each leaves out what it has no use for. A
//! table with the name of a command has anything that the command takes as a flag.

use std::path::{Path, PathBuf};

use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command};
use plimsoll_audit::FAULT_OPTIONS;
use plimsoll_broker::small_file;
use plimsoll_engine::usage::{UsageError, unreadable};
use plimsoll_soak::SUITE_KEYS;
use plimsoll_spec::options::config_names::nearest_name;
use plimsoll_spec::options::{CONFIG_FILE, Entry, Key, Matrix, Overrides, Setting, Table};

/// The name of the flag `--config`.
pub const CONFIG: &str = "config";
/// With this flag, a command does not read the file.
const RESUME: &str = "resume";
/// The flags that are not options.
const NOT_OPTIONS: [&str; 5] = [CONFIG, RESUME, "set", "help", "verbose"];

/// The options that a watch takes from the top level, apart from those of its connection. They either
/// do not affect the cluster, or have no use in a test.
const SHARED_WITH_WATCH: [Key; 7] = [
    Key::Out,
    Key::Format,
    Key::KafkaHome,
    Key::MayStop,
    Key::KeepTopic,
    Key::FaultCommands,
    Key::DryRun,
];

/// What the config file has for one command.
#[derive(Default)]
pub struct ConfigFile {
    /// `None` if no file was read.
    pub path: Option<PathBuf>,
    /// The test options of the top level.
    shared: Matrix,
    /// The test options of the command's table.
    own: Matrix,
    /// The command's own flags that the table sets and the command line does not, as arguments.
    pub arguments: Vec<String>,
    /// The keys of the table that describe a suite.
    pub suite: Table,
    usage: Usage,
}

/// The names of the file's options, by what the command does with them.
#[derive(Clone, Default)]
struct Usage {
    used: Vec<String>,
    overridden: Vec<String>,
    ignored: Vec<String>,
}

/// Returns the config file of the working directory, if there is one.
pub fn default_path() -> Option<&'static Path> {
    Some(Path::new(CONFIG_FILE)).filter(|path| path.symlink_metadata().is_ok())
}

impl ConfigFile {
    /// Reads the file for the subcommand of `root` that `matches` selects, which takes the test
    /// options `keys`. The tables of other commands are not checked.
    pub fn read(root: &Command, matches: &ArgMatches, keys: &[Key]) -> Result<Self, UsageError> {
        let readers = || root.get_subcommands().filter(|command| reads_file(command));
        let selected = matches.subcommand().and_then(|(name, matches)| {
            let command = readers().find(|command| command.get_name() == name)?;
            Some((command, matches, chosen_path(matches)?))
        });
        let Some((command, matches, path)) = selected else {
            return Ok(Self::default());
        };
        let name = path.display().to_string();
        let text =
            small_file::read(path).map_err(|error| unreadable("the config file", path, &error))?;
        let mut top = Table::parse(&name, &text)?;
        let table = top.take_table(command.get_name()).unwrap_or_default();
        let tables = Vec::from_iter(readers().map(Command::get_name));
        for other in &tables {
            top.take_table(other);
        }
        refuse_misplaced(&mut top, command, keys)?;
        let mut file = Self {
            path: Some(path.to_owned()),
            shared: top.options(&tables, |_| None)?,
            ..Self::default()
        };
        file.add_table(table, command, matches, keys)?;
        Ok(file)
    }

    /// Divides the table of `command` into its own flags, its suite and its test options.
    fn add_table(
        &mut self,
        mut table: Table,
        command: &Command,
        matches: &ArgMatches,
        keys: &[Key],
    ) -> Result<(), UsageError> {
        let mut known = Vec::new();
        for (name, flag) in own_flags(command, keys) {
            known.push(name);
            let Some(entry) = table.take(name) else {
                continue;
            };
            let arguments = to_arguments(&entry, name, flag, command)?;
            if is_given(matches, flag.get_id().as_str()) {
                self.usage.overridden.push(name.to_owned());
            } else {
                self.usage.used.push(name.to_owned());
                self.arguments.extend(arguments);
            }
        }
        known.extend(suite_keys(command));
        self.suite = table.take_all(suite_keys(command));
        let refusal = |key| (!keys.contains(&key)).then(|| not_accepted(key, command.get_name()));
        self.own = table.options(&known, refusal)?;
        Ok(())
    }

    /// Returns the test options of the file that apply to `command`, and says which those are.
    pub fn options(
        &self,
        command: &str,
        matches: &ArgMatches,
        keys: &[Key],
        flags: &Matrix,
    ) -> Result<Matrix, UsageError> {
        let Some(path) = &self.path else {
            return Ok(Matrix::default());
        };
        let file = self.own.over(&self.shared);
        let given = flags.over(&file).last();
        let mut usage = self.usage.clone();
        let mut unused = Vec::new();
        for setting in file.last().iter() {
            let key = setting.key();
            let names = if flags.sets(key) {
                &mut usage.overridden
            } else if self.own.sets(key)
                || keys.contains(&key) && applies(command, matches, setting, &given)
            {
                &mut usage.used
            } else if key == Key::BootstrapServer && matches.contains_id(CONFIG) {
                // An explicit config file with `bootstrap-server` is meant for that cluster.
                // Ignoring the option would test a different cluster, and could pass.
                let reason = not_accepted(key, command);
                return Err(UsageError(format!("{}: {reason}", path.display())));
            } else {
                unused.push(key);
                &mut usage.ignored
            };
            names.push(key.name().to_owned());
        }
        usage.print(path, command);
        Ok(file.without(&unused))
    }
}

impl Usage {
    fn print(&self, path: &Path, command: &str) {
        if self.used.is_empty() {
            say!("using {}", path.display());
        } else {
            say!("using {}: {}", path.display(), self.used.join(", "));
        }
        if !self.overridden.is_empty() {
            let names = self.overridden.join(", ");
            say!("flags override these options of that file: {names}");
        }
        if !self.ignored.is_empty() {
            let names = self.ignored.join(", ");
            say!("`{command}` ignores these options of that file: {names}");
        }
    }
}

/// Says why `command` does not take an option.
pub fn not_accepted(key: Key, command: &str) -> String {
    let hint = match key {
        Key::BootstrapServer | Key::MayStop | Key::KeepTopic | Key::FaultCommands | Key::DryRun => {
            "use `plimsoll watch` for an existing cluster"
        }
        Key::RunTimeout => "it limits the runs of a campaign, so use --time-limit or remove it",
        _ => match command {
            "audit" => "an audit chooses its own faults and limits, so use `plimsoll test`",
            "cap" => {
                "it varies only --mode and --system, so use `plimsoll compare` for other settings"
            }
            _ => "remove it",
        },
    };
    format!("{key} does not apply to `{command}`; {hint}")
}

fn reads_file(command: &Command) -> bool {
    command.get_arguments().any(|arg| arg.get_id() == CONFIG)
}

fn chosen_path(matches: &ArgMatches) -> Option<&Path> {
    let named = matches.get_one::<PathBuf>(CONFIG).map(PathBuf::as_path);
    let is_read = !is_given(matches, RESUME);
    named
        .or(default_path())
        .filter(|path| is_read && *path != Path::new("none"))
}

fn is_given(matches: &ArgMatches, id: &str) -> bool {
    matches.ids().any(|given| given == id)
        && matches.value_source(id) == Some(ValueSource::CommandLine)
}

/// Returns the flags of `command` that a table can set and that are not test options.
fn own_flags<'a>(command: &'a Command, keys: &[Key]) -> Vec<(&'a str, &'a Arg)> {
    let is_own = |(name, arg): &(&str, &Arg)| {
        !keys.iter().any(|key| arg.get_id() == key.name()) && !NOT_OPTIONS.contains(name)
    };
    let flags = command
        .get_arguments()
        .filter_map(|arg| Some((arg.get_long()?, arg)));
    flags.filter(is_own).collect()
}

fn suite_keys(command: &Command) -> &'static [&'static str] {
    if command.get_name() == "soak" {
        &SUITE_KEYS
    } else {
        &[]
    }
}

/// Refuses an option of `command` at the top level, where it would look unknown.
fn refuse_misplaced(top: &mut Table, command: &Command, keys: &[Key]) -> Result<(), UsageError> {
    let names = own_flags(command, keys).into_iter().map(|(name, _)| name);
    let names = names.filter(|name| name.parse::<Key>().is_err());
    for name in names.chain(suite_keys(command).iter().copied()) {
        if let Some(entry) = top.take(name) {
            let table = command.get_name();
            return Err(entry.error(&format!("`{name}` belongs in the table [{table}]")));
        }
    }
    Ok(())
}

/// Returns the arguments that give `flag` the value of `entry`. An array repeats the flag.
fn to_arguments(
    entry: &Entry,
    name: &str,
    flag: &Arg,
    command: &Command,
) -> Result<Vec<String>, UsageError> {
    if entry.has_table() {
        let meant = nearest_name(name, suite_keys(command).iter().copied());
        let hint = meant.map(|table| format!("; write [[{}.{table}]]", command.get_name()));
        let hint = hint.unwrap_or_default();
        return Err(entry.error(&format!("`{name}` takes a value, not a table{hint}")));
    }
    let arguments = match (flag.get_action().takes_values(), entry.text().as_str()) {
        (false, "true") => vec![format!("--{name}")],
        (false, "false") => Vec::new(),
        (false, _) => return Err(entry.error(&format!("`{name}` must be true or false"))),
        (true, _) => Vec::from_iter(entry.items().iter().map(|item| format!("--{name}={item}"))),
    };
    // Parse these arguments separately, so that an error can name the line of the config file.
    match command
        .clone()
        .no_binary_name(true)
        .try_get_matches_from(&arguments)
    {
        Err(error) if error.kind() != ErrorKind::MissingRequiredArgument => {
            let message = error.to_string();
            let reason = message.split("\n\n").next().unwrap_or_default();
            Err(entry.error(reason.trim_start_matches("error: ")))
        }
        _ => Ok(arguments),
    }
}

/// Returns whether `command` uses a setting of the top level for an option that it takes.
fn applies(command: &str, matches: &ArgMatches, setting: &Setting, given: &Overrides) -> bool {
    let is_watch = command == "watch";
    let has_settings_file = given.options().system.settings_file().is_some();
    let connects = is_watch || is_given(matches, "like_topic") && !has_settings_file;
    let has_own_faults = command == "scenario" || is_given(matches, "incident");
    match setting {
        Setting::BootstrapServer(_) => connects,
        Setting::CommandConfig(_) => connects || !given.contains(Key::BootstrapServer),
        // The faults in the default config file are meant for `test`. `up` uses them only with an
        // explicit `--config`.
        Setting::Faults(_) if command == "up" => matches.contains_id(CONFIG),
        // The other options are meant for a disposable cluster, and could harm one that is in use.
        _ if is_watch => SHARED_WITH_WATCH.contains(&setting.key()),
        Setting::UpgradeTo(_) | Setting::StopOnViolation(_) => true,
        // A scenario or an incident has its own faults, and needs the time for them.
        _ => !has_own_faults || !FAULT_OPTIONS.contains(&setting.key()),
    }
}
