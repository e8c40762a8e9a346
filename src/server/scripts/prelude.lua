-- Runs once in each state, and returns the two functions that prepare and run a call.
--
-- The promise: each function gives the result that it has in the Lua 5.1 of Redis, or an error.
--
-- All calls share these functions. So none may keep anything of a call, or hand out a table that outlives it.
--
-- `check` gets each caught error, and fails if the script must stop. `locate` notes the line of an uncaught error.
-- `modules` is the table in which Lua looks up the name of a function for an error.
local check, locate, sha1, modules = ...

-- Runs a command of the current call.
local execute

-- The originals, which the script can neither reach nor replace.
local globals, type, error, select, pairs, setmetatable = _G, type, error, select, pairs, setmetatable
local try, try_with, as_text, parse, successor = pcall, xpcall, tostring, tonumber, next
local char, find, format, gmatch = string.char, string.find, string.format, string.gmatch
local lower, rep, sub = string.lower, string.rep, string.sub
local concat, insert, pack, remove, spread = table.concat, table.insert, table.pack, table.remove, table.unpack
local fmod, tointeger = math.fmod, math.tointeger
local compile, string_metatable = load, getmetatable("")

-- The hook that counts instructions cannot interrupt a function in C. So only those stay that cannot run for long.
-- That rules out patterns, `find`, `sort` and `move`. Without metatables, a script has no finalizers either.
local function keep_only(library, names)
  local is_kept = {}
  for _, name in pairs(names) do is_kept[name] = true end
  for name in pairs(library) do
    if not is_kept[name] then library[name] = nil end
  end
end
keep_only(string, { "byte", "len", "lower", "sub", "upper" })
keep_only(table, { "unpack" })
keep_only(math, { "abs", "ceil", "floor", "huge", "max", "min", "pi", "sqrt" })
keep_only(globals, { "math", "string", "table", "assert", "error", "ipairs", "pairs", "select", "type" })

-- Arguments. Lua 5.1 converts between strings and numbers, and has only doubles.

local function differ(what) error(what .. " would differ from Redis", 0) end

local function expect(kind, value)
  if type(value) ~= kind then error("bad argument (" .. kind .. " expected, got " .. type(value) .. ")", 0) end
  return value
end

local function text(value)
  if type(value) == "string" then return value end
  return type(value) == "number" and format("%.14g", value) or expect("string", value)
end

-- Redis reads a number or an error only up to a zero byte.
local function before_zero(digits)
  local zero = find(digits, "\0", 1, true)
  return zero and sub(digits, 1, zero - 1) or digits
end

local function parse_double(value)
  if type(value) == "number" then return value * 1.0 end
  if type(value) ~= "string" then return nil end

  local digits = before_zero(value)
  local number = parse(digits)
  if not number then
    -- A pattern must not run on a long text, because no limit could interrupt it.
    local word = lower(sub(digits, 1, 32))
    local is_special = find(word, "^%s*[+-]?inf%s*$") or find(word, "^%s*[+-]?infinity%s*$") or find(word, "^%s*[+-]?nan%s*$")
    if is_special then differ("the number '" .. digits .. "'") end
    return nil
  end

  if number == 0 and find(digits, "^%s*%-") then return -0.0 end
  -- Lua 5.4 lets a long hexadecimal integer wrap.
  if #digits > 17 and find(digits, "^%s*[+-]?0[xX]") then differ("the number '" .. digits .. "'") end
  return number * 1.0
end

local function double(value) return parse_double(value) or expect("number", value) end

-- Turns a whole double into an integer, so that `..` adds no ".0".
local function plain(number)
  local is_exact = -2 ^ 53 <= number and number <= 2 ^ 53 and 1 / number ~= -1 / 0
  return is_exact and tointeger(number) or number
end

-- Redis truncates positions and counts to 32 bits.
local function position(value)
  if value ~= nil and not (double(value) ^ 2 < 2 ^ 62) then differ("the position " .. text(value)) end
  return value
end

-- The basic functions.

function tostring(...)
  if type((...)) == "number" then return text((...)) end
  return as_text(...)
end

