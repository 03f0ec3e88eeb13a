//! Downloads a server's jars and their dependencies with Maven, verifies them, and caches them.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use nix::unistd::{User, geteuid};
use plimsoll_console::progress::Activity;

const RESOLVE_TIMEOUT: Duration = Duration::from_secs(900);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The environment variable with Maven's JVM options.
const OPTIONS: &str = "MAVEN_OPTS";
/// The file in which Maven lists where the jars are in its local repository.
const CLASSPATH_FILE: &str = "classpath";

/// A set of artifacts to download.
pub struct JarSet {
    /// The name used in messages, such as `Apache Kafka 4.4.0`.
    pub title: String,
    /// The name of the cache entry, unique per version.
    pub dir: String,
    pub artifacts: Vec<Artifact>,
    /// The hint that is appended to the error if Maven is not installed.
    pub install_hint: &'static str,
}

/// Maven coordinates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Artifact {
    /// The `groupId`.
    pub group: String,
    /// The `artifactId`.
    pub name: String,
    /// The exact version.
    pub version: String,
    /// Selects another jar than the main one, such as `test`. It comes without dependencies.
    pub classifier: Option<&'static str>,
}

impl Artifact {
    /// Creates coordinates without validating them.
    pub fn new(group: &str, name: &str, version: &str) -> Artifact {
        Artifact {
            group: group.to_owned(),
            name: name.to_owned(),
            version: version.to_owned(),
            classifier: None,
        }
    }

    /// Parses `GROUP:NAME:VERSION`.
    ///
    /// # Errors
    /// Unless there are three non-empty parts that are safe to use in a path and in XML.
    pub fn parse(text: &str) -> anyhow::Result<Artifact> {
        let plain = |part: &&str| {
            let is_safe_char = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_');
            !part.is_empty() && !part.starts_with('.') && part.chars().all(is_safe_char)
        };
        let parts: Vec<&str> = text.split(':').filter(plain).collect();
        match parts[..] {
            [group, name, version] if text.matches(':').count() == 2 => {
                Ok(Artifact::new(group, name, version))
            }
            _ => bail!("invalid Maven coordinates \"{text}\"; use GROUP:NAME:VERSION"),
        }
    }
}

/// Returns the directory with the jars, downloading them if they are not cached.
pub fn resolve(jars: &JarSet) -> anyhow::Result<PathBuf> {
    let libs = crate::cache::entry(&jars.dir, |dir| run_maven(dir, jars))?.join("libs");
    if libs.is_dir() {
        return Ok(libs);
    }
    bail!(
        "Maven resolved {}, but did not create {}",
        jars.title,
        libs.display()
    )
}

fn run_maven(dir: &Path, jars: &JarSet) -> anyhow::Result<()> {
    fs::write(dir.join("pom.xml"), pom(&jars.artifacts))?;
    let log = fs::File::create(dir.join("maven.log"))?;
    let mut command = Command::new("mvn");
    command
        .args([
            "-B",
            "-ntp",
            // By default, Maven only warns of a wrong or missing checksum.
            "--strict-checksums",
            "dependency:copy-dependencies",
            "dependency:build-classpath",
            &format!("-Dmdep.outputFile={CLASSPATH_FILE}"),
            "-DincludeScope=runtime",
            "-DoutputDirectory=libs",
        ])
        .current_dir(dir)
        .stdin(Stdio::null())
        .stdout(log.try_clone()?)
        .stderr(log);
    if let Some(options) = user_home_options() {
        command.env(OPTIONS, options);
    }
    plimsoll_engine::system::die_with_thread(&mut command);
    let title = &jars.title;
    tracing::info!(
        "running mvn dependency:copy-dependencies in {}",
        dir.display()
    );
    let mut maven = command.spawn().with_context(|| {
        format!(
            "cannot start mvn to download {title}; install Maven (Debian: maven){}",
            jars.install_hint
        )
    })?;
    say!("resolving {title} with Maven (once)");
    let downloading = format!("downloading {title}");
    let activity = Activity::start(&downloading);
    let deadline = Instant::now() + RESOLVE_TIMEOUT;
    let status = loop {
        if let Some(status) = maven.try_wait()? {
            break status;
        }
        if Instant::now() > deadline {
            let _ = maven.kill();
            let _ = maven.wait();
            bail!(
                "Maven did not resolve {title} within {} s",
                RESOLVE_TIMEOUT.as_secs()
            );
        }
        let jars = fs::read_dir(dir.join("libs")).map_or(0, Iterator::count);
        if jars > 0 {
            activity.update(&format!("{downloading}, {jars} jars so far"), None);
        }
        std::thread::sleep(POLL_INTERVAL);
    };
    if status.success() {
        return verify_local_jars(dir).with_context(|| format!("refusing to use {title}"));
    }
    let output = fs::read_to_string(dir.join("maven.log")).unwrap_or_default();
    ensure!(
        !error_lines(&output).contains("Checksum validation failed"),
        "refusing to use {title}, because a download does not match its checksum; try again, and check your Maven mirror if it happens again:\n{}",
        error_lines(&output)
    );
    bail!(
        "Maven could not resolve {title} ({status}); check that the version exists and the repository is reachable:\n{}",
        error_lines(&output)
    )
}

