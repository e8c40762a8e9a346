//! Servers with TLS: which peers are admitted, and which packets get through.

use crate::common::*;
use quorate_peers::certificates::{
    ANY_SERVER, Certificates, Expiries, FILES, certified_name, expiry, operator_name,
};
use quorate_peers::mesh::Mesh;
use quorate_peers::mesh::snapshots::fetch_state;
use rcgen::{BasicConstraints, CertificateParams, CustomExtension, DnType, IsCa, Issuer, KeyPair};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// An authority with a folder for its certificates.
struct Authority {
    folder: PathBuf,
    issuer: Issuer<'static, KeyPair>,
    certificate: String,
}

impl Authority {
    fn new(name: &str) -> Authority {
        let mut parameters = CertificateParams::new(Vec::new()).expect("no names");
        parameters.distinguished_name.push(DnType::CommonName, name);
        parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate().expect("a key");
        let certificate = parameters.self_signed(&key).expect("signed").pem();
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("tls files").join(name);
        Authority { folder, issuer: Issuer::new(parameters, key), certificate }
    }

    /// Writes the files for a holder with these names. Their validity ends after some days.
    fn issue(&self, holder: &str, names: &[&str], days: u32) -> PathBuf {
        let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
        let mut parameters = CertificateParams::new(names).expect("valid names");
        parameters.not_before = (SystemTime::now() - 2 * DAY).into();
        parameters.not_after = (SystemTime::now() + days * DAY - DAY / 24).into();
        let key = KeyPair::generate().expect("a key");
        let signed = parameters.signed_by(&key, &self.issuer).expect("signed").pem();
        let folder = self.folder.join(holder);
        fs::create_dir_all(&folder).expect("created");
        for (file, content) in FILES.iter().zip([&self.certificate, &signed, &key.serialize_pem()])
        {
            fs::write(folder.join(file), content).expect("written");
        }
        folder
    }

    /// Returns the certificates of a server.
    fn server(&self, number: u8) -> Certificates {
        let name = certified_name(server(number), "test");
        let folder = self.issue(&format!("n{number}"), &[&name, ANY_SERVER], 90);
        let certificates = Certificates::default();
        assert_eq!(certificates.load(&folder, Some(&name)), Ok(true));
        certificates
    }

    fn operator(&self) -> Certificates {
        let certificates = Certificates::default();
        let folder = self.issue("operator", &[&operator_name("test")], 90);
        assert_eq!(certificates.load(&folder, None), Ok(true));
        certificates
    }
}

/// Starts servers 1 and 2 with these certificates.
fn start(first: Certificates, second: Certificates) -> [Server; 2] {
    let (one, two) = (listen(), listen());
    let mut configs = [config(1, &[(2, &address_of(&two))]), config(2, &[(1, &address_of(&one))])];
    (configs[0].certificates, configs[1].certificates) = (first, second);
    let [for_one, for_two] = configs;
    [Server::start(for_one, one), Server::start(for_two, two)]
}

#[test]
fn packets_of_all_sizes_arrive_in_order() {
    let authority = Authority::new("sizes");
    let servers = start(authority.server(1), authority.server(2));
    // Large ones fill the sockets, so both sides write in pieces.
    let sizes = (0..60).map(|step| 1 << (step % 23));
    let packets = |from, to| {
        sizes.clone().map(move |size| append(from, to, &[vec![from; size]])).collect::<Vec<_>>()
    };
    for packet in packets(1, 2).into_iter().zip(packets(2, 1)).flat_map(|(a, b)| [a, b]) {
        let (from, to) = (&servers[packet.from.get() as usize - 1], packet.to.get() as usize - 1);
        let length = servers[to].received.all().len();
        assert!(from.send(packet));
        servers[to].received.wait_until("the packet", |seen| seen.len() > length);
    }
    assert!(servers[1].received.all() == packets(1, 2));
    assert!(servers[0].received.all() == packets(2, 1));
}

