//! HTTP responses, including those to invalid requests.

/// The status code and reason phrase of a response.
pub(super) type Code = (u16, &'static str);

/// The media type of plain text.
pub(super) const TEXT: &str = "text/plain; charset=utf-8";

/// A response.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct Response {
    pub(super) status: Code,
    content: &'static str,
    /// An additional header field.
    more: &'static str,
    pub(super) body: Vec<u8>,
}

impl Response {
    /// Returns a response with a content of this type.
    pub(super) fn new(status: Code, content: &'static str, body: impl Into<Vec<u8>>) -> Response {
        Response { status, content, more: "", body: body.into() }
    }

    /// Returns a response with an error in one line.
    pub(super) fn error(status: Code, what: String) -> Response {
        Response::new(status, TEXT, what + "\n")
    }

    /// Returns the response to an invalid request.
    pub(super) fn bad(what: String) -> Response {
        Response::error((400, "Bad Request"), what)
    }

    /// Returns the response to an unauthenticated request.
    pub(super) fn unauthorized() -> Response {
        let what = "expected the name and the password of a user".to_owned();
        let response = Response::error((401, "Unauthorized"), what);
        Response { more: "WWW-Authenticate: Basic realm=\"quorate\"\r\n", ..response }
    }

    /// Returns the response to an unsupported method.
    pub(super) fn not_allowed(method: &str) -> Response {
        let what = format!("method {method:?}; expected GET or HEAD: nothing can be changed here");
        let response = Response::error((405, "Method Not Allowed"), what);
        Response { more: "Allow: GET, HEAD\r\n", ..response }
    }

    /// Replaces the content by the reason phrase.
    pub(super) fn without_details(self) -> Response {
        Response::new(self.status, TEXT, format!("{}\n", self.status.1))
    }

    /// Returns the status line and the header fields.
    pub(super) fn head(&self) -> Vec<u8> {
        let Response { status: (code, phrase), content, more, body } = self;
        let length = body.len();
        let head = format!(
            "HTTP/1.1 {code} {phrase}\r\nContent-Type: {content}\r\nContent-Length: {length}\r\n\
             Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\nConnection: close\r\n{more}\r\n"
        );
        head.into_bytes()
    }
}