function tonumber(...)
  local value, base = ...
  if base == nil or double(base) == 10 then
    if select("#", ...) == 0 then expect("value") end
    local number = parse_double(value)
    return number and plain(number)
  end
  local digits = before_zero(text(value))
  local number = parse(digits, base)
  local has_prefix = not number and find(digits, "^%s*[+-]?0[xX]")
  if has_prefix or number and (number < 0 or base ^ #digits > 2 ^ 63) then differ("the number '" .. digits .. "'") end
  return number and plain(number * 1.0)
end

-- Lua 5.4 stores a whole double as an integer key, but does not find it there.
function next(list, key) return successor(list, type(key) == "number" and tointeger(key) or key) end

function unpack(list, first, last) return spread(expect("table", list), position(first), position(last)) end

for _, name in pairs { "ipairs", "pairs" } do
  local iterate = globals[name]
  globals[name] = function(list) return iterate(expect("table", list)) end
end

function globals.select(first, ...) return select(first == "#" and first or position(first), ...) end

-- A script must not survive the error of a limit, or one that Redis would not raise.
local function after_pcall(has_succeeded, ...)
  if has_succeeded then return true, ... end
  local why = ...
  check(why)
  return false, type(why) == "table" and why.err or why
end
function pcall(...) return after_pcall(try(...)) end

-- math

for _, name in pairs { "abs", "ceil", "floor", "sqrt" } do
  local compute = math[name]
  math[name] = function(value)
    local number = double(value)
    local result = compute(number) * 1.0
    -- Rounding keeps the sign of a zero.
    return plain(result == 0 and name ~= "abs" and number * 0 or result)
  end
end

for _, name in pairs { "max", "min" } do
  local choose = math[name]
  math[name] = function(...)
    local numbers = pack(...)
    for place = 1, numbers.n do numbers[place] = double(numbers[place]) end
    return plain(choose(spread(numbers, 1, numbers.n)))
  end
end

function math.fmod(dividend, divisor) return plain(fmod(double(dividend), double(divisor))) end
function math.pow(base, exponent) return plain(double(base) ^ double(exponent)) end

-- string

for _, name in pairs { "len", "lower", "upper" } do
  local compute = string[name]
  string[name] = function(value) return compute(text(value)) end
end

for _, name in pairs { "byte", "sub" } do
  local compute = string[name]
  string[name] = function(value, first, last) return compute(text(value), first and double(first), last and double(last)) end
end

function string.char(...)
  local codes = pack(...)
  for place = 1, codes.n do position(codes[place]) end
  return char(...)
end

function string.rep(piece, count, separator)
  if separator ~= nil then differ("a separator in string.rep") end
  -- Repeating an empty string needs no memory, so no limit would end it.
  if piece == "" and double(count) then return "" end
  return rep(text(piece), position(count))
end

function string.format(pattern, ...)
  local values, place = pack(...), 0
  for kind in gmatch(text(pattern), "%%[-+ #0-9.]*(.?)") do
    if kind ~= "%" then
      place = place + 1
      local value = false
      if kind == "s" then
        value = text(values[place])
      elseif kind ~= "q" then
        value = double(values[place])
      end
      local has_zero = kind == "s" and find(value, "\0", 1, true) or kind == "c" and value % 256 == 0
      local is_negative_unsigned = find(kind, "[ouxX]") and value < 0
      if has_zero or is_negative_unsigned or find(kind, "[aAFpq]") then differ("this %" .. kind .. " in string.format") end
      values[place] = kind == "c" and position(value) or value
    end
  end
  return format(text(pattern), spread(values, 1, values.n))
end

-- table

function table.getn(list) return #expect("table", list) end

-- A sparse table can have a huge length, and shifting it would take long.
local function short(list)
  if #expect("table", list) > 1e5 then error("the table is too long", 0) end
  return list
end

function table.insert(list, ...) return insert(short(list), ...) end

function table.remove(list, place)
  local length = #short(list)
  place = position(place) and double(place) or length
  if 1 <= place and place < length + 1 then return remove(list, place) end
end

function table.concat(list, separator, first, last)
  local pieces = pack(spread(expect("table", list), position(first), position(last)))
  for place = 1, pieces.n do
    if type(pieces[place]) ~= "string" then pieces[place] = text(pieces[place]) end
  end
  return concat(pieces, separator == nil and "" or text(separator), 1, pieces.n)
end

-- redis

-- Wraps a function of one string. Redis returns its error for other arguments, and does not raise it.
local function of_one_string(compute)
  return function(...)
    if select("#", ...) == 1 and type((...)) == "string" then return compute(...) end
    return { err = "ERR wrong number or type of arguments" }
  end
end

redis = {
  call = function(...)
    local reply = execute(...)
    if type(reply) == "table" and reply.err then error(reply) end
    return reply
  end,
  status_reply = of_one_string(function(status) return { ok = status } end),
  error_reply = of_one_string(function(why)
    why = before_zero(why)
    if sub(why, 1, 1) == "-" then why = sub(why, 2) end
    -- A single word is a message, and not a prefix.
    return { err = find(why, " ", 1, true) and why or "ERR " .. why }
  end),
  sha1hex = function(...)
    if select("#", ...) ~= 1 then error("wrong number of arguments", 0) end
    local kind = type((...))
    if kind ~= "string" and kind ~= "number" then differ("the digest of a " .. kind) end
    return sha1(text(...))
  end,
  replicate_commands = function() return true end,
}

-- Calls

local function refuse(_, name) error("the global variable '" .. as_text(name) .. "' does not exist", 2) end
local no_other_globals = { __index = refuse, __newindex = refuse }

-- Returns the text of a constructor that copies the table at `path`, and the tables in it. A constructor allocates
-- once, while a loop would grow the copy several times.
local function constructor(original, path)
  local fields = {}
  for name, value in pairs(original) do
    local place = path .. "." .. name
    insert(fields, name .. " = " .. (type(value) == "table" and constructor(value, place) or place))
  end
  return "{ " .. concat(fields, ", ") .. " }"
end

-- Reserves the places of what differs between calls.
KEYS, ARGV, redis.pcall = false, false, false
local copy_globals = compile("return " .. constructor(globals, "_ENV"), "=copy_globals", "t")

-- Returns the globals of a new call. Each table that it can reach is its own, even that of the methods of strings.
local function prepare(execute_command, keys, arguments)
  local own = copy_globals()
  own.KEYS = keys
  own.ARGV = arguments
  own.redis.pcall = execute_command
  execute = execute_command
  string_metatable.__index = own.string
  modules._G, modules.math, modules.string, modules.table = own, own.math, own.string, own.table
  return setmetatable(own, no_other_globals)
end

local function run(script)
  local has_succeeded, result = try_with(script, locate)
  if has_succeeded then return result end
  check(result)
  if type(result) == "table" and type(result.err) == "string" then return result end
  return { err = "ERR " .. as_text(result) }
end

return prepare, run
