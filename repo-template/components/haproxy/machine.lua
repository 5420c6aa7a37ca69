-- Written by Windlass (component haproxy). Changes made here are drift.
--
-- The key of this edge's proof for dns-failover. Only this machine knows its ID, which outlives reloads and reboots.

-- The sandbox of checks has no such file.
local file = io.open("/etc/machine-id")
local id = file and file:read("l") or ""
if file then file:close() end

core.register_fetches("machine_id", function() return id end)