#[test]
fn certificate_of_another_server_is_refused() {
    let authority = Authority::new("impostor");
    let [first, second] = start(authority.server(1), authority.server(3));
    let why = "the certificate lacks the name n2.test.quorate.internal";
    let line = first.wait_for_line("did not admit");
    assert!(line.contains(why), "{line}");
    let line = first.wait_for_line("cannot connect to n2");
    assert!(line.contains(why), "{line}");
    second.wait_for_line("cannot connect to n1");
    assert!(!first.status().is_connected && !second.status().is_connected);
}

#[test]
fn unauthenticated_peers_are_refused() {
    let authority = Authority::new("known");
    let untrusted = [Certificates::default(), Authority::new("unknown").server(2)];
    for (certificates, why) in untrusted.into_iter().zip(["does not use TLS", "TLS: "]) {
        let [first, second] = start(authority.server(1), certificates);
        let line = first.wait_for_line("did not admit");
        assert!(line.contains(why), "{line}");
        first.wait_for_line("cannot connect to n2");
        second.wait_for_line("cannot connect to n1");
        assert!(!first.status().is_connected && !second.status().is_connected);
    }
}

#[test]
fn only_operators_fetch_the_state_without_a_cluster() {
    let authority = Authority::new("operators");
    let (mut settings, mut handlers) = (config(1, &[]), ignore());
    settings.certificates = authority.server(1);
    handlers.state = Some(std::sync::Arc::new(|out| out.write_all(b"the state")));
    let listener = listen();
    let address = listener.local_addr().expect("it is bound").to_string();
    let _server = Mesh::start(settings, listener, handlers).expect("it starts");
    let fetch = |certificates: &Certificates| {
        let mut data = String::new();
        fetch_state(&address, certificates)?.read_to_string(&mut data).map(|_| data)
    };
    assert_eq!(fetch(&authority.operator()).expect("permitted"), "the state");
    let error = fetch(&authority.server(2)).expect_err("another certificate").to_string();
    assert!(error.contains("lacks the name operator.test.quorate.internal"), "{error}");
    assert!(fetch(&Certificates::default()).is_err());
}

#[test]
fn files_are_checked_and_read_again() {
    let authority = Authority::new("files");
    let name = certified_name(server(1), "test");
    let certificates = Certificates::default();
    let load = |folder: &Path| certificates.load(folder, Some(&name));
    let fails = |folder: &Path, file: &str, why: &str| {
        let error = load(folder).expect_err(why);
        let start = format!("{}: {why}", folder.join(file).display());
        assert!(error.starts_with(&start), "{error}, not {start}");
    };
    let issue = |names: &[&str], days| authority.issue("n1", names, days);
    let names = [name.as_str(), ANY_SERVER];

    fails(&authority.folder.join("none"), "ca.crt", "No such file");
    fails(&issue(&[ANY_SERVER], 90), "tls.crt", "it lacks the name n1.test.quorate.internal");
    fails(&issue(&[&name], 90), "tls.crt", "it lacks the name quorate.internal");
    fails(&issue(&names, 0), "tls.crt", "invalid peer certificate: certificate expired");
    assert!(!certificates.are_loaded());

    let folder = issue(&names, 90);
    assert_eq!((load(&folder), load(&folder)), (Ok(true), Ok(false)));
    assert!(certificates.are_loaded());
    assert!(!certificates.expire_within(89 * DAY) && certificates.expire_within(91 * DAY));
    // Only the authority that has signed the certificate counts.
    let own = expiry(authority.certificate.as_bytes()).expect("a certificate");
    let mut later = CertificateParams::default();
    later.not_after = (own + DAY).into();
    let later = later.self_signed(&KeyPair::generate().expect("a key")).expect("signed").pem();
    fs::write(folder.join("ca.crt"), later + &authority.certificate).expect("written");
    assert_eq!((load(&folder), certificates.authority_expiry()), (Ok(true), Some(own)));

    // Somebody replaces the files one after the other.
    let key = fs::read(folder.join("tls.key")).expect("it exists");
    issue(&names, 90);
    let new_key = fs::read(folder.join("tls.key")).expect("it exists");
    fs::write(folder.join("tls.key"), key).expect("written");
    fails(&folder, "tls.key", "the key of another certificate");
    fs::write(folder.join("tls.key"), new_key).expect("written");
    assert_eq!(load(&folder), Ok(true));
    fs::write(folder.join("ca.crt"), Authority::new("other").certificate).expect("written");
    fails(&folder, "tls.crt", "another authority than that in ca.crt has signed it");
    fs::write(folder.join("ca.crt"), "").expect("written");
    fails(&folder, "ca.crt", "no certificate; expected some in PEM format");
}

