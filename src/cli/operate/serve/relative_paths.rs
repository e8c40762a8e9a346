//! Decides where a relative path in the configuration file leads.
//!
//! It starts at the working directory, where deployments have their data. If the files are not
//! there but beside the configuration file, it starts there, so that a start from elsewhere creates
//! no second log. Wherever the two places differ, the server warns.

use crate::cli::operate::serve::settings::Settings;
use std::path::{Path, PathBuf, absolute};

/// Resolves the relative paths that `file` has added to the `options`. Returns the warnings.
pub(super) fn resolve(settings: &mut Settings, options: &mut Settings, file: &Path) -> Vec<String> {
    let folder = file.parent().filter(|folder| !folder.as_os_str().is_empty());
    let real = |path: &Path| path.canonicalize().ok();
    let Some(folder) = folder.filter(|folder| real(folder) != real(Path::new("."))) else {
        return Vec::new();
    };
    let mut warnings = Vec::new();
    for (setting, option) in settings.directories().into_iter().zip(options.directories()) {
        let from_file = setting.path.filter(|path| path.is_relative() && option.path.is_none());
        let Some(path) = from_file else { continue };
        let (key, written, beside) = (setting.key, path.clone(), folder.join(&*path));
        let is_used = |directory: &Path| has_file(directory, setting.extension);
        let origin = if is_used(&beside) && !is_used(path) {
            *path = beside;
            "the directory of this file, which has its files"
        } else {
            "the working directory"
        };
        let full = absolute(&*path).unwrap_or_else(|_| path.clone());
        warnings.push(format!(
            "{}: {key}: {written:?} is relative, and starts at {origin}; try {key} = {full:?}",
            file.display()
        ));
    }
    warnings
}

fn has_file(directory: &Path, extension: &str) -> bool {
    let mut paths = directory.read_dir().into_iter().flatten().flatten().map(|entry| entry.path());
    paths.any(|path: PathBuf| path.extension().is_some_and(|found| found == extension))
}