/// Checks the jars against the checksums beside them in Maven's local repository. Maven checks only what
/// it downloads now, and another build may have accepted a damaged jar before.
fn verify_local_jars(dir: &Path) -> anyhow::Result<()> {
    let classpath = fs::read_to_string(dir.join(CLASSPATH_FILE))
        .context("reading the list of jars that Maven wrote")?;
    for jar in std::env::split_paths(classpath.trim()) {
        // A jar that was built on this machine has no checksum, and is no download.
        let Ok(published) = fs::read_to_string(jar.with_added_extension("sha1")) else {
            continue;
        };
        ensure!(
            published.to_lowercase().contains(&sha1(&jar)?),
            "{} does not match its checksum; delete that file, and Maven downloads it again",
            jar.display()
        );
    }
    Ok(())
}

/// Returns the SHA-1 of a file in hexadecimal, which is the checksum that every Maven repository has.
fn sha1(file: &Path) -> anyhow::Result<String> {
    let contents = fs::File::open(file).with_context(|| format!("reading {}", file.display()))?;
    let output = Command::new("sha1sum").stdin(contents).output();
    let output = output.context("cannot start sha1sum; install it (Debian: coreutils)")?;
    let digest = output.stdout.get(..40);
    let digest = digest.with_context(|| format!("sha1sum cannot read {}", file.display()))?;
    Ok(String::from_utf8_lossy(digest).into_owned())
}

/// Returns JVM options that set `user.home` to `$HOME` if the account's home directory does not
/// exist, as is common for service accounts. Java ignores `HOME`, and Maven needs a local
/// repository.
fn user_home_options() -> Option<String> {
    let user = User::from_uid(geteuid()).ok().flatten();
    if user.is_some_and(|user| user.dir.is_dir()) {
        return None;
    }
    let home = std::env::var("HOME").ok();
    // The `mvn` script splits its options at whitespace.
    let home = home.filter(|home| !home.is_empty() && !home.contains(char::is_whitespace))?;
    let given = std::env::var(OPTIONS).unwrap_or_default();
    Some(format!("-Duser.home={home} {given}"))
}

/// Extracts the first error lines of a Maven log, or the whole log if there are none.
fn error_lines(log: &str) -> String {
    // Maven emits escape sequences even in batch mode.
    let log = anstream::adapter::strip_str(log).to_string();
    let errors: Vec<&str> = log
        .lines()
        .filter(|line| line.contains("ERROR"))
        .take(8)
        .collect();
    if errors.is_empty() {
        log.trim_end().to_owned()
    } else {
        errors.join("\n")
    }
}

