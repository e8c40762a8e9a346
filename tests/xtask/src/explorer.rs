//! The steps and commands of the explorer, which need a browser or WebAssembly.

use crate::commands::{BUILD, Line, QUORATE};
use crate::programs::{CARGO, CHROMIUM, NODE, PLAYWRIGHT, WEB_ASSEMBLY};
use crate::step::{Step, Work};

/// Runs node with the arguments in `$0`, beside copies of the tests and their libraries.
pub(crate) const NODE_SCRIPT: &str = "cp tests/browser/*.js target/browser && \
    CHROMIUM=$(command -v chromium-headless-shell || command -v chromium) node $0";

const ENVIRONMENT: &[(&str, &str)] = &[
    ("QUORATE", QUORATE),
    ("QUORATE_THIN", "target/debug/quorate-thin"),
    ("QUORATE_PAGE", "target/page/index.html"),
];

/// Builds what [`BUILD`] does, and `quorate-thin`. Cargo builds the program of a package for its tests.
const BUILD_WITH_THIN: Line = Line {
    words: &["cargo", "test", "--workspace", "--locked", "--no-run", "--test=guide", "--test=thin"],
    environment: BUILD.environment,
};

/// Uses the explorer in a browser.
pub(crate) const BROWSER: Step = Step {
    name: "browser",
    needs: &[CARGO, CHROMIUM, NODE, PLAYWRIGHT],
    work: Work::Lines(&[
        BUILD_WITH_THIN,
        Line {
            words: &["sh", "-c", NODE_SCRIPT, "--test target/browser/*.test.js"],
            environment: ENVIRONMENT,
        },
    ]),
};

/// Plays small clusters under all cuts and stops, until each comes to rest.
pub(crate) const PLAY: Step = Step {
    name: "play",
    needs: BROWSER.needs,
    work: Work::Lines(&[
        BUILD,
        Line {
            words: &["sh", "-c", NODE_SCRIPT, "--test target/browser/rest.js"],
            environment: ENVIRONMENT,
        },
    ]),
};

/// Builds the core for WebAssembly, and writes the page that contains it.
const WRITE_PAGE: Line = Line {
    words: &[
        "sh",
        "-c",
        "mkdir -p target/page &&
         CARGO_PROFILE_RELEASE_OPT_LEVEL=s CARGO_PROFILE_RELEASE_STRIP=symbols \
         cargo build --release --locked --package quorate-explorer --bin explorer-core \
         --target wasm32-wasip1 &&
         cargo run --quiet --locked --package quorate-explorer --bin explorer-core -- \
         page target/wasm32-wasip1/release/explorer-core.wasm > target/page/index.html &&
         echo target/page/index.html",
    ],
    environment: &[],
};

/// `cargo xtask page`: makes a page that steps the core without a server.
pub(crate) const PAGE: Step =
    Step { name: "page", needs: &[CARGO, WEB_ASSEMBLY], work: Work::Lines(&[WRITE_PAGE]) };

/// Uses this page in a browser, and compares its core with the native one.
pub(crate) const STANDALONE: Step = Step {
    name: "standalone",
    needs: &[CARGO, WEB_ASSEMBLY, CHROMIUM, NODE, PLAYWRIGHT],
    work: Work::Lines(&[
        WRITE_PAGE,
        BUILD,
        Line {
            words: &["sh", "-c", NODE_SCRIPT, "--test target/browser/standalone.js"],
            environment: ENVIRONMENT,
        },
    ]),
};

/// `cargo xtask picture`: makes the pictures of the README.
pub(crate) const PICTURE: Step = Step {
    name: "picture",
    needs: &[CARGO, CHROMIUM, NODE, PLAYWRIGHT],
    work: Work::Lines(&[
        BUILD,
        Line {
            words: &["sh", "-c", NODE_SCRIPT, "target/browser/picture.js"],
            environment: ENVIRONMENT,
        },
    ]),
};
