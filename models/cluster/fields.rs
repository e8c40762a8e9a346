//! What the checks derive from the lists of fields in `symmetry`.
//!
//! An edit of the core may add a message, a field of a message, or a field of a role. Code that
//! only builds or copies these values uses this module, so it still compiles after the edit. A
//! check whose verdict depends on each field must also report what it
//! [does not know](crate::unknown).

use quorate_core::{Index, LogPosition, RequestId, Round, ServerId, ServerSet, Snapshot, Term};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The names of some messages or roles, each with the names of its fields.
pub type FieldNames = &'static [(&'static str, &'static [&'static str])];

/// A type with a value that says as little as possible: zero, empty, or the first server.
pub trait Blank {
    /// Returns that value.
    fn blank() -> Self;
}

/// Implements [`Blank`] for types that have a default.
macro_rules! blank_by_default {
    ($($type:ident $(<$($parameter:ident),*>)?),*) => {$(
        impl$(<$($parameter),*>)? Blank for $type$(<$($parameter),*>)? {
            fn blank() -> Self {
                Self::default()
            }
        }
    )*};
}

blank_by_default!(bool, u8, u16, u32, u64, usize);
blank_by_default!(Term, Index, Round, RequestId, LogPosition, ServerSet, Snapshot);
blank_by_default!(Option<T>, Vec<T>, VecDeque<T>, BTreeSet<T>, BTreeMap<K, V>);

impl Blank for ServerId {
    fn blank() -> ServerId {
        ServerId::new(1).expect("only 0 is no id")
    }
}

impl<A: Blank, B: Blank> Blank for (A, B) {
    fn blank() -> (A, B) {
        (A::blank(), B::blank())
    }
}

/// The constructors of messages with blank fields, under the names of their variants.
#[derive(Debug)]
pub struct BlankMessage;

/// Builds a message from local variables, like a literal. Omitted fields are blank.
#[doc(hidden)]
#[macro_export]
macro_rules! message {
    ($variant:ident { $($field:ident),* }) => {{
        #[allow(unused_mut, reason = "some messages have no fields")]
        let mut message = $crate::fields::BlankMessage::$variant();
        $(if let quorate_core::Message::$variant { $field: blank, .. } = &mut message {
            *blank = $field;
        })*
        message
    }};
}

/// Defines `ROLES`, and implements [`Blank`] for each role.
macro_rules! derive_for_roles {
    ($($role:ident { $($field:ident),* } $(=> $sort:ident)?)*) => {
        /// The roles of the compiled core.
        pub(crate) const ROLES: FieldNames = &[$((stringify!($role), &[$(stringify!($field)),*])),*];

        $(impl Blank for $role {
            fn blank() -> $role {
                $role { $($field: Blank::blank()),* }
            }
        })*
    };
}

/// Defines `MESSAGES`, the constructors of [`BlankMessage`], and `map_entries`.
macro_rules! derive_for_messages {
    ($($variant:ident $({ $($field:ident),* })? $(($($item:ident),*))?),*) => {
        /// The messages of the compiled core.
        pub(crate) const MESSAGES: FieldNames = &[$(
            (stringify!($variant), &[$($(stringify!($field)),*)? $($(stringify!($item)),*)?])
        ),*];

        #[allow(non_snake_case, reason = "the functions have the names of variants")]
        impl BlankMessage {$(
            /// Returns this message with blank fields.
            pub fn $variant<C>() -> Message<C> {
                $($(let $item = Blank::blank();)*)?
                Message::$variant $({ $($field: Blank::blank()),* })? $(($($item),*))?
            }
        )*}

        /// Returns a copy of a message in which `map` has replaced each log entry.
        pub fn map_entries<C, D>(
            message: &Message<C>,
            map: impl Fn(&Entry<C>) -> Entry<D>,
        ) -> Message<D> {
            match message {$(
                Message::$variant $({ $($field),* })? $(($($item),*))? => Message::$variant
                    $({ $($field: $crate::fields::copy_field!($field, $field, map)),* })?
                    $(($($item.clone()),*))?,
            )*}
        }
    };
}

/// Copies a field of a message. Commands compile only in a field with the name `entries`.
macro_rules! copy_field {
    (entries, $value:ident, $map:ident) => {
        $value.iter().map($map).collect()
    };
    ($name:ident, $value:ident, $map:ident) => {
        $value.clone()
    };
}

pub(crate) use {copy_field, derive_for_messages, derive_for_roles};

#[test]
fn the_omitted_fields_of_a_message_are_blank() {
    use quorate_core::Message;

    let round = Round(7);
    let message: Message<()> = message!(AppendAccepted { round });
    assert!(matches!(
        message,
        Message::AppendAccepted { match_index: Index::ZERO, round: Round(7), .. }
    ));
}
