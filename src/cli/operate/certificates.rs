//! `quorate certificates`: creates the certificates and the initial password for a small cluster.
//!
//! The certificate authority stays on the operator's machine. Each server's directory holds
//! everything that the server needs, and nothing else. `src/guide/reference_formats.md` lists the
//! files.
//!
//! Later runs reuse the authority. They renew the certificates of the servers they name, and issue
//! certificates to new ones. Passwords are left unchanged, and a new server gets the users of the others. No certificate outlasts the authority,
//! whose own certificate is renewed if its file is missing.

use crate::cli::operate::operator::read_password;
use crate::cli::operate::serve::credentials::USERS;
use crate::cli::operate::serve::settings::{DNS_NAME, cluster_name};
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::terminal::{note, print};
use crate::cli::shell::text::{count, shell_word, shown};
use crate::cli::shell::text_file::TextFile;
use crate::cli::shell::values::{Expected, host_and_port, number, server};
use quorate_cluster::cold_sort;
use quorate_core::ServerId;
use quorate_peers::certificates::{
    ANY_SERVER, Certificates, FILES, certified_name, expiry, is_certifiable, operator_name,
};
use quorate_replica::random_id;
use quorate_text::output;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, PKCS_ECDSA_P256_SHA256,
};
use ring::digest::{SHA256, digest};
use ring::rand::{SecureRandom, SystemRandom};
use std::fmt::Display;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

const DAY: Duration = Duration::from_secs(24 * 60 * 60);
/// The validity period of the certificate authority.
const AUTHORITY_DAYS: u32 = 3_650;
/// The remedy for an authority that expires.
const RENEWAL: &str = "to renew it with the same key, remove this file, repeat the command, and \
    give the new ca.crt to all servers and clients";

const AUTHORITY_FILE: TextFile = TextFile {
    what: "a file of quorate certificates",
    remedy: "another directory",
    max_bytes: 16 << 20,
};

/// Create TLS certificates and a password for a cluster
#[derive(clap::Args)]
pub(crate) struct CertificatesArguments {
    /// Output directory; gets a subdirectory for each server, the authority and the operator
    #[arg(value_name = "DIR")]
    directory: PathBuf,
    /// Servers, each with the host names and IP addresses that clients use to reach it
    #[arg(value_name = "ID=HOST[,HOST]", required = true, value_parser = certified_server)]
    servers: Vec<CertifiedServer>,
    /// Cluster name
    #[arg(long, value_name = "NAME", value_parser = certifiable_name)]
    cluster: String,
    /// Validity period of the certificates, in days
    #[arg(long, value_name = "N", value_parser = number::<u32>(1..=AUTHORITY_DAYS.into(), 365))]
    #[arg(default_value = "365")]
    days: u32,
}

fn certifiable_name(text: &str) -> Result<String, Expected> {
    let name = cluster_name(text)?;
    let labels = text.split('.').map(|label| label.trim_matches('-'));
    let trimmed = labels.filter(|label| !label.is_empty()).collect::<Vec<&str>>().join(".");
    let expected = || Expected::maybe(DNS_NAME, Some(trimmed).filter(|name| is_certifiable(name)));
    is_certifiable(&name).then_some(name).ok_or_else(expected)
}

/// A server with its names and addresses.
#[derive(Clone, PartialEq, Eq, Debug)]
struct CertifiedServer {
    id: ServerId,
    hosts: Vec<String>,
}

fn certified_server(text: &str) -> Result<CertifiedServer, Expected> {
    let what = "ID=HOST without a port, like 1=10.0.0.1";
    let parts = text.split_once('=').and_then(|(id, hosts)| Some((server(id).ok()?, hosts)));
    let (id, list) = parts.ok_or_else(|| Expected::new(what, ""))?;
    let hosts = list.split(',').map(certified_host).collect::<Option<Vec<String>>>();
    hosts.map(|hosts| CertifiedServer { id, hosts }).ok_or_else(|| {
        let hosts = list
            .split(',')
            .map(|host| certified_host(host).or_else(|| certified_host(host_and_port(host)?.0)));
        let hosts = hosts.collect::<Option<Vec<String>>>();
        Expected::maybe(what, hosts.map(|hosts| format!("{}={}", id.get(), hosts.join(","))))
    })
}

/// Parses a name or an IP address. An IPv6 address may have its brackets.
fn certified_host(text: &str) -> Option<String> {
    let host = text.trim();
    let address = host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(host);
    if address.parse::<std::net::IpAddr>().is_ok() {
        return Some(address.to_owned());
    }
    let is_foreign = |c: char| ":/[ ".contains(c) || c.is_control();
    (!host.is_empty() && !host.contains(is_foreign)).then(|| host.to_owned())
}

