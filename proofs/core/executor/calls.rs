//! Names, calls and types: which function a call means, and what a declared type does to a value.

use super::lower::lists;
use super::machine::Machine;
use super::names::{COMMAND, RESERVED};
use super::program::{Step, joined, split};
use super::refusal::Remedy;
use super::syntax::{Code, Function, Key, Kind, Pattern, Shape, Type};
use super::term::{FALSE, Name, Operator, Term, ZERO, intern, node, scope};
use super::value::{
    Lambda, Place, Run, Stop, UNDECLARED, Value, Variable, due_to, now, refuse, refuse_at,
};
use std::mem;
use std::rc::Rc;
use std::sync::LazyLock;

const MAX: i128 = u64::MAX as i128;

impl Machine<'_> {
    pub(super) fn current(&self) -> &'static Function {
        static OUTSIDE: LazyLock<Function> = LazyLock::new(Function::default);
        self.function.unwrap_or_else(|| &OUTSIDE)
    }

    /// Returns whether the code is that of the core, or a library function that the core can call.
    pub(super) fn is_for_core(&self) -> bool {
        self.current().is_core || self.current().public
    }

    pub fn run(&mut self, step: &Step) -> Run<Value> {
        self.invoke(step.function, step.argument.map(Value::Text).into_iter().collect())
    }

    /// Calls a function or constructor by its name.
    pub fn call(&mut self, name: Name, arguments: Vec<Value>) -> Run<Value> {
        self.apply(&Value::Item(split(name), self.current()), arguments)
    }

    pub(super) fn library(&mut self, name: Name, arguments: Vec<Value>) -> Run<Value> {
        let Some(function) = self.program.harness.get(&("", name)) else {
            return refuse(format!("`{name}` is missing"), Remedy::HARNESS);
        };
        self.invoke(function, arguments)
    }

    /// Returns whether the replacement with this name is switched off.
    pub(super) fn is_read(&self, name: &str) -> bool {
        let covers = |pattern: &str| {
            pattern.strip_suffix('*').map_or(pattern == name, |x| name.starts_with(x))
        };
        self.switches
            .iter()
            .rfind(|(pattern, _)| covers(pattern))
            .is_some_and(|(_, is_read)| *is_read)
    }

    fn replacement(&mut self, key: Key) -> Option<&'static Function> {
        let (name, function) =
            self.program.replacements.get(&key).filter(|(name, _)| !self.is_read(name))?;
        self.path.replaced.insert(name);
        Some(function)
    }

    /// Finds a function. The core sees only those of the harness that are public.
    fn find(&mut self, key: Key, is_core: bool) -> Option<&'static Function> {
        let own =
            self.program.harness.get(&key).filter(|function| function.public || !is_core).copied();
        self.replacement(key).or(own).or_else(|| self.program.core.get(&key).copied())
    }

    pub(super) fn variable(&mut self, key: Key) -> Run<Option<Rc<Variable>>> {
        let statics = if self.current().is_core { &[] } else { &self.statics[..] };
        let mut visible = self.variables[self.frame..].iter().rev().chain(statics);
        if let Some((_, variable)) = visible.find(|(name, _)| *name == key.1 && key.0.is_empty()) {
            return Ok(Some(variable.clone()));
        } else if self.current().is_core || !key.1.starts_with(char::is_uppercase) {
            return Ok(None);
        }
        let Some(global) = self.program.harness.get(&key).filter(|x| x.keyword == "static") else {
            return Ok(None);
        };
        // The value outlives the conditions of a merged computation, so it must not depend on them.
        let (local, count) = (mem::take(&mut self.local), self.count);
        let value = self.invoke(global, Vec::new());
        self.local = local;
        if self.count != count {
            return refuse("a static that begins with a fresh value", Remedy::HARNESS);
        }
        let variable = Variable::new(value?, 0, false);
        self.statics.push((key.1, variable.clone()));
        Ok(Some(variable))
    }

    /// Returns the value of a path that names no variable.
    pub(super) fn item(&mut self, key: Key) -> Run<Value> {
        let item = Value::Item(key, self.current());
        let is_function =
            self.constructor(key).map(|(shape, variant)| shape.fields_of(variant).next().is_some());
        if is_function.unwrap_or(!key.1.starts_with(char::is_uppercase)) {
            Ok(item)
        } else {
            self.apply(&item, Vec::new())
        }
    }

    pub(super) fn constructor(&self, key: Key) -> Option<(&'static Shape, usize)> {
        let (ty, variant) = match key {
            ("", "Some" | "None") => ("Option", key.1),
            ("", "Ok" | "Err") => ("Result", key.1),
            ("", name) => (name, ""),
            _ => key,
        };
        let shape = self.program.shapes.get(ty)?;
        Some((shape, shape.variants.iter().position(|name| *name == variant)?))
    }

    pub(super) fn construct(
        &mut self,
        shape: &'static Shape,
        variant: usize,
        values: Vec<Value>,
    ) -> Run<Value> {
        let mut fields = vec![Value::Absent; shape.fields.len()];
        if values.len() != shape.fields_of(variant).count() {
            return self
                .unknown(&[shape.name], format!("a {} with {} fields", shape.name, values.len()));
        }
        for (field, value) in shape.fields_of(variant).zip(values) {
            fields[field.index] = self.conform(value, &field.ty)?;
        }
        let data = Value::Data(shape, Term::Int(variant as i128), fields.into());
        let seal = self.current().is_core.then(|| self.replacement((shape.name, "seal"))).flatten();
        seal.map_or(Ok(data.clone()), |seal| self.invoke(seal, vec![data]))
    }

    /// Returns the type of a value. For a model, that is the type that it stands for.
    pub(super) fn type_of(&self, value: &Value) -> Name {
        let name = value.type_name();
        self.program.models.iter().find(|(_, model)| model.name == name).map_or(name, |(ty, _)| ty)
    }

    /// Returns the struct or enum that an element of a sort stands for.
    pub(super) fn opened(&mut self, value: Value) -> Run<Value> {
        let open = matches!(value, Value::Scalar(..))
            .then(|| self.replacement((self.type_of(&value), "open")));
        open.flatten().map_or(Ok(value.clone()), |open| self.invoke(open, vec![value]))
    }

    pub(super) fn call_expression(
        &mut self,
        code: Code,
        callee: Code,
        arguments: &[Code],
    ) -> Run<Value> {
        let function = self.evaluate(callee)?;
        let is_function =
            matches!(function, Value::Item(key, _) if self.constructor(key).is_none());
        let arguments = arguments.iter().map(|argument| match argument.1 {
            // `receive` checks it, with the type of the parameter.
            Kind::BorrowMut(inner) if is_function => self.place(inner).map(Value::Ref),
            _ => self.evaluate(argument),
        });
        let arguments: Vec<Value> = arguments.collect::<Run<_>>()?;
        self.arrive(code);
        match (&callee.1, self.current().is_core) {
            (Kind::Path(("", "any"), Some(ty)), false) => self.fresh(ty),
            (Kind::Path(("", "named"), Some(ty)), false)
                if let [Value::Text(name)] = arguments[..] =>
            {
                self.any(ty, name, &[])
            }
            _ => self.apply(&function, arguments),
        }
    }

    pub(super) fn apply(&mut self, function: &Value, arguments: Vec<Value>) -> Run<Value> {
        match function {
            Value::Ref(place) => self.apply(&place.get()?, arguments),
            Value::Map(map) => {
                map.apply(&arguments.iter().map(|x| x.term("")).collect::<Run<Vec<_>>>()?)
            }
            Value::Closure(closure) => {
                // Rust may have moved the old value into the closure.
                if closure.function.is_core
                    && closure.variables.iter().any(|(_, x)| x.written.get() > closure.used.get())
                {
                    return refuse("a variable changes while a closure has it", Remedy::CLOSURE);
                } else if closure.function.is_core && arguments.iter().any(Value::has_closure) {
                    // It could make such a change during the call.
                    return refuse("a closure as the argument of a closure", Remedy::CLOSURE);
                }
                let code = closure.code;
                let result = self.enter(
                    closure.function,
                    &closure.variables,
                    &code.parameters,
                    arguments,
                    code.body,
                );
                closure.used.set(now());
                result
            }
            Value::Item(key, user) => {
                let outer = self.function.replace(user);
                let result = match self.constructor(*key) {
                    Some((shape, variant)) => self.construct(shape, variant, arguments),
                    None if let Some(function) = self.find(*key, user.is_core) => {
                        self.invoke_as(*key, function, arguments)
                    }
                    None if *key == ("Default", "default") => {
                        Ok(Value::Pending("default", Rc::new([])))
                    }
                    None if key.1 == "default" => self.default(&Type::named(key.0)),
                    None if key.0.is_empty() && !user.is_core => self.builtin(key.1, &arguments),
                    None => self.unknown(&[key.0], format!("`{}` is not known", joined(*key))),
                };
                self.function = outer;
                result
            }
            other => refuse(format!("a call of {}", other.type_name()), Remedy::CLOSURE),
        }
    }

    pub(super) fn method(
        &mut self,
        code: Code,
        receiver: Code,
        name: Name,
        arguments: &[Code],
    ) -> Run<Value> {
        // The place of a variable or field is only needed for `&mut self`.
        let place = if is_plain(receiver) { None } else { Some(self.place(receiver)?) };
        let direct = place.as_ref().map_or_else(|| self.evaluate(receiver), Place::get)?;
        let (is_mutable, is_core) = (matches!(direct, Value::Ref(_)), self.current().is_core);
        let (value, name) =
            (direct.load()?, if is_mutable && name == "into_iter" { "iter_mut" } else { name });
        let owners = [self.type_of(&value), value.type_name(), "Any"];
        let Some(function) = owners.into_iter().find_map(|owner| self.find((owner, name), is_core))
        else {
            self.arrive(code);
            let field = self.field(value, "", name).ok().filter(|_| !is_core);
            let Some(field) = field else {
                return self.unknown(&owners, format!("`{}::{name}` is not known", owners[0]));
            };
            let arguments = self.all(arguments)?;
            return self.apply(&field, arguments);
        };
        let first = match function.parameters.first().map_or("&", |(_, ty)| ty.name) {
            "&mut" => Value::Ref(place.map_or_else(|| self.place(receiver), Ok)?.through()?),
            // The reference itself may be `self`, as in `(&mut iterator).count()`.
            by_value
                if by_value != "&"
                    && is_core
                    && is_mutable
                    && function.public
                    && !function.is_core =>
            {
                return refuse(format!("`{name}` of a `&mut`"), Remedy::BORROW);
            }
            _ => value,
        };
        let arguments = [Ok(first)]
            .into_iter()
            .chain(arguments.iter().map(|x| self.evaluate(x)))
            .collect::<Run<_>>()?;
        self.arrive(code);
        self.invoke_as((owners[0], name), function, arguments)
    }

    /// Calls the function that `find` has returned for a key.
    fn invoke_as(
        &mut self,
        key: Key,
        function: &'static Function,
        arguments: Vec<Value>,
    ) -> Run<Value> {
        if function.is_replacement && self.current().is_core {
            self.check_replaced(key, &arguments)?;
        }
        self.invoke(function, arguments)
    }

    /// Refuses a name of one of these types. If the harness uses it, the core may have renamed it.
    pub(super) fn unknown<T>(&self, owners: &[Name], what: String) -> Run<T> {
        if !self.current().is_core && self.at.file != "harness/library.rs" {
            let at = self.program.shapes.get(owners[0]).and_then(|shape| shape.at);
            return refuse_at(at, what, Remedy::rename(self.at));
        } else if owners[0] == UNDECLARED {
            return refuse(what, Remedy::DECLARE);
        }
        let is_offered = |(key, x): &(&Key, &&Function)| {
            owners.contains(&key.0) && x.public && x.keyword == "fn"
        };
        let known = self.program.harness.iter().filter(is_offered);
        refuse(what, Remedy::one_of(known.map(|(key, _)| key.1).collect()))
    }

    /// Calls a function, and merges its paths unless it has a `&mut` parameter.
    pub(super) fn invoke(
        &mut self,
        function: &'static Function,
        arguments: Vec<Value>,
    ) -> Run<Value> {
        if function.splits {
            self.body(function, arguments)
        } else {
            self.merged_or_split(false, &mut |m| m.body(function, arguments.clone()))
        }
    }

    pub(super) fn body(
        &mut self,
        function: &'static Function,
        mut arguments: Vec<Value>,
    ) -> Run<Value> {
        let Some(body) = function.body.clone() else { return refuse("no body", Remedy::HARNESS) };
        let body = body.map_err(|refusal| Stop::Refused(refusal.into()))?;
        if function.parameters.is_empty() && function.is_replacement {
            arguments.clear();
        } else if function.is_core
            && function.name.ends_with("from")
            && matches!(split(function.name).1, "from" | "try_from")
        {
            // The library implements these traits too, for other arguments.
            let (owner, name) = split(function.name);
            let declared = function.parameters.first().map(|(_, ty)| self.resolved(ty).name);
            let given = arguments.first().map(|value| self.type_of(value));
            let fits = declared == given || (declared, given) == (Some("Vec"), Some("List"));
            let may_convert =
                name == "try_from" && self.program.core.contains_key(&(owner, "from"));
            if !fits || may_convert || declared == Some(owner) {
                return refuse(format!("`{}` with another type", function.name), Remedy::DECLARE);
            }
        }
        if self.trace && (function.is_core || function.public) {
            self.path.executed.insert(function.name);
        }
        let result = self.enter(function, &[], &function.parameters, arguments, body)?;
        self.conform(result, &function.result)
    }

    fn enter(
        &mut self,
        function: &'static Function,
        captured: &[(Name, Rc<Variable>)],
        parameters: &'static [(Pattern, Type)],
        arguments: Vec<Value>,
        body: Code,
    ) -> Run<Value> {
        if parameters.len() != arguments.len() {
            let what =
                format!("`{}` or its closure with {} arguments", function.name, arguments.len());
            return refuse_at(function.is_core.then_some(function.at), what, Remedy::CONTRACT);
        }
        let (frame, at) = (mem::replace(&mut self.frame, self.variables.len()), self.at);
        let caller = self.function.replace(function);
        self.variables.extend_from_slice(captured);
        self.callers.push(self.at_in_core);
        let bound = parameters.iter().zip(arguments).try_for_each(|((pattern, ty), argument)| {
            let argument = self.conform(argument, ty)?;
            let matches = self.bind(pattern, self.receive(argument, ty)?)?;
            self.declare(pattern, ty);
            if matches { Ok(()) } else { refuse("this pattern", Remedy::PATTERN) }
        });
        let result = bound.and_then(|()| self.evaluate(body));
        self.variables.truncate(mem::replace(&mut self.frame, frame));
        self.function = caller;
        if let Some(call) = self.callers.pop().filter(|_| !matches!(result, Err(Stop::Refused(_))))
        {
            self.at_in_core = call;
        }
        let (Ok(value) | Err(Stop::Return(value))) = result else { return result };
        self.at = at;
        Ok(value)
    }

    pub(super) fn resolved<'t>(&self, ty: &'t Type) -> &'t Type {
        self.program.aliases.get(ty.name).map_or(ty, |alias| self.resolved(alias))
    }

    /// Applies what a declared type tells about a value.
    pub(super) fn conform(&mut self, value: Value, ty: &Type) -> Run<Value> {
        match (value, ty.name) {
            (value @ (Value::Ref(_) | Value::Scalar(..)), "&") => {
                self.conform(value.load()?, &ty.arguments[0])
            }
            (Value::Scalar(term, _), "u64" | "usize") => Ok(Value::Scalar(term, true)),
            (Value::Scalar(term, _), "u32" | "NonZeroU32") => Ok(Value::Scalar(term, false)),
            (Value::Pending(name, arguments), declared) if self.program.is_concrete(declared) => {
                match self.find((declared, name), true) {
                    Some(function) => self.invoke(function, arguments.to_vec()),
                    None if name == "default" => self.default(ty),
                    None => refuse(format!("`{declared}::{name}` is not known"), Remedy::CONVERT),
                }
            }
            (value, _) => Ok(value),
        }
    }

    pub(super) fn default(&mut self, ty: &Type) -> Run<Value> {
        if let Some(function) = self.find((ty.name, "default"), true) {
            return self.invoke(function, Vec::new());
        }
        match (ty.name, self.constructor(("", ty.name))) {
            ("u64" | "usize" | "u32", _) => self.conform(ZERO.into(), ty),
            ("bool", _) => Ok(FALSE.into()),
            ("[;]", _) => self.array(ty, &mut |m, _| m.default(&ty.arguments[0])),
            (_, Some((shape, 0))) => {
                let fields = shape
                    .fields
                    .iter()
                    .map(|field| due_to(field.at, self.default(&field.ty)))
                    .collect::<Run<_>>()?;
                self.construct(shape, 0, fields)
            }
            _ => refuse(format!("the default of `{}`", ty.name), Remedy::DEFAULT),
        }
    }

    fn array(
        &mut self,
        ty: &Type,
        element: &mut dyn FnMut(&mut Self, i128) -> Run<Value>,
    ) -> Run<Value> {
        let length =
            ty.length.map(|length| self.enter(self.current(), &[], &[], Vec::new(), length));
        let Some(Value::Scalar(Term::Int(length), _)) = length.transpose()? else {
            return refuse("the length of this array", Remedy::DATA);
        };
        (0..length).map(|k| element(self, k)).collect::<Run<_>>().map(Value::items)
    }

    /// Returns a value about which nothing is known. It may depend on the open variables.
    pub(super) fn fresh(&mut self, ty: &Type) -> Run<Value> {
        self.count += 1;
        let kind: String = [ty]
            .into_iter()
            .chain(&ty.arguments)
            .flat_map(|ty| ty.name.chars())
            .filter(char::is_ascii_alphanumeric)
            .collect();
        self.any(ty, &format!("{kind}!{}", self.count), &scope())
    }

    pub(super) fn sort(&mut self, ty: &Type) -> Run<Name> {
        if ty.name.is_empty() { Ok("Int") } else { Ok(self.any(ty, "", &[])?.term("")?.sort()) }
    }

    /// Returns whether a name without a declaration is not that of a library type or a parameter.
    fn is_missing(&self, ty: Name) -> bool {
        let is_parameter = self.program.shapes.values().any(|shape| shape.generics.contains(&ty));
        ty.starts_with(char::is_uppercase) && !lists(RESERVED, ty) && !is_parameter
    }

    /// Returns any value of a type. It consists of uninterpreted functions of `keys`.
    pub fn any(&mut self, ty: &Type, name: &str, keys: &[Term]) -> Run<Value> {
        let model =
            self.program.models.iter().find(|(name, _)| *name == ty.name && !self.is_read(name));
        let ty = self.resolved(model.map_or(ty, |(_, model)| model));
        let symbol = |part: &str, sort, range| {
            node(Operator::Symbol(intern(&format!("{name}{part}")), range), keys.to_vec(), sort)
        };
        let narrow = |low, high| Value::Scalar(symbol("", "Int", Some((low, high))), false);
        let with = |more: &[Term]| [keys, more].concat();
        Ok(match (ty.name, &ty.arguments[..]) {
            ("int", _) => symbol("", "Int", None).into(),
            ("nat", _) => symbol("", "Int", Some((0, i128::MAX))).into(),
            ("u64" | "usize", _) => symbol("", "Int", Some((0, MAX))).into(),
            ("u32", _) => narrow(0, u32::MAX.into()),
            ("NonZeroU32", _) => narrow(1, u32::MAX.into()),
            ("u16", _) => narrow(0, u16::MAX.into()),
            // The core can only copy and compare these.
            (COMMAND | "u128" | "String", _) => Value::Scalar(symbol("", "Int", None), false),
            ("bool", _) => symbol("", "Bool", None).into(),
            (sort, _) if self.program.sorts.contains(&sort) => symbol("", sort, None).into(),
            ("Box", [inner]) if self.resolved(inner).name == "Option" => {
                return refuse("a boxed `Option`", Remedy::DATA);
            }
            ("Box" | "&", [inner]) => self.any(inner, name, keys)?,
            ("[;]", [element]) => {
                self.array(ty, &mut |m, k| m.any(element, &format!("{name}.{k}"), keys))?
            }
            ("Vec" | "VecDeque" | "[]", [element]) => {
                let len = symbol(".len", "Int", Some((0, MAX / 2)));
                Value::list(len, ZERO, |k| self.any(element, &format!("{name}.at"), &with(&[k])))?
            }
            ("Map", [domain @ .., result]) => {
                let sorts: Vec<Name> =
                    domain.iter().map(|key| self.sort(key)).collect::<Run<_>>()?;
                Value::Map(Lambda::new(&sorts, |more| self.any(result, name, &with(more)))?.into())
            }
            ("()", parts) => {
                let parts = parts
                    .iter()
                    .enumerate()
                    .map(|(k, ty)| self.any(ty, &format!("{name}.{k}"), keys));
                Value::tuple(parts.collect::<Run<_>>()?)
            }
            (_, arguments) if let Some(shape) = self.program.shapes.get(ty.name) => {
                let tag = match shape.variants[..] {
                    [_] => ZERO,
                    [_, second] => {
                        symbol(&format!(".is_{second}"), "Bool", None).choose(Term::Int(1), ZERO)
                    }
                    _ => symbol(".tag", "Int", Some((0, shape.variants.len() as i128 - 1))),
                };
                let fields = shape.fields.iter().map(|field| {
                    let name =
                        format!("{name}.{}.{}", field.variant, field.name).replace("..", ".");
                    let ty = instance(&field.ty, &shape.generics, arguments);
                    due_to(field.at, self.any(&ty, &name, keys))
                });
                Value::Data(shape, tag, fields.collect::<Run<_>>()?)
            }
            (name, _) if self.is_missing(name) => {
                return self.unknown(&[name], format!("there is no type `{name}`"));
            }
            _ => return refuse(format!("a field of the type `{}`", ty.name), Remedy::DATA),
        })
    }
}

/// Returns whether an expression is a variable or a part of one, and so has no effects.
pub(super) fn is_plain(code: Code) -> bool {
    matches!(code.1, Kind::Path(..))
        || matches!(code.1, Kind::Field(inner, _) | Kind::Deref(inner) if is_plain(inner))
}

fn instance(ty: &Type, generics: &[Name], arguments: &[Type]) -> Type {
    let given = generics.iter().zip(arguments).find(|(name, _)| **name == ty.name);
    let inner = ty.arguments.iter().map(|inner| instance(inner, generics, arguments)).collect();
    given.map_or(Type { arguments: inner, ..*ty }, |(_, argument)| argument.clone())
}
