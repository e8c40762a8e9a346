//! A proof that the source of `src/core` refines `proofs/replication.epr` and `clients.epr`.
//!
//! [`executor`] interprets the core together with the files in `harness`, which state the
//! induction. [`proof`] runs its steps, and [`scope`] refuses what they do not cover. The README
//! says what is proved, assumed and trusted.
//!
//! The executor reads the source, and not the compiler's MIR. MIR would save the rules for names
//! and patterns, but its text is unstable, lacks the declarations of types and some captures of
//! closures, and calls more library functions. The harness would need a second front end, or types.
//!
//! # The language of the harness
//!
//! The executor interprets the harness, so an edit needs no build. All of its files share one
//! namespace. Nothing checks types, borrows or privacy: `_` is a type, and values are copied. The
//! harness also has `+`, `-` and `list[k]` on unbounded integers, and `static mut` variables, which
//! each path initializes at their first use. The core sees only its public functions.
//!
//! | attribute | meaning |
//! |---|---|
//! | `#[step]`, `#[step(Enum)]`, `#[step(actions)]` | one step, or one for each variant or abstract action |
//! | `#[step("Log::get")]` | one step for this function, whose path is its argument |
//! | `#[proves("Log::get, Log::after")]` | on a step: its goals are the contracts of these public functions. See [`interface`] |
//! | `#[replaces("Log::replace_after")]` | on a function: it is called instead. On a type alias: `any` makes this type instead, and `T::open` and `T::seal` convert |
//! | `#[looping("Step::replicate_to")]` | returns the `Loop` for each loop of this function. `local("name")` returns a variable of it |
//! | `#![reads("../replica/peers/rewrite.rs")]` | the executor reads this file, which uses the core, like a file of the core |
//! | `#[parameter_of("LogParts")]` | on a public constant: the value of the const parameter with its name |
//! | `#[splits]` | the function splits the path, although it has no `&mut` parameter |
//!
//! On a function, the name of a trusted constant can stand for the text in an attribute.
//!
//! | built-in | meaning |
//! |---|---|
//! | `any::<T>()`, `named::<T>("name")` | a fresh value; the same value at each call. `T` can be `int`, `nat`, a sort of `replication.epr`, or `Map<Keys.., Value>` |
//! | `forall(f)`, `exists(f)`, `map(f)`, `list(len, base, f)` | a formula, map or list from a closure. The base of a list only shapes quantifiers |
//! | `know("tags", f)`, `reveal("tags")` | adds a hypothesis; gives hypotheses the tag `facts` |
//! | `note_given("name", "functions")`, `require_steps("steps")` | check the reason for a hypothesis. Steps use the forms of `harness/trusted/assumptions.rs` instead of these and `know` |
//! | `goal_from("name", f, ["tags", ..])` | a goal, and the hypotheses for each attempt. `tag:ground` omits those with quantifiers. Afterwards `f` has the tag `name` |
//! | `stop()`, `refuse("what", "remedy")`, `show(x)` | ends the path; fails the proof; prints a value |
//! | `forget(&mut x, "a.*.b", new)`, `only(places, f)` | copies this part from `new`, and returns its place; proves that `f` changes nothing else |
//! | `body("name", ..)`, `read("name*")`, `is_read("name")` | runs the source of a replaced function; switches replacements off |
//! | `claim`, `initial`, `parameters`, `guards`, `successor`, `updates` | the formulas of `replication.epr`, about values of the type `Abstract` |
//! | `ite`, `window`, `joined`, `field`, `variant`, `with_variant`, `text` | operations on values |
//! | `same`, `is_constant`, `is_absent`, `is_wide`, `is_option`, `borrows`, `entails` | constant answers about the form of a value, or about the hypotheses |

pub mod executor;
pub mod interface;
pub mod progress;
pub mod proof;
pub mod prover;
pub mod scope;