pub(crate) fn run(arguments: &CertificatesArguments) -> Result<Exit, Failure> {
    let CertificatesArguments { directory, servers, cluster, days } = arguments;
    let authority = Authority::open(&directory.join("authority"))?;
    authority.check_expiry(*days)?;
    let operator = directory.join("operator");
    authority.issue(&operator, vec![operator_name(cluster)], *days)?;
    let password = password(&operator.join("password"))?;
    let mut text = format!("{}: keep it secret, it can add servers\n", shown(&authority.folder));
    let known_users = users_files(directory)?;
    for CertifiedServer { id, hosts } in servers {
        let folder = directory.join(id.to_string());
        let name = certified_name(*id, cluster);
        let local = ["localhost", "127.0.0.1", "::1", ANY_SERVER, &name].map(str::to_owned);
        let mut names: Vec<String> = hosts.iter().cloned().chain(local).collect();
        cold_sort(&mut names, String::clone);
        names.dedup();
        authority.issue(&folder, names, *days)?;
        // The server runs the same check at startup.
        Certificates::default()
            .load(&folder, Some(&name))
            .map_err(|why| Failure::new(Exit::Failed, why))?;
        let users = folder.join(USERS);
        if !users.exists() {
            write_users(&users, &known_users, &password)?;
        }
        let (folder, host) = (shown(&folder), &hosts[0]);
        text += &format!("{folder}: copy it to {host}, for quorate serve --credentials\n");
    }
    let (word, operator) = (shell_word(&operator.to_string_lossy()), shown(&operator));
    text += &format!("{operator}: for your commands, with QUORATE_CREDENTIALS={word}\n");
    print(&text)?;
    Ok(Exit::Holds)
}

/// Returns the path and the content of the users file of each server in a directory.
fn users_files(directory: &Path) -> Result<Vec<(PathBuf, String)>, Failure> {
    let folders = fs::read_dir(directory).map_err(|error| failed(directory, &error))?.flatten();
    let is_server = |name: &str| name.starts_with('n') && server(name).is_ok();
    let folders = folders.filter(|folder| folder.file_name().to_str().is_some_and(is_server));
    let mut files: Vec<PathBuf> =
        folders.map(|folder| folder.path().join(USERS)).filter(|file| file.exists()).collect();
    cold_sort(&mut files, PathBuf::clone);
    files.into_iter().map(|file| Ok((file.clone(), AUTHORITY_FILE.read_lossy(&file)?))).collect()
}

/// Writes the users of a new server: those of the others if their files agree, or else only the
/// operator. The files on the servers may have changed since, so it tells the operator.
fn write_users(file: &Path, others: &[(PathBuf, String)], password: &str) -> Result<(), Failure> {
    let hash = hexadecimal(digest(&SHA256, password.as_bytes()).as_ref());
    let operator = format!("# NAME RIGHT SHA256-OF-PASSWORD\noperator write {hash}\n");
    let Some((first, users)) = others.first() else { return write(file, &operator) };
    let (content, warning) = match others.iter().find(|(_, other)| other != users) {
        None => (
            users,
            format!("is a copy of {}; if the running servers have other users,", shown(first)),
        ),
        Some((other, _)) => (
            &operator,
            format!("has only the operator, because {} and {} differ;", shown(first), shown(other)),
        ),
    };
    write(file, content)?;
    note(&format!(
        "quorate: warning: {} {warning} replace it by the file of a running server",
        shown(file)
    ));
    Ok(())
}

/// The authority that signs all certificates of a cluster.
struct Authority {
    folder: PathBuf,
    certificate: String,
    expiry: SystemTime,
    parameters: CertificateParams,
    key: KeyPair,
}

impl Authority {
    /// Loads the certificate authority from a directory, or creates it. A key without a certificate
    /// gets a new one, which is valid for everything that the key has signed.
    fn open(folder: &Path) -> Result<Authority, Failure> {
        let [certificate, key] = ["ca.crt", "ca.key"].map(|file| folder.join(file));
        let mut parameters = parameters(Vec::new(), "quorate", AUTHORITY_DAYS)?;
        parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        parameters.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        // By default, all certificates of one key would have the same serial number.
        parameters.serial_number = Some(random_id().into());

        // The key is written first, so an interrupted run never leaves a certificate without it.
        if !key.exists() {
            if certificate.exists() {
                let remedy = "put it back; if it is lost, see \"Replace the CA\" in the guide";
                let message = format!("{}: the key of ca.crt is missing; {remedy}", shown(&key));
                return Err(Failure::new(Exit::NoInput, message));
            }
            create(folder)?;
            let new = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)
                .map_err(|error| failed(&key, &error))?;
            write(&key, &new.serialize_pem())?;
            warn_of_earlier_authority(folder);
        }