#[test]
fn files_are_read_as_saved_or_refused_with_the_cause() {
    let authority = Authority::new("saved");
    let folder = authority.issue("n1", &[ANY_SERVER], 90);
    let [root, own, key] = FILES.map(|file| fs::read_to_string(folder.join(file)).expect("issued"));
    let other = Authority::new("unrelated").certificate;
    let load = |file: &str, content: &[u8]| {
        let original = fs::read(folder.join(file)).expect("issued");
        fs::write(folder.join(file), content).expect("written");
        let loaded = Certificates::default().load(&folder, None);
        fs::write(folder.join(file), original).expect("written");
        loaded
    };
    let saved: [(&str, Vec<u8>); 6] = [
        ("ca.crt", format!("\u{feff}{root}{other}").into()),
        ("ca.crt", format!("{}\u{feff}{root}", other.trim_end()).into()),
        ("ca.crt", format!("{other}{}", root.replace('\n', "\n    ")).into()),
        ("tls.crt", format!("\u{feff}{own}").encode_utf16().flat_map(u16::to_le_bytes).collect()),
        ("tls.crt", [b"friendlyName: caf\xe9\n", own.as_bytes()].concat()),
        ("tls.key", key.replace('\n', " \r\n").into()),
    ];
    for (file, content) in saved {
        assert_eq!(load(file, &content), Ok(true), "{}", String::from_utf8_lossy(&content));
    }
    let section = |label: &str| format!("-----BEGIN {label}-----\nMAA=\n-----END {label}-----\n");
    let refused = [
        ("ca.crt", root[..100].to_owned(), "a BEGIN line without its END line"),
        ("ca.crt", section("CERTIFICATE"), "a damaged certificate"),
        ("tls.crt", format!("{root}{own}"), "the first certificate is that of an authority"),
        ("tls.key", key.replace("PRIVATE", "ENCRYPTED PRIVATE"), "an encrypted key"),
        ("tls.key", section("PRIVATE KEY"), "an unsupported key"),
        ("tls.key", own, "no private key"),
    ];
    for (file, content, cause) in refused {
        let error = load(file, content.as_bytes()).expect_err(cause);
        assert!(error.contains(&format!("{file}: {cause}")), "{error}");
    }
}

/// The name and the key of an authority, or of a server.
struct Holder {
    parameters: CertificateParams,
    key: KeyPair,
}

impl Holder {
    fn server() -> Holder {
        let names = [certified_name(server(2), "test"), ANY_SERVER.to_owned()];
        let parameters = CertificateParams::new(names).expect("valid names");
        Holder { parameters, key: KeyPair::generate().expect("a key") }
    }

    fn authority(name: &str) -> Holder {
        let mut parameters = CertificateParams::default();
        parameters.distinguished_name.push(DnType::CommonName, name);
        parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        Holder { parameters, key: KeyPair::generate().expect("a key") }
    }

    fn issuer(&self) -> Issuer<'_, &KeyPair> {
        Issuer::from_params(&self.parameters, &self.key)
    }

    /// Returns a certificate that ends at this Unix time.
    fn certificate(&self, issuer: &Issuer<'_, impl rcgen::SigningKey>, end: u64) -> String {
        let mut parameters = self.parameters.clone();
        parameters.not_after = (UNIX_EPOCH + Duration::from_secs(end)).into();
        parameters.signed_by(&self.key, issuer).expect("signed").pem()
    }

    fn load(&self, folder: &Path, trusted: &str, chain: &str) -> Result<Certificates, String> {
        fs::create_dir_all(folder).expect("created");
        for (file, content) in FILES.iter().zip([trusted, chain, &self.key.serialize_pem()]) {
            fs::write(folder.join(file), content).expect("written");
        }
        let certificates = Certificates::default();
        certificates.load(folder, None).map(|_| certificates)
    }
}