fn pom(artifacts: &[Artifact]) -> String {
    let dependency = |artifact: &Artifact| {
        let Artifact {
            group,
            name,
            version,
            classifier,
        } = artifact;
        let alone = classifier.map_or(String::new(), |classifier| {
            format!(
                "<classifier>{classifier}</classifier><exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>"
            )
        });
        format!(
            "<dependency><groupId>{group}</groupId><artifactId>{name}</artifactId><version>{version}</version>{alone}</dependency>"
        )
    };
    let all: Vec<String> = artifacts.iter().map(dependency).collect();
    format!(
        "<project xmlns=\"http://maven.apache.org/POM/4.0.0\"><modelVersion>4.0.0</modelVersion>\n\
         <groupId>plimsoll</groupId><artifactId>under-test</artifactId><version>1</version>\n\
         <dependencies>\n{}\n</dependencies></project>\n",
        all.join("\n"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pom_lists_the_artifacts() {
        let zookeeper =
            Artifact::parse("org.apache.zookeeper:zookeeper:3.9.3").expect("valid input");
        let pom = pom(&[zookeeper]);
        assert!(
            pom.contains("<artifactId>zookeeper</artifactId><version>3.9.3<"),
            "{pom}"
        );
    }

    #[test]
    fn rejects_invalid_coordinates() {
        for wrong in [
            "", "a:b", "a:b:c:d", "a:b:", "a:b:../c", "a:b:<c>", "a::b:c",
        ] {
            assert!(Artifact::parse(wrong).is_err(), "{wrong}");
        }
    }

    const SHA1_OF_ABC: &str = "a9993e364706816aba3e25717850c26c9cd0d89d";

    #[test]
    fn a_damaged_jar_in_the_local_repository_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let [jar, built] = ["a.jar", "built.jar"].map(|name| dir.path().join(name));
        let classpath = format!("{}:{}", built.display(), jar.display());
        fs::write(dir.path().join(CLASSPATH_FILE), classpath).unwrap();
        fs::write(&built, "it has no checksum").unwrap();
        fs::write(
            dir.path().join("a.jar.sha1"),
            format!("{SHA1_OF_ABC}  a.jar\n"),
        )
        .unwrap();
        fs::write(&jar, "abc").unwrap();
        verify_local_jars(dir.path()).unwrap();
        fs::write(&jar, "abd").unwrap();
        let error = verify_local_jars(dir.path()).unwrap_err().to_string();
        assert!(
            error.contains("a.jar does not match its checksum"),
            "{error}"
        );
    }

    /// Fetches a jar with these `contents` from a repository on disk, which has the checksum of `abc` for it.
    fn download(home: &Path, version: &str, contents: &str) -> anyhow::Result<()> {
        let published = home.join(format!("remote/test/server/{version}"));
        let dir = home.join(version);
        fs::create_dir_all(&published)?;
        fs::create_dir_all(dir.join(".mvn"))?;
        let jar = published.join(format!("server-{version}.jar"));
        fs::write(&jar, contents)?;
        fs::write(jar.with_added_extension("sha1"), SHA1_OF_ABC)?;
        let home = home.display();
        let settings = format!(
            "<settings><localRepository>{home}/local</localRepository><profiles><profile><id>test</id>\
             <activation><activeByDefault>true</activeByDefault></activation><repositories><repository>\
             <id>test</id><url>file://{home}/remote</url></repository></repositories></profile></profiles></settings>"
        );
        fs::write(dir.join("settings.xml"), settings)?;
        // The user's own settings, which may name a mirror, still apply.
        fs::write(
            dir.join(".mvn/maven.config"),
            "--global-settings=settings.xml",
        )?;
        let jars = JarSet {
            title: "the server".to_owned(),
            dir: String::new(),
            artifacts: vec![Artifact::new("test", "server", version)],
            install_hint: "",
        };
        run_maven(&dir, &jars)
    }

    #[test]
    #[ignore = "requires Java and Maven"]
    fn a_download_with_a_wrong_checksum_is_refused() {
        let home = tempfile::tempdir().unwrap();
        download(home.path(), "1", "abc").unwrap();
        let error = download(home.path(), "2", "abd").unwrap_err().to_string();
        assert!(
            error.contains("a download does not match its checksum"),
            "{error}"
        );
    }

    #[test]
    fn extracts_only_error_lines() {
        let log = "[INFO] x\n\u{1b}[0m\u{1b}[0m[ERROR] no such artifact\n[INFO] y\n";
        assert_eq!(error_lines(log), "[ERROR] no such artifact");
    }
}
