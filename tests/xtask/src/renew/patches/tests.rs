use super::{FOLDERS, Rebased, Rebaser, Scratch, read_all, renew_in};
use crate::mutants::tree::{git_apply, source_files};
use crate::workspace_root;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

fn scratch(name: &str) -> PathBuf {
    std::env::temp_dir().join(format!("quorate renew-{}-{name}", std::process::id()))
}

/// A patch with a conflict fails only the step `patches`.
#[test]
fn no_stored_patch_waits_for_its_renewal() {
    let root = workspace_root();
    let rebaser = Rebaser { root: &root, scratch: Scratch(scratch("workspace")) };
    let mut outdated = rebaser.rebase_all(&read_all(&root, &FOLDERS).unwrap()).unwrap();
    let _ = fs::remove_dir_all(&rebaser.scratch.0);

    outdated.retain(|_, rebased| matches!(rebased, Rebased::Text(_)));
    let paths = Vec::from_iter(outdated.into_keys());
    assert!(paths.is_empty(), "{paths:#?}\nno longer apply; run `cargo xtask renew patches`");
}

#[test]
fn each_folder_of_patches_is_renewed() {
    for file in source_files(&workspace_root()).unwrap() {
        let is_ours = file.starts_with("models") || file.starts_with("tests");
        if is_ours && file.extension().is_some_and(|extension| extension == "patch") {
            assert!(FOLDERS.map(Path::new).contains(&file.parent().unwrap()), "{file:?}");
        }
    }
}

const CODE: &str = "a\nb\nc\nd\ne\nf\ng\nh\ni\nj\nk\n";

/// Changes two lines of [`CODE`].
const BUG: &str = "\
# name: bug
--- a/code
+++ b/code
@@ -1,11 +1,11 @@
 a
 b
 c
-d
+D
 e
 f
 g
-h
+H
 i
 j
 k
";

/// Builds on [`BUG`].
const SECOND_BUG: &str = "\
# applies to: bug
--- a/code
+++ b/code
@@ -1,7 +1,7 @@
 a
 b
 c
-D
+DD
 e
 f
 g
";

/// A repository with [`CODE`] and both patches.
struct Repository(PathBuf);

impl Repository {
    fn new(name: &str) -> Repository {
        let repository = Repository(scratch(name));
        fs::create_dir_all(repository.0.join("patches")).unwrap();
        repository.write("code", CODE);
        repository.write("patches/bug.patch", BUG);
        repository.write("patches/a_second_bug.patch", SECOND_BUG);
        repository.git("init");
        repository.commit();
        repository
    }

    fn git(&self, line: &str) {
        let mut git = Command::new("git");
        git.env_clear().envs(std::env::var_os("PATH").map(|folders| ("PATH", folders)));
        assert!(git.args(line.split(' ')).current_dir(&self.0).output().unwrap().status.success());
    }

    fn commit(&self) {
        self.git("add code patches");
        self.git("-c user.name=test -c user.email=test@localhost commit --message=test");
    }

    fn write(&self, file: &str, text: &str) {
        fs::write(self.0.join(file), text).unwrap();
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.join(file)).unwrap()
    }

    fn edit(&self, old: &str, new: &str) {
        self.write("code", &self.read("code").replace(old, new));
    }

    /// Returns the conflicts.
    fn renew(&self) -> Vec<String> {
        renew_in(&self.0, &["patches"]).unwrap().for_later
    }

    /// Returns the code after both patches, in one line.
    fn with_both_bugs(&self) -> String {
        let patches = ["patches/bug.patch", "patches/a_second_bug.patch"].map(|x| self.0.join(x));
        git_apply(&self.0, &[&patches[0], &patches[1]], &[]).unwrap();
        self.read("code").replace('\n', " ")
    }
}

impl Drop for Repository {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

#[test]
fn patches_that_apply_stay_as_they_are() {
    let repository = Repository::new("current");
    assert_eq!(repository.renew(), [""; 0]);
    assert_eq!(repository.read("patches/bug.patch"), BUG);
}

#[test]
fn patches_follow_an_edit_of_their_context() {
    let repository = Repository::new("context");
    repository.edit("f", "new");
    assert_eq!(repository.renew(), [""; 0]);
    assert!(
        repository
            .read("patches/bug.patch")
            .starts_with("# name: bug\ndiff --git a/code b/code\n---")
    );
    assert_eq!(repository.with_both_bugs(), "a b c DD e new g H i j k ");
}

#[test]
fn patches_follow_several_commits() {
    let repository = Repository::new("commits");
    for (old, new) in [("f", "new"), ("b", "two")] {
        repository.edit(old, new);
        repository.commit();
    }
    assert_eq!(repository.renew(), [""; 0]);
    assert_eq!(repository.with_both_bugs(), "a two c DD e new g H i j k ");
}

#[test]
fn patches_follow_a_second_edit_before_a_commit() {
    let repository = Repository::new("twice");
    for (old, new) in [("f", "new"), ("b", "two")] {
        repository.edit(old, new);
        assert_eq!(repository.renew(), [""; 0]);
    }
    assert_eq!(repository.with_both_bugs(), "a two c DD e new g H i j k ");
}

#[test]
fn patches_follow_a_reworded_comment_next_to_their_lines() {
    let repository = Repository::new("comment");
    repository.edit("e\n", "// old\n");
    for (file, patch) in [("bug", BUG), ("a_second_bug", SECOND_BUG)] {
        repository.write(&format!("patches/{file}.patch"), &patch.replace(" e\n", " // old\n"));
    }
    repository.commit();

    repository.edit("// old", "code");
    assert_eq!(repository.renew().len(), 2);
    repository.edit("code", "// new\n// text");
    assert_eq!(repository.renew(), [""; 0]);
    assert_eq!(repository.with_both_bugs(), "a b c DD // new // text f g H i j k ");
}

#[test]
fn a_patch_that_would_become_another_one_is_left_alone() {
    let near = "in or next to its lines";
    let contained = "now contains this edit";
    for (code, why) in [
        (CODE.replace('d', "other"), near),
        (CODE.replace('e', "other"), near),
        (CODE.replace('h', "H"), contained),
        (CODE.replace('h', "H").replace('d', "D"), contained),
    ] {
        let repository = Repository::new("conflict");
        repository.write("code", &code);
        let conflicts = repository.renew();
        assert!(conflicts[0].ends_with("that it builds on has a conflict"), "{conflicts:?}");
        assert!(conflicts[1].starts_with("patches/bug.patch: ") && conflicts[1].contains(why));
        assert_eq!(repository.read("patches/bug.patch"), BUG);
        assert_eq!(repository.read("patches/a_second_bug.patch"), SECOND_BUG);
    }
}
