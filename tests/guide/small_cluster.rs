//! Runs the `bash-session` blocks that show the small cluster of `src/thin`.
//!
//! The blocks of a page continue each other, so they share a [terminal](crate::terminal). Its folder
//! has the `src` of the clone. Its `cargo` builds nothing, and runs the programs under test.

use crate::HARNESS;
use crate::page::{Page, read, root};
use crate::step::steps;
use crate::terminal::Terminal;
use crate::transcripts::check_step;
use quorate_support::{TIMEOUT, shell};

/// Lets the terminal stand in for a clone, given `$CLONE`. The commands that a page shows use the
/// aliases in `.cargo/config.toml`.
const PREPARE: &str = r#"
ln -s "$CLONE/src" src && mkdir bin && PATH=$PWD/bin:$PATH
cat > bin/cargo <<'END'
#!/bin/bash
case $1 in
thin) exec quorate-thin "${@:2}" ;;
quorate) exec "$@" ;;
*) exit 127 ;;
esac
END
chmod +x bin/cargo && command -v quorate-thin
"#;

fn check_page(path: &str) {
    let mut terminal = Terminal::open(HARNESS.directory(&path.replace('/', " ")));
    let prepared = terminal.enter(&format!("CLONE={}{PREPARE}", shell::quoted(root()))).unwrap();
    assert_eq!(prepared.code, 0, "quorate-thin is missing; run cargo xtask test thin");

    let page = Page { name: path.into(), text: read(path) };
    let blocks = page.blocks().into_iter().filter(|block| block.language == "bash-session");
    let lines = Vec::from_iter(blocks.flat_map(|block| block.lines));
    let steps = steps(&lines).unwrap();
    assert!(steps.iter().any(|step| step.shown == ["ok"]), "{path} shows no write");
    for step in steps {
        if let Err(why) = check_step(&step, &mut terminal, TIMEOUT) {
            panic!("{path}: {}: {why}", step.command);
        }
    }

    let jobs = terminal.enter("wait").expect("the page stops its servers");
    assert_eq!(jobs.code, 0);
}

#[test]
#[ignore = "needs namespaces; run cargo xtask test thin"]
fn its_readme_prints_what_it_shows() {
    check_page("src/thin/README.md");
}

#[test]
#[ignore = "needs namespaces; run cargo xtask test thin"]
fn the_top_level_readme_starts_and_stops_it() {
    check_page("README.md");
}
