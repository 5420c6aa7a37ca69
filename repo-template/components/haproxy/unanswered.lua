-- Written by Windlass (component haproxy). Changes made here are drift.
--
-- Answers a request that its instance has left unanswered. If the client's or the instance's connection has been used
-- before, HAProxy would close it or send REFUSED_STREAM, and log nothing. The client would then repeat the request.

local file = assert(io.open("/etc/haproxy/errors/maintenance.html"))
local PAGE = file:read("a")
file:close()

local HEADERS = { ["content-type"] = { "text/html; charset=utf-8" }, ["retry-after"] = { "30" }, ["cache-control"] = { "no-store" } }

core.register_action("unanswered", { "tcp-res" }, function(txn)
    -- HAProxy does not tell a rule why the wait has ended. Its timers and its clock differ by some milliseconds.
    local now = txn.f:date(0, "ms")
    local waited = now - (txn:get_var("txn.windlass_began") or now)
    local has_timed_out = waited >= txn.f:cur_server_timeout() - 20
    txn:done({ status = has_timed_out and 504 or 502, headers = HEADERS, body = PAGE })
end)
