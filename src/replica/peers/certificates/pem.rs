//! Reads certificates and keys from PEM files, and explains what is wrong with them.

use crate::net::tls_stream::describe;
use rustls::pki_types::pem::{self, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{CertificateError, Error};
use std::io;
use std::path::Path;

/// The maximum size of a PEM file. A bundle of all public authorities has about 200 KiB.
const MAX_BYTES: u64 = 16 << 20;

/// The keys that the provider of algorithms supports.
const KEYS: &str = "ECDSA with P-256 or P-384, Ed25519, or RSA with 2048 to 4096 bits";

/// Reads a PEM file, and normalises it.
pub(crate) fn read(file: &Path) -> io::Result<Vec<u8>> {
    Ok(normalised(&quorate_text::read_lossy(file, MAX_BYTES)?))
}

/// Puts each delimiter at the beginning of a line. The parser would silently skip an indented
/// section.
pub(crate) fn normalised(text: &str) -> Vec<u8> {
    let text = text.replace("-----BEGIN ", "\n-----BEGIN ");
    let lines = text.lines().map(|line| line.trim().trim_end_matches('\u{feff}'));
    let lines: Vec<&str> = lines.filter(|line| !line.is_empty()).collect();
    (lines.join("\n") + "\n").into_bytes()
}

/// Returns the certificates of a file, at least one.
pub(crate) fn certificates(pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, String> {
    let parsed: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem).collect();
    let parsed = parsed.map_err(|error| malformed(&error))?;
    if parsed.is_empty() {
        let remedy = "openssl x509 -inform der converts a binary one";
        return Err(format!("no certificate; expected some in PEM format; {remedy}"));
    }
    Ok(parsed)
}

/// Returns the DNS names of the first certificate in a PEM file, without verifying it. Returns
/// `None` if it is damaged.
pub fn dns_names(text: &str) -> Option<Vec<String>> {
    let chain = certificates(&normalised(text)).ok()?;
    let certificate = webpki::EndEntityCert::try_from(chain.first()?).ok()?;
    Some(certificate.valid_dns_names().map(str::to_owned).collect())
}

/// Returns the first private key of a file.
pub(crate) fn key(pem: &[u8]) -> Result<PrivateKeyDer<'static>, String> {
    PrivateKeyDer::from_pem_slice(pem).map_err(|error| match error {
        // PKCS #8 has this word in its delimiters, and the older formats in a header.
        _ if String::from_utf8_lossy(pem).contains("ENCRYPTED") => {
            "an encrypted key; expected one without a passphrase, as openssl pkey writes it".into()
        }
        pem::Error::NoItemsFound => "no private key; expected one in PEM format".into(),
        error => malformed(&error),
    })
}

fn malformed(error: &pem::Error) -> String {
    let cause = match error {
        pem::Error::MissingSectionEnd { .. } => "a BEGIN line without its END line",
        pem::Error::IllegalSectionStart { .. } => "a BEGIN line that does not end with five dashes",
        _ => "other text than Base64 between BEGIN and END",
    };
    format!("{cause}; expected a complete copy of the PEM file")
}

/// Explains why the own certificate is refused.
pub(crate) fn invalid_certificate(error: Error) -> String {
    let Error::InvalidCertificate(cause) = &error else { return error.to_string() };
    match cause {
        CertificateError::UnknownIssuer => {
            "another authority than that in ca.crt has signed it".into()
        }
        CertificateError::BadSignature => format!(
            "the key in ca.crt does not verify its signature; expected the authority that has \
             signed it, with {KEYS}"
        ),
        CertificateError::UnsupportedSignatureAlgorithmContext { .. }
        | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => format!(
            "an unsupported signature, such as one with P-521 or SHA-1; expected an authority with \
             {KEYS}, and SHA-256 or SHA-384"
        ),
        CertificateError::BadEncoding => DAMAGED.into(),
        // rustls has no variants for these errors of its verifier.
        CertificateError::Other(other) => match other.to_string() {
            name if name.contains("CaUsedAsEndEntity") => {
                "the first certificate is that of an authority; expected the holder's own first, \
                 with CA:FALSE, and then its chain"
                    .into()
            }
            name if name.contains("UnsupportedCertVersion") => {
                "a certificate of X.509 version 1; expected version 3, with subjectAltName".into()
            }
            _ => error.to_string(),
        },
        _ => describe(&error),
    }
}

/// The error for Base64 that holds no certificate.
pub(crate) const DAMAGED: &str = "a damaged certificate; expected a complete copy of the PEM file";

/// Explains why a key cannot be used.
pub(crate) fn invalid_key(error: Error) -> String {
    match error {
        Error::InconsistentKeys(_) => {
            "the key of another certificate; expected that of the first one in tls.crt".into()
        }
        Error::General(_) => format!("an unsupported key, such as P-521; expected {KEYS}"),
        error => error.to_string(),
    }
}
