-- Holds a new connection until exactly one member is the primary. There is none during a switchover, and a new HAProxy
-- process counts every member until it has checked it. After 10 seconds, the proxy's next rule decides.
local function is_settled(txn)
    if txn.f:nbsrv("postgresql") ~= 1 then return false end
    for _, server in pairs(core.backends.postgresql.servers) do
        -- After a failed check it is "UP 2/3", and may be shutting down.
        if server:get_stats().status == "UP" then return true end
    end
    return false
end

core.register_action("await_primary", { "tcp-req" }, function(txn)
    for _ = 1, 100 do
        if is_settled(txn) then return end
        core.msleep(100)
    end
end)
