-- Written by Windlass (component haproxy). Changes made here are drift.
--
-- HAProxy drops log lines while journald is too slow to take them. This warning records when, for count-requests.

core.register_task(function()
    local known = 0
    while true do
        core.sleep(2)
        local dropped = core.get_info().DroppedLogs
        -- If the warning is dropped too, the next round repeats it.
        if dropped > known then core.Warning("windlass-dropped-logs " .. dropped - known) end
        known = dropped
    end
end)
