# A function `s_runs_program PID`: whether the main process of a unit is the unit's program, so that /proc tells of that. While a unit is restarted, its
# process may have ended since systemd named it, or still be systemd setting up a sandbox, though the unit is called active (systemd.service(5), Type=simple).

s_runs_program() { [ -e "/proc/$1/exe" ] && [ ! "/proc/$1/exe" -ef /proc/1/exe ] && [ ! "/proc/$1/exe" -ef /usr/lib/systemd/systemd-executor ]; }
