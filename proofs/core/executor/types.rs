//! Makes values of declared types: from their fields, by default, or arbitrary.
//!
//! An arbitrary value must cover each real value of its type, or a step would miss some states.

use super::lookup::{Access, Constructor};
use super::lower::lists;
use super::machine::Machine;
use super::names::{COMMAND, RESERVED};
use super::refusal::Remedy;
use super::syntax::{ItemPath, Shape, Type, Width};
use super::term::{BOOL, FALSE, INT, Name, Operator, Range, Term, ZERO, intern, node, scope};
use super::value::{Lambda, Run, Value, due_to, refuse};

/// The most elements of a list. No allocation of Rust exceeds `isize::MAX` bytes. This
/// assumes that an element has at least one byte.
const MAX_LEN: u64 = u64::MAX / 2;

impl Machine<'_> {
    /// Returns the type of a value. For a model, that is the type that it stands for.
    pub(super) fn type_of(&self, value: &Value) -> Name {
        let name = value.type_name();
        self.program.modelled_by(name).unwrap_or(name)
    }

    /// Returns the type behind all aliases.
    pub(super) fn resolved<'t>(&self, ty: &'t Type) -> &'t Type {
        self.program.aliases.get(ty.name).map_or(ty, |alias| self.resolved(alias))
    }

    /// Makes a struct or variant from the values of its fields, in the order of their declaration.
    pub(super) fn construct(&mut self, constructor: Constructor, values: Vec<Value>) -> Run<Value> {
        let Constructor { shape, variant } = constructor;
        if values.len() != constructor.fields().count() {
            let what = format!("a {} with {} fields", shape.name, values.len());
            return self.unknown(&[shape.name], what);
        }

        let mut fields = vec![Value::Absent; shape.fields.len()];
        for (field, value) in constructor.fields().zip(values) {
            fields[field.index] = self.conform(value, &field.ty)?;
        }
        let data = Value::Data { shape, tag: variant.into(), fields: fields.into() };

        if self.function.is_core { self.convert(shape.name, "seal", data) } else { Ok(data) }
    }

    /// Returns the struct or enum that an element of a sort stands for, or else the value itself.
    pub(super) fn opened(&mut self, value: Value) -> Run<Value> {
        match value {
            Value::Scalar { .. } => self.convert(self.type_of(&value), "open", value),
            _ => Ok(value),
        }
    }

    /// Calls `seal` or `open`, which convert a type to its model and back, if the harness has it.
    fn convert(&mut self, owner: Name, name: Name, value: Value) -> Run<Value> {
        match self.use_replacement(ItemPath { owner, name }) {
            Some(conversion) => self.invoke(conversion, vec![value]),
            None => Ok(value),
        }
    }

    /// Applies what a declared type tells about a value.
    pub(super) fn conform(&mut self, value: Value, ty: &Type) -> Run<Value> {
        match (value, ty.name) {
            // Rust coerces a `&mut T` to a `&T`.
            (value @ (Value::Ref(_) | Value::Scalar { .. }), "&") => {
                self.conform(value.load()?, &ty.arguments[0])
            }
            (Value::Scalar { term, .. }, "u64" | "usize") => {
                Ok(Value::Scalar { term, width: Width::Wide })
            }
            (Value::Scalar { term, .. }, "u32" | "NonZeroU32") => Ok(Value::narrow(term)),

            // Rust infers from this type which implementation the call means.
            (Value::Pending { function: name, arguments }, owner)
                if self.program.is_concrete(owner) =>
            {
                match self.dispatch(ItemPath { owner, name }, Access::Public) {
                    Some(function) => self.invoke(function, arguments.to_vec()),
                    None if name == "default" => self.default(ty),
                    None => refuse(format!("`{owner}::{name}` is not known"), Remedy::CONVERT),
                }
            }
            (value, _) => Ok(value),
        }
    }

    /// Returns `Default::default()` of a type.
    pub(super) fn default(&mut self, ty: &Type) -> Run<Value> {
        let path = ItemPath { owner: ty.name, name: "default" };
        if let Some(function) = self.dispatch(path, Access::Public) {
            return self.invoke(function, Vec::new());
        }

        match (ty.name, self.constructor(ItemPath::free(ty.name))) {
            ("u64" | "usize" | "u32", _) => self.conform(ZERO.into(), ty),
            ("bool", _) => Ok(FALSE.into()),
            ("[;]", _) => self.array(ty, &mut |machine, _| machine.default(&ty.arguments[0])),
            // The derived default of a struct has the default of each field.
            (_, Some(constructor @ Constructor { shape, variant: 0 })) => {
                let mut values = Vec::new();
                for field in &shape.fields {
                    values.push(due_to(field.at, self.default(&field.ty))?);
                }
                self.construct(constructor, values)
            }
            _ => refuse(format!("the default of `{}`", ty.name), Remedy::DEFAULT),
        }
    }

    /// Returns the array of a type whose element k is `element(k)`.
    fn array(
        &mut self,
        ty: &Type,
        element: &mut dyn FnMut(&mut Self, i128) -> Run<Value>,
    ) -> Run<Value> {
        // The length is a constant, so it sees no variable.
        let length = match ty.length {
            Some(length) => self.enter(self.function, &[], &[], Vec::new(), length)?,
            None => Value::Absent,
        };
        let Value::Scalar { term: Term::Int(length), .. } = length else {
            return refuse("the length of this array", Remedy::DATA);
        };
        (0..length).map(|k| element(self, k)).collect::<Run<_>>().map(Value::items)
    }

    /// Returns a value about which nothing is known. Inside of a quantifier or list, it may be
    /// another one for each value of the open variables.
    pub(super) fn fresh(&mut self, ty: &Type) -> Run<Value> {
        self.fresh_values += 1;
        let kind: String = [ty]
            .into_iter()
            .chain(&ty.arguments)
            .flat_map(|ty| ty.name.chars())
            .filter(char::is_ascii_alphanumeric)
            .collect();
        self.any(ty, &format!("{kind}!{}", self.fresh_values), &scope())
    }

    /// Returns the sort of a scalar type. A variable without a type is an integer.
    pub(super) fn sort(&mut self, ty: &Type) -> Run<Name> {
        if ty.is_inferred() {
            return Ok(INT);
        }
        Ok(self.any(ty, "", &[])?.any_term()?.sort())
    }

    /// Returns any value of a type. Each of its scalars is an uninterpreted function of `keys`,
    /// whose name is `name` followed by the path to that scalar.
    pub fn any(&mut self, ty: &Type, name: &str, keys: &[Term]) -> Run<Value> {
        let model = self.program.models.iter().find(|model| model.original == ty.name);
        let ty = match model {
            Some(model) if !self.is_read(model.original) => self.resolved(&model.ty),
            _ => self.resolved(ty),
        };
        if let Some(scalar) = self.any_scalar(ty.name, name, keys) {
            return Ok(scalar);
        }

        let with = |more: &[Term]| [keys, more].concat();
        match (ty.name, &ty.arguments[..]) {
            // A box is its content here, but `as_mut` differs for a `Box` and an `Option`.
            ("Box", [inner]) if self.resolved(inner).name == "Option" => {
                refuse("a boxed `Option`", Remedy::DATA)
            }
            ("Box" | "&", [inner]) => self.any(inner, name, keys),

            ("[;]", [element]) => {
                self.array(ty, &mut |machine, k| machine.any(element, &format!("{name}.{k}"), keys))
            }
            ("Vec" | "VecDeque" | "[]", [element]) => {
                let len = bounded(&format!("{name}.len"), keys, Range::between(0, MAX_LEN));
                Value::list(len, ZERO, |k| self.any(element, &format!("{name}.at"), &with(&[k])))
            }
            ("Map", [domain @ .., result]) => {
                let sorts: Vec<Name> =
                    domain.iter().map(|key| self.sort(key)).collect::<Run<_>>()?;
                let map = Lambda::new(&sorts, |more| self.any(result, name, &with(more)))?;
                Ok(Value::Map(map.into()))
            }

            ("()", types) => {
                let mut fields = Vec::new();
                for (k, ty) in types.iter().enumerate() {
                    fields.push(self.any(ty, &format!("{name}.{k}"), keys)?);
                }
                Ok(Value::tuple(fields))
            }
            (_, arguments) if let Some(shape) = self.program.shapes.get(ty.name) => {
                self.any_data(shape, arguments, name, keys)
            }

            _ if self.is_missing(ty.name) => {
                self.unknown(&[ty.name], format!("there is no type `{}`", ty.name))
            }
            _ => refuse(format!("a field of the type `{}`", ty.name), Remedy::DATA),
        }
    }

    /// Does the same for a type whose values are single terms.
    fn any_scalar(&self, ty: Name, name: &str, keys: &[Term]) -> Option<Value> {
        let between = |low, high| bounded(name, keys, Range::between(low, high));
        Some(match ty {
            "int" => symbol(name, keys, INT).into(),
            "nat" => bounded(name, keys, Range { low: 0, high: None }).into(),
            "u64" | "usize" => between(0, u64::MAX).into(),
            "u32" => Value::narrow(between(0, u32::MAX.into())),
            "NonZeroU32" => Value::narrow(between(1, u32::MAX.into())),
            "u16" => Value::narrow(between(0, u16::MAX.into())),
            // The core can only copy and compare these.
            COMMAND | "u128" | "String" => Value::narrow(symbol(name, keys, INT)),
            "bool" => symbol(name, keys, BOOL).into(),
            sort if self.program.sorts.contains(&sort) => symbol(name, keys, sort).into(),
            _ => return None,
        })
    }

    /// Does the same for a struct or enum with these type arguments.
    fn any_data(
        &mut self,
        shape: &'static Shape,
        arguments: &[Type],
        name: &str,
        keys: &[Term],
    ) -> Run<Value> {
        let tag = match shape.variants[..] {
            [_] => ZERO,
            [_, second] => {
                symbol(&format!("{name}.is_{second}"), keys, BOOL).choose(Term::Int(1), ZERO)
            }
            _ => {
                let last = shape.variants.len() as u64 - 1;
                bounded(&format!("{name}.tag"), keys, Range::between(0, last))
            }
        };

        let mut fields = Vec::new();
        for field in &shape.fields {
            let name = format!("{name}.{}.{}", field.variant, field.name).replace("..", ".");
            let ty = instance(&field.ty, &shape.generics, arguments);
            fields.push(due_to(field.at, self.any(&ty, &name, keys))?);
        }
        Ok(Value::Data { shape, tag, fields: fields.into() })
    }

    /// Returns whether a name without a declaration is not that of a library type or a parameter.
    fn is_missing(&self, ty: Name) -> bool {
        let is_parameter = self.program.shapes.values().any(|shape| shape.generics.contains(&ty));
        ty.starts_with(char::is_uppercase) && !lists(RESERVED, ty) && !is_parameter
    }
}

/// Applies an uninterpreted function whose results are any elements of a sort.
fn symbol(name: &str, keys: &[Term], sort: Name) -> Term {
    node(Operator::Symbol(intern(name), None), keys.to_vec(), sort)
}

/// Applies an uninterpreted function whose results are integers in a range.
fn bounded(name: &str, keys: &[Term], range: Range) -> Term {
    node(Operator::Symbol(intern(name), Some(range)), keys.to_vec(), INT)
}

/// Replaces the type parameters in a type by their arguments.
fn instance(ty: &Type, generics: &[Name], arguments: &[Type]) -> Type {
    if let Some((_, argument)) = generics.iter().zip(arguments).find(|(name, _)| **name == ty.name)
    {
        return argument.clone();
    }
    let inner = ty.arguments.iter().map(|inner| instance(inner, generics, arguments));
    Type { arguments: inner.collect(), ..*ty }
}
