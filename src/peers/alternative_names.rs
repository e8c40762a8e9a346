//! Reads the subject alternative names of a certificate (RFC 5280 §4.2.1.6). rustls can only test
//! for a given name.

use crate::pem;
use crate::validity::elements;
use yasna::Tag;

/// The encoded object identifier of the extension, 2.5.29.17.
const SUBJECT_ALT_NAME: &[u8] = &[0x06, 0x03, 0x55, 0x1d, 0x11];
/// The tag of the extensions among the fields of a certificate.
const EXTENSIONS: u64 = 3;
/// The tag of a DNS name among the alternative names.
const DNS_NAME: u64 = 2;

/// Returns the DNS names of the first certificate in a PEM file, without verifying it. Returns
/// `None` if it is damaged, or has no alternative names.
pub fn dns_names(text: &str) -> Option<Vec<String>> {
    let chain = pem::certificates(&pem::normalised(text)).ok()?;
    let certificate = elements(chain.first()?)?;
    let fields = elements(certificate.first()?)?;
    let extensions = elements(&content(fields.last()?, EXTENSIONS)?)?;

    // An extension begins with its identifier, and ends with its value.
    let extension = extensions
        .iter()
        .filter_map(|extension| elements(extension))
        .find(|parts| parts.first().is_some_and(|id| id.as_slice() == SUBJECT_ALT_NAME))?;
    let value = yasna::parse_der(extension.last()?, |reader| reader.read_bytes()).ok()?;

    let names = elements(&value)?.into_iter().filter_map(|name| content(&name, DNS_NAME));
    names.map(|name| String::from_utf8(name).ok()).collect()
}

/// Returns the content of a DER element, if it has this context-specific tag.
fn content(element: &[u8], tag: u64) -> Option<Vec<u8>> {
    let tagged = yasna::parse_der(element, |reader| reader.read_tagged_der()).ok()?;
    (tagged.tag() == Tag::context(tag)).then(|| tagged.value().to_vec())
}