        let read = |file: &Path| AUTHORITY_FILE.read_lossy(file);
        let pair = KeyPair::from_pem(&read(&key)?).map_err(|error| {
            let expected = "expected a private key in PEM format; try another directory";
            Failure::new(Exit::BadData, format_args!("{}: {error}; {expected}", key.display()))
        })?;
        if !certificate.exists() {
            let signed = parameters.self_signed(&pair).map_err(|error| failed(&key, &error))?;
            write(&certificate, &signed.pem())?;
        }
        let pem = read(&certificate)?;
        let expiry = expiry(pem.as_bytes()).ok_or_else(|| {
            let message = format!("{}: no certificate; {RENEWAL}", certificate.display());
            Failure::new(Exit::BadData, message)
        })?;
        Ok(Authority { folder: folder.to_owned(), certificate: pem, expiry, parameters, key: pair })
    }

    /// Refuses an authority that has expired, and warns if it ends within this number of days.
    fn check_expiry(&self, days: u32) -> Result<(), Failure> {
        let file = self.folder.join("ca.crt");
        let file = file.display();
        let Ok(left) = self.expiry.duration_since(SystemTime::now()) else {
            let message = format!("{file}: the authority has expired; {RENEWAL}");
            return Err(Failure::new(Exit::BadData, message));
        };
        let left = left.as_secs().div_ceil(DAY.as_secs());
        if left < days.into() {
            note(&format!(
                "quorate: warning: {file}: the authority expires within {}, and the new certificates \
                 with it; {RENEWAL}",
                count(left as usize, "day")
            ));
        }
        Ok(())
    }

    /// Writes a certificate with these names, and its key.
    fn issue(&self, folder: &Path, names: Vec<String>, days: u32) -> Result<(), Failure> {
        create(folder)?;
        let fail = |error| failed(folder, &error);
        let holder = folder.file_name().map(|name| name.to_string_lossy()).unwrap_or_default();
        let mut parameters = parameters(names, &holder, days)?;
        parameters.not_after = parameters.not_after.min(self.expiry.into());
        parameters.use_authority_key_identifier_extension = true;
        parameters.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        parameters.extended_key_usages =
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).map_err(fail)?;
        let issuer = Issuer::from_params(&self.parameters, &self.key);
        let signed = parameters.signed_by(&key, &issuer).map_err(fail)?;
        let contents = [&self.certificate, &signed.pem(), &key.serialize_pem()];
        FILES
            .iter()
            .zip(contents)
            .try_for_each(|(file, content)| write(&folder.join(file), content))
    }
}

/// Warns if the folders beside that of a new authority have certificates. This is no error, because
/// it is how an authority is replaced.
fn warn_of_earlier_authority(folder: &Path) {
    let Ok(siblings) = fs::read_dir(folder.with_file_name(".")) else { return };
    if siblings.flatten().any(|sibling| sibling.path().join("tls.crt").exists()) {
        note(&format!(
            "quorate: warning: {} is a new CA, which the servers and clients of the earlier one \
             refuse; for a renewal, put the earlier folder back in its place, and repeat the \
             command; otherwise follow \"Replace the CA\" in the guide",
            shown(folder)
        ));
    }
}

/// Returns the parameters of a certificate. It is valid from yesterday, to allow for clock skew.
fn parameters(names: Vec<String>, holder: &str, days: u32) -> Result<CertificateParams, Failure> {
    let mut parameters = CertificateParams::new(names.clone()).map_err(|error| {
        let names = names.join(", ");
        Failure::usage(format_args!("{names}: {error}; expected host names and IP addresses"))
    })?;
    parameters.distinguished_name.push(DnType::CommonName, holder);
    parameters.not_before = (SystemTime::now() - DAY).into();
    parameters.not_after = (SystemTime::now() + DAY * days).into();
    Ok(parameters)
}

/// Returns the password in a file, or creates a random one.
fn password(file: &Path) -> Result<String, Failure> {
    if let Some(known) = read_password(file)? {
        return Ok(known);
    }
    let mut random = [0; 16];
    let filled = SystemRandom::new().fill(&mut random);
    filled.map_err(|_| failed(file, &"the system has no random numbers"))?;
    let password = hexadecimal(&random);
    write(file, &format!("{password}\n"))?;
    Ok(password)
}

fn hexadecimal(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn failed(path: &Path, why: &dyn Display) -> Failure {
    Failure::new(Exit::CannotWrite, format_args!("{}: {why}", path.display()))
}

fn create(folder: &Path) -> Result<(), Failure> {
    fs::create_dir_all(folder).map_err(|error| failed(folder, &error))
}

/// Writes a file. Only its owner can read a new one.
fn write(file: &Path, content: &str) -> Result<(), Failure> {
    output::write(file, content.as_bytes(), output::PRIVATE).map_err(|error| failed(file, &error))
}

#[test]
fn servers_are_parsed() {
    let hosts = |text: &str| certified_server(text).map(|server| server.hosts);
    assert_eq!(hosts("1=10.0.0.1"), Ok(vec!["10.0.0.1".into()]));
    assert_eq!(hosts("4=db4.example,::1"), Ok(vec!["db4.example".into(), "::1".into()]));
    assert_eq!(hosts("n4=db4.example, [::1]"), hosts("4=db4.example,::1"));
    assert_eq!(hosts("4=a,[::1]:7379").map_err(|wrong| wrong.correction), Err("4=a,::1".into()));
    for wrong in ["10.0.0.1", "0=a", "1=", "1=a,", "1=10.0.0.1:7379"] {
        assert!(hosts(wrong).is_err(), "{wrong}");
    }
}
