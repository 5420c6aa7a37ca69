-- Written by Windlass (component haproxy). Changes made here are drift.
--
-- A home page is a costly health check. While nothing casts doubt on an instance, its check rests, and the server
-- BACKEND:SERVER of the backend `ports` checks only that it accepts connections.

local MILLISECONDS = { [""] = 1, ms = 1, s = 1000, m = 60000, h = 3600000, d = 86400000 }
local number, unit = os.getenv("WINDLASS_CHECK_INTERVAL"):match("^(%d+)(%a*)$")
-- Half a check interval, and the unit of the durations below.
local TICK = math.ceil(number * MILLISECONDS[unit] / 2)
local UNTIL_CHECKED = 3
local PROBATION = 30
local LONGEST_REST = 300

-- Returns an instance's next state, from the statistics of its server and the status of its port.
local function next_state(state, stats, port_status)
    -- Requests that have failed or still wait.
    local doubts = stats.stot - stats.hrsp_2xx - stats.hrsp_3xx - stats.hrsp_4xx
    local is_resting, ticks = state.is_resting, state.ticks - 1
    if stats.status ~= (is_resting and "no check" or "UP") or is_resting and port_status ~= "UP" then
        is_resting, ticks = false, PROBATION
    elseif is_resting then
        if doubts ~= state.doubts or ticks <= 0 then is_resting, ticks = false, UNTIL_CHECKED end
    elseif doubts ~= state.doubts then
        ticks = math.max(ticks, UNTIL_CHECKED)
    elseif ticks <= 0 and stats.check_status == "L7OK" then -- "* L7OK" while a check runs
        is_resting, ticks = true, LONGEST_REST
    end
    return { is_resting = is_resting, ticks = ticks, doubts = doubts }
end

local function advance(instance)
    local server, port, was_resting = instance.server, instance.port, instance.state.is_resting
    -- "UP 1/2" after one failure, which the second check has yet to confirm.
    local port_status = port:get_stats().status:match("^%a+")
    instance.state = next_state(instance.state, server:get_stats(), port_status)
    if instance.state.is_resting == was_resting then return end
    if was_resting then
        server:check_enable()
        port:check_disable()
        if port_status == "DOWN" then server:check_force_down() end
    else
        port:check_enable()
        port:check_force_up()
        server:check_disable()
    end
end

core.register_task(function()
    local instances = {}
    local _, failure = pcall(function()
        for name, port in pairs(core.backends.ports.servers) do
            local backend, server = name:match("^(.*):(.*)$")
            local state = { is_resting = false, ticks = PROBATION }
            table.insert(instances, { server = core.backends[backend].servers[server], port = port, state = state })
            port:check_disable()
        end
        while true do
            core.msleep(TICK)
            for _, instance in ipairs(instances) do advance(instance) end
        end
    end)
    core.Warning("health checks no longer rest: " .. tostring(failure))
    for _, instance in ipairs(instances) do instance.server:check_enable() end
end)