fn unix_time() -> u64 {
    UNIX_EPOCH.elapsed().expect("after 1970").as_secs()
}

#[test]
fn only_the_dates_on_which_a_certificate_depends_count() {
    let folder = Authority::new("dates").folder;
    let now = unix_time();
    let day = |days: u64| now + days * DAY.as_secs();
    let [top, namesake, issuing] = ["root", "root", "issuing"].map(Holder::authority);
    let holder = Holder::server();
    let root = |days| top.certificate(&top.issuer(), day(days));
    let other = |days| namesake.certificate(&namesake.issuer(), day(days));
    let middle = |days| issuing.certificate(&top.issuer(), day(days));
    let own = |days| holder.certificate(&issuing.issuer(), day(days));

    let cases = [
        ("the usual order", root(9), own(3) + &middle(5), 3, 9),
        ("an early intermediate", root(9), own(5) + &middle(3), 3, 9),
        ("a renewed intermediate", root(9), own(5) + &middle(2) + &middle(4), 4, 9),
        ("an unused certificate", root(9), own(3) + &middle(5) + &other(1), 3, 9),
        ("unrelated roots", other(1) + &root(7) + &other(9), own(3) + &middle(5), 3, 7),
        ("a renewed root", root(1) + &root(9) + &root(2), own(3) + &middle(5), 3, 9),
        ("a trusted intermediate", root(9) + &middle(2), own(3) + &middle(2), 3, 2),
        ("the root behind it", root(1) + &middle(5), own(3), 3, 1),
    ];
    for (case, trusted, chain, certificate, authority) in cases {
        let expected =
            Expiries { certificate: Some(day(certificate)), authority: Some(day(authority)) };
        assert_eq!(
            holder.load(&folder, &trusted, &chain).expect(case).expiries(),
            expected,
            "{case}"
        );
    }
}

#[test]
fn a_root_with_a_critical_extension_that_rustls_ignores_has_its_date() {
    const INHIBIT_ANY_POLICY: [u64; 4] = [2, 5, 29, 54];
    /// A date from 2050 on has another encoding.
    const IN_2065: u64 = 3_000_000_000;

    let [mut top, issuing] = ["root", "issuing"].map(Holder::authority);
    let mut extension = CustomExtension::from_oid_content(&INHIBIT_ANY_POLICY, vec![2, 1, 0]);
    extension.set_criticality(true);
    top.parameters.custom_extensions.push(extension);

    let holder = Holder::server();
    for end in [unix_time() + DAY.as_secs(), IN_2065] {
        let trusted =
            top.certificate(&top.issuer(), end) + &issuing.certificate(&top.issuer(), end + 1);
        let own = holder.certificate(&issuing.issuer(), end);
        let loaded = holder.load(&Authority::new("policies").folder, &trusted, &own);
        assert_eq!(loaded.expect("valid files").expiries().authority, Some(end));
    }
}

#[test]
fn an_expired_certificate_keeps_its_dates_and_its_error_text() {
    let authority = Authority::new("expired");
    let folder = authority.folder.join("n2");
    let holder = Holder::server();
    // On a busy machine, a certificate can expire before it is loaded.
    let loaded = (1..30).find_map(|seconds| {
        let end = unix_time() + seconds;
        let own = holder.certificate(&authority.issuer, end);
        Some((holder.load(&folder, &authority.certificate, &own).ok()?, end))
    });
    let (expired, end) = loaded.expect("valid files");
    while unix_time() <= end {
        std::thread::sleep(Duration::from_millis(50));
    }
    assert_eq!(expired.expiries().certificate, Some(end));
    assert_eq!(expired.authority_expiry(), expiry(authority.certificate.as_bytes()));

    // The logs suppress equal texts, so these must not contain the current time.
    let why = format!("certificate expired: not valid after {end} (Unix time)");
    let refusal = Certificates::default().load(&folder, None).expect_err("expired");
    assert!(refusal.ends_with(&format!("{why}; try quorate help certificates")), "{refusal}");
    let [first, _second] = start(authority.server(1), expired);
    for event in ["did not admit", "cannot connect to n2"] {
        let line = first.wait_for_line(event);
        assert!(line.ends_with(&why), "{line}");
    }
}
