//! Reads the config file. One file serves all subcommands, so each leaves out what it has no use for.

use std::path::{Path, PathBuf};

use plimsoll_campaign::audit::FAULT_OPTIONS;
use plimsoll_engine::usage::UsageError;
use plimsoll_spec::options::{CONFIG_FILE, Key, Matrix, Overrides, Setting};

use super::args::{CONFIG, OptionArgs, not_accepted};

/// Returns the config file of the working directory, if there is one.
pub fn default_path() -> Option<&'static Path> {
    Some(Path::new(CONFIG_FILE)).filter(|it| it.symlink_metadata().is_ok())
}

/// Returns the settings of the file that apply to the subcommand, and says which those are.
pub fn read(args: &OptionArgs<'_>, flags: &Matrix) -> Result<Overrides, UsageError> {
    let named = args.matches.get_one::<PathBuf>(CONFIG);
    let path = named.map(PathBuf::as_path).or(default_path());
    let Some(path) = path.filter(|it| *it != Path::new("none")) else {
        return Ok(Overrides::default());
    };
    let file = Overrides::read(path)?;
    let given = file.clone().with_all(&flags.last());
    let (mut used, mut overridden, mut ignored) = (Overrides::default(), Vec::new(), Vec::new());
    for setting in file.iter() {
        let key = setting.key();
        if flags.iter().any(|flag| flag.sets(key)) {
            overridden.push(key.name());
        } else if applies(args, setting, &given) {
            used.set(setting.clone());
        } else if key == Key::BootstrapServer && named.is_some() {
            // The file of a watch must not pass by testing another cluster.
            let reason = not_accepted(key, args.command);
            return Err(UsageError(format!("{}: {reason}", path.display())));
        } else {
            ignored.push(key.name());
        }
    }
    match Vec::from_iter(used.iter().map(|it| it.key().name())).join(", ") {
        names if names.is_empty() => say!("using no option of {}", path.display()),
        names => say!("using {}: {names}", path.display()),
    }
    if !overridden.is_empty() {
        say!(
            "flags override these options of that file: {}",
            overridden.join(", ")
        );
    }
    if !ignored.is_empty() {
        say!(
            "`{}` ignores these options of that file: {}",
            args.command,
            ignored.join(", ")
        );
    }
    Ok(used)
}

fn applies(args: &OptionArgs<'_>, setting: &Setting, given: &Overrides) -> bool {
    let (key, is_watch) = (setting.key(), args.command == "watch");
    let connects = is_watch || args.matches.try_contains_id("like_topic").unwrap_or(false);
    match setting {
        _ if !args.keys.contains(&key) => false,
        Setting::BootstrapServer(_) => connects,
        Setting::CommandConfig(_) => connects || !given.contains(Key::BootstrapServer),
        // The faults of a file are for `test`, and would replace the steps.
        Setting::Faults(_) if args.command == "up" => args.matches.contains_id(CONFIG),
        Setting::Faults(faults) if is_watch => {
            faults.kinds.is_empty() && !given.contains(Key::FaultCommands)
        }
        Setting::FaultInterval(_) | Setting::FaultTarget(_) if is_watch => {
            given.contains(Key::FaultCommands)
        }

        Setting::UpgradeTo(_) | Setting::StopOnViolation(_) => true,
        // A scenario has its own faults, and needs the time for them.
        _ => args.command != "scenario" || !FAULT_OPTIONS.contains(&key),
    }
}
