-- Runs first in each new state, and returns the function that calls a script.
-- `execute` runs a command. `check` fails once a limit is reached, and gets the error of each pcall.
local execute, check = ...
local globals, type, error, try, text, pairs, setmetatable = _G, type, error, pcall, tostring, pairs, setmetatable
local format, rep = string.format, string.rep

-- The hook that counts instructions cannot interrupt a function in C. So only those stay that cannot run for long.
-- That rules out patterns, `find`, `sort` and `move`. Without metatables, a script has no finalizers either.
local function keep_only(library, names)
  local is_kept = {}
  for _, name in pairs(names) do is_kept[name] = true end
  for name in pairs(library) do
    if not is_kept[name] then library[name] = nil end
  end
end
unpack = table.unpack
keep_only(string, { "byte", "char", "format", "len", "lower", "sub", "upper" })
keep_only(table, { "concat", "insert", "remove", "unpack" })
keep_only(math, { "abs", "ceil", "floor", "fmod", "huge", "max", "min", "sqrt" })
keep_only(globals, { "ARGV", "KEYS", "math", "string", "table",
  "assert", "error", "ipairs", "next", "pairs", "select", "tonumber", "type", "unpack" })

-- Repeating an empty string needs no memory, and a sparse table can have a huge length.
function string.rep(piece, count, separator)
  return piece == "" and (separator or "") == "" and "" or rep(piece, count, separator)
end
for name, shift in pairs { insert = table.insert, remove = table.remove } do
  table[name] = function(list, ...)
    if #list > 1e5 then error("the table is too long", 2) end
    return shift(list, ...)
  end
end

-- A script must not survive the error of a limit.
local function after_pcall(has_succeeded, ...)
  if has_succeeded then return true, ... end
  local why = ...
  check(why)
  return false, type(why) == "table" and why.err or why
end
function pcall(...) return after_pcall(try(...)) end

-- As in Lua 5.1, which Redis has.
function tostring(value) return type(value) == "number" and format("%.14g", value) or text(value) end
function table.getn(list) return #list end
function math.pow(base, exponent) return base ^ exponent end

redis = {
  pcall = execute,
  call = function(...)
    local reply = execute(...)
    if type(reply) == "table" and reply.err then error(reply) end
    return reply
  end,
  status_reply = function(status) return { ok = status } end,
  error_reply = function(why) return { err = why } end,
  replicate_commands = function() return true end,
}

local function refuse(_, name) error("the global variable '" .. text(name) .. "' does not exist", 2) end
setmetatable(globals, { __index = refuse, __newindex = refuse })

return function(script)
  local has_succeeded, result = try(script)
  if has_succeeded then return result end
  check(result)
  if type(result) == "table" and type(result.err) == "string" then return result end
  return { err = "ERR " .. text(result) }
end
