-- Written by Windlass (component stacks). Changes made here are drift.
--
-- Sends each request to the new container until its failures have spent a budget, and from then on to the old one.
-- The worker grants further budgets. It decides from the counts that `trial report` prints.

-- Seconds: after which a request hangs, after which one that is given up has failed, and after which it is reported.
local HANGS, GIVEN_UP, PENDING = 4, 0.9, 0.3
-- Seconds without a report, after which no worker is deciding: between two soaks, or because it has died.
local UNATTENDED = 5
-- The edge takes an instance out after two failed checks, so the first one spends as much as the first budget.
local FAILED_CHECK = 5
local DEPTH, MOST_CHILDREN, MOST_ROUTES = 5, 20, 300
local METHODS = { GET = true, HEAD = true, POST = true, PUT = true, PATCH = true, DELETE = true, OPTIONS = true, PROPFIND = true, REPORT = true }

-- Until the node's turn, the old container is the active one.
local is_switched, is_open, budget, debts = false, false, 0, 0
-- When the worker last read the counts, and the old container's failures since then on routes that the new one answers.
local reported, old_failures = 0, 0
-- The new container's answers so far, and the requests that it has been sent since the last.
local answers, unanswered = 0, 0
-- By "SITE METHOD PATH".
local routes, route_count = {}, 0
-- The paths that exist, each with the number of its children.
local paths = {}
local requests, last_id = {}, 0

local function now()
    local time = core.now()
    return time.sec + time.usec / 1e6
end

-- As in count-requests.awk of the component haproxy, so that both give a route the same name.
local function is_word(segment)
    local letters = segment:gsub("^[._]", ""):gsub("%d$", ""):gsub("(%l)[._-]%f[%l]", "%1"):gsub("%u%l%l", "aaa")
    return #segment <= 24 and letters:match("^%l+$") and not segment:match(("%l"):rep(16))
end

-- A path is learnt only from its answer, so that a scanner's guesses use up no names.
local function name_of(site, method, target, learns)
    if not METHODS[method] then return site .. " - other" end
    local path, depth = site .. " " .. method .. " ", 0
    for segment in target:gmatch("[^/]+") do
        if depth == DEPTH then break end
        local child = path .. "/" .. segment
        if not paths[child] and (not is_word(segment) or (paths[path] or 0) >= MOST_CHILDREN) then child = path .. "/*" end
        if learns and not paths[child] then paths[path], paths[child] = (paths[path] or 0) + 1, 0 end
        path, depth = child, depth + 1
    end
    return depth == 0 and path .. "/" or path
end

local function route_named(name)
    if not routes[name] and route_count >= MOST_ROUTES then name = name:match("^%S+") .. " - other" end
    if not routes[name] then
        routes[name], route_count = { name = name, debt = 0, sent = 0, at_risk = 0, earned = 0, counts = {} }, route_count + 1
    end
    return routes[name]
end

local function counts_of(route, side)
    route.counts[side] = route.counts[side] or { succeeded = 0, failed = 0, refused = 0, pending = 0, hanging = 0 }
    return route.counts[side]
end

local function spend(amount)
    debts = debts + amount
    if debts >= budget then is_open = false end
end

local function open(amount)
    budget, is_open, debts, old_failures = amount, amount > 0, 0, 0
    is_switched = is_switched or is_open
    for _, route in pairs(routes) do route.debt = 0 end
end

-- A route may have as many requests at once as its answers have earned. Each further one might hang, and needs budget.
-- Hanging requests can also block all other routes, so a silent container gets only a few more.
local function has_room(route)
    return route.is_slow or unanswered < 2 * budget and route.at_risk - route.earned < math.max(budget - debts, 1)
end

-- The request waits instead of going to the old container, which would not know the visitor's session any more.
local function await_room(route)
    local began = now()
    while is_open and not has_room(route) do
        local waited = now() - began
        if waited >= HANGS then is_open = false else core.msleep(waited < 0.1 and 5 or 50) end
    end
end

local function begin_visit(txn, site)
    local request = { site = site, method = txn.sf:method(), path = txn:get_var("txn.path") or "", credit = txn:get_var("txn.credit") }
    request.route = route_named(name_of(site, request.method, request.path))
    request.route.is_used = true
    -- The time of an upload is the visitor's.
    request.is_timed = not txn:get_var("txn.is_upload")
    request.is_script = txn:get_var("txn.is_script")
    if request.is_timed then await_room(request.route) end
    request.side, request.began = is_open and "new" or "old", now()
    if is_open and request.is_timed then
        local route = request.route
        route.sent, route.at_risk, request.number = route.sent + 1, route.at_risk + 1, route.sent + 1
        if not route.is_slow then unanswered, request.answers = unanswered + 1, answers end
    end
    return request
end

