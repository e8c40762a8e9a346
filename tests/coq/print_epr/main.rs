//! Prints the `.epr` files as `Epr.v`, so that Coq reasons about the text that the solvers prove.
//!
//! The proof of linearizability trusts this program. With a file as its argument, it prints that
//! description instead.

mod declarations;
mod formulas;
#[cfg(test)]
mod tests;

fn main() -> Result<(), String> {
    let text = match std::env::args_os().nth(1) {
        Some(file) => std::fs::read_to_string(&file)
            .map_err(|error| format!("{}: {error}", file.display()))?,
        None => quorate_proofs::WITH_CLIENTS.to_owned(),
    };
    let description = quorate_proofs::parse(&text).map_err(|problem| problem.to_string())?;
    print!("{}", declarations::file(&description)?);
    Ok(())
}
