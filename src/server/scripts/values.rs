//! Converts values between Lua and RESP, as Redis does.
//!
//! In Redis, each number is a double. So an integer beyond 2^53 is rounded here too.

use super::meter::{Meter, Stop};
use mlua::Lua;
use quorate_kv::resp::Value;

/// The greatest depth of the tables in a reply.
const MAX_DEPTH: u32 = 16;

/// The fields with which a table stands for a type of RESP3.
const RESP3_FIELDS: [&str; 5] = ["double", "big_number", "verbatim_string", "map", "set"];

/// The size up to which a double holds each integer.
const EXACT: u64 = 1 << 53;

/// Converts the reply of a command.
pub(super) fn to_lua(lua: &Lua, reply: Value) -> mlua::Result<mlua::Value> {
    let field =
        |name: &str, text: &str| lua.create_table_from([(name, text)]).map(mlua::Value::Table);
    match reply {
        Value::Integer(number) if number.unsigned_abs() > EXACT => {
            Ok(mlua::Value::Number(number as f64))
        }
        Value::Integer(number) => Ok(mlua::Value::Integer(number)),
        Value::Bulk(bytes) => lua.create_string(bytes).map(mlua::Value::String),
        Value::Simple(text) => field("ok", &text),
        Value::Error(text) => field("err", &text),
        Value::Array(items) => {
            let list = lua.create_table()?;
            items.into_iter().try_for_each(|item| list.raw_push(to_lua(lua, item)?))?;
            Ok(mlua::Value::Table(list))
        }
        _ => Ok(mlua::Value::Boolean(false)),
    }
}

/// Converts the result of a script. A list ends at its first nil.
pub(super) fn from_lua(value: &mlua::Value, depth: u32, meter: &Meter) -> mlua::Result<Value> {
    meter.take(0)?;
    match value {
        mlua::Value::Boolean(true) => Ok(Value::Integer(1)),
        mlua::Value::Integer(number) => integer_reply(*number as f64),
        mlua::Value::Number(number) => integer_reply(*number),
        mlua::Value::String(bytes) => Ok(Value::Bulk(copy(bytes, meter)?)),
        mlua::Value::Table(table) => table_reply(table, depth, meter),
        _ => Ok(Value::Null),
    }
}

fn integer_reply(number: f64) -> mlua::Result<Value> {
    // Beyond this range, the result of Redis depends on its processor.
    if !(i64::MIN as f64..i64::MAX as f64).contains(&number) {
        let why =
            format!("the script returns {number:e}, which fits no integer; return it as a string");
        return Err(mlua::Error::runtime(why));
    }
    Ok(Value::Integer(number as i64))
}

fn table_reply(table: &mlua::Table, depth: u32, meter: &Meter) -> mlua::Result<Value> {
    if depth == MAX_DEPTH {
        let why = format!("the reply of the script nests more than {MAX_DEPTH} tables");
        return Err(mlua::Error::runtime(why));
    }

    let text = |text| copy(&text, meter).map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    if let mlua::Value::String(why) = table.raw_get("err")? {
        return Ok(Value::Error(text(why)?.into()));
    }
    if let mlua::Value::String(status) = table.raw_get("ok")? {
        return Ok(Value::Simple(text(status)?.into()));
    }
    for field in RESP3_FIELDS {
        if !table.raw_get::<mlua::Value>(field)?.is_nil() {
            let why = format!("a script cannot return {{{field}=...}}; return a string or a list");
            return Err(mlua::Error::runtime(why));
        }
    }

    let items = table.sequence_values().map(|item| from_lua(&item?, depth + 1, meter));
    Ok(Value::Array(items.collect::<mlua::Result<_>>()?))
}

/// Converts an argument of `redis.call`, if it is a string or a number.
pub(super) fn to_word(value: &mlua::Value, meter: &Meter) -> Result<Option<Vec<u8>>, Stop> {
    meter.take(0)?;
    Ok(match value {
        mlua::Value::String(text) => Some(copy(text, meter)?),
        mlua::Value::Integer(number) => Some(number_text(*number as f64).into_bytes()),
        mlua::Value::Number(number) => Some(number_text(*number).into_bytes()),
        _ => None,
    })
}

/// Formats a number as Redis 8 does: an integer in full, and any other with its shortest digits.
fn number_text(number: f64) -> String {
    if number.fract() == 0.0 && number.abs() <= (i64::MAX / 2) as f64 {
        return (number as i64).to_string();
    }
    let scientific = format!("{number:e}");
    let Some((mantissa, exponent)) = scientific.split_once('e') else {
        let sign = if number.is_sign_negative() { "-" } else { "" };
        return format!("{sign}{}", if number.is_nan() { "nan" } else { "inf" });
    };

    let exponent: i32 = exponent.parse().unwrap_or(0);
    let digits = mantissa.bytes().filter(u8::is_ascii_digit).count() as i32;
    let place_of_last_digit = exponent + 1 - digits;
    if (-6..=7).contains(&place_of_last_digit) || exponent.abs() < 4 {
        number.to_string()
    } else {
        format!("{mantissa}e{exponent:+}")
    }
}

/// Copies a string out of Lua. A table can hold one string many times, so each copy counts.
fn copy(text: &mlua::LuaString, meter: &Meter) -> Result<Vec<u8>, Stop> {
    let bytes = text.as_bytes();
    meter.take(bytes.len()).map(|()| bytes.to_vec())
}

/// Returns the estimated memory of a reply, in bytes.
pub(super) fn size_of_value(value: &Value) -> usize {
    size_of::<Value>()
        + match value {
            Value::Simple(text) | Value::Error(text) => text.len(),
            Value::Bulk(bytes) => bytes.len(),
            Value::Array(items) => items.iter().map(size_of_value).sum(),
            _ => 0,
        }
}

#[test]
fn numbers_become_the_arguments_of_redis_8() {
    let texts = "1152921504606846976 0.1 -2.5 0.000001 1e-7 1e+100 12345678901234567000 1.23456789012e+4 inf";
    for text in texts.split(' ') {
        assert_eq!(number_text(text.parse().unwrap()), text);
    }
    assert_eq!(number_text(-0.0), "0");
}