core.register_action("choose", { "http-req" }, function(txn)
    local site, request = txn:get_var("txn.site"), nil
    if txn:get_var("txn.is_probe") then
        return txn:set_var("txn.side", is_switched and "new" or "old")
    elseif txn:get_var("txn.is_check") then
        request = { is_check = true, side = is_open and "new" or "old" }
    elseif site then
        request = begin_visit(txn, site)
    else
        return txn:set_var("txn.side", is_open and "new" or "old")
    end
    last_id = last_id + 1
    requests[last_id] = request
    txn:set_var("txn.id", last_id)
    txn:set_var("txn.side", request.side)
end)

-- Successes pay a route's debt off, so that its usual failures do not add up.
local function count(request, side, status)
    local route, counts = request.route, counts_of(request.route, side)
    local outcome = status >= 500 and "failed" or status >= 400 and "refused" or "succeeded"
    counts[outcome] = counts[outcome] + 1
    if side == "old" and outcome == "failed" and route.earned > 0 and route.debt == 0 then
        -- A migration may have broken it.
        old_failures = old_failures + 1
        if budget > 0 and old_failures >= budget and now() - reported >= UNATTENDED then open(budget) end
    end
    if side == "old" or route.is_excused then return end
    local change = outcome == "failed" and 1 or outcome == "succeeded" and -math.min(route.debt, request.credit / 1000) or 0
    route.debt = route.debt + change
    spend(change)
end

local function end_visit(request, side, status)
    local route = request.route
    if request.number then
        route.at_risk = route.at_risk - 1
        if request.answers == answers then unanswered = unanswered - 1 end
        -- Twice the requests that came while this one was answered. Those that hang came earlier, and earn nothing.
        if side == "new" and status and status < 500 then
            route.earned = math.max(route.earned, 2 * (route.sent - request.number + 1))
            answers, unanswered = answers + 1, 0
        end
    end
    if not status then
        if request.is_timed and not route.is_slow and now() - request.began >= GIVEN_UP then count(request, request.side, 504) end
        return
    end
    -- The other container has answered in its place.
    if side ~= request.side and not request.is_script then count(request, request.side, 502) end
    count(request, side, status)
    if status ~= 404 and not route.is_known then
        route.is_known = true
        name_of(request.site, request.method, request.path, true)
    end
end

-- Runs when the answer begins, and again at the end of the request, which may have had none.
core.register_fetches("finish", function(txn)
    local id, status = txn:get_var("txn.id"), txn:get_var("txn.status")
    local request = requests[id]
    if not request then return "" end
    requests[id] = nil
    -- HAProxy makes up a 400 for a client that has left.
    if status == 400 and not txn:get_var("txn.is_answered") then status = nil end
    local side = txn:get_var("txn.server") or request.side
    if not request.is_check then
        end_visit(request, side, status)
    elseif request.side == "new" and (side ~= "new" or not status or status >= 500) then
        spend(FAILED_CHECK)
    end
    return ""
end)

core.register_task(function()
    while true do
        core.msleep(100)
        local hanging, time = 0, now()
        for _, request in pairs(requests) do
            if request.number and not request.route.is_slow and time - request.began >= HANGS then hanging = hanging + 1 end
        end
        if debts + hanging >= budget then is_open = false end
    end
end)

local function command(word, act)
    core.register_cli({ "trial", word }, "trial " .. word, function(applet, _, _, ...) applet:send(act(...) or "") end)
end

-- Prints the counts since the last report.
command("report", function()
    local lines, time = { is_open and "open" or "closed" }, now()
    reported, old_failures = time, 0
    for _, request in pairs(requests) do
        if request.is_timed and time - request.began >= PENDING then
            local counts = counts_of(request.route, request.side)
            counts.pending = counts.pending + 1
            counts.hanging = counts.hanging + (time - request.began >= HANGS and 1 or 0)
        end
        if request.route then request.route.is_used = true end
    end
    for name, route in pairs(routes) do
        for side, it in pairs(route.counts) do
            table.insert(lines, table.concat({ "row", side, name, it.succeeded, it.failed, it.refused, it.pending, it.hanging }, " "))
        end
        if not (route.is_known or route.is_used or route.is_slow or route.is_excused or route.debt > 0) then
            routes[name], route_count = nil, route_count - 1
        end
        route.counts, route.is_used = {}, false
    end
    return table.concat(lines, "\n") .. "\n"
end)

-- Takes a number of failures, or `all`.
command("grant", function(amount) open(amount == "all" and math.huge or tonumber(amount)) end)

-- These take a site, a method and a path. Its failures, or the time that it takes, then spend nothing.
command("excuse", function(...) route_named(table.concat({ ... }, " ", 1, 3)).is_excused = true end)
command("slow", function(...) route_named(table.concat({ ... }, " ", 1, 3)).is_slow = true end)
