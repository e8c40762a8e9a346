//! The meaning of calls of functions, methods and closures.
//!
//! A call runs the body with its arguments, unless the harness replaces the function. The executor
//! does not know the types of expressions, so the value of the receiver selects a method.

use super::machine::Machine;
use super::merging::Stores;
use super::program::Step;
use super::refusal::Remedy;
use super::syntax::{
    At, Closure, Code, Function, ItemKind, ItemPath, Kind, NO_VARIANT, Parameter, Type,
};
use super::term::{Name, Term};
use super::value::{Binding, Captured, Moment, Run, Stop, Value, refuse, refuse_at};
use std::mem;
use std::rc::Rc;

/// How a method takes `self`.
enum Receiver {
    Shared,
    Mutable,
    Owned,
}

impl Receiver {
    fn of(method: &Function) -> Receiver {
        match method.parameters.first().map(|parameter| parameter.ty.name) {
            None | Some("&") => Receiver::Shared,
            Some("&mut") => Receiver::Mutable,
            Some(_) => Receiver::Owned,
        }
    }
}

impl Machine<'_> {
    /// Runs one path of a step.
    pub fn run(&mut self, step: &Step) -> Run<Value> {
        self.invoke(step.function, step.argument.map(Value::Text).into_iter().collect())
    }

    /// Calls a function or constructor by its name.
    pub fn call(&mut self, name: Name, arguments: Vec<Value>) -> Run<Value> {
        self.call_item(ItemPath::parse(name), arguments)
    }

    /// Calls the function of the harness that defines an operator or macro.
    pub(super) fn call_library(&mut self, name: Name, arguments: Vec<Value>) -> Run<Value> {
        let Some(function) = self.program.harness.get(&ItemPath::free(name)) else {
            return refuse(format!("`{name}` is missing"), Remedy::HARNESS);
        };
        self.invoke(function, arguments)
    }

    /// Evaluates `callee(arguments)`. Rust evaluates the callee first.
    pub(super) fn call_expression(
        &mut self,
        code: Code,
        callee: Code,
        arguments: &[Code],
    ) -> Run<Value> {
        let function = self.evaluate(callee)?;
        let is_function =
            matches!(function, Value::Item { path, .. } if self.constructor(path).is_none());

        let mut values = Vec::new();
        for argument in arguments {
            values.push(match argument.kind {
                // `receive` checks this `&mut`, with the type of the parameter.
                Kind::BorrowMut(inner) if is_function => Value::Ref(self.place(inner)?),
                _ => self.evaluate(argument)?,
            });
        }
        self.arrive(code);

        // Two built-ins of the harness take a type, which is no value.
        if let Kind::Path { path, type_argument: Some(ty) } = &callee.kind
            && path.is_free()
            && !self.function.is_core
        {
            match (path.name, &values[..]) {
                ("any", _) => return self.fresh(ty),
                ("named", [Value::Text(name)]) => return self.any(ty, name, &[]),
                _ => {}
            }
        }
        self.apply(&function, values)
    }

    /// Calls a value.
    pub(super) fn apply(&mut self, function: &Value, arguments: Vec<Value>) -> Run<Value> {
        match function {
            Value::Ref(place) => self.apply(&place.get()?, arguments),
            Value::Map(map) => {
                let keys: Vec<Term> = arguments.iter().map(Value::any_term).collect::<Run<_>>()?;
                map.apply(&keys)
            }
            Value::Closure(closure) => self.call_closure(closure, arguments),
            Value::Item { path, user } => {
                // Rust resolves a path where it is written, and not where it is called.
                let caller = mem::replace(&mut self.function, user);
                let result = self.call_item(*path, arguments);
                self.function = caller;
                result
            }
            other => refuse(format!("a call of {}", other.type_name()), Remedy::CLOSURE),
        }
    }

    /// Calls what a path means in the current function.
    fn call_item(&mut self, path: ItemPath, arguments: Vec<Value>) -> Run<Value> {
        if let Some(constructor) = self.constructor(path) {
            return self.construct(constructor, arguments);
        }
        if let Some(function) = self.dispatch(path, self.access()) {
            return self.invoke_as(path, function, arguments);
        }

        match path {
            ItemPath { owner: "Default", name: "default" } => {
                Ok(Value::Pending { function: "default", arguments: Rc::new([]) })
            }
            // rustc has found an implementation, and none is written, so it is derived.
            ItemPath { owner, name: "default" } => self.default(&Type::named(owner)),
            _ if path.is_free() && !self.function.is_core => self.builtin(path.name, &arguments),
            _ => self.unknown(&[path.owner], format!("`{}` is not known", path.text())),
        }
    }

    /// Creates a closure. It shares the variables that it names, or copies them if it is `move`.
    pub(super) fn capture(&self, code: &'static Closure) -> Value {
        let visible = self.variables[self.frame..].iter();
        let mut variables: Vec<Binding> =
            visible.filter(|binding| code.names.contains(&binding.name)).cloned().collect();
        if code.is_move {
            for binding in &mut variables {
                binding.variable = binding.variable.read_only_copy();
            }
        }

        let used = Moment::now().into();
        Value::Closure(Captured { code, function: self.function, variables, used }.into())
    }

    /// Calls a closure. Even without `move`, Rust captures a value that the body consumes, whereas
    /// the executor shares its variable. Both agree as long as only the closure changes that.
    fn call_closure(&mut self, closure: &Captured, arguments: Vec<Value>) -> Run<Value> {
        let Captured { code, function, variables, used } = closure;
        if function.is_core {
            if variables.iter().any(|binding| binding.variable.written.get() > used.get()) {
                return refuse("a variable changes while a closure has it", Remedy::CLOSURE);
            }
            // Another closure could make such a change during the call.
            if arguments.iter().any(Value::has_closure) {
                return refuse("a closure as the argument of a closure", Remedy::CLOSURE);
            }
        }

        let result = self.enter(function, variables, &code.parameters, arguments, code.body);
        used.set(Moment::now());
        result
    }

    /// Evaluates `receiver.name(arguments)`. Rust evaluates the receiver once, before the
    /// arguments, and dereferences or borrows it as the method requires.
    pub(super) fn call_method(
        &mut self,
        code: Code,
        receiver: Code,
        name: Name,
        arguments: &[Code],
    ) -> Run<Value> {
        // A plain receiver has no effects, so its place can wait until `&mut self` needs it.
        let place = if receiver.is_plain() { None } else { Some(self.place(receiver)?) };
        let direct = match &place {
            Some(place) => place.get()?,
            None => self.evaluate(receiver)?,
        };
        let is_mutable = matches!(direct, Value::Ref(_));
        let value = direct.load()?;

        // `IntoIterator` for a `&mut` to a collection yields a `&mut` to each element.
        let name = if is_mutable && name == "into_iter" { "iter_mut" } else { name };
        let ty = self.type_of(&value);
        let owners = [ty, value.type_name(), "Any"];
        let Some(method) = self.dispatch_method(&owners, name) else {
            self.arrive(code);
            return self.call_field(value, &owners, name, arguments);
        };

        let core_calls_library = self.function.is_core && method.public && !method.is_core;
        let this = match Receiver::of(method) {
            Receiver::Mutable => match place {
                Some(place) => Value::Ref(place.through()?),
                None => Value::Ref(self.place(receiver)?.through()?),
            },
            // The reference itself may be `self`: `(&mut iterator).count()` changes the iterator.
            Receiver::Owned if is_mutable && core_calls_library => {
                return refuse(format!("`{name}` of a `&mut`"), Remedy::BORROW);
            }
            Receiver::Owned | Receiver::Shared => value,
        };

        let mut values = vec![this];
        values.extend(self.evaluate_all(arguments)?);
        self.arrive(code);
        self.invoke_as(ItemPath { owner: ty, name }, method, values)
    }

    /// Selects the method of the first of these types that has one with this name.
    fn dispatch_method(&mut self, owners: &[Name], name: Name) -> Option<&'static Function> {
        for owner in owners {
            if let Some(method) = self.dispatch(ItemPath { owner, name }, self.access()) {
                return Some(method);
            }
        }
        None
    }

    /// Calls a map or closure in a field like a method. Only the harness can do that.
    fn call_field(
        &mut self,
        value: Value,
        owners: &[Name],
        name: Name,
        arguments: &[Code],
    ) -> Run<Value> {
        match self.field(value, NO_VARIANT, name) {
            Ok(field) if !self.function.is_core => {
                let arguments = self.evaluate_all(arguments)?;
                self.apply(&field, arguments)
            }
            _ => self.unknown(owners, format!("`{}::{name}` is not known", owners[0])),
        }
    }

    /// Calls the function that `dispatch` has returned for a path.
    fn invoke_as(
        &mut self,
        path: ItemPath,
        function: &'static Function,
        arguments: Vec<Value>,
    ) -> Run<Value> {
        if function.is_replacement && self.function.is_core {
            self.check_replaced(path, &arguments)?;
        }
        self.invoke(function, arguments)
    }

    /// Calls a function, and tries to merge its paths unless it is expected to change something.
    pub(super) fn invoke(
        &mut self,
        function: &'static Function,
        arguments: Vec<Value>,
    ) -> Run<Value> {
        if function.splits {
            return self.run_body(function, arguments);
        }
        let mut run = |machine: &mut Self| machine.run_body(function, arguments.clone());
        self.merged_or_split(Stores::Forbidden, &mut run)
    }

    /// Runs the source of a function, even if it has a replacement.
    pub(super) fn run_body(
        &mut self,
        function: &'static Function,
        mut arguments: Vec<Value>,
    ) -> Run<Value> {
        let body = match &function.body {
            Some(Ok(body)) => body,
            Some(Err(refusal)) => return Err(Stop::Refused(refusal.clone().into())),
            None => return refuse("no body", Remedy::HARNESS),
        };

        if function.parameters.is_empty() && function.is_replacement {
            // Such a replacement ignores the arguments, so it can stand for several functions.
            arguments.clear();
        } else if function.is_core && function.name.ends_with("from") {
            self.check_conversion(function, &arguments)?;
        }
        let is_core_function = function.is_core && function.kind == ItemKind::Function;
        if is_core_function && self.at_in_core == At::default() {
            self.entered.insert(function.name);
        }
        if self.trace && (function.is_core || function.public) {
            self.path.executed.insert(function.name);
        }

        let result = self.enter(function, &[], &function.parameters, arguments, body)?;
        self.conform(result, &function.result)
    }

    /// Refuses a `from` or `try_from` of the core if rustc may have chosen another implementation.
    /// Rust's library converts each type to itself, and has a `TryFrom` for each `From`.
    fn check_conversion(&self, function: &Function, arguments: &[Value]) -> Run<()> {
        let ItemPath { owner, name } = ItemPath::parse(function.name);
        if !matches!(name, "from" | "try_from") {
            return Ok(());
        }

        let declared = function.parameters.first().map(|first| self.resolved(&first.ty).name);
        let given = arguments.first().map(|value| self.type_of(value));
        let fits = declared == given || declared == Some("Vec") && given == Some("List");
        let may_be_identity = declared == Some(owner);
        let may_be_from =
            name == "try_from" && self.program.core.contains_key(&ItemPath { owner, name: "from" });
        if !fits || may_be_identity || may_be_from {
            return refuse(format!("`{}` with another type", function.name), Remedy::DECLARE);
        }
        Ok(())
    }

    /// Runs a body in a new frame, in which it sees only its parameters and captured variables.
    pub(super) fn enter(
        &mut self,
        function: &'static Function,
        captured: &[Binding],
        parameters: &'static [Parameter],
        arguments: Vec<Value>,
        body: Code,
    ) -> Run<Value> {
        if parameters.len() != arguments.len() {
            let what =
                format!("`{}` or its closure with {} arguments", function.name, arguments.len());
            return refuse_at(function.is_core.then_some(function.at), what, Remedy::CONTRACT);
        }

        let call = self.at;
        let call_in_core = self.at_in_core;
        let caller = mem::replace(&mut self.function, function);
        let caller_frame = mem::replace(&mut self.frame, self.variables.len());
        self.variables.extend_from_slice(captured);
        self.callers.push(call_in_core);

        let result = match self.bind_parameters(parameters, arguments) {
            Ok(()) => self.evaluate(body),
            Err(stop) => Err(stop),
        };

        self.callers.pop();
        self.variables.truncate(self.frame);
        self.frame = caller_frame;
        self.function = caller;
        // A refusal keeps the line at which it arose.
        if !matches!(result, Err(Stop::Refused(_))) {
            self.at_in_core = call_in_core;
        }

        // `return` leaves the innermost function or closure.
        let (Ok(value) | Err(Stop::Return(value))) = result else { return result };
        self.at = call;
        Ok(value)
    }

    /// Binds each argument as a `let` with a declared type does.
    fn bind_parameters(
        &mut self,
        parameters: &'static [Parameter],
        arguments: Vec<Value>,
    ) -> Run<()> {
        for (Parameter { pattern, ty }, argument) in parameters.iter().zip(arguments) {
            let argument = self.conform(argument, ty)?;
            let argument = self.receive(argument, ty)?;
            let matches = self.bind(pattern, argument)?;
            self.declare(pattern, ty);
            if !matches {
                return refuse("this pattern", Remedy::PATTERN);
            }
        }
        Ok(())
    }
}
