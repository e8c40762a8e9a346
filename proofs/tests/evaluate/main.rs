//! Tests of the evaluator. They compare it with the specification, a naive evaluator and z3.

mod agreement;
mod mutants;
mod naive;
mod vacuity;
mod violations;
mod walk;
mod z3;
